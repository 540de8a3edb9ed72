#include "files/tree_writer.hpp"

#include <cerrno>
#include <filesystem>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/statvfs.h>

#include "base/files/file_io.hpp"
#include "files/file_names.hpp"
#include "files/text_diff.hpp"

namespace p2p {
namespace {

constexpr const char* staging_folder = "/var/tmp";  // for a hidden file that cannot be beside its target

void add_remark(std::string& text, const std::string& remark) {
  if (!remark.empty()) text.append(", ").append(remark);
}

/// The user sees this remark even when changed files are not listed.
void add_notice(CopyMessage& result, const std::string& remark) {
  add_remark(result.text, remark);
  result.lacks_bits = result.lacks_bits || !remark.empty();
}

void note_lost_privileges(CopyMessage& result, const ExistingEntry& old, mode_t new_mode,
                          bool keeps_capabilities) {
  if (!old.is(S_IFREG)) return;
  if ((old.facts.st_mode & ~new_mode & S_ISUID) != 0) add_notice(result, "loses its set-user-ID bit");
  if ((old.facts.st_mode & ~new_mode & S_ISGID) != 0) add_notice(result, "loses its set-group-ID bit");
  if (!keeps_capabilities && old.has_capabilities())
    add_notice(result, "loses its capabilities (restore them with setcap)");
}

}  // namespace

Result<void> IncomingFile::add(std::string_view bytes) {
  sum.add(bytes);
  size += bytes.size();
  if (size > max_diffed_file) text.reset();
  if (text) text->append(bytes);
  return part ? part->write(bytes, offer.is_sparse) : Result<void>();
}

void IncomingFile::suspend() {
  if (part && part->is_resumable() && size > 0 && part->finish()) part->keep();
}

Result<PlacedOffer> TreeWriter::place(const CopyMessage& offer) {
  Result<std::string> path = target_.place(offer);
  if (!path) return fail(path.error());
  PlacedOffer placed{offer, full_path(path->starts_with('/') ? offer.path : *path)};
  placed.path = *std::move(path);
  return placed;
}

Result<TreeWriter::Existing> TreeWriter::look_at(const std::string& path) {
  const Result<int> folder = target_.parent(path);
  if (!folder) return fail(folder.error());
  Existing old{*folder, name_of_path(path), full_path(path)};
  if (old.folder >= 0 && ::fstatat(old.folder, old.name.c_str(), &old.facts, AT_SYMLINK_NOFOLLOW) != 0 &&
      errno != ENOENT)
    return file_failure(old.shown, "opening");
  return old;
}

bool TreeWriter::overwrites(const CopyMessage& offer, const Existing& old) const {
  return options_.is_in_place && offer.op == CopyMessage::Op::file && old.is(S_IFREG);
}

Result<void> TreeWriter::check_replaceable(const CopyMessage& offer, const Existing& old) const {
  if (!old.is(0) && !old.is(S_IFREG) && !old.is(S_IFLNK))
    return fail(Errc::conflict, fmt::format("{}: not replaced, because it is a {}", shown_bytes(old.shown),
                                            old.is(S_IFDIR) ? "folder" : "device, pipe or socket"));
  const bool is_file = offer.op == CopyMessage::Op::file;
  if (is_file && old.is(S_IFLNK) && options_.target.follows_links)
    return fail(
        Errc::conflict,
        shown_bytes(old.shown) +
            ": the link leads to no file that this account can reach; omit --follow-links to replace it");
  if (overwrites(offer, old)) {
    const Result<void> allowed = old.check_change(options_.attributes);
    return allowed ? old.check_overwrite() : allowed;
  }
  if (auto allowed = old.check_rename(); !allowed || !options_.is_dry_run) return allowed;
  return old.check_create(options_.attributes, is_file && old.is(S_IFREG));
}

Result<void> TreeWriter::claim(const PlacedOffer& offer, const Existing& old,
                               const std::string& sha256) const {
  if (!options_.target.follows_links && !overwrites(offer, old)) return {};
  const bool is_file = offer.op == CopyMessage::Op::file, is_link = offer.op == CopyMessage::Op::link;
  const std::string contents = is_file ? sha256 : is_link ? "link to " + offer.text : "folder";
  const mode_t mode = options_.attributes.mode.value_or(offer.mode & ~options_.umask);
  return options_.claims->add(old, overwrites(offer, old),
                              {offer.shown, contents, mode, is_file && old.is(0)});
}

/// For a dry run. The space that a sparse file needs is not known.
Result<void> TreeWriter::count_space(const CopyMessage& offer, const Existing& old) {
  struct statvfs disk{};
  std::string folder = parent_of_path(old.shown);
  while (::statvfs(folder.empty() ? "." : folder.c_str(), &disk) != 0 && !folder.empty() && folder != "/")
    folder = parent_of_path(folder);
  const auto has_room = [&](const struct statvfs& on, std::uint64_t bytes) {
    const std::uint64_t needed = planned_bytes_[on.f_fsid] + bytes;
    errno = ENOSPC;
    return on.f_blocks == 0 || needed <= (::geteuid() == 0 ? on.f_bfree : on.f_bavail) * on.f_frsize;
  };
  std::uint64_t size = offer.is_sparse ? 0 : offer.size.value_or(0);
  const std::uint64_t old_size = static_cast<std::uint64_t>(old.facts.st_blocks) * 512;
  const std::uint64_t growth = size - std::min(size, old_size), backup = options_.keeps_backup ? old_size : 0;
  if (overwrites(offer, old) && !old.has_writable_folder()) {
    struct statvfs staging{};
    if (::faccessat(AT_FDCWD, staging_folder, W_OK, AT_EACCESS) != 0 ||
        ::statvfs(staging_folder, &staging) != 0 || !has_room(staging, size))
      return file_failure(old.shown, std::string("writing its hidden file in ") + staging_folder);
    if (staging.f_fsid != disk.f_fsid) size = 0;
  } else if (struct stat part{}; ::fstat(PartFile::find(old.folder, old.name).get(), &part) == 0) {
    size -= std::min(size, size_of_file(part));
  }
  if (overwrites(offer, old)) size += growth;  // while the hidden file still exists
  if (!has_room(disk, size + backup)) return file_failure(old.shown, "writing");
  planned_bytes_[disk.f_fsid] += growth + backup;
  return {};
}

Result<void> TreeWriter::back_up(const Existing& old, CopyMessage& result) const {
  if (!options_.keeps_backup || old.is(0)) return {};
  const Result<std::string> name = old.backup_name();
  if (!name) return fail(name.error());
  add_remark(result.text, "backup in " + *name);
  return options_.is_dry_run ? old.check_create({}, old.is(S_IFREG)) : old.back_up(*name);
}

CommitBatch::Change TreeWriter::replacement(const CopyMessage& offer, const Existing& old) const {
  const bool is_file = offer.op == CopyMessage::Op::file, is_link = offer.op == CopyMessage::Op::link;
  CopyMessage result{.op = CopyMessage::Op::changed, .path = old.shown};
  if (is_file && old.is(S_IFREG)) {
    result.text = "contents";
    add_remark(result.text, options_.attributes.changes_to(old.facts));
    // Writing clears the set-ID bits, and only the owner can set them again.
    const bool clears_bits = overwrites(offer, old) && ::geteuid() != 0 && ::geteuid() != old.facts.st_uid;
    note_lost_privileges(result, old, clears_bits ? 0 : options_.attributes.mode_for(old.facts), false);
  } else {
    result.text = is_file ? "new file" : is_link ? "new link to " + offer.text : "new folder";
    if (!old.is(0)) result.text += old.is(S_IFLNK) ? " in place of a link" : " in place of a file";
    result.lacks_bits = !old.is(0);
    if (is_file && old.is(S_IFLNK)) result.text += " (--follow-links writes to the file behind it)";
    if (is_file ? !options_.attributes.mode : !is_link) add_notice(result, offer.text);
  }
  // Neither the old file nor --mode stands in for these.
  if (const std::string lost = "without the capabilities of its source";
      is_file && offer.text.contains(lost) && !result.text.contains(lost))
    add_notice(result, lost);
  if (old.is(S_IFREG) && old.facts.st_nlink > 1 && !overwrites(offer, old))
    add_notice(result, is_file ? "its other hard links keep the old contents (--in-place changes them too)"
                               : "its other hard links keep the old contents");
  return {offer.path, std::move(result)};
}

void TreeWriter::report(CommitBatch::Change change) {
  options_.is_dry_run ? listener_.on_result(change.result, change.diff) : batch_.add(std::move(change));
}

Result<void> TreeWriter::keep_entry(const PlacedOffer& offer, const std::string& sha256) {
  const Result<Existing> old = look_at(offer.path);
  if (!old) return fail(old.error());
  if (old->is(0))
    return fail(Errc::conflict, shown_bytes(old->shown) + ": it was removed during the copy; copy it again");
  if (auto claimed = claim(offer, *old, sha256); !claimed) return claimed;
  const std::string changes = options_.attributes.changes_to(old->facts);
  if (changes.empty()) {
    listener_.on_result({.op = CopyMessage::Op::unchanged, .path = old->shown}, {});
    return {};
  }
  const WantedAttributes& wanted = options_.attributes;
  CopyMessage result{.op = CopyMessage::Op::changed, .path = old->shown, .text = changes};
  note_lost_privileges(result, *old, wanted.mode_for(old->facts), !wanted.changes_owner(old->facts));
  if (auto changed = options_.is_dry_run ? old->check_change(wanted)
                                         : change_attributes(old->folder, old->name, wanted, old->shown);
      !changed)
    return changed;
  report({offer.path, std::move(result)});
  return {};
}

Result<void> TreeWriter::add_folder(const PlacedOffer& offer) {
  if (offer.path.empty()) {  // the target itself, whose attributes stay if it existed
    CopyMessage result{.op = CopyMessage::Op::unchanged, .path = full_path("")};
    if (target_.is_new()) {
      result.op = CopyMessage::Op::changed;
      result.text = "new folder";
      add_notice(result, offer.text);
    }
    listener_.on_result(result, {});
    return {};
  }
  const Result<Existing> old = look_at(offer.path);
  if (!old) return fail(old.error());
  if (old->is(S_IFDIR)) return keep_entry(offer);
  if (!old->is(0))
    return fail(Errc::conflict,
                shown_bytes(old->shown) + ": not a folder; symbolic links in a tree are not followed");
  if (auto allowed = check_replaceable(offer, *old); !allowed) return allowed;
  if (auto claimed = claim(offer, *old); !claimed) return claimed;
  if (!options_.is_dry_run) {
    if (::mkdirat(old->folder, old->name.c_str(), offer.mode | 0700) != 0 && errno != EEXIST)
      return file_failure(old->shown, "creating the folder");
    if (auto owned = change_attributes(old->folder, old->name, options_.attributes, old->shown); !owned)
      return owned;
  }
  report(replacement(offer, *old));
  return {};
}

Result<void> TreeWriter::add_link(const PlacedOffer& offer) {
  const Result<Existing> old = look_at(offer.path);
  if (!old) return fail(old.error());
  std::string target(offer.text.size() + 1, '\0');
  if (::readlinkat(old->folder, old->name.c_str(), target.data(), target.size()) == std::ssize(offer.text) &&
      target.starts_with(offer.text))
    return keep_entry(offer);
  if (auto allowed = check_replaceable(offer, *old); !allowed) return allowed;
  CommitBatch::Change change = replacement(offer, *old);
  if (!old->is(0) && !options_.validation.command.empty())
    return fail(Errc::conflict,
                shown_bytes(old->shown) +
                    ": not replaced by a link, which --validate cannot check; copy it without --validate");
  if (auto claimed = claim(offer, *old); !claimed) return claimed;
  if (auto saved = back_up(*old, change.result); !saved) return saved;
  if (!options_.is_dry_run) {
    change.part = unique_part_name();
    if (::symlinkat(offer.text.c_str(), old->folder, change.part.c_str()) != 0)
      return file_failure(old->shown, "creating the link");
    if (auto owned = change_attributes(old->folder, change.part, options_.attributes, old->shown); !owned) {
      (void)::unlinkat(old->folder, change.part.c_str(), 0);
      return owned;
    }
  }
  report(std::move(change));
  return {};
}

/// Empty when the file has another size or cannot be read.
std::string TreeWriter::digest_if_size(const std::string& path, const Existing& old, std::uint64_t size) {
  if (!old.is(S_IFREG) || size_of_file(old.facts) != size) return {};
  const Result<OpenedFile> file = target_.open_file(path);
  return file ? reader_.digest(file->fd.get(), size, old.shown).value_or("") : "";
}

Result<CopyMessage> TreeWriter::examine(const PlacedOffer& offer) {
  Result<Existing> old = look_at(offer.path);
  if (old && !options_.is_dry_run && offer.size.value_or(0) >= min_resumed_file)
    if (UniqueFd in_use = PartFile::find_in_use(old->folder, old->name)) {
      commit();  // releases this copy's own locks, for which the other may be waiting
      PartFile::wait_for_release(std::move(in_use), time_for_lost_copies_, options_.interrupt);
      old = look_at(offer.path);
    }
  if (!old) return fail(old.error());
  CopyMessage reply{.op = CopyMessage::Op::want, .id = offer.id};
  if (offer.size) reply.sha256 = digest_if_size(offer.path, *old, *offer.size);
  if (auto allowed = check_replaceable(offer, *old); !allowed && offer.size && reply.sha256.empty())
    return fail(allowed.error());
  if (!offer.size) return reply;
  // Only the contents tell whether two targets that lead to one file agree.
  const bool may_be_shared =
      options_.target.follows_links || (overwrites(offer, *old) && old->facts.st_nlink > 1);
  if (options_.is_dry_run && options_.validation.command.empty() && !may_be_shared &&
      (!options_.wants_diff || *offer.size > max_diffed_file)) {
    reply.op = reply.sha256.empty() ? CopyMessage::Op::settled : CopyMessage::Op::compare;
    if (reply.sha256.empty())
      if (auto reported = would_replace(offer); !reported) return fail(reported.error());
  } else if (const UniqueFd part = !options_.is_dry_run && *offer.size >= min_resumed_file
                                       ? PartFile::find(old->folder, old->name)
                                       : UniqueFd()) {
    reply.offset = std::min(static_cast<std::uint64_t>(::lseek(part.get(), 0, SEEK_END)), *offer.size);
    reply.part_sha256 = reader_.digest(part.get(), reply.offset, old->shown).value_or("");
  }
  return reply;
}

Result<void> TreeWriter::would_replace(const PlacedOffer& offer) {
  const Result<Existing> old = look_at(offer.path);
  if (!old) return fail(old.error());
  if (auto allowed = check_replaceable(offer, *old); !allowed) return allowed;
  CommitBatch::Change change = replacement(offer, *old);
  if (auto claimed = claim(offer, *old); !claimed) return claimed;
  if (auto fits = count_space(offer, *old); !fits) return fits;
  if (auto saved = back_up(*old, change.result); !saved) return saved;
  change.diff = diff_to(offer.path, *old, std::nullopt);
  report(std::move(change));
  return {};
}

Result<std::unique_ptr<IncomingFile>> TreeWriter::begin_file(const PlacedOffer& offer, std::uint64_t offset) {
  auto file = std::make_unique<IncomingFile>();
  file->offer = offer;
  file->size = file->resumed_at = offset;
  if (options_.wants_diff && offset == 0) file->text.emplace();
  if (options_.is_dry_run && options_.validation.command.empty()) return file;
  const Result<Existing> old = look_at(offer.path);
  if (!old) return fail(old.error());
  const std::string& shown = old->shown;
  const bool is_elsewhere = old->folder < 0 || (overwrites(offer, *old) && !old->has_writable_folder());
  const UniqueFd elsewhere(is_elsewhere ? ::open(staging_folder, O_PATH | O_DIRECTORY | O_CLOEXEC) : -1);
  const bool is_resumable =
      !is_elsewhere && !options_.is_dry_run && offer.size.value_or(0) >= min_resumed_file;
  Result<PartFile> part =
      PartFile::open(is_elsewhere ? elsewhere.get() : old->folder, old->name, is_resumable, offset, shown);
  if (!part) return fail(part.error());
  if (auto hashed = reader_.hash(file->part.emplace(*std::move(part)).fd(), offset, shown, file->sum);
      !hashed) {
    file->suspend();
    return fail(hashed.error());
  }
  return file;
}

Result<void> TreeWriter::verify(IncomingFile& file, const CopyMessage& end) const {
  if (end.size == file.size && end.sha256 == finish_as_hex(file.sum)) return {};
  return fail(
      Errc::conflict,
      shown_bytes(full_path(file.offer.path)) +
          ": the SHA-256 of the received data differs from that of the source file; copy the file again");
}

/// Completes the hidden file, and validates it. One that will not be renamed stays private.
Result<void> TreeWriter::prepare_part(PartFile& part, const CopyMessage& offer, const Existing& old) const {
  Result<void> done = part.finish();
  if (done && !options_.validation.command.empty()) done = part.reopen_for_reading();
  if (!done) return done;
  if (old.folder >= 0 && !overwrites(offer, old))
    done = inherit_attributes(part.fd(), old.folder, old.name, options_.attributes,
                              offer.mode & allowed_new_mode(old.folder, options_.umask), old.shown);
  else if (::fchmod(part.fd(), 0700) != 0)
    return file_failure(old.shown, "setting the mode");
  if (!done || options_.validation.command.empty()) return done;
  // A formatter may rewrite the file, or rename another one over it.
  const auto identity = [&] {
    std::error_code error;
    struct stat facts{};
    (void)::fstat(part.fd(), &facts);
    return std::pair(std::filesystem::read_symlink(path_of_descriptor(part.fd()), error),
                     PieceReader().digest(part.fd(), size_of_file(facts), old.shown).value_or(""));
  };
  const auto before = identity();
  done = options_.validation.run(part, options_.interrupt, old.shown);
  if (!done || identity() == before) return done;
  return fail(Errc::conflict, shown_bytes(old.shown) +
                                  ": not written, because the command of --validate changed the new file");
}

Result<void> TreeWriter::finish_file(IncomingFile& file, const CopyMessage& end) {
  const PlacedOffer& offer = file.offer;
  const std::string& path = offer.path;
  const Result<Existing> old = look_at(path);
  if (!old) return fail(old.error());
  // The file may have been written through another name since `examine`, and a backup would hold the new contents.
  if ((!offer.size || options_.keeps_backup) && digest_if_size(path, *old, file.size) == end.sha256)
    return keep_entry(offer, end.sha256);
  if (auto allowed = check_replaceable(offer, *old); !allowed) return allowed;
  CommitBatch::Change change = replacement(file.offer, *old);
  change.result.sha256 = end.sha256;
  if (file.resumed_at > 0)
    add_remark(change.result.text, fmt::format("resumed after {} bytes", file.resumed_at));
  add_remark(change.result.text, end.text);
  if (!end.text.empty()) change.result.size = end.size;
  change.diff = diff_to(path, *old, file.text);
  std::optional<PartFile>& part = file.part;
  if (auto ready = part ? prepare_part(*part, offer, *old) : Result<void>(); !ready) return ready;
  if (auto claimed = claim(offer, *old, end.sha256); !claimed) return claimed;
  if (options_.is_dry_run) part.reset();
  if (auto fits = part ? Result<void>() : count_space(offer, *old); !fits) return fits;
  if (auto saved = back_up(*old, change.result); !saved) return saved;
  if (part && overwrites(offer, *old)) {
    if (auto written = old->overwrite(*part, offer.is_sparse, options_.attributes); !written) return written;
  } else if (part) {
    change.part = part->name();
    change.is_locked = part->is_resumable();
    change.file = part->keep();
  }
  report(std::move(change));
  return {};
}

std::string TreeWriter::diff_to(const std::string& path, const Existing& old,
                                const std::optional<std::string>& text) {
  if (!options_.wants_diff) return {};
  if (!text || size_of_file(old.facts) > max_diffed_file)
    return fmt::format("No diff is shown for files of more than {} KiB.\n", max_diffed_file >> 10);
  if (!old.is(S_IFREG)) return unified_diff("", *text);
  const Result<OpenedFile> file = target_.open_file(path);
  const Result<std::string> before =
      file ? read_at(file->fd.get(), 0, max_diffed_file, old.shown) : fail(file.error());
  return before ? unified_diff(*before, *text) : "No diff is shown: " + before.error().message() + '\n';
}

}  // namespace p2p

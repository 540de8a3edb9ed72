#include <algorithm>
#include <array>
#include <memory>
#include <optional>
#include <ranges>
#include <set>

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "archive/folder_tar.hpp"
#include "archive/libarchive.hpp"
#include "archive/tar_input.hpp"
#include "base/files/file_io.hpp"
#include "base/files/unique_fd.hpp"

namespace p2p {
namespace {

/// A path below the folder, without "." and empty parts.
struct TarPath {
  std::vector<std::string> parts;
  std::string text;

  [[nodiscard]] const char* name() const { return parts.back().c_str(); }
  [[nodiscard]] std::string shown() const { return shown_tar_path(text); }
};

std::unexpected<Error> refused_entry(std::string_view path, const std::string& why) {
  return fail(Errc::invalid_params, shown_tar_path(path) + ": " + why + "; make the archive without it");
}

Result<TarPath> split_tar_path(std::string_view text) {
  if (text.size() > max_tar_path + 3) return refused_entry(text, "the path is too long");  // "./" and "/"
  if (text.starts_with('/')) return refused_entry(text, "the path is absolute");
  TarPath path;
  for (const auto range : std::views::split(text, '/')) {
    const std::string_view part(range.begin(), range.end());
    if (part == "..") return refused_entry(text, "the path contains `..`");
    if (part.empty() || part == ".") continue;
    path.text += (path.parts.empty() ? "" : "/") + std::string(part);
    path.parts.emplace_back(part);
  }
  if (path.parts.size() > max_tar_depth) return refused_entry(text, "the path is too deep");
  return path;
}

std::array<timespec, 2> times_of_entry(time_t modified) { return {{{0, UTIME_OMIT}, {modified, 0}}}; }

class FolderTarReader {
 public:
  /// Without a folder, nothing is written.
  FolderTarReader(const TarSource& source, std::optional<int> folder, const TarOptions& options)
      : input_(source), root_(folder.value_or(-1)), is_unpacking_(folder.has_value()), options_(options) {}

  Result<TarTotals> read() {
    if (!archive_ || libarchive.read_support_format_tar(archive_.get()) != ARCHIVE_OK) return failure();
    if (libarchive.read_open(archive_.get(), this, nullptr, &supply, nullptr) != ARCHIVE_OK) return failure();
    for (;;) {
      archive_entry* entry = nullptr;
      const int status = libarchive.read_next_header(archive_.get(), &entry);
      if (status == ARCHIVE_EOF) break;
      if (status != ARCHIVE_OK && !is_about_locale(status)) return failure();
      if (auto added = take(entry); !added) return fail(added.error());
    }
    if (auto checked = input_.check_end(header_position()); !checked) return fail(checked.error());
    if (stage_ == Stage::before_manifest || stage_ == Stage::before_checksum)
      return damaged_archive("its checksum is missing");
    if (auto finished = finish_folders(); !finished) return fail(finished.error());
    return totals_;
  }

 private:
  enum class Stage { at_start, without_manifest, before_manifest, before_checksum, verified };

  static la_ssize_t supply(archive* /*to*/, void* self, const void** bytes) {
    FolderTarReader& reader = *static_cast<FolderTarReader*>(self);
    const Result<std::string_view> next = reader.input_.next();
    if (!next) {
      reader.input_error_ = next.error();
      return ARCHIVE_FATAL;
    }
    if (reader.stage_ != Stage::without_manifest && reader.stage_ != Stage::verified)
      reader.digest_.add(*next);
    *bytes = next->data();
    return static_cast<la_ssize_t>(next->size());
  }

  [[nodiscard]] std::string reason() const {
    const char* const text = archive_ ? libarchive.error_string(archive_.get()) : nullptr;
    return text == nullptr ? "it ends early" : shown_tar_path(text);
  }
  /// libarchive keeps the bytes of a name that it cannot convert. It has no code for this warning.
  [[nodiscard]] bool is_about_locale(int status) const {
    return status == ARCHIVE_WARN && reason().contains("locale");
  }
  [[nodiscard]] std::unexpected<Error> failure() const {
    return input_error_ ? fail(*input_error_) : damaged_archive("tar: " + reason());
  }

  [[nodiscard]] std::uint64_t header_position() const {
    return static_cast<std::uint64_t>(libarchive.read_header_position(archive_.get()));
  }
  [[nodiscard]] Result<void> admit() const {
    return options_.admit ? options_.admit(totals_.manifest) : Result<void>();
  }

  Result<void> take(archive_entry* entry) {
    const char *const name = libarchive.entry_pathname(entry), *const group = libarchive.entry_gname(entry);
    if (name == nullptr) return damaged_archive("an entry has no name");
    const std::string_view path = name;
    const bool is_marked = group != nullptr && std::string_view(group) == tar_group_mark;
    if (stage_ == Stage::at_start) {
      stage_ = is_marked ? Stage::before_manifest : Stage::without_manifest;
      if (auto admitted = is_marked ? Result<void>() : admit(); !admitted) return admitted;
    }
    if (stage_ == Stage::verified || is_marked == (stage_ == Stage::without_manifest))
      return damaged_archive("entries have been added to it");
    if (stage_ == Stage::before_manifest) return take_manifest(path);
    if (stage_ == Stage::before_checksum && path == tar_checksum_path) return take_checksum();
    return add(entry, path);
  }

  Result<void> take_manifest(std::string_view path) {
    if (path == tar_notes_folder) return {};
    if (path != tar_manifest_path) return damaged_archive("its beginning is missing");
    const Result<std::string> text = read_note();
    const Result<TarManifest> manifest = text ? TarManifest::parse(*text) : fail(text.error());
    if (!manifest) return fail(manifest.error());
    totals_.manifest = *manifest;
    stage_ = Stage::before_checksum;
    return admit();
  }

  Result<void> take_checksum() {
    const std::optional<std::string> actual = digest_.finish(header_position());
    stage_ = Stage::verified;
    const Result<std::string> stated = read_note();
    if (!stated) return fail(stated.error());
    if (actual != *stated) return damaged_archive("its contents do not match its checksum");
    return {};
  }

  Result<std::string> read_note() {
    for (std::string text;;) {
      const void* bytes = nullptr;
      std::size_t size = 0;
      la_int64_t offset = 0;
      const int status = libarchive.read_data_block(archive_.get(), &bytes, &size, &offset);
      if (status == ARCHIVE_EOF) return text;
      if (status != ARCHIVE_OK) return failure();
      if (text.size() + size > max_tar_note_bytes)
        return damaged_archive("its manifest or checksum is too large");
      text.append(static_cast<const char*>(bytes), size);
    }
  }

  Result<void> add(archive_entry* entry, std::string_view name) {
    const Result<TarPath> path = split_tar_path(name);
    if (!path) return fail(path.error());
    const bool is_folder = libarchive.entry_filetype(entry) == AE_IFDIR;
    if (path->parts.empty()) return is_folder ? Result<void>() : damaged_archive("an entry has no name");
    if (const auto left_out = options_.left_out.find(path->parts[0]); left_out != options_.left_out.end()) {
      if (warned_.insert(left_out->first).second)
        options_.warn(left_out->first + ": left out, because " + left_out->second);
      return {};
    }
    if (!is_unpacking_) return only_count(*path, entry);
    if (auto room = check_room(*path, 0); !room) return room;
    const Result<UniqueFd> parent = open_folder(*path, path->parts.size() - 1);
    if (!parent) return fail(parent.error());
    ++totals_.entries;
    if (is_folder) return add_folder(*path, entry);
    const char* const first = libarchive.entry_hardlink(entry);
    if (first == nullptr && libarchive.entry_filetype(entry) == AE_IFREG)
      return add_file(parent->get(), *path, entry);
    if (auto removed = remove_earlier(parent->get(), *path); !removed) return removed;
    if (first != nullptr) return add_hard_link(parent->get(), *path, first);
    switch (libarchive.entry_filetype(entry)) {
      case AE_IFLNK: return add_link(parent->get(), *path, entry);
      case AE_IFIFO: return add_pipe(parent->get(), *path, entry);
      default: return refused_entry(path->text, "it is a device or a socket");
    }
  }

  /// As with tar, a later entry replaces an earlier one.
  static Result<void> remove_earlier(int parent, const TarPath& path) {
    if (::unlinkat(parent, path.name(), 0) == 0 || errno == ENOENT) return {};
    return system_failure(path.shown(), "replace");
  }

  Result<void> only_count(const TarPath& path, archive_entry* entry) {
    ++totals_.entries;
    if (libarchive.entry_hardlink(entry) != nullptr) return {};
    const mode_t type = libarchive.entry_filetype(entry);
    if (type == AE_IFREG) totals_.bytes += static_cast<std::uint64_t>(libarchive.entry_size(entry));
    if (type == AE_IFREG || type == AE_IFDIR || type == AE_IFLNK || type == AE_IFIFO) return {};
    return refused_entry(path.text, "it is a device or a socket");
  }

  /// Opens the first `count` parts of the path, and creates those that are missing.
  [[nodiscard]] Result<UniqueFd> open_folder(const TarPath& path, std::size_t count) const {
    constexpr int flags = O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC;
    UniqueFd folder(::openat(root_, ".", flags));
    for (std::size_t i = 0; folder && i < count; ++i) {
      const char* const name = path.parts[i].c_str();
      int next = ::openat(folder.get(), name, flags);
      if (next < 0 && errno == ENOENT && ::mkdirat(folder.get(), name, S_IRWXU) == 0)
        next = ::openat(folder.get(), name, flags);
      if (next < 0 && (errno == ENOTDIR || errno == ELOOP))
        return refused_entry(path.text, "the path leads through a link or a file");
      if (next < 0) return system_failure(path.shown(), "create");
      folder.reset(next);
    }
    if (!folder) return system_failure(path.shown(), "open");
    return folder;
  }

  /// Some room remains, because a database on the same disk may not survive its filling up.
  [[nodiscard]] Result<void> check_room(const TarPath& path, std::uint64_t bytes) const {
    constexpr std::uint64_t largest_reserve = std::uint64_t{64} << 20, share_of_disk = 20;
    struct statvfs disk{};
    if (::fstatvfs(root_, &disk) != 0 || disk.f_blocks == 0) return {};
    const std::uint64_t reserve = std::min(largest_reserve, disk.f_blocks * disk.f_frsize / share_of_disk);
    if (disk.f_bavail * disk.f_frsize >= bytes + reserve) return {};
    errno = ENOSPC;
    return system_failure(path.shown(), "write");
  }

  /// The unit of a service may not set the setuid and setgid bits.
  [[nodiscard]] mode_t mode_of(const TarPath& path, archive_entry* entry) const {
    const mode_t mode = libarchive.entry_perm(entry) & ALLPERMS, privileged = S_ISUID | S_ISGID;
    if ((mode & privileged) != 0) options_.warn(path.shown() + ": restored without its setuid or setgid bit");
    return mode & ~privileged;
  }

  static Result<void> set_attributes(int file, const TarPath& path, mode_t mode, time_t modified) {
    if (::fchmod(file, mode) != 0 || ::futimens(file, times_of_entry(modified).data()) != 0)
      return system_failure(path.shown(), "setting its mode and time");
    return {};
  }

  Result<void> add_folder(const TarPath& path, archive_entry* entry) {
    constexpr std::size_t overhead = 100;
    folder_bytes_ += path.text.size() + overhead;
    if (folder_bytes_ > max_tar_folder_bytes)
      return fail(Errc::too_large, "the archive has too many folders; unpack it on the machine with tar");
    if (auto made = open_folder(path, path.parts.size()); !made) return fail(made.error());
    folders_[path.text] = {mode_of(path, entry), libarchive.entry_mtime(entry)};
    return {};
  }

  /// Comes last, and begins with the deepest folders, because a folder may be read-only.
  Result<void> finish_folders() {
    for (const auto& [text, attributes] : std::views::reverse(folders_)) {
      const Result<TarPath> path = split_tar_path(text);
      const Result<UniqueFd> folder = path ? open_folder(*path, path->parts.size()) : fail(path.error());
      if (!folder) return fail(folder.error());
      if (auto set = set_attributes(folder->get(), *path, attributes.first, attributes.second); !set)
        return set;
    }
    return {};
  }

  Result<void> add_file(int parent, const TarPath& path, archive_entry* entry) {
    constexpr int flags = O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC;
    // Names rarely repeat, so this saves a look-up for each file.
    UniqueFd file(::openat(parent, path.name(), flags, S_IRUSR | S_IWUSR));
    if (!file && errno == EEXIST) {
      if (auto removed = remove_earlier(parent, path); !removed) return removed;
      file.reset(::openat(parent, path.name(), flags, S_IRUSR | S_IWUSR));
    }
    const std::string shown = path.shown();
    if (!file) return system_failure(shown, "create");
    la_int64_t end = 0;
    for (;;) {
      const void* bytes = nullptr;
      std::size_t size = 0;
      la_int64_t offset = 0;  // skips the holes of a sparse file
      const int status = libarchive.read_data_block(archive_.get(), &bytes, &size, &offset);
      if (status == ARCHIVE_EOF) break;
      if (status != ARCHIVE_OK) return failure();
      if (auto room = check_room(path, size); !room) return room;
      if (offset != end && ::lseek(file.get(), offset, SEEK_SET) < 0) return system_failure(shown, "seek");
      if (auto written = write_all(file.get(), {static_cast<const char*>(bytes), size}, shown); !written)
        return written;
      end = offset + static_cast<la_int64_t>(size);
    }
    const la_int64_t size = libarchive.entry_size(entry);
    if (size != end && ::ftruncate(file.get(), size) != 0) return system_failure(shown, "write");
    totals_.bytes += static_cast<std::uint64_t>(size);
    return set_attributes(file.get(), path, mode_of(path, entry), libarchive.entry_mtime(entry));
  }

  Result<void> add_link(int parent, const TarPath& path, archive_entry* entry) const {
    const char* const target = libarchive.entry_symlink(entry);
    if (target == nullptr) return damaged_archive("a link has no target");
    const auto times = times_of_entry(libarchive.entry_mtime(entry));
    if (::symlinkat(target, parent, path.name()) != 0 ||
        ::utimensat(parent, path.name(), times.data(), AT_SYMLINK_NOFOLLOW) != 0)
      return system_failure(path.shown(), "creating the link");
    if (link_leaves_folder(path.text, target))
      options_.warn(path.shown() + ": it is a link to " + shown_tar_path(target) +
                    ", which is outside the archive; only the link is restored");
    return {};
  }

  [[nodiscard]] Result<void> add_hard_link(int parent, const TarPath& path, std::string_view target) const {
    const auto refuse = [&] {
      return refused_entry(path.text, "it is a hard link to " + shown_tar_path(target) +
                                          ", which is not a file of the archive");
    };
    const Result<TarPath> first = split_tar_path(target);
    if (!first || first->parts.empty()) return refuse();
    const Result<UniqueFd> folder = open_folder(*first, first->parts.size() - 1);
    if (!folder) return refuse();
    if (::linkat(folder->get(), first->name(), parent, path.name(), 0) == 0) return {};
    if (errno == ENOENT || errno == EPERM) return refuse();
    return system_failure(path.shown(), "creating the link");
  }

  Result<void> add_pipe(int parent, const TarPath& path, archive_entry* entry) const {
    if (::mkfifoat(parent, path.name(), S_IRUSR | S_IWUSR) != 0)
      return system_failure(path.shown(), "create");
    const UniqueFd pipe(::openat(parent, path.name(), O_RDONLY | O_NONBLOCK | O_NOFOLLOW | O_CLOEXEC));
    if (!pipe) return system_failure(path.shown(), "open");
    return set_attributes(pipe.get(), path, mode_of(path, entry), libarchive.entry_mtime(entry));
  }

  TarInput input_;
  const int root_;
  const bool is_unpacking_;
  const TarOptions& options_;
  std::optional<Error> input_error_;
  const std::unique_ptr<archive, int (*)(archive*)> archive_{libarchive.read_new(), libarchive.read_free};
  std::map<std::string, std::pair<mode_t, time_t>> folders_;
  std::size_t folder_bytes_ = 0;
  std::set<std::string> warned_;
  Stage stage_ = Stage::at_start;
  TarDigest digest_;
  TarTotals totals_;
};

}  // namespace

Result<TarTotals> read_folder_tar(const TarSource& source, int folder, const TarOptions& options) {
  if (auto loaded = load_libarchive(); !loaded) return fail(loaded.error());
  return FolderTarReader(source, folder, options).read();
}

Result<TarTotals> verify_folder_tar(const TarSource& source, const TarOptions& options) {
  if (auto loaded = load_libarchive(); !loaded) return fail(loaded.error());
  return FolderTarReader(source, std::nullopt, options).read();
}

}  // namespace p2p

#include <algorithm>
#include <array>
#include <climits>
#include <filesystem>
#include <memory>
#include <optional>

#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "archive/folder_tar.hpp"
#include "archive/libarchive.hpp"
#include "base/files/file_io.hpp"
#include "base/files/unique_fd.hpp"
#include "base/json/json.hpp"
#include "base/text/cut_text.hpp"
#include "base/text/percent_encoding.hpp"
#include "base/text/utf8.hpp"
#include "base/time/calendar_time.hpp"

namespace p2p {
namespace {

constexpr std::size_t tar_piece_bytes = std::size_t{256} * 1024;

bool is_unchanged_file(const struct stat& before, const struct stat& after) {
  return before.st_size == after.st_size && before.st_ctim.tv_sec == after.st_ctim.tv_sec &&
         before.st_ctim.tv_nsec == after.st_ctim.tv_nsec;
}

class FolderTarWriter {
 public:
  FolderTarWriter(const TarSink& sink, const TarOptions& options) : sink_(sink), options_(options) {}
  FolderTarWriter(const FolderTarWriter&) = delete;
  FolderTarWriter& operator=(const FolderTarWriter&) = delete;
  /// libarchive would complete an unfinished archive when it is freed.
  ~FolderTarWriter() {
    if (!sink_error_) sink_error_ = Error(Errc::cancelled, "the archive is abandoned");
    libarchive.write_free(archive_);
  }

  Result<TarTotals> write(int folder, const TarManifest& manifest) {
    // Unlike pax, this format stores names as bytes, whatever the locale. libarchive must not buffer, because the checksum
    // covers all bytes before its own entry.
    if (archive_ == nullptr || libarchive.write_set_format_gnutar(archive_) != ARCHIVE_OK ||
        libarchive.write_set_bytes_per_block(archive_, 0) != ARCHIVE_OK ||
        libarchive.write_open(archive_, this, nullptr, &pass_on, nullptr) != ARCHIVE_OK)
      return failure();
    if (auto begun = add_manifest(folder, manifest); !begun) return fail(begun.error());
    if (auto added = add_contents(folder, "", 1); !added) return fail(added.error());
    if (auto sealed = add_checksum(); !sealed) return fail(sealed.error());
    if (libarchive.write_close(archive_) != ARCHIVE_OK || !send_unsent()) return failure();
    totals_.manifest = manifest;
    return totals_;
  }

 private:
  static la_ssize_t pass_on(archive* /*from*/, void* self, const void* bytes, std::size_t size) {
    FolderTarWriter& writer = *static_cast<FolderTarWriter*>(self);
    if (writer.sink_error_) return -1;
    for (std::string_view rest(static_cast<const char*>(bytes), size); !rest.empty();) {
      const std::string_view part = rest.substr(0, tar_piece_bytes - writer.unsent_.size());
      writer.unsent_ += part;
      rest.remove_prefix(part.size());
      if (writer.unsent_.size() == tar_piece_bytes && !writer.send_unsent()) return -1;
    }
    return static_cast<la_ssize_t>(size);
  }

  [[nodiscard]] bool send_unsent() {
    if (unsent_.empty()) return true;
    if (sum_) sum_->add(unsent_);
    if (auto taken = sink_(unsent_); !taken) sink_error_ = taken.error();
    unsent_.clear();
    return !sink_error_;
  }

  /// The notes belong to the folder's owner, who could otherwise not restore after root has unpacked them there with tar.
  Result<void> add_manifest(int folder, const TarManifest& manifest) {
    if (::fstat(folder, &note_facts_) != 0) return system_failure(".", "stat");
    note_facts_.st_mode = S_IFDIR | S_IRWXU;
    note_facts_.st_mtim.tv_sec =
        std::chrono::system_clock::to_time_t(read_rfc3339(manifest.time).value_or(WallTime()));
    if (auto added = write_header(tar_notes_folder, note_facts_); !added) return added;
    return add_note(tar_manifest_path, json::dump(manifest.to_value()) + '\n');
  }

  Result<void> add_checksum() {
    if (libarchive.write_finish_entry(archive_) != ARCHIVE_OK) return failure();
    const std::string text = hex(as_text(sum_->add(unsent_).finish())) + '\n';
    sum_.reset();
    return add_note(tar_checksum_path, text);
  }

  Result<void> add_note(const std::string& path, std::string_view text) {
    note_facts_.st_mode = S_IFREG | S_IRUSR | S_IWUSR;
    note_facts_.st_size = static_cast<off_t>(text.size());
    if (auto added = write_header(path, note_facts_); !added) return added;
    if (libarchive.write_data(archive_, text.data(), text.size()) != note_facts_.st_size) return failure();
    return {};
  }

  [[nodiscard]] std::unexpected<Error> failure() const {
    if (sink_error_) return fail(*sink_error_);
    const char* const reason = archive_ == nullptr ? nullptr : libarchive.error_string(archive_);
    return fail(Errc::internal,
                std::string("the archive cannot be written: ") + (reason ? reason : "no memory"));
  }

  Result<void> warn(const std::string& path, const std::string& text) const {
    options_.warn(shown_tar_path(path) + ": " + text);
    return {};
  }

  /// For a system call that has failed. It is no error if another process has removed or replaced the entry.
  Result<void> report_failure(const std::string& path, std::string_view what) const {
    if (errno == ENOENT || errno == ELOOP || errno == ENOTDIR || errno == EINVAL || errno == ENXIO)
      return warn(path, "left out, because it vanished while the folder was being read");
    return system_failure(shown_tar_path(path), what);
  }

  Result<void> add_contents(int folder, const std::string& prefix, std::size_t depth) {
    const auto names = names_in_folder(folder, prefix.empty() ? "." : shown_tar_path(prefix));
    if (!names) return fail(names.error());
    for (const std::string& name : *names) {
      const std::string path = prefix + name;
      if (depth > max_tar_depth || path.size() > max_tar_path)
        return fail(Errc::too_large, shown_tar_path(path) + ": the path is too long or too deep; shorten it");
      const auto left_out = options_.left_out.find(path);
      if (left_out != options_.left_out.end() && left_out->second.empty()) continue;
      const Result<void> added = left_out == options_.left_out.end()
                                     ? add_entry(folder, name, path, depth)
                                     : warn(path, "left out, because " + left_out->second);
      if (!added) return added;
    }
    return {};
  }

  Result<void> add_entry(int parent, const std::string& name, const std::string& path, std::size_t depth) {
    struct stat facts{};
    if (::fstatat(parent, name.c_str(), &facts, AT_SYMLINK_NOFOLLOW) != 0)
      return report_failure(path, "stat");
    if (S_ISLNK(facts.st_mode)) return add_link(parent, name, path, facts);
    if (S_ISFIFO(facts.st_mode)) return add_header(path, facts);
    if (S_ISSOCK(facts.st_mode)) return warn(path, "left out, because it is a socket");
    if (!S_ISDIR(facts.st_mode) && !S_ISREG(facts.st_mode))
      return warn(path, "left out, because it is a device");
    const UniqueFd file(
        ::openat(parent, name.c_str(), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY | O_CLOEXEC));
    if (!file || ::fstat(file.get(), &facts) != 0) return report_failure(path, "open");
    if (S_ISREG(facts.st_mode)) return add_file(file.get(), path, facts);
    if (!S_ISDIR(facts.st_mode)) return warn(path, "left out, because it was replaced while being read");
    if (auto added = add_header(path, facts); !added) return added;
    return add_contents(file.get(), path + '/', depth + 1);
  }

  Result<void> add_link(int parent, const std::string& name, const std::string& path,
                        const struct stat& facts) {
    std::array<char, PATH_MAX> target{};
    const ssize_t size = ::readlinkat(parent, name.c_str(), target.data(), target.size());
    if (size < 0) return report_failure(path, "readlink");
    const std::string link(target.data(), static_cast<std::size_t>(size));
    if (auto added = add_header(path, facts, link); !added || !link_leaves_folder(path, link)) return added;
    return warn(path, "it is a link to " + shown_tar_path(link) +
                          "; only the link is saved, and no data outside the folder");
  }

  Result<void> add_file(int file, const std::string& path, const struct stat& facts) {
    if (facts.st_nlink > 1) {
      FirstName& first = first_names_[{facts.st_dev, facts.st_ino}];
      // The number of a deleted file can return as that of another one.
      if (!first.path.empty() && is_unchanged_file(first.facts, facts))
        return add_header(path, facts, first.path);
      first = {path, facts};
    }
    if (auto added = add_header(path, facts); !added) return added;
    const auto size = static_cast<std::uint64_t>(facts.st_size);
    for (std::uint64_t offset = 0; offset < size; offset += tar_piece_bytes) {
      const std::size_t wanted = std::min<std::uint64_t>(tar_piece_bytes, size - offset);
      Result<std::string> piece = read_at(file, offset, wanted, shown_tar_path(path));
      if (!piece) return fail(piece.error());
      piece->resize(wanted);  // a file that has shrunk keeps the size in its header
      if (libarchive.write_data(archive_, piece->data(), wanted) != static_cast<la_ssize_t>(wanted))
        return failure();
    }
    totals_.bytes += size;
    if (struct stat after{}; ::fstat(file, &after) != 0 || !is_unchanged_file(facts, after))
      return warn(path, "it changed while it was being read, so its copy may be inconsistent");
    return {};
  }

  /// `link`: the target of a symbolic link, or the earlier name of a file.
  Result<void> add_header(const std::string& path, const struct stat& facts, const std::string& link = {}) {
    ++totals_.entries;
    return write_header(path, facts, link);
  }

  Result<void> write_header(const std::string& path, const struct stat& facts, const std::string& link = {}) {
    const std::unique_ptr<archive_entry, void (*)(archive_entry*)> entry(libarchive.entry_new(),
                                                                         libarchive.entry_free);
    if (!entry) return failure();
    libarchive.entry_set_pathname(entry.get(), path.c_str());
    libarchive.entry_set_filetype(entry.get(), facts.st_mode & S_IFMT);
    libarchive.entry_set_perm(entry.get(), facts.st_mode & ALLPERMS);
    libarchive.entry_set_uid(entry.get(), facts.st_uid);
    libarchive.entry_set_gid(entry.get(), facts.st_gid);
    libarchive.entry_set_gname(entry.get(), tar_group_mark);
    // libarchive writes the time as 11 octal digits.
    if (facts.st_mtim.tv_sec < 0 || facts.st_mtim.tv_sec >= std::int64_t{1} << 33)
      (void)warn(path, "its time is not between 1970 and 2242, so the nearest one in that range is saved");
    libarchive.entry_set_mtime(entry.get(), facts.st_mtim.tv_sec, 0);
    libarchive.entry_set_size(entry.get(), S_ISREG(facts.st_mode) && link.empty() ? facts.st_size : 0);
    if (S_ISLNK(facts.st_mode))
      libarchive.entry_set_symlink(entry.get(), link.c_str());
    else if (!link.empty())
      libarchive.entry_set_hardlink(entry.get(), link.c_str());
    if (libarchive.write_header(archive_, entry.get()) != ARCHIVE_OK) return failure();
    return {};
  }

  struct FirstName {
    std::string path;
    struct stat facts{};
  };

  const TarSink& sink_;
  const TarOptions& options_;
  archive* const archive_ = libarchive.write_new();
  std::optional<Error> sink_error_;
  std::string unsent_;
  std::unique_ptr<Sha256> sum_ =
      std::make_unique<Sha256>();  // of what has been sent; null after the checksum
  struct stat note_facts_{};
  std::map<std::pair<dev_t, ino_t>, FirstName> first_names_;  // of files with several names
  TarTotals totals_;
};

}  // namespace

Result<TarTotals> write_folder_tar(int folder, const TarManifest& manifest, const TarSink& sink,
                                   const TarOptions& options) {
  if (auto loaded = load_libarchive(); !loaded) return fail(loaded.error());
  return FolderTarWriter(sink, options).write(folder, manifest);
}

Result<std::vector<std::string>> names_in_folder(int folder, std::string_view path) {
  UniqueFd own(::openat(folder, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  const std::unique_ptr<DIR, int (*)(DIR*)> listing(own ? ::fdopendir(own.get()) : nullptr, &::closedir);
  if (!listing) return system_failure(path, "open");
  (void)own.release();
  std::vector<std::string> names;
  for (;;) {
    errno = 0;
    const dirent* const entry = ::readdir(listing.get());  // NOLINT(concurrency-mt-unsafe): its own stream
    if (entry == nullptr) break;
    if (const std::string_view name = entry->d_name; name != "." && name != "..") names.emplace_back(name);
  }
  if (errno != 0) return system_failure(path, "read");
  std::ranges::sort(names);
  return names;
}

bool link_leaves_folder(std::string_view path, std::string_view target) {
  const std::string normal = std::filesystem::path(path).replace_filename(target).lexically_normal();
  return target.starts_with('/') || normal == ".." || normal.starts_with("../");
}

std::string shown_tar_path(std::string_view path) {
  constexpr std::size_t longest = 500;
  return cut_text(is_utf8(path) ? std::string(path) : percent_encoded(path), longest);
}

}  // namespace p2p

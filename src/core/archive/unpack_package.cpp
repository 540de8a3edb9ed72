// Reads an archive that may come from anywhere. It is checked as a whole before the first file is written. All names are
// relative and without "..", nothing lies below a symbolic link, and links are made last. Where they lead is then looked up
// as the kernel sees it.
#include <algorithm>
#include <cerrno>
#include <functional>
#include <map>
#include <memory>
#include <system_error>
#include <utility>
#include <vector>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include "archive/libarchive.hpp"
#include "archive/package.hpp"
#include "base/files/file_io.hpp"
#include "base/files/unique_fd.hpp"
#include "base/memory/returned_memory.hpp"
#include "base/secrets/digest.hpp"
#include "base/text/text_encoding.hpp"

namespace p2p {
namespace {

namespace fs = std::filesystem;

std::unexpected<Error> bad_package(std::string_view name, std::string_view why) {
  constexpr std::size_t longest_shown = 100;
  std::string_view shown = name.substr(0, longest_shown);
  shown = shown.substr(0, valid_utf8_bytes(shown));
  return fail(Errc::invalid_params,
              fmt::format("package: {}{} {}", shown, shown.size() < name.size() ? "..." : "", why));
}

/// "a/b", without ".", ".." and empty parts.
bool stays_inside(std::string_view name) {
  constexpr std::size_t longest_part = 255;  // NAME_MAX
  for (;;) {
    const std::string_view part = name.substr(0, name.find('/'));
    if (part.empty() || part == "." || part == ".." || part.size() > longest_part) return false;
    if (part.size() == name.size()) return true;
    name.remove_prefix(part.size() + 1);
  }
}

/// Empty for the service's folder itself: `tar -cf x.tar .` lists it as "./", and names files "./main.py".
Result<std::string> name_in_package(archive_entry* entry) {
  const char* const named = libarchive.entry_pathname(entry);
  std::string_view name = named == nullptr ? "" : named;
  if (name == "." || name == "./") return std::string();
  if (name.starts_with("./")) name.remove_prefix(2);
  if (name.ends_with('/')) name.remove_suffix(1);
  if (const std::string problem = path_problem(name); !problem.empty()) return bad_package(name, problem);
  if (!stays_inside(name))
    return bad_package(name,
                       "is not a valid path inside the service's folder: it must be relative, and no part of "
                       "it may be empty, '.', '..' or longer than 255 bytes");
  if (name.substr(0, name.find('/')) == deployed_mark) return bad_package(name, "must not be in a package");
  return std::string(name);
}

class ArchiveReader {
 public:
  explicit ArchiveReader(ArchiveFile file)
      : file_(std::move(file)), archive_(libarchive.read_new(), libarchive.read_free) {
    libarchive.read_support_format_tar(archive_.get());  // and no compression, which has no bounds
    libarchive.read_open(archive_.get(), this, nullptr, &read_input, nullptr);
  }

  Result<void> each_entry(const std::function<Result<void>(const std::string& name, archive_entry*)>& take) {
    for (;;) {
      const int read = libarchive.read_next_header(archive_.get(), &entry_);
      if (read == ARCHIVE_EOF) return {};
      if (read != ARCHIVE_OK) return unreadable();
      const Result<std::string> name = name_in_package(entry_);
      if (!name) return fail(name.error());
      if (auto taken = take(*name, entry_); !taken) return taken;
    }
  }

  /// The content of the current entry.
  Result<void> each_piece(const std::function<Result<void>(std::string_view)>& take) {
    for (la_int64_t left = libarchive.entry_size(entry_); left > 0;) {
      la_ssize_t got = libarchive.read_data(archive_.get(), piece_.data(), piece_.size());
      if (got < 0) return unreadable();
      if (got == 0) {  // libarchive does not return the hole at the end of a sparse file
        std::ranges::fill(piece_, '\0');
        got = std::min<la_int64_t>(left, std::ssize(piece_));
      }
      got = std::min<la_int64_t>(got, left);  // a sparse map may exceed the declared size
      if (auto taken = take({piece_.data(), static_cast<std::size_t>(got)}); !taken) return taken;
      left -= got;
    }
    return {};
  }

 private:
  static la_ssize_t read_input(archive*, void* reader, const void** bytes) {
    auto& self = *static_cast<ArchiveReader*>(reader);
    self.input_ = self.file_.read(self.offset_, self.piece_.size());
    if (!self.input_) return -1;
    self.offset_ += self.input_->size();
    *bytes = self.input_->data();
    return std::ssize(*self.input_);
  }

  [[nodiscard]] std::unexpected<Error> unreadable() const {
    if (!input_) return fail(input_.error());
    const char* text = libarchive.error_string(archive_.get());
    return bad_package("the archive",
                       text == nullptr ? "cannot be read" : std::string("cannot be read: ") + text);
  }

  ArchiveFile file_;
  std::uint64_t offset_ = 0;
  Result<std::string> input_;
  std::unique_ptr<archive, int (*)(archive*)> archive_;
  archive_entry* entry_ = nullptr;
  std::vector<char> piece_ = std::vector<char>(std::size_t{64} * 1024);
};

class PackageLister {
 public:
  PackageLister(const ArchiveFile& archive, bool hashes_files)
      : reader_(archive), hashes_files_(hashes_files) {
    entries_[""] = {};
  }

  Result<std::vector<PackageEntry>> list() {
    const auto read = reader_.each_entry(
        [this](const std::string& name, archive_entry* entry) { return take(name, entry); });
    if (!read) return fail(read.error());
    std::vector<PackageEntry> all;
    all.reserve(entries_.size());
    for (auto& [name, entry] : entries_) all.push_back(std::move(entry));
    if (all.size() > small_package_files) count_large_buffer_freed();
    return all;
  }

 private:
  Result<void> take(const std::string& name, archive_entry* from) {
    if (libarchive.entry_hardlink(from) != nullptr) return bad_package(name, "is a hard link");
    PackageEntry entry{.path = name,
                       .type = libarchive.entry_filetype(from),
                       .mode = package_mode(libarchive.entry_mode(from))};
    if (entry.type == S_IFREG) {
      entry.size = static_cast<std::size_t>(libarchive.entry_size(from));
      if (auto read = read_content(entry); !read) return read;
    } else if (entry.type == S_IFLNK) {
      const char* const target = libarchive.entry_symlink(from);
      entry.content = target == nullptr ? "" : target;
      if (entry.content.empty()) return bad_package(name, "is a symbolic link with an empty target");
      if (entry.content.starts_with('/'))
        return bad_package(name,
                           "is a symbolic link to an absolute path, outside the service's folder; use a "
                           "relative link, or replace it with a copy");
      if (entry.content.size() > max_package_path)
        return bad_package(name, fmt::format("is a symbolic link whose target path is longer than {} bytes",
                                             max_package_path));
    } else if (entry.type != S_IFDIR) {
      return bad_package(name, "is neither a file, a folder nor a symbolic link");
    }
    // Folders that the archive does not list are created too, so they count.
    for (auto slash = name.find('/'); slash != name.npos; slash = name.find('/', slash + 1))
      if (auto added = add({.path = name.substr(0, slash)}, false); !added) return added;
    return add(std::move(entry), true);
  }

  Result<void> read_content(PackageEntry& entry) {
    // A sparse file is larger than its place in the archive.
    if (entry.size > max_package_bytes - size_)
      return bad_package("the archive", "expands to more than 1 GiB");
    size_ += entry.size;
    Sha256 sum;
    const Result<void> read = reader_.each_piece([&](std::string_view piece) -> Result<void> {
      if (hashes_files_) sum.add(piece);
      return {};
    });
    if (hashes_files_) entry.content = as_text(sum.finish());
    return read;
  }

  Result<void> add(PackageEntry entry, bool is_listed) {
    const auto [known, is_new] = entries_.try_emplace(entry.path, entry);
    if (!is_new && (known->second.type != S_IFDIR || entry.type != S_IFDIR))
      return bad_package(entry.path, known->second.type == S_IFDIR || entry.type == S_IFDIR
                                         ? "is in the archive both as a folder and as a file or link"
                                         : "is in the archive twice");
    if (is_listed) known->second.mode = entry.mode;
    if (is_new) names_ += entry.path.size() + (entry.type == S_IFLNK ? entry.content.size() : 0);
    if (names_ > max_package_names)
      return bad_package("the archive", "contains more than 40 MiB of file names");
    if (entries_.size() - 1 > max_package_files)
      return bad_package("the archive", fmt::format("contains more than {} files", max_package_files));
    return {};
  }

  ArchiveReader reader_;
  std::map<std::string, PackageEntry> entries_;
  bool hashes_files_;
  std::size_t size_ = 0, names_ = 0;
};

Result<std::vector<PackageEntry>> list_without_hashes(const ArchiveFile& archive) {
  if (auto loaded = load_libarchive(); !loaded) return fail(loaded.error());
  return PackageLister(archive, false).list();
}

std::size_t unpacked_size(const std::vector<PackageEntry>& entries) {
  std::size_t size = 0;
  for (const PackageEntry& entry : entries) size += entry.size;
  return size;
}

/// Modes are set explicitly: a node loads no files that others can write, and the umask may take too much.
Result<void> unpack_folders(const std::vector<PackageEntry>& entries, const fs::path& folder) {
  for (const PackageEntry& entry : entries) {
    if (entry.type != S_IFDIR) continue;
    const fs::path path = folder / entry.path;
    if (!entry.path.empty() && ::mkdir(path.c_str(), S_IRWXU) != 0)
      return system_failure(path.native(), "mkdir");
    if (::chmod(path.c_str(), entry.mode) != 0) return system_failure(path.native(), "chmod");
  }
  return {};
}

Result<void> unpack_files(const ArchiveFile& archive, const fs::path& folder) {
  ArchiveReader reader(archive);
  return reader.each_entry([&](const std::string& name, archive_entry* entry) -> Result<void> {
    if (libarchive.entry_filetype(entry) != AE_IFREG) return {};
    const std::string path = folder / name;
    const UniqueFd file(::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600));
    if (!file) return system_failure(path, "open");
    const auto write = [&](std::string_view piece) { return write_all(file.get(), piece, path); };
    if (auto written = reader.each_piece(write); !written) return written;
    if (::fchmod(file.get(), package_mode(libarchive.entry_mode(entry))) != 0)
      return system_failure(path, "chmod");
    return {};
  });
}

Result<void> unpack_links(const std::vector<PackageEntry>& entries, const fs::path& folder) {
  for (const PackageEntry& entry : entries) {
    if (entry.type != S_IFLNK) continue;
    const fs::path path = folder / entry.path;
    if (::symlink(entry.content.c_str(), path.c_str()) != 0) return system_failure(path.native(), "symlink");
  }
  std::error_code error;
  const fs::path root = fs::canonical(folder, error);
  for (const PackageEntry& entry : entries) {
    if (entry.type != S_IFLNK) continue;
    const std::string inside = fs::canonical(folder / entry.path, error).lexically_relative(root).native();
    if (error || inside == ".." || inside.starts_with("../"))
      return bad_package(entry.path,
                         "is a symbolic link to " + entry.content + ", which is not in the service's folder");
  }
  return {};
}

/// The entry that `path` leads to; null when there is none.
const PackageEntry* resolve_entry(const std::vector<PackageEntry>& entries, std::string path) {
  constexpr int most_links = 40;  // as in Linux
  for (int links = 0; links <= most_links; ++links) {
    const auto found = std::ranges::find_if(entries, [&](const PackageEntry& entry) {
      return entry.path == path || (entry.type == S_IFLNK && path.starts_with(entry.path + '/'));
    });
    if (found == entries.end()) break;
    if (found->type != S_IFLNK) return &*found;
    const std::string target = found->content + path.substr(found->path.size());
    path = (fs::path(found->path).parent_path() / target).lexically_normal();
  }
  return nullptr;
}

}  // namespace

Result<std::vector<PackageEntry>> list_package(const ArchiveFile& archive) {
  if (auto loaded = load_libarchive(); !loaded) return fail(loaded.error());
  return PackageLister(archive, true).list();
}

Result<bool> is_large_package(const ArchiveFile& archive) {
  if (archive.size() > small_package_bytes) return true;
  const Result<std::vector<PackageEntry>> entries = list_without_hashes(archive);
  if (!entries) return fail(entries.error());
  return entries->size() - 1 > small_package_files || unpacked_size(*entries) > small_package_bytes;
}

Result<std::string> read_package_file(const ArchiveFile& archive, const std::string& path,
                                      std::size_t max_bytes) {
  const Result<std::vector<PackageEntry>> entries = list_without_hashes(archive);
  if (!entries) return fail(entries.error());
  const PackageEntry* const file = resolve_entry(*entries, path);
  if (file == nullptr || file->type != S_IFREG) return fail(Errc::not_found, "package: no file " + path);
  if (file->size > max_bytes) return fail(Errc::too_large, "package: " + path + " is too large");
  std::string content;
  const auto append = [&](std::string_view piece) {
    content += piece;
    return Result<void>();
  };
  ArchiveReader reader(archive);
  const Result<void> read = reader.each_entry([&](const std::string& name, archive_entry*) {
    return name == file->path ? reader.each_piece(append) : Result<void>();
  });
  if (!read) return fail(read.error());
  return content;
}

Result<void> unpack_package(const ArchiveFile& archive, const fs::path& folder) {
  const Result<std::vector<PackageEntry>> entries = list_without_hashes(archive);
  if (!entries) return fail(entries.error());
  if (const std::size_t size = unpacked_size(*entries); size > small_package_bytes)
    if (auto room = check_room_for_package(folder, size); !room) return room;
  if (auto made = unpack_folders(*entries, folder); !made) return made;
  if (auto made = unpack_files(archive, folder); !made) return made;
  return unpack_links(*entries, folder);
}

}  // namespace p2p

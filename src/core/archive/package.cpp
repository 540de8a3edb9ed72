// How a folder becomes an archive whose hash depends on its content alone: the files in the order of their names, all of
// one owner and time, in the format of GNU tar, which keeps names as bytes, whatever the locale.
#include "archive/package.hpp"

#include <algorithm>
#include <cerrno>
#include <memory>
#include <ranges>
#include <system_error>
#include <vector>

#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "archive/folder_cursor.hpp"
#include "archive/ignore_rules.hpp"
#include "archive/libarchive.hpp"
#include "archive/secret_files.hpp"
#include "archive/settings_file.hpp"
#include "base/files/file_io.hpp"
#include "base/files/unique_fd.hpp"
#include "base/memory/returned_memory.hpp"
#include "base/secrets/digest.hpp"

namespace p2p {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view packed_settings = "service.toml";

std::string reason(int error) { return std::generic_category().message(error); }

std::unexpected<Error> refused(const fs::path& path, std::string_view why) {
  return fail(Errc::invalid_request, path.string() + ' ' + std::string(why));
}

std::unexpected<Error> too_much(const fs::path& folder, std::string_view what) {
  return fail(Errc::too_large, folder.string() + " contains more than " + std::string(what) +
                                   "; list the files that the service does not need in " +
                                   (folder / ".deployignore").string());
}

/// Finds what belongs into the package.
class Collector {
 public:
  Collector(const fs::path& folder, std::vector<std::string>& left_out)
      : folder_(folder), left_out_(left_out) {}

  Result<std::vector<PackageEntry>> collect() {
    Result<IgnoreRules> rules = IgnoreRules::of_folder(folder_);
    if (!rules) return fail(rules.error());
    rules_ = *std::move(rules);
    if (auto listed = list({}); !listed) return fail(listed.error());
    std::ranges::sort(items_, {}, &PackageEntry::path);
    std::ranges::sort(left_out_);
    if (auto checked = check_links(); !checked) return fail(checked.error());
    return std::move(items_);
  }

 private:
  Result<void> list(const std::string& inside) {
    const fs::path path = folder_ / inside;
    const std::unique_ptr<DIR, int (*)(DIR*)> open(::opendir(path.c_str()), &::closedir);
    while (open != nullptr) {
      errno = 0;
      const dirent* const entry =
          ::readdir(open.get());  // NOLINT(concurrency-mt-unsafe): the stream is our own
      if (entry == nullptr && errno == 0) return {};
      if (entry == nullptr) break;
      const std::string name = entry->d_name;
      if (name == "." || name == ".." || name == deployed_mark) continue;
      if (auto added = add(inside.empty() ? name : inside + '/' + name, {::dirfd(open.get()), name.c_str()});
          !added)
        return added;
    }
    return refused(path, "cannot be read: " + reason(errno));
  }

  Result<void> add(const std::string& path, FolderCursor::Place place) {
    struct stat facts{};
    if (::fstatat(place.parent, place.name, &facts, AT_SYMLINK_NOFOLLOW) != 0) {
      const int error = errno;  // ENOENT: it has been deleted meanwhile
      return error == ENOENT ? Result<void>() : refused(folder_ / path, "cannot be read: " + reason(error));
    }
    const mode_t type = facts.st_mode & S_IFMT;
    if (auto checked = rules_.check_windows_paths(path, type == S_IFDIR); !checked)
      return refused(folder_ / ".deployignore", checked.error().message());
    if (type == S_IFSOCK || rules_.ignores(path, type == S_IFDIR) ||
        (type == S_IFDIR && is_virtual_environment(folder_ / path))) {
      left_out_.push_back(type == S_IFDIR ? path + '/' : path);
      return {};
    }
    if (type != S_IFREG && type != S_IFDIR && type != S_IFLNK)
      return refused(folder_ / path,
                     "is neither a file nor a folder; remove it, or list it in .deployignore");
    if (items_.size() >= max_package_files)
      return too_much(folder_, std::to_string(max_package_files) + " files");
    if (const std::string problem = path_problem(path); !problem.empty())
      return refused(folder_ / path, problem + "; move it, or list it in .deployignore");
    items_.push_back({path, type, package_mode(facts.st_mode)});
    if (type == S_IFREG) items_.back().size = static_cast<std::size_t>(facts.st_size);
    if (type == S_IFDIR) return list(path);
    if (type != S_IFLNK) return {};
    std::error_code error;
    items_.back().content = fs::read_symlink(folder_ / path, error).native();
    return error ? refused(folder_ / path, "cannot be read: " + error.message()) : Result<void>();
  }

  /// A link must lead to something in the package, by a path that is right on other machines too.
  [[nodiscard]] Result<void> check_links() const {
    std::error_code error;
    const fs::path root = fs::canonical(folder_, error);
    for (const PackageEntry& item : items_) {
      if (item.type != S_IFLNK) continue;
      const fs::path link = folder_ / item.path, real = fs::canonical(link, error);
      const std::string leads = "is a symbolic link to " + item.content;
      if (error) return refused(link, leads + ", which cannot be followed: " + error.message());
      const std::string inside = real.lexically_relative(root).native();
      if (item.content.starts_with('/') || inside == ".." || inside.starts_with("../"))
        return refused(
            link,
            leads + ", outside the service's folder; replace it with a copy, or list it in .deployignore");
      if (inside != "." && !std::ranges::binary_search(items_, inside, {}, &PackageEntry::path))
        return refused(link,
                       leads + ", which is not part of the package; list the link in .deployignore too");
    }
    return {};
  }

  const fs::path& folder_;
  std::vector<std::string>& left_out_;
  IgnoreRules rules_;
  std::vector<PackageEntry> items_;
};

/// Refuses what is too large before any file is read.
Result<std::size_t> expected_size(const fs::path& folder, const std::vector<PackageEntry>& items) {
  constexpr std::size_t block = 512;
  std::size_t bytes = 0, names = 0;
  for (const PackageEntry& item : items) {
    bytes += block + (item.size + block - 1) / block * block;
    names += item.path.size() + item.content.size();
    if (bytes > max_package_bytes) return too_much(folder, "1 GiB");
    if (names > max_package_names) return too_much(folder, "40 MiB of file names");
  }
  return bytes;
}

/// Passes an archive on in pieces.
class ArchiveWriter {
 public:
  using Output = std::function<Result<void>(std::string_view)>;

  ArchiveWriter(Output output, bool hashes_files)
      : output_(std::move(output)),
        hashes_files_(hashes_files),
        archive_(libarchive.write_new(), libarchive.write_free) {
    libarchive.write_set_format_gnutar(archive_.get());
    libarchive.write_set_bytes_per_block(archive_.get(), 0);
    const auto append = [](archive*, void* to, const void* bytes, std::size_t size) {
      auto& pending = *static_cast<std::string*>(to);
      // Only the padding of an abandoned file gets that far.
      if (pending.size() > 4 * piece_bytes) return la_ssize_t{-1};
      pending.append(static_cast<const char*>(bytes), size);
      return static_cast<la_ssize_t>(size);
    };
    libarchive.write_open(archive_.get(), &pending_, nullptr, append, nullptr);
  }

  /// Sets the size and the content of a file's `item`. `path` is for errors.
  Result<void> add(PackageEntry& item, FolderCursor::Place place, const std::string& path) {
    if (item.type != S_IFREG) return add_header(item, path);
    const UniqueFd file(::openat(place.parent, place.name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
    struct stat facts{};
    if (!file || ::fstat(file.get(), &facts) != 0) return refused(path, "cannot be read: " + reason(errno));
    item.size = static_cast<std::size_t>(facts.st_size);
    if (auto added = add_header(item, path); !added) return added;
    Sha256 sum;
    for (std::size_t offset = 0; offset < item.size;) {
      const auto piece = read_at(file.get(), offset, std::min(piece_bytes, item.size - offset), path);
      if (!piece) return fail(piece.error());
      if (piece->empty()) return refused(path, "was changed while it was packed; try again");
      if (libarchive.write_data(archive_.get(), piece->data(), piece->size()) != std::ssize(*piece))
        return refused(path, problem());
      if (auto passed = pass_on(); !passed) return passed;
      if (hashes_files_) sum.add(*piece);
      offset += piece->size();
    }
    if (hashes_files_) item.content = as_text(sum.finish());
    if (struct stat after{}; ::fstat(file.get(), &after) != 0 || after.st_size != facts.st_size ||
                             after.st_mtim.tv_sec != facts.st_mtim.tv_sec ||
                             after.st_mtim.tv_nsec != facts.st_mtim.tv_nsec)
      changed_paths_.push_back(item.path);
    return {};
  }

  [[nodiscard]] const std::vector<std::string>& changed_paths() const noexcept { return changed_paths_; }

  Result<void> finish() {
    libarchive.write_close(archive_.get());
    return output_(pending_);
  }

 private:
  static constexpr std::size_t piece_bytes = std::size_t{64} * 1024;

  Result<void> add_header(const PackageEntry& item, const std::string& path) {
    const std::unique_ptr<archive_entry, void (*)(archive_entry*)> entry(libarchive.entry_new(),
                                                                         libarchive.entry_free);
    libarchive.entry_set_pathname(entry.get(), item.path.c_str());
    libarchive.entry_set_filetype(entry.get(), item.type);
    libarchive.entry_set_perm(entry.get(), item.mode);
    libarchive.entry_set_mtime(entry.get(), 0, 0);
    libarchive.entry_set_size(entry.get(), static_cast<la_int64_t>(item.size));
    if (item.type == S_IFLNK) libarchive.entry_set_symlink(entry.get(), item.content.c_str());
    if (libarchive.write_header(archive_.get(), entry.get()) != ARCHIVE_OK) return refused(path, problem());
    return pass_on();
  }

  Result<void> pass_on() {
    if (pending_.size() < piece_bytes) return {};
    Result<void> passed = output_(pending_);
    pending_.clear();
    return passed;
  }

  [[nodiscard]] std::string problem() const {
    const char* text = libarchive.error_string(archive_.get());
    return text == nullptr ? "cannot be packed" : std::string("cannot be packed: ") + text;
  }

  Output output_;
  bool hashes_files_;
  std::vector<std::string> changed_paths_;
  std::string pending_;
  std::unique_ptr<archive, int (*)(archive*)> archive_;
};

/// Makes `file` the entry service.toml among the sorted `items`. Returns the path to read it from.
Result<fs::path> replace_settings(const fs::path& folder, const std::string& file,
                                  std::vector<PackageEntry>& items) {
  std::error_code error;
  fs::path source = fs::canonical(folder / file, error);
  struct stat facts{};
  if (error || ::stat(source.c_str(), &facts) != 0)
    return refused(folder / file, "cannot be read: " + (error ? error.message() : reason(errno)) +
                                      "; name the file relative to the service's folder");
  if (!S_ISREG(facts.st_mode)) return refused(folder / file, "is not a file");
  auto entry = std::ranges::lower_bound(items, packed_settings, {}, &PackageEntry::path);
  if (entry == items.end() || entry->path != packed_settings)
    entry = items.emplace(entry);
  else if (entry->type == S_IFDIR)
    return refused(folder / packed_settings, "is a folder; remove it, or list it in .deployignore");
  *entry = {std::string(packed_settings), S_IFREG, package_mode(facts.st_mode),
            static_cast<std::size_t>(facts.st_size)};
  return source;
}

/// Only a private folder is an entry of its archive, so that other folders keep the hash that they have always had.
PackageEntry entry_of_folder(const fs::path& folder) {
  struct stat facts{};
  if (::stat(folder.c_str(), &facts) != 0 || (facts.st_mode & S_IROTH) != 0) return {};
  return {.mode = package_mode(facts.st_mode)};
}

Result<void> hash_file(FolderCursor& cursor, const fs::path& folder, PackageEntry& entry) {
  const auto [parent, name] = cursor.find(entry.path);
  const UniqueFd file(::openat(parent, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
  if (const int error = errno; !file) return refused(folder / entry.path, "cannot be read: " + reason(error));
  Result<std::string> digest = sha256_of_file(file.get(), entry.size, entry.path);
  if (!digest) return fail(digest.error());
  entry.content = *std::move(digest);
  return {};
}

Result<Package> pack_entries(const fs::path& folder, const std::string& settings_file,
                             const PackageSink& sink, std::vector<PackageEntry>* entries) {
  std::error_code error;
  if (!fs::is_directory(folder, error)) return refused(folder, "is not a folder");
  Package package;
  Result<std::vector<PackageEntry>> items = Collector(folder, package.left_out).collect();
  if (!items) return fail(items.error());
  Result<fs::path> settings = folder / packed_settings;
  if (settings_file != packed_settings) settings = replace_settings(folder, settings_file, *items);
  if (!settings) return fail(settings.error());
  if (items->empty()) return refused(folder, "is empty: there is nothing to deploy");
  if (const PackageEntry itself = entry_of_folder(folder); itself != PackageEntry())
    items->insert(items->begin(), {".", S_IFDIR, itself.mode});
  if (auto loaded = load_libarchive(); !loaded) return fail(loaded.error());
  const Result<std::size_t> expected = expected_size(folder, *items);
  if (!expected) return fail(expected.error());
  const bool needs_hash = !sink || entries == nullptr;
  Sha256 sum;
  const auto output = [&](std::string_view piece) -> Result<void> {
    package.size += piece.size();
    if (package.size > max_package_bytes) return too_much(folder, "1 GiB");
    if (needs_hash) sum.add(piece);
    return sink ? sink(piece, *expected) : Result<void>();
  };
  ArchiveWriter writer(output, entries != nullptr);
  FolderCursor cursor(folder);
  const std::string prefix = folder / "";
  for (PackageEntry& item : *items) {
    const bool is_settings = item.path == packed_settings;
    const Result<void> added = is_settings ? writer.add(item, {AT_FDCWD, settings->c_str()}, *settings)
                                           : writer.add(item, cursor.find(item.path), prefix + item.path);
    if (!added) return fail(added.error());
    if (item.type != S_IFDIR) ++package.file_count;
    const std::string& source = is_settings ? settings_file : item.path;
    if ((item.mode & S_IROTH) == 0) package.private_paths.push_back(source);
  }
  if (auto finished = writer.finish(); !finished) return fail(finished.error());
  package.changed_paths = writer.changed_paths();
  if (needs_hash) package.hash = hex(as_text(sum.finish()));
  if (items->size() > small_package_files) count_large_buffer_freed();
  if (entries == nullptr) return package;
  if (items->front().path != ".") items->emplace(items->begin());
  items->front().path.clear();
  *entries = *std::move(items);
  return package;
}

}  // namespace

Result<Package> pack_folder(const fs::path& folder, const PackageSink& sink,
                            std::vector<PackageEntry>* entries) {
  return pack_entries(folder, std::string(packed_settings), sink, entries);
}

Result<std::vector<PackageEntry>> list_unread_entries(const fs::path& folder) {
  std::vector<std::string> left_out;
  return Collector(folder, left_out).collect();
}

Result<std::vector<PackageEntry>> list_folder_entries(const fs::path& folder,
                                                      std::span<const PackageEntry> known) {
  Result<std::vector<PackageEntry>> entries = list_unread_entries(folder);
  if (!entries) return entries;
  if (auto size = expected_size(folder, *entries); !size) return fail(size.error());
  FolderCursor cursor(folder);
  for (PackageEntry& entry : *entries) {
    if (entry.type != S_IFREG) continue;
    const auto found = std::ranges::lower_bound(known, entry.path, {}, &PackageEntry::path);
    if (found != known.end() && found->path == entry.path)
      entry.content = found->content;
    else if (auto hashed = hash_file(cursor, folder, entry); !hashed)
      return fail(hashed.error());
  }
  entries->insert(entries->begin(), entry_of_folder(folder));
  return entries;
}

Result<Package> pack_with_settings(const fs::path& folder, const std::string& file, const PackageSink& sink) {
  if (file.empty()) return pack_folder(folder, sink);
  if (!is_settings_file(file))
    return fail(Errc::invalid_params, std::string("file (--file): expected ") + settings_file_rule);
  return pack_entries(folder, file, sink, nullptr);
}

bool is_settings_file(std::string_view path) {
  constexpr std::size_t max_bytes = 200;
  constexpr std::string_view allowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-./";
  if (path.empty() || path.size() > max_bytes || path.starts_with('-') ||
      path.find_first_not_of(allowed) != path.npos)
    return false;
  return std::ranges::none_of(std::views::split(path, '/'), [](const auto& part) {
    return part.empty() || std::string_view(part) == "..";
  });
}

bool is_virtual_environment(const fs::path& folder) {
  std::error_code error;
  return fs::exists(folder / "pyvenv.cfg", error) || fs::exists(folder / "conda-meta", error);
}

mode_t package_mode(mode_t mode) noexcept {
  if (S_ISLNK(mode)) return 0755;
  if ((mode & S_IROTH) == 0) return (mode & 0750) | (S_ISDIR(mode) ? S_IRWXU : S_IRUSR);
  return S_ISDIR(mode) || (mode & S_IXUSR) != 0 ? 0755 : 0644;
}

std::string path_problem(std::string_view path) {
  if (static_cast<std::size_t>(std::ranges::count(path, '/')) >= max_package_depth)
    return "is more than " + std::to_string(max_package_depth) + " folders deep";
  if (path.size() > max_package_path)
    return "has a path of more than " + std::to_string(max_package_path) + " bytes";
  return {};
}

bool is_package_hash(std::string_view text) noexcept {
  return text.size() == 64 && text.find_first_not_of("0123456789abcdef") == text.npos;
}

}  // namespace p2p

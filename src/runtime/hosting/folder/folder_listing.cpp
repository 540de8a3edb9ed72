#include "hosting/folder/folder_listing.hpp"

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <memory>
#include <system_error>

#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "archive/package.hpp"
#include "base/files/file_io.hpp"
#include "base/secrets/digest.hpp"
#include "base/text/toml.hpp"
#include "hosting/folder/folder_check.hpp"
#include "hosting/folder/marked_package.hpp"
#include "hosting/folder/misnamed_files.hpp"
#include "hosting/folder/open_beneath.hpp"
#include "hosting/folder/running_installation.hpp"
#include "hosting/settings/service_toml.hpp"

namespace p2p {
namespace {

/// The names in an open folder. errno is set when it cannot be read.
std::vector<std::string> names_in(const UniqueFd& folder, std::size_t most) {
  std::vector<std::string> names;
  const int copy = ::fcntl(folder.get(), F_DUPFD_CLOEXEC, 3);
  const std::unique_ptr<DIR, int (*)(DIR*)> directory(copy < 0 ? nullptr : ::fdopendir(copy), &::closedir);
  if (directory == nullptr) return names;
  ::rewinddir(directory.get());
  errno = 0;
  while (const dirent* entry = ::readdir(directory.get())) {
    const std::string_view name = entry->d_name;
    if (name.starts_with('.') || name == "__pycache__" || name == "node_modules") continue;
    names.emplace_back(name);
    if (names.size() > most) break;
  }
  std::sort(names.begin(), names.end());
  return names;
}

/// A virtual environment, of Python or conda: installed packages, with links to the interpreter.
bool is_environment(const UniqueFd& folder, const std::string& name) {
  return ::faccessat(folder.get(), (name + "/pyvenv.cfg").c_str(), F_OK, 0) == 0 ||
         ::faccessat(folder.get(), (name + "/conda-meta").c_str(), F_OK, 0) == 0;
}

WallTime changed_at(const struct stat& facts) {
  const auto since_epoch =
      std::chrono::seconds(facts.st_ctim.tv_sec) + std::chrono::nanoseconds(facts.st_ctim.tv_nsec);
  return WallTime(std::chrono::duration_cast<WallTime::duration>(since_epoch));
}

/// Whether its service.toml has a [program]. So does a malformed one with that text: its error matters more than a limit.
bool declares_program(const UniqueFd& services, const std::string& name) {
  const std::string path = name + '/' + std::string(service_toml_name);
  struct stat facts{};
  if (::fstatat(services.get(), path.c_str(), &facts, 0) != 0 || !S_ISREG(facts.st_mode)) return false;
  const UniqueFd file = open_following(services, path, O_RDONLY | O_NONBLOCK);
  const std::size_t size = std::min(static_cast<std::size_t>(facts.st_size), service_toml_limit);
  const std::string text = read_at(file.get(), 0, size, path).value_or("");
  if (!text.contains("program") && !text.contains('\0')) return false;  // zeros: UTF-16
  const Result<TomlNode> settings = read_toml(text);
  return settings ? settings->find("program") != nullptr : text.contains("[program]");
}

/// Lists one service's folder recursively.
class Lister {
 public:
  Lister(FolderListing& listing, const UniqueFd& services, const std::string& shown, uid_t us)
      : listing_(listing), services_(services), shown_(shown), us_(us) {
    listing.is_program = declares_program(services, listing.name);
  }

  void list_recursively(const std::string& inside, int level) {
    const std::string path = inside.empty() ? listing_.name : listing_.name + '/' + inside;
    const UniqueFd folder = open_following(services_, path, O_RDONLY | O_DIRECTORY);
    if (!folder) {
      listing_.cannot_open = listing_.cannot_open || inside.empty();
      return add_problem(path, "cannot be opened: " + std::generic_category().message(errno));
    }
    if (!listing_.is_program || listing_.folders.size() < FolderListing::max_program_folders)
      listing_.folders.push_back(inside);
    for (const std::string& name :
         names_in(folder, listing_.is_program ? max_package_files : FolderListing::max_files)) {
      if (const char* const excess = exceeded_limit(level)) return add_problem(path, excess);
      ++entries_;
      struct stat facts{};
      if (::fstatat(folder.get(), name.c_str(), &facts, AT_SYMLINK_NOFOLLOW) != 0)
        continue;  // gone meanwhile
      if (S_ISDIR(facts.st_mode) && is_environment(folder, name)) continue;
      const std::string part = inside.empty() ? name : inside + '/' + name;
      const bool is_link = S_ISLNK(facts.st_mode);
      if (is_link && listing_.is_program && level > 1) {
        add_to_stamp(facts);
        continue;
      }
      if (is_link && !follow(facts, part)) continue;
      add_entry(facts, part);
      if (S_ISDIR(facts.st_mode) && !(is_link && listing_.is_program)) list_recursively(part, level + 1);
    }
  }

  void add_entry(const struct stat& facts, const std::string& inside) {
    const std::string path = inside.empty() ? listing_.name : listing_.name + '/' + inside;
    add_to_stamp(facts);
    stamp_.add(path).add({"\0", 1});
    listing_.newest = std::max(listing_.newest, changed_at(facts));
    if (!S_ISDIR(facts.st_mode) && !(listing_.is_program && inside.contains('/')))
      listing_.files.push_back(inside);  // for special files `problem` is set below
    if (std::string found =
            permission_problem(without_open_volume(facts, shown_ + '/' + path), shown_ + '/' + path, us_);
        !found.empty())
      add_problem(path, std::move(found));
  }

  /// Replaces the facts of a link by those of its target. False when it may not be followed. Who owns the link does
  /// not matter: nobody else can write to its folder.
  bool follow(struct stat& facts, const std::string& inside) {
    const std::string path = inside.empty() ? listing_.name : listing_.name + '/' + inside;
    add_to_stamp(facts);
    const LinkTarget target = follow_links(services_, path);
    std::string found = link_problem(target, path);
    if (found.empty()) found = way_problem(target.inside);
    if (found.empty() && ::fstatat(services_.get(), target.inside.c_str(), &facts, AT_SYMLINK_NOFOLLOW) != 0)
      found = "cannot be read: " + std::generic_category().message(errno);
    if (found.empty()) {
      const std::string first = target.inside.substr(0, target.inside.find('/'));
      if (first != listing_.name) listing_.linked.insert(first);
      return true;
    }
    if (inside.empty())
      listing_.cannot_open = true;
    else
      listing_.files.push_back(inside);
    add_problem(path, std::move(found));
    return false;
  }

  void finish() {
    std::sort(listing_.files.begin(), listing_.files.end());
    const Digest digest = stamp_.finish();
    listing_.stamp = as_text(digest);
  }

 private:
  /// Null if there is room for another entry.
  [[nodiscard]] const char* exceeded_limit(int level) const {
    if (listing_.is_program)
      return entries_ < max_package_files && level <= static_cast<int>(max_package_depth)
                 ? nullptr
                 : "a program can have up to 100000 files and folders, on up to 64 levels; move some out of "
                   "its folder";
    if (level > FolderListing::max_levels)
      return "is nested too deeply: a service can have up to 8 levels of folders; move its files to a higher "
             "level";
    if (listing_.files.size() >= FolderListing::max_files)
      return "the service has too many files: the limit is 1000, including those in subfolders; move some "
             "out of the service's folder";
    return nullptr;
  }

  void add_problem(const std::string& path, std::string message) {
    if (!listing_.problem) listing_.problem = FailureReason{"folder", std::move(message), path, 0, 0, {}};
  }

  void add_to_stamp(const struct stat& facts) {
    // The ctime also changes when a file is moved or its permissions change.
    for (const auto number :
         {static_cast<std::uint64_t>(facts.st_dev), static_cast<std::uint64_t>(facts.st_ino),
          static_cast<std::uint64_t>(facts.st_mode), static_cast<std::uint64_t>(facts.st_size),
          static_cast<std::uint64_t>(facts.st_ctim.tv_sec),
          static_cast<std::uint64_t>(facts.st_ctim.tv_nsec)})
      stamp_.add({reinterpret_cast<const char*>(&number), sizeof number});
  }

  [[nodiscard]] std::string link_problem(const LinkTarget& target, const std::string& path) const {
    const std::string link = shown_ + '/' + path, word = quoted_for_shell(link);
    if (target.error == ENOENT)
      return link + " is a symbolic link to " + target.path +
             ", which does not exist; create that, or run: rm " + word;
    if (target.error != 0)
      return link +
             " is a symbolic link that cannot be followed: " + std::generic_category().message(target.error) +
             "; run: rm " + word;
    if (target.inside.empty())
      return link + " is a symbolic link to " + target.path +
             ", outside the services folder; replace it with a copy: rm " + word + " && cp -r " +
             quoted_for_shell(target.path) + ' ' + word;
    if ((path + '/').starts_with(target.inside + '/'))
      return link + " is a symbolic link to a folder that contains it; run: rm " + word;
    return {};
  }

  /// Who can write to a folder on the way to the target of a link decides what the node runs.
  [[nodiscard]] std::string way_problem(const std::string& target) const {
    for (auto slash = target.find('/'); slash != target.npos; slash = target.find('/', slash + 1)) {
      struct stat facts{};
      const std::string folder = target.substr(0, slash);
      if (::fstatat(services_.get(), folder.c_str(), &facts, AT_SYMLINK_NOFOLLOW) != 0) continue;
      if (std::string found = permission_problem(without_open_volume(facts, shown_ + '/' + folder),
                                                 shown_ + '/' + folder, us_);
          !found.empty())
        return found;
    }
    return {};
  }

  FolderListing& listing_;
  const UniqueFd& services_;
  const std::string& shown_;
  uid_t us_;
  std::size_t entries_ = 0;
  Sha256 stamp_;
};

bool holds_program(const UniqueFd& services, const std::string& name) {
  const UniqueFd folder = open_beneath(services, name, O_RDONLY | O_DIRECTORY);
  if (!folder) return false;
  const auto names = names_in(folder, FolderListing::max_files);
  const auto found = detect_source(name, names);
  return !found || found->kind != ServiceSource::Kind::none;
}

/// For unsafe permissions above the service's folder. The changed stamp makes the service load once they are
/// fixed.
void mark_untrusted(FolderListing& listing, const FailureReason& why) {
  listing.problem = why;
  listing.stamp += '!';
}

/// The first symbolic link on the way to `folder` whose target is missing, with that target.
std::string broken_link(const std::string& folder) {
  std::error_code error;
  std::filesystem::path way;
  for (const auto& part : std::filesystem::absolute(folder, error).lexically_normal()) {
    way /= part;
    if (std::filesystem::is_symlink(way, error) && !std::filesystem::exists(way, error))
      return way.string() + " is a symbolic link to " + std::filesystem::read_symlink(way, error).string() +
             ", which does not exist";
  }
  return {};
}

void list_entry(ServicesListing& all, const UniqueFd& services, const std::string& name,
                const std::string& shown, uid_t us) {
  switch (classify_folder_name(name)) {
    case FolderName::ignored: return;
    case FolderName::builtin: all.builtin_ignored = true; return;
    case FolderName::invalid:
      if (holds_program(services, name)) all.invalid_names.push_back(name);
      return;
    case FolderName::service: break;
  }
  FolderListing listing = list_folder(services, name, shown, us);
  if (listing.exists) all.folders.push_back(std::move(listing));
}

}  // namespace

bool FolderListing::has_program() const {
  if (cannot_open || has(service_toml_name)) return true;  // assume there is one
  const auto source = detect_source(name, files);
  return !source || source->kind != ServiceSource::Kind::none || makes_service_when_renamed(files) ||
         !folder_too_deep(name, files).empty();
}

bool FolderListing::has(std::string_view file) const {
  return std::binary_search(files.begin(), files.end(), file);
}

bool FolderListing::is_single_library() const {
  if (has(service_toml_name)) return false;
  const auto source = detect_source(name, files);
  return source && source->kind == ServiceSource::Kind::library;
}

FolderListing list_folder(const UniqueFd& services, const std::string& name, const std::string& shown,
                          uid_t us) {
  FolderListing listing;
  listing.name = name;
  struct stat facts{};
  if (::fstatat(services.get(), name.c_str(), &facts, AT_SYMLINK_NOFOLLOW) != 0) return listing;
  Lister lister(listing, services, shown, us);
  listing.is_being_installed = is_being_installed(services, name);
  struct stat target{};
  if (S_ISLNK(facts.st_mode) && ::fstatat(services.get(), name.c_str(), &target, 0) == 0 &&
      !S_ISDIR(target.st_mode))
    return listing;
  listing.exists = S_ISDIR(facts.st_mode) || S_ISLNK(facts.st_mode);
  if (!listing.exists) return listing;
  if (S_ISDIR(facts.st_mode)) listing.inode = facts.st_ino;
  if (!S_ISLNK(facts.st_mode) || lister.follow(facts, {})) {
    lister.add_entry(facts, {});
    lister.list_recursively({}, 1);
  }
  lister.finish();
  const std::string mark = name + '/' + std::string(deployed_mark);
  if (::fstatat(services.get(), mark.c_str(), &facts, AT_SYMLINK_NOFOLLOW) == 0)
    listing.installation = std::to_string(facts.st_ino) + ' ' + std::to_string(facts.st_ctim.tv_sec) + '.' +
                           std::to_string(facts.st_ctim.tv_nsec);
  listing.package = marked_package(services, name);
  return listing;
}

ServicesListing list_services(const std::string& folder, uid_t us) {
  ServicesListing all;
  const UniqueFd services = open_folder(folder);
  if (!services) {
    all.unreadable =
        errno == ENOENT || errno == ENOTDIR ? broken_link(folder) : std::generic_category().message(errno);
    return all;
  }
  all.exists = true;
  const auto names = names_in(services, 10 * ServicesListing::max_folders);
  if (errno != 0 && names.empty()) all.unreadable = std::generic_category().message(errno);
  for (const std::string& name : names) {
    all.too_many = all.folders.size() >= ServicesListing::max_folders;
    if (all.too_many) break;
    if (name == "main.py" || name == "main.cpp" || name == service_toml_name) all.stray_files.push_back(name);
    list_entry(all, services, name, folder, us);
  }
  if (const auto way = check_path_permissions(folder, us); !way)
    for (FolderListing& listing : all.folders) mark_untrusted(listing, way.error());
  return all;
}

FolderListing list_service(const std::string& services_folder, const std::string& name) {
  const UniqueFd services = open_folder(services_folder);
  FolderListing listing;
  listing.name = name;
  listing.unknown =
      !services && ((errno != ENOENT && errno != ENOTDIR) || !broken_link(services_folder).empty());
  if (!services) return listing;
  listing = list_folder(services, name, services_folder);
  if (const auto way = check_path_permissions(services_folder); !way) mark_untrusted(listing, way.error());
  return listing;
}

}  // namespace p2p

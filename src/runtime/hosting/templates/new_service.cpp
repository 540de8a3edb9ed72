#include "hosting/templates/new_service.hpp"

#include <cerrno>
#include <filesystem>
#include <system_error>

#include <fcntl.h>
#include <stdio.h>   // NOLINT: renameat2 is the system's
#include <stdlib.h>  // NOLINT: mkdtemp is POSIX's
#include <sys/stat.h>
#include <unistd.h>

#include "base/text/lower_case.hpp"
#include "hosting/folder/folder_check.hpp"
#include "hosting/folder/open_beneath.hpp"
#include "model/method_path.hpp"

namespace p2p {
namespace {

namespace fs = std::filesystem;

Errc kind_of(int error) {
  if (error == EACCES || error == EPERM || error == EROFS) return Errc::forbidden;
  if (error == EEXIST || error == ENOTEMPTY) return Errc::conflict;
  return error == ENOENT || error == ENOTDIR ? Errc::not_found : Errc::unavailable;
}

std::unexpected<Error> write_failed(const std::string& path, int error) {
  return fail(kind_of(error), "cannot write " + path + ": " + std::generic_category().message(error));
}

Result<void> check_name(const std::string& name) {
  const FolderName kind = classify_folder_name(name);
  if (kind == FolderName::service) return {};
  if (kind == FolderName::builtin)
    return fail(Errc::invalid_params, "the name system belongs to the built-in service",
                {{"hint", "p2p_admin new service my_system"}});
  const std::string close = suggest_service_name(name);
  return fail(Errc::invalid_params,
              "'" + name + "' is not a valid name for a service: it must match [a-z][a-z0-9_-]{0,63}",
              {{"hint", "p2p_admin new service " + (close.empty() ? "my_service" : close)}});
}

/// Creates only the last folder, so that a misspelt path is an error.
Result<bool> make_services_folder(const std::string& path) {
  std::error_code error;
  if (fs::is_directory(path, error)) return false;
  if (fs::exists(path, error)) return fail(Errc::conflict, path + " is not a folder");
  if (::mkdir(path.c_str(), 0755) == 0) {
    ::chmod(path.c_str(),
            0755);  // regardless of the umask, because a node rejects folders that others can write to
    return true;
  }
  if (errno == ENOENT)
    return fail(Errc::not_found, "the parent folder does not exist: " + path,
                {{"hint", "mkdir -p " + quoted_for_shell(path)}});
  return write_failed(path, errno);
}

/// The file may be in a folder, which is created, but not in one of that.
Result<void> write_file(const UniqueFd& folder, const std::string& shown, const TemplateFile& file) {
  if (const auto slash = file.name.find('/'); slash != file.name.npos) {
    const std::string inside = file.name.substr(0, slash);
    const bool is_new = ::mkdirat(folder.get(), inside.c_str(), 0755) == 0;
    if (is_new ? ::fchmodat(folder.get(), inside.c_str(), 0755, 0) != 0
               : errno != EEXIST)  // regardless of the umask
      return write_failed(shown + '/' + inside, errno);
  }
  const UniqueFd out(
      ::openat(folder.get(), file.name.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600));
  if (!out) return write_failed(shown + '/' + file.name, errno);
  for (std::string_view left = file.text; !left.empty();) {
    const ssize_t size = ::write(out.get(), left.data(), left.size());
    if (size < 0 && errno == EINTR) continue;
    if (size < 0) return write_failed(shown + '/' + file.name, errno);
    left.remove_prefix(static_cast<std::size_t>(size));
  }
  if (::fchmod(out.get(), file.is_executable ? 0755 : 0644) != 0 || ::fsync(out.get()) != 0)
    return write_failed(shown + '/' + file.name, errno);
  return {};
}

/// A hidden folder that is removed on destruction, unless it was renamed to its final name.
class StagingFolder {
 public:
  explicit StagingFolder(const fs::path& services) : path_((services / ".new-XXXXXX").string()) {
    if (::mkdtemp(path_.data()) == nullptr) {
      error_ = errno;
      path_.clear();
    }
  }
  StagingFolder(const StagingFolder&) = delete;
  StagingFolder& operator=(const StagingFolder&) = delete;
  ~StagingFolder() {
    std::error_code ignored;
    if (!path_.empty()) fs::remove_all(path_, ignored);
  }

  [[nodiscard]] int error() const noexcept { return error_; }

  [[nodiscard]] Result<void> fill(const std::string& shown, const std::vector<TemplateFile>& files) const {
    const UniqueFd folder = open_folder(path_);
    if (!folder) return write_failed(shown, errno);
    for (const TemplateFile& file : files)
      if (auto written = write_file(folder, shown, file); !written) return written;
    if (::fchmod(folder.get(), 0755) != 0 || ::fsync(folder.get()) != 0) return write_failed(shown, errno);
    return {};
  }

  /// Renames it. Returns 0 or errno; EEXIST when `place` exists.
  int publish(const std::string& place) {
    int failed =
        ::renameat2(AT_FDCWD, path_.c_str(), AT_FDCWD, place.c_str(), RENAME_NOREPLACE) == 0 ? 0 : errno;
    if (failed == EINVAL || failed == ENOSYS) {  // not supported by the file system
      struct stat facts{};
      if (::lstat(place.c_str(), &facts) == 0) return EEXIST;
      failed = ::rename(path_.c_str(), place.c_str()) == 0 ? 0 : errno;
    }
    if (failed == 0) path_.clear();
    return failed;
  }

 private:
  std::string path_;
  int error_ = 0;
};

std::unexpected<Error> already_exists(const std::string& folder) {
  return fail(Errc::conflict, folder + " already exists and was not changed",
              {{"hint", "choose another name, or check the existing service: p2p_admin lint " +
                            quoted_for_shell(folder)}});
}

}  // namespace

std::string suggest_service_name(std::string_view invalid_name) {
  std::string name;
  for (const char c : invalid_name.substr(0, 64)) {
    const char lower = lower_case(c);
    const bool fits = (lower >= 'a' && lower <= 'z') || (lower >= '0' && lower <= '9') || lower == '-';
    if (fits)
      name += lower;
    else if (!name.empty() && name.back() != '_')
      name += '_';
  }
  while (!name.empty() && name.back() == '_') name.pop_back();
  const auto letter = name.find_first_of("abcdefghijklmnopqrstuvwxyz");
  name = letter == name.npos ? std::string() : name.substr(letter);
  return classify_folder_name(name) == FolderName::service ? name : std::string();
}

Result<NewService> make_service(const std::string& services_dir, const std::string& name,
                                const std::vector<TemplateFile>& files) {
  if (auto checked = check_name(name); !checked) return fail(checked.error());
  const Result<bool> made = make_services_folder(services_dir);
  if (!made) return fail(made.error());
  NewService done;
  done.created_services_dir = *made;
  done.folder = (fs::path(services_dir) / name).lexically_normal().string();
  struct stat facts{};
  if (::lstat(done.folder.c_str(), &facts) == 0) return already_exists(done.folder);
  StagingFolder draft(services_dir);
  if (draft.error() != 0) return write_failed(services_dir, draft.error());
  if (auto filled = draft.fill(done.folder, files); !filled) return fail(filled.error());
  if (const int failed = draft.publish(done.folder); failed != 0)
    return kind_of(failed) == Errc::conflict ? already_exists(done.folder)
                                             : write_failed(done.folder, failed);
  for (const TemplateFile& file : files) done.files.push_back(done.folder + '/' + file.name);
  if (const auto way = check_path_permissions(services_dir); !way) done.warning = way.error().message;
  return done;
}

}  // namespace p2p

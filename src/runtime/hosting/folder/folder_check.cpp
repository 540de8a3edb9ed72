#include "hosting/folder/folder_check.hpp"

#include <filesystem>
#include <system_error>

#include <fcntl.h>
#include <unistd.h>

#include "base/files/read_only_mount.hpp"
#include "base/files/unique_fd.hpp"
#include "base/processes/user_name.hpp"
#include "model/method_path.hpp"

namespace p2p {
namespace {

namespace fs = std::filesystem;

bool is_trusted(uid_t owner, uid_t us) { return owner == us || owner == 0; }

std::string wrong_owner(const struct stat& facts, const std::string& path, uid_t us) {
  if (is_trusted(facts.st_uid, us)) return {};
  return path + " belongs to " + user_in_words(facts.st_uid) + ", but the node runs as " + user_in_words(us) +
         "; run: " + (us == 0 ? "" : "sudo ") + "chown " + (S_ISDIR(facts.st_mode) ? "-R " : "") +
         name_of_uid(us) + ' ' + quoted_for_shell(path);
}

std::string writable_by_others(const struct stat& facts, const std::string& path) {
  if ((facts.st_mode & 022) == 0) return {};
  const bool group = (facts.st_mode & 020) != 0, others = (facts.st_mode & 002) != 0;
  const char* writers = group && others ? "group and others" : group ? "its group" : "others";
  return path + " is writable by " + writers + "; run: chmod go-w " + quoted_for_shell(path);
}

/// "/a/b/c" -> "/", "/a", "/a/b", "/a/b/c".
std::string check_each_parent(const fs::path& absolute, uid_t us) {
  const fs::path last = absolute.has_filename() ? absolute : absolute.parent_path();
  fs::path way;
  for (const fs::path& part : absolute) {
    if (part.empty()) continue;  // a slash at the end
    way /= part;
    struct stat facts{};
    if (::lstat(way.c_str(), &facts) != 0)
      return {};  // missing or not accessible: opening it reports the error
    facts = without_open_volume(facts, way.string());
    if (way == last && S_ISDIR(facts.st_mode))
      if (std::string problem = wrong_owner(facts, way.string(), us); !problem.empty()) return problem;
    if (std::string problem = parent_permission_problem(facts, way.string(), us); !problem.empty())
      return problem;
  }
  return {};
}

}  // namespace

std::string permission_problem(const struct stat& facts, const std::string& path, uid_t us) {
  if (S_ISLNK(facts.st_mode))
    return path + " is a symbolic link, which is not allowed; replace it with its target";
  if (S_ISCHR(facts.st_mode) || S_ISBLK(facts.st_mode)) return path + " is a device";
  if (!S_ISREG(facts.st_mode) && !S_ISDIR(facts.st_mode))
    return path + " is neither a file nor a folder; run: rm " + quoted_for_shell(path);
  if (std::string problem = wrong_owner(facts, path, us); !problem.empty()) return problem;
  return writable_by_others(facts, path);
}

std::string parent_permission_problem(const struct stat& facts, const std::string& path, uid_t us) {
  if (!is_trusted(facts.st_uid, us)) {  // no chown: it may be the home of that user
    const std::string owner = user_in_words(facts.st_uid), node = user_in_words(us);
    return path + " belongs to " + owner + ", who can replace its contents, but the node runs as " + node +
           "; run the node as " + owner + ", or move the services to a folder owned by " +
           (us == 0 ? node : node + " or root");
  }
  if (S_ISLNK(facts.st_mode)) return {};
  if (facts.st_uid == 0 && (facts.st_mode & S_ISVTX) != 0) return {};
  return writable_by_others(facts, path);
}

HostingResult<void> check_path_permissions(const std::string& folder, uid_t us) {
  std::error_code error;
  const fs::path written = fs::absolute(folder, error).lexically_normal();
  const fs::path real = fs::canonical(folder, error);
  for (const fs::path& way : {written, real})
    if (std::string problem = check_each_parent(way, us); !problem.empty())
      return failed_step("folder", std::move(problem));
  return {};
}

struct stat without_open_volume(struct stat facts, const std::string& path) {
  if (!S_ISDIR(facts.st_mode) || (facts.st_mode & 022) == 0 || facts.st_uid != 0) return facts;
  const UniqueFd folder(::open(path.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
  struct stat data{};
  // Kubernetes' link to the current files. In a folder that is only open by mistake nobody but root could make it.
  const bool is_volume = folder && ::fstatat(folder.get(), "..data", &data, AT_SYMLINK_NOFOLLOW) == 0 &&
                         S_ISLNK(data.st_mode) && data.st_uid == 0 && is_on_read_only_mount(folder.get());
  if (is_volume) facts.st_mode &= ~mode_t{022};
  return facts;
}

FolderName classify_folder_name(std::string_view name) {
  if (name == "system") return FolderName::builtin;
  if (name.find('.') != name.npos || name == "__pycache__") return FolderName::ignored;
  return is_service_name(name) ? FolderName::service : FolderName::invalid;
}

std::string quoted_for_shell(std::string_view text) {
  constexpr const char* plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-./+,:@=";
  if (!text.empty() && text.find_first_not_of(plain) == text.npos) return std::string(text);
  std::string quoted = "'";
  for (const char c : text)
    if (c == '\'')
      quoted += "'\\''";
    else
      quoted += c;
  return quoted + "'";
}

}  // namespace p2p

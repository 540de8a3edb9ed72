#include "cli/commands/backup/state_owner.hpp"

#include <cerrno>
#include <cstdlib>
#include <system_error>

#include <grp.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/files/file_io.hpp"
#include "base/processes/user_name.hpp"
#include "cli/commands/setup/packaged_node.hpp"
#include "cli/settings/config_sources.hpp"

namespace p2p::backup {

std::filesystem::path find_state_dir(const std::string& configured, bool is_default) {
  std::filesystem::path folder = is_default ? state_dir_in_use(configured) : configured;
  std::error_code ignored;
  if (is_default && !std::filesystem::exists(folder / "nodes", ignored) && ::geteuid() == 0 &&
      packaged_user())
    folder = packaged_state_dir;
  folder = std::filesystem::absolute(folder, ignored).lexically_normal();
  return folder.has_filename() ? folder : folder.parent_path();
}

Result<void> prepare_packaged_state_dir(const std::filesystem::path& folder) {
  const auto user = packaged_user();
  if (::geteuid() != 0 || !user || folder != packaged_state_dir) return {};
  if (::mkdir(folder.c_str(), 0700) != 0 && errno != EEXIST) return system_failure(folder.native(), "mkdir");
  std::error_code ignored;
  if (std::filesystem::exists(folder / "cluster.json", ignored)) return {};
  if (::lchown(folder.c_str(), user->uid, user->gid) != 0) return system_failure(folder.native(), "chown");
  return {};
}

bool is_state_of_package(const std::filesystem::path& folder, bool is_named) {
  std::error_code ignored;
  if (folder == packaged_state_dir || std::filesystem::equivalent(folder, packaged_state_dir, ignored))
    return true;
  const auto user = packaged_user();
  struct stat facts{};
  return !is_named && user && ::stat(folder.c_str(), &facts) == 0 && facts.st_uid == user->uid;
}

ActingAsOwner::ActingAsOwner(const std::filesystem::path& folder)
    : was_root_(::geteuid() == 0), group_(::getegid()) {
  std::filesystem::path nearest = folder;
  struct stat facts{};
  while (::lstat(nearest.c_str(), &facts) != 0 && nearest.has_relative_path())
    nearest = nearest.parent_path();
  if (facts.st_uid == ::geteuid()) return;
  if (was_root_) {
    if (::setgroups(0, nullptr) != 0 || ::setegid(facts.st_gid) != 0 || ::seteuid(facts.st_uid) != 0) {
      Error error = system_failure(folder.native(), "switching to the user who owns this directory").error();
      error.with("hint", "run this command as " + user_in_words(facts.st_uid));
      status_ = fail(error);
    }
  } else if (nearest == folder) {
    status_ = fail(Errc::forbidden, folder.native() + ": belongs to " + user_in_words(facts.st_uid),
                   Value{{"hint", "run this command as that user or as root"}});
  }
}

ActingAsOwner::~ActingAsOwner() {
  if (was_root_ && (::seteuid(0) != 0 || ::setegid(group_) != 0)) std::abort();
}

}  // namespace p2p::backup

#include "hosting/accounts/owned_service.hpp"

#include <cerrno>
#include <filesystem>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/files/file_io.hpp"
#include "base/files/unique_fd.hpp"

namespace p2p {

std::string obstacle_to_owner(const ServiceSettings& settings) {
  if (!settings.process.asks_for_account())
    return "it would run under the node's account; deploy it without `isolation` in its service.toml";
  if (!settings.process.env.empty())
    return "its top-level `env` would give it the node's environment; use `vars` in its service.toml instead";
  if (!settings.process.program && settings.role != Role::viewer)
    return "its role would let it control other services; set `role = \"viewer\"` in its service.toml";
  return {};
}

std::string account_requirement_file(const AccountPolicy& policy, const std::string& service) {
  return policy.services_dir + "/.deploy/own-account/" + service;
}

bool is_account_required(const AccountPolicy& policy, const std::string& service) {
  return !policy.services_dir.empty() &&
         ::access(account_requirement_file(policy, service).c_str(), F_OK) == 0;
}

Result<void> require_own_account(const AccountPolicy& policy, const std::string& service) {
  const std::filesystem::path file = account_requirement_file(policy, service), folder = file.parent_path();
  if (::access(file.c_str(), F_OK) == 0) return {};
  for (const std::filesystem::path& each : {folder.parent_path(), folder})
    if (::mkdir(each.c_str(), 0700) != 0 && errno != EEXIST) return system_failure(each.native(), "mkdir");
  if (!UniqueFd(::open(file.c_str(), O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600)))
    return system_failure(file.native(), "open");
  for (const std::filesystem::path& each :
       {folder, folder.parent_path(), folder.parent_path().parent_path()}) {
    const UniqueFd open(::open(each.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    Result<void> synced = open ? sync_file(open.get(), each.native()) : system_failure(each.native(), "open");
    if (synced) continue;
    ::unlink(file.c_str());  // so that the next attempt syncs again
    return synced;
  }
  return {};
}

}  // namespace p2p

#include "hosting/accounts/account_choice.hpp"

#include <array>
#include <filesystem>

#include <fmt/format.h>
#include <grp.h>
#include <unistd.h>

#include "hosting/accounts/account_data.hpp"
#include "hosting/accounts/owned_service.hpp"
#include "launcher/launch_request.hpp"

namespace p2p {
namespace {

bool may_use_launcher() {
  group entry{};
  group* found = nullptr;
  std::array<char, 16384> text{};
  ::getgrnam_r("p2p_admin", &entry, text.data(), text.size(), &found);
  return ::geteuid() == 0 ||
         (found != nullptr && (::getegid() == entry.gr_gid || ::group_member(entry.gr_gid) != 0));
}

/// From a package, or from the archive.
bool is_installed_sdk(const std::string& folder) {
  std::error_code error;
  return std::filesystem::equivalent(folder, "/usr/lib/p2p_admin/python", error) ||
         std::filesystem::equivalent(folder, "/opt/p2p_admin/lib/p2p_admin/python", error);
}

/// A node from source would get the runner of another version, in a unit that cannot see its SDK.
LauncherState find_launcher(const AccountPolicy& policy) {
  const auto exists = [](const std::string& path) { return ::access(path.c_str(), F_OK) == 0; };
  if (!is_installed_sdk(policy.python_sdk)) return LauncherState::unusable;
  if (::access(launcher::socket_path, W_OK) == 0) return LauncherState::ready;
  if (!exists("/run/systemd/system") || !may_use_launcher()) return LauncherState::unusable;
  return is_launcher_enabled() ? LauncherState::away : LauncherState::off;
}

std::string missing_launcher_text(LauncherState state) {
  if (state == LauncherState::unusable)
    return "this node has no launcher, which needs the installed package and systemd; install the package "
           "and run `sudo p2p_admin setup`";
  return fmt::format("the launcher is not running; run `sudo {}`", launcher::enable_command);
}

HostingResult<AccountChoice> choose_for_shared(const AccountPolicy& policy, const AccountFacts& facts) {
  if (policy.require_account)
    return failed_step("account",
                       "this node has services.require_account, and the service would share the node's "
                       "account; set `isolation = \"account\"` in its service.toml");
  if (facts.stale_data.empty()) return AccountChoice{};
  return failed_step("account",
                     fmt::format("the service's data has moved to {}, so {} is an outdated copy, unless an "
                                 "earlier release has written to it since; to use the first, set `isolation "
                                 "= \"account\"`; to use the second, bring it up to date and delete {}",
                                 facts.own_data, facts.stale_data, facts.record));
}

}  // namespace

bool is_launcher_enabled() {
  const std::string link = std::string("/etc/systemd/system/sockets.target.wants/") + launcher::socket_unit;
  return ::access(link.c_str(), F_OK) == 0;
}

bool can_have_units(const AccountPolicy& policy) { return find_launcher(policy) != LauncherState::unusable; }

bool gives_accounts(const AccountPolicy& policy) {
  const LauncherState launcher = find_launcher(policy);
  return launcher == LauncherState::ready || launcher == LauncherState::away;
}

AccountFacts find_account_facts(const AccountPolicy& policy, const std::string& service) {
  AccountFacts facts{.launcher = find_launcher(policy)};
  if (is_account_required(policy, service)) facts.requirement = account_requirement_file(policy, service);
  const AccountRecord record(policy, service);
  if (!record.exists()) return facts;
  facts.record = record.path();
  facts.own_data = record.own_data();
  if (const std::string old = record.old_data(); has_data(old)) facts.stale_data = old;
  return facts;
}

HostingResult<AccountChoice> choose_account(Isolation asked, const AccountPolicy& policy,
                                            const AccountFacts& facts) {
  if (asked == Isolation::shared) return choose_for_shared(policy, facts);
  if (facts.launcher == LauncherState::ready) return AccountChoice{.is_own = true};
  const std::string why = missing_launcher_text(facts.launcher);
  if (!facts.record.empty())
    return failed_step("account", "the service has its own account on this node, but " + why);
  if (!facts.requirement.empty())
    return failed_step("account", "an owner has deployed the service, so it needs its own account, but " +
                                      why + "; or, to trust that owner with the node's account, delete " +
                                      facts.requirement);
  if (policy.require_account) return failed_step("account", "services.require_account is set, but " + why);
  const std::string refusal = "the service asks for its own account, but " + why;
  if (facts.launcher == LauncherState::away) return failed_step("account", refusal);
  if (asked == Isolation::account && !policy.allow_shared_account)
    return failed_step("account", refusal +
                                      ", or let it share the node's account with `isolation = \"auto\"` or "
                                      "the node's setting services.allow_shared_account");
  return AccountChoice{.why_shared = why};
}

bool is_credential_of_node(std::string_view variable) {
  return variable == "REDIS_URL" || variable == "JWT_SECRET_KEY" || variable.starts_with("P2P_") ||
         (variable.starts_with("OTEL_") && variable.ends_with("_HEADERS"));
}

}  // namespace p2p

#include "hosting/accounts/account_choice.hpp"

#include <array>
#include <filesystem>

#include <fmt/format.h>
#include <grp.h>
#include <pwd.h>
#include <unistd.h>

#include "hosting/accounts/account_record.hpp"
#include "hosting/accounts/owned_service.hpp"
#include "hosting/settings/account_obstacle.hpp"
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

HostingResult<AccountChoice> choose_for_shared(const AccountFacts& facts) {
  if (facts.record.empty()) return AccountChoice{};
  // Data that an owner's version has written could take over a service that has the node's rights.
  if (!facts.requirement.empty()) {
    if (facts.stale_data.empty()) return AccountChoice{};
    return failed_step("account",
                       fmt::format("an owner has deployed the service, so its data stays in {}; remove "
                                   "`isolation` from its service.toml, or trust that owner with the node's "
                                   "account by deleting {}",
                                   facts.own_data, facts.requirement));
  }
  if (facts.launcher == LauncherState::ready) return AccountChoice{.returns_data = true};
  return failed_step("account", fmt::format("the service's data has to be copied back from {}, but {}",
                                            facts.own_data, missing_launcher_text(facts.launcher)));
}

/// Whether sharing the node's account is ruled out, unless service.toml asks for that.
bool needs_own_account(const AccountPolicy& policy, const AccountFacts& facts) {
  return (policy.is_packaged && !facts.is_inherited) || policy.require_account || !facts.requirement.empty();
}

HostingResult<AccountChoice> choose_without_launcher(Isolation asked, const AccountPolicy& policy,
                                                     const AccountFacts& facts) {
  const std::string why = missing_launcher_text(facts.launcher);
  if (!facts.record.empty())
    return failed_step("account", "the service has its own account on this node, but " + why);
  if (!facts.requirement.empty())
    return failed_step("account", "an owner has deployed the service, so it needs its own account, but " +
                                      why + "; or, to trust that owner with the node's account, delete " +
                                      facts.requirement);
  if (policy.require_account) return failed_step("account", "services.require_account is set, but " + why);
  if (needs_own_account(policy, facts))
    return failed_step("account", "the service needs its own account, but " + why);
  const std::string refusal = "the service asks for its own account, but " + why;
  if (facts.launcher == LauncherState::away) return failed_step("account", refusal);
  if (asked == Isolation::account && !policy.allow_shared_account)
    return failed_step("account", refusal +
                                      ", or let it share the node's account with `isolation = \"auto\"` or "
                                      "the node's setting services.allow_shared_account");
  return AccountChoice{.why_shared = why, .is_inherited = facts.is_inherited};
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

bool has_service_account(const AccountPolicy& policy, const std::string& service) {
  if (!can_have_units(policy)) return false;
  const std::string account = launcher::names_of({.port = policy.port, .service = service}).account;
  passwd user{};
  passwd* found = nullptr;
  std::array<char, 4096> texts{};
  return ::getpwnam_r(account.c_str(), &user, texts.data(), texts.size(), &found) == 0 && found != nullptr;
}

AccountFacts find_account_facts(const AccountPolicy& policy, const std::string& service,
                                const std::string& version) {
  AccountFacts facts{.launcher = find_launcher(policy)};
  facts.is_inherited = policy.inherited && policy.inherited->keeps(service, version);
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
  if (asked == Isolation::shared && policy.require_account)
    return failed_step("account",
                       "this node has services.require_account, which forbids sharing its account; remove "
                       "`isolation` from the service's service.toml");
  if (asked == Isolation::shared) return choose_for_shared(facts);
  if (asked == Isolation::unstated && !needs_own_account(policy, facts) &&
      (facts.is_inherited || facts.record.empty())) {
    HostingResult<AccountChoice> choice = choose_for_shared(facts);
    if (choice) choice->is_inherited = facts.is_inherited;
    return choice;
  }
  if (facts.launcher == LauncherState::ready) return AccountChoice{.is_own = true};
  return choose_without_launcher(asked, policy, facts);
}

HostingResult<void> settle_on_own_account(ServiceSettings& settings) {
  if (settings.process.isolation != Isolation::unstated) return {};
  if (const auto obstacle = obstacle_to_own_account(settings))
    return failed_step("settings", obstacle->text, settings.file);
  settings.process.isolation = Isolation::automatic;
  settings.process.own_process = true;
  return {};
}

}  // namespace p2p

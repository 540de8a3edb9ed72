// The part of ServicesFolder for services that change their account, or have inherited it or the types of their variables.
#include <fmt/format.h>

#include "host/launcher_client.hpp"
#include "hosting/accounts/account_data.hpp"
#include "hosting/services_folder.hpp"

namespace p2p {
namespace {

/// The name decides whose calls, variables, store and events a process gets, and the process states it:
///
///  1. An attacker takes over `shop`, and changes a Python package in the cache of its account.
///  2. At its next start, the process calls itself `billing`.
///
/// So a service keeps the name of its first start under its account. An owner's service has that of its folder.
HostingResult<void> check_name_in_account(const AccountPolicy& policy, const std::string& folder,
                                          const std::string& name) {
  if (name == folder) return {};
  if (is_account_required(policy, folder))
    return failed_step("account",
                       fmt::format("it calls itself {:.64}, but a service that an owner has deployed "
                                   "must have the name of its folder, {}; change its SERVICE_NAME",
                                   name, folder));
  const std::string first = AccountRecord(policy, folder).first_name();
  if (first.empty() || first == name) return {};
  return failed_step("account",
                     fmt::format("it calls itself {0:.64}, but its account belongs to the service "
                                 "{1}; keep that name, or deploy it as a new service with --name {0:.64}",
                                 name, first));
}

}  // namespace

HostingResult<void> ServicesFolder::enter_account(const std::string& folder, ExaminationResult& result,
                                                  ServiceInstance& instance) {
  if (auto allowed = check_name_in_account(settings_.accounts, folder, instance.name()); !allowed)
    return allowed;
  const AccountRecord record(settings_.accounts, folder, instance.name());
  if (record.exists()) {
    const Result<void> written = record.first_name().empty() ? record.write() : Result<void>();
    if (!written) return failed_step("account", written.error().message());
    return {};
  }
  // The old version must not write during or after the copy.
  if (!result.settings.process.program &&  // see ServiceInstance::around_initialize
      (has_data(record.old_data()) || result.settings.reload == ReloadMode::overlap))
    result.settings.reload = ReloadMode::stop_first;
  instance.around_initialize = std::bind_front(
      &start_in_own_account,
      AccountChange{loop_, log_, settings_.accounts, folder, instance.name(), result.account.version});
  return {};
}

void ServicesFolder::leave_account(const std::string& folder, ExaminationResult& result,
                                   ServiceInstance& instance) {
  if (result.account.choice.returns_data) {
    if (!result.settings.process.program) result.settings.reload = ReloadMode::stop_first;
    instance.around_initialize = std::bind_front(
        &start_in_node_account, AccountChange{loop_, log_, settings_.accounts, folder, instance.name()});
    return;
  }
  const AccountRecord record(settings_.accounts, folder);
  if (!record.exists() || !is_account_required(settings_.accounts, folder)) return;
  log_.warn(
      "Hosting",
      "{}: gets the node's account, and an empty data_dir; what an owner's version has written stays in {}",
      folder, record.own_data());
  if (const auto retired = record.retire(); !retired)
    log_.error("Hosting", "{}: {}", folder, retired.error().message());
}

bool ServicesFolder::shares_inherited_account(const std::string& folder) const {
  const auto found = folders_.find(folder);
  const ServiceSlot* const slot = registry_.find_folder(folder);
  if (found == folders_.end() || slot == nullptr || slot->running == nullptr) return false;
  return found->second->is_inherited && slot->running->instance().confinement().account.empty();
}

std::vector<std::string> ServicesFolder::inherited_services() const {
  std::vector<std::string> names;
  for (const auto& [name, at] : folders_)
    if (shares_inherited_account(name)) names.push_back(name);
  return names;
}

std::set<std::string> ServicesFolder::inherited_versions(const std::string& folder) const {
  if (!settings_.accounts.inherited) return {};
  return settings_.accounts.inherited->kept_versions(folder);
}

bool ServicesFolder::misses_launcher() const {
  const auto has_account = [this](const auto& folder) {
    const ServiceSlot* const slot = registry_.find_folder(folder.first);
    return slot != nullptr && slot->running != nullptr &&
           !slot->running->instance().confinement().account.empty();
  };
  return std::ranges::any_of(folders_, has_account) && !is_launcher_running();
}

bool ServicesFolder::follow_renewal(const std::string& folder, Renewal step, const std::string& package) {
  const bool changes_types = settings_.inherited_types.follow_renewal(folder, step, package);
  InheritedVersions* const inherited = settings_.accounts.inherited.get();
  if (inherited == nullptr) return changes_types;
  const bool is_by_hand = inherited->follow_renewal(folder, step, InheritedVersions::by_hand);
  return inherited->follow_renewal(folder, step, package) || is_by_hand || changes_types;
}

bool ServicesFolder::is_renewing(const std::string& folder) const {
  return settings_.inherited_types.is_being_renewed(folder) ||
         (settings_.accounts.inherited && settings_.accounts.inherited->is_being_renewed(folder));
}

bool ServicesFolder::keeps_text_vars(const std::string& folder, const ServiceSettings& settings) const {
  const auto found = folders_.find(folder);
  return found != folders_.end() &&
         settings_.inherited_types.keeps_text(folder, found->second->examined_package, settings);
}

bool ServicesFolder::has_inherited_types(const std::string& folder) const {
  const ServiceSlot* const slot = registry_.find_folder(folder);
  if (slot == nullptr || slot->running == nullptr) return false;
  const ServiceSettings& settings = slot->running->settings();
  return !settings.implied_types.empty() &&
         !settings.var_types.contains(settings.implied_types.begin()->first);
}

}  // namespace p2p

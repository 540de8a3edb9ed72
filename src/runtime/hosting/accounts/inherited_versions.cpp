#include "hosting/accounts/inherited_versions.hpp"

#include <sstream>

#include <fmt/format.h>
#include <unistd.h>

#include "base/files/read_text.hpp"
#include "base/files/staged_file.hpp"
#include "base/log/log.hpp"
#include "hosting/accounts/account_record.hpp"
#include "hosting/folder/folder_listing.hpp"
#include "hosting/folder/marked_package.hpp"
#include "hosting/folder/open_beneath.hpp"
#include "hosting/settings/service_toml.hpp"

namespace p2p {
namespace {

/// Installing the package over an earlier release deletes it (packaging/preinst.in).
constexpr const char* inherited_file = "/inherited-accounts";
constexpr std::string_view renewed_word = "renewed";

bool is_path_present(const std::string& path) { return ::access(path.c_str(), F_OK) == 0; }

bool has_chosen_node_account(const std::string& services_dir, const std::string& service) {
  const std::string file = fmt::format("{}/{}/{}", services_dir, service, service_toml_name);
  const auto settings = read_service_toml(service, read_text(file, service_toml_limit + 1));
  return settings && settings->process.isolation == Isolation::shared;
}

/// A backup from before the upgrade has no record of the accounts that services have got since. The accounts still exist.
bool has_had_own_account(const AccountPolicy& policy, const std::string& service) {
  const AccountRecord record(policy, service);
  return record.exists() ||
         (has_service_account(policy, service) && ::access(record.old_data().c_str(), F_OK) != 0);
}

std::string survey_inherited_accounts(const AccountPolicy& policy) {
  const UniqueFd services = open_folder(policy.services_dir);
  std::string text;
  for (const FolderListing& folder : list_services(policy.services_dir).folders) {
    if (!folder.has_program() || has_had_own_account(policy, folder.name) ||
        has_chosen_node_account(policy.services_dir, folder.name))
      continue;
    text += fmt::format("{} {}\n", folder.name, installed_version(policy.services_dir, folder.name));
    for (const std::string& package : marked_versions(services, folder.name).previous)
      text += fmt::format("{} {}\n", folder.name, package);
  }
  return text;
}

}  // namespace

InheritedVersions::InheritedVersions(std::string_view text, std::function<void(const std::string&)> save)
    : save_(std::move(save)) {
  std::istringstream lines{std::string(text)};
  for (std::string line; std::getline(lines, line);) {
    std::string service, version, state;
    std::istringstream(line) >> service >> version >> state;
    if (!version.empty()) versions_[{service, version}] = state.empty() ? State::kept : State::renewed;
  }
}

bool InheritedVersions::keeps(const std::string& service, const std::string& version) const {
  const std::scoped_lock lock(mutex_);
  const auto found = versions_.find({service, version});
  return found != versions_.end() && found->second == State::kept;
}

bool InheritedVersions::is_being_renewed(const std::string& service) const {
  const std::scoped_lock lock(mutex_);
  for (auto at = versions_.lower_bound({service, ""}); at != versions_.end() && at->first.first == service;
       ++at)
    if (at->second == State::renewed) return true;
  return false;
}

std::set<std::string> InheritedVersions::services() const {
  const std::scoped_lock lock(mutex_);
  std::set<std::string> names;
  for (const auto& [key, state] : versions_) names.insert(key.first);
  return names;
}

std::set<std::string> InheritedVersions::kept_versions(const std::string& service) const {
  const std::scoped_lock lock(mutex_);
  std::set<std::string> kept;
  for (const auto& [key, state] : versions_)
    if (key.first == service && state == State::kept) kept.insert(key.second);
  return kept;
}

bool InheritedVersions::begin_renewal(const std::string& service, const std::string& version) {
  const std::scoped_lock lock(mutex_);
  const auto found = versions_.find({service, version});
  if (found == versions_.end() || std::exchange(found->second, State::renewed) == State::renewed)
    return false;
  save();
  return true;
}

void InheritedVersions::confirm_renewal(const std::string& service) {
  if (!is_being_renewed(service)) return;
  const std::scoped_lock lock(mutex_);
  std::erase_if(versions_, [&](const auto& entry) { return entry.first.first == service; });
  save();
}

bool InheritedVersions::undo_renewal(const std::string& service) {
  const std::scoped_lock lock(mutex_);
  bool was_renewed = false;
  for (auto at = versions_.lower_bound({service, ""}); at != versions_.end() && at->first.first == service;
       ++at)
    if (std::exchange(at->second, State::kept) == State::renewed) was_renewed = true;
  if (was_renewed) save();
  return was_renewed;
}

void InheritedVersions::forget(const std::string& service, const std::string& version) {
  const std::scoped_lock lock(mutex_);
  const auto found = versions_.find({service, version});
  if (found == versions_.end() || found->second == State::renewed) return;
  versions_.erase(found);
  save();
}

void InheritedVersions::save() const {
  std::string text;
  for (const auto& [key, state] : versions_) {
    text += fmt::format("{} {}", key.first, key.second);
    if (state == State::renewed) text += fmt::format(" {}", renewed_word);
    text += '\n';
  }
  save_(text);
}

bool InheritedVersions::follow_renewal(const std::string& service, Renewal step, const std::string& version) {
  if (step == Renewal::begun) return begin_renewal(service, version);
  if (step == Renewal::succeeded) confirm_renewal(service);
  return step == Renewal::undone && undo_renewal(service);
}

std::shared_ptr<InheritedVersions> open_inherited_versions(const AccountPolicy& policy, Log& log,
                                                           const InheritedList& list) {
  const std::string file = policy.folder + list.file;
  const auto save = [file, &log, what = list.what](const std::string& text) {
    if (const Result<void> written = write_atomically(file, text); !written)
      log.error("Hosting", "{}; after a restart of the node, a service may get the {} that it had before",
                written.error().message(), what);
  };
  const bool is_recorded = is_path_present(file);
  std::string text;
  if (is_recorded)
    text = read_text(file);
  else if (is_path_present(policy.folder + "/run") || is_path_present(policy.folder + "/data"))
    text = list.survey(policy);
  if (!is_recorded) save(text);
  return std::make_shared<InheritedVersions>(text, save);
}

std::shared_ptr<InheritedVersions> open_inherited_accounts(const AccountPolicy& policy, Log& log) {
  auto inherited =
      open_inherited_versions(policy, log, {inherited_file, "account", &survey_inherited_accounts});
  if (is_path_present(policy.services_dir))  // folders that were removed while the node was stopped
    for (const std::string& service : inherited->services())
      if (!is_path_present(policy.services_dir + '/' + service))
        inherited->forget(service, InheritedVersions::by_hand);
  return inherited;
}

std::string installed_version(const std::string& services_dir, const std::string& service) {
  const MarkedVersions marked = marked_versions(open_folder(services_dir), service);
  return marked.is_by_hand ? InheritedVersions::by_hand : marked.package;
}

}  // namespace p2p

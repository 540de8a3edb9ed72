#include "hosting/environments/environment_needs.hpp"

#include <algorithm>

#include "model/documents/fields.hpp"

namespace p2p {
namespace {

using EnvironmentNames = std::vector<std::string>;

constexpr std::array service_environments_fields{field<&ServiceEnvironments::folder>("folder"),
                                                 field<&ServiceEnvironments::versions>("versions"),
                                                 field<&ServiceEnvironments::needed>("needed")};
constexpr std::array environment_record_fields{field<&EnvironmentRecord::services>("services").required(),
                                               field<&EnvironmentRecord::inherited>("inherited"),
                                               field<&EnvironmentRecord::unswept>("unswept")};

bool has_environment_name(const EnvironmentNames& names, const std::string& name) {
  return std::ranges::find(names, name) != names.end();
}

bool has_environment_names(const EnvironmentNames& names, const EnvironmentNames& wanted) {
  return std::ranges::all_of(wanted,
                             [&](const std::string& name) { return has_environment_name(names, name); });
}

}  // namespace

constinit const DocumentType ServiceEnvironments::document =
    document_type<ServiceEnvironments>(service_environments_fields);
constinit const DocumentType EnvironmentRecord::document =
    document_type<EnvironmentRecord>(environment_record_fields);

std::set<std::string> EnvironmentRecord::needed() const {
  std::set<std::string> all(inherited.begin(), inherited.end());
  for (const auto& [name, service] : services) all.insert(service.needed.begin(), service.needed.end());
  all.erase(unknown_environment);
  return all;
}

EnvironmentNeeds::EnvironmentNeeds(std::optional<EnvironmentRecord> saved, Instant now)
    : is_first_(!saved), record_(std::move(saved).value_or(EnvironmentRecord())) {
  for (const auto& [service, environments] : record_.services)
    for (const std::string& name : environments.needed) needed_at_[service][name] = now;
}

std::set<std::string> EnvironmentNeeds::update(const EnvironmentSurvey& survey, const KeptVersions& kept,
                                               const std::vector<EnvironmentHold>& holds, Instant now) {
  for (const FolderEnvironment& found : survey.changed) note_folder(found);
  const bool has_new_unknown = note_unknown_versions(survey, kept) || is_first_;
  is_first_ = false;
  for (const EnvironmentHold& hold : holds) note_hold(hold, now);
  std::set<std::string> released;
  bool has_unknown = false;
  const KeptService not_deployed;
  for (auto& [service, environments] : record_.services) {
    const KeptService& versions = kept.contains(service) ? kept.at(service) : not_deployed;
    if (!versions.is_changing) forget_ended(service, survey, versions);
    if (update_needed(service, versions.is_changing, now)) released.insert(service);
    has_unknown = has_unknown || has_environment_name(environments.needed, unknown_environment);
  }
  std::erase_if(record_.services,
                [](const auto& each) { return each.second.needed.empty() && each.second.versions.empty(); });
  std::erase_if(needed_at_, [](const auto& each) { return each.second.empty(); });
  if (has_new_unknown)
    for (const std::string& name : survey.present)
      if (!has_environment_name(record_.inherited, name)) record_.inherited.push_back(name);
  if (!has_unknown) record_.inherited.clear();
  return released;
}

/// At the first start, a folder's names prove nothing until its service has started:
///
///  1. Release 1.4.0 builds an environment, and the service is disabled.
///  2. Python is updated, which changes the names. Then the node is upgraded.
///  3. Only the service's next start finds that environment, and links the new names to it.
void EnvironmentNeeds::note_folder(const FolderEnvironment& found) {
  ServiceEnvironments& service = record_.services[found.service];
  installed_[found.service] = found.package;
  EnvironmentNames names = found.names.value_or(EnvironmentNames());
  if (is_first_ && (!found.names || !names.empty())) names.emplace_back(unknown_environment);
  const bool is_same = !names.empty() && has_environment_names(service.folder, names);
  if (!is_same && (found.names || is_first_)) service.folder = names;
  if (found.package.empty()) return;
  // An edit, or an update of Python, gives a version other names. It keeps the first five, and the latest.
  EnvironmentNames& version = service.versions[found.package];
  if (has_environment_names(version, names)) return;
  constexpr std::size_t most_at_once = 5;  // two for each account, and `unknown_environment`
  version.resize(std::min(version.size(), most_at_once));
  for (const std::string& name : names)
    if (!has_environment_name(version, name)) version.push_back(name);
}

/// The packages of earlier versions are not read, so a version that this release has not seen installed may need anything.
bool EnvironmentNeeds::note_unknown_versions(const EnvironmentSurvey& survey, const KeptVersions& kept) {
  bool has_any = false;
  for (const auto& [service, versions] : kept) {
    const bool may_have_run = is_first_ && (survey.has_run.contains(service) || installed_.contains(service));
    for (const std::string& package : may_have_run ? versions.packages : versions.replaced)
      if (record_.services[service].versions.emplace(package, EnvironmentNames{unknown_environment}).second)
        has_any = true;
  }
  return has_any;
}

void EnvironmentNeeds::note_hold(const EnvironmentHold& hold, Instant now) {
  ServiceEnvironments& service = record_.services[hold.service];
  for (const std::string& name : hold.names) needed_at_[hold.service][name] = now;
  if (!hold.is_complete) return;
  const auto confirm = [&hold](EnvironmentNames& names) {
    if (has_environment_names(names, hold.names)) std::erase(names, unknown_environment);
  };
  confirm(service.folder);
  for (auto& [package, names] : service.versions) confirm(names);
}

void EnvironmentNeeds::forget_ended(const std::string& service, const EnvironmentSurvey& survey,
                                    const KeptService& kept) {
  if (!survey.folders) return;
  ServiceEnvironments& environments = record_.services.at(service);
  if (!survey.folders->contains(service)) {
    environments.folder.clear();
    installed_.erase(service);
  }
  // `kept` may be older than the folder.
  const std::string installed = installed_.contains(service) ? installed_.at(service) : "";
  std::erase_if(environments.versions, [&](const auto& version) {
    return version.first != installed && !kept.packages.contains(version.first);
  });
}

/// Nothing is given up during a rollout:
///
///  1. A release command builds the environment of the new version on this node, and ends.
///  2. The rollout takes an hour to reach this node. Only then is the version installed, and recorded.
bool EnvironmentNeeds::update_needed(const std::string& service, bool is_changing, Instant now) {
  ServiceEnvironments& environments = record_.services.at(service);
  std::map<std::string, Instant>& times = needed_at_[service];
  for (const std::string& name : environments.folder) times[name] = now;
  for (const auto& [package, names] : environments.versions)
    for (const std::string& name : names) times[name] = now;
  if (is_changing)
    for (auto& [name, time] : times) time = now;
  const bool has_released =
      std::erase_if(times, [now](const auto& each) { return now - each.second >= grace; }) > 0;
  environments.needed.clear();
  for (const auto& [name, time] : times) environments.needed.push_back(name);
  return has_released;
}

}  // namespace p2p

#include "bridge/deployed_services.hpp"

#include <utility>

#include "base/json/json.hpp"
#include "bridge/offered_events.hpp"
#include "model/may_have_run.hpp"

namespace p2p {

DeployedServices::DeployedServices(std::string_view saved, Save save) : save_(std::move(save)) {
  const Value folders = json::parse(saved).value_or(Value());
  if (!folders.is_object()) return;  // the names are learned again
  for (const auto& [folder, names] : folders.as_object()) {
    if (!names.is_array()) continue;
    for (const Value& name : names.as_array())
      if (name.is_string()) renamed_[folder].insert(name.as_string());
  }
  saved_ = renamed_;
}

/// Also of folders that are not deployed: the news of a deployment may arrive after its copy has gone.
void DeployedServices::learn_names(const CatalogueView& view) {
  if (renamed_.size() > saved_.size() + max_undeployed) renamed_ = saved_;
  NamesByFolder offered;
  for (const auto& [name, offers] : view.services())
    for (const auto& offer : offers) offered[offered_folder(offer)].emplace(name);
  for (auto& [folder, names] : offered) {
    if (names.size() == 1 && names.contains(folder))
      renamed_.erase(folder);
    else
      renamed_[folder] = std::move(names);
  }
}

void DeployedServices::update(std::vector<std::string> folders, const CatalogueViewPtr& view) {
  if (folders == folders_ && view == view_) return;
  if (std::exchange(view_, view) != view) learn_names(*view);
  folders_ = std::move(folders);
  NamesByFolder to_save;
  Names all;
  for (const std::string& folder : folders_) {
    if (const auto found = renamed_.find(folder); found != renamed_.end()) {
      all.insert(found->second.begin(), found->second.end());
      to_save.insert(*found);
    } else {
      all.insert(folder);
    }
  }
  all_.set(std::make_shared<const Names>(std::move(all)));
  if (to_save == saved_ || folders_.empty()) return;  // the deployments may not be loaded yet
  saved_ = std::move(to_save);
  Value document = Value::object();
  for (const auto& [folder, names] : saved_) document.set(folder, Array(names.begin(), names.end()));
  save_(json::dump(document));
}

std::map<std::string, bool> DeployedServices::by_name(const std::map<std::string, bool>& by_folder) const {
  std::map<std::string, bool> all;
  for (const auto& [folder, value] : by_folder) {
    const auto found = renamed_.find(folder);
    for (const std::string& name : found == renamed_.end() ? Names{folder} : found->second) all[name] = value;
  }
  return all;
}

Error no_copy_error(std::string_view service, const Error& missing) {
  Error error(Errc::unavailable,
              std::string(service) + " is deployed, but no copy is available at the moment",
              Value{{"retry_after", 1},
                    {"sent", false},
                    {"reason", "no_copy"},
                    {"hint", "try again; if this lasts, run: p2p_admin status"}});
  if (may_have_run(missing) == false) error.with("cause", missing.message());  // why a copy is stopped
  if (missing.detail()["moving"] == Value(true)) error.with("moving", true);
  return error;
}

bool is_no_copy_error(const Error& error) {
  return may_have_run(error) == false && error.detail()["reason"] == Value("no_copy");
}

}  // namespace p2p

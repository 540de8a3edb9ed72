#include "node/inherited_state.hpp"

#include <filesystem>
#include <set>

#include "hosting/folder/folder_listing.hpp"

namespace p2p {
namespace {

/// Installing the package over release 1.5.0 deletes it (packaging/preinst.in).
constexpr const char* inherited_faults_file = "/inherited-faults";
/// A node learns the sizes of its stores only after it has started.
constexpr std::chrono::seconds first_store_survey{10};

bool state_has(const StateDir& state, const std::string& name) {
  std::error_code ignored;
  return std::filesystem::exists(state.path() / name, ignored);
}

InheritedFaults open_inherited_faults(const StateDir& state, const std::string& file,
                                      const std::vector<std::string>& upgraded_services, Log& log) {
  const auto save = [&state, file, &log](const std::string& text) {
    if (const Result<void> written = state.write(file, text); !written)
      log.error("Node", "{}; after a restart of the node, a service's problem may count as a warning",
                written.error().message());
  };
  if (const Result<Secret> stored = state.read(file)) return {stored->reveal(), save};
  const std::string text = InheritedFaults::text_for(upgraded_services);
  save(text);
  return {text, save};
}

std::vector<std::string> installed_folders(const std::string& services_dir) {
  std::vector<std::string> names;
  for (const FolderListing& folder : list_services(services_dir).folders) names.push_back(folder.name);
  return names;
}

/// Empty unless the problem is that of a full store. No service has the name that stands for all stores.
std::string name_of_full_store(const ProblemIdentity& id) {
  if (id.is(ProblemCode::stores_full)) return "*";
  return id.is(ProblemCode::store_full) ? id.scope.service : "";
}

}  // namespace

InheritedState::InheritedState(const StateDir& state, const std::string& home,
                               const std::string& services_dir, Log& log)
    : is_first_start_(!state_has(state, home + inherited_faults_file) && state_has(state, home + "/run")),
      faults_(open_inherited_faults(
          state, home + inherited_faults_file,
          is_first_start_ ? installed_folders(services_dir) : std::vector<std::string>(), log)) {}

void InheritedState::tick(Instant now) {
  constexpr InheritedFaults::Fault store = InheritedFaults::Fault::store;
  if (!first_tick_) first_tick_ = now;
  if (now - *first_tick_ >= InheritedFaults::end_after) faults_.forget_unseen();
  const bool is_surveying = is_first_start_ && now - *first_tick_ < first_store_survey;
  if (!store_sizes_ || (!is_surveying && faults_.names(store).empty())) return;
  std::set<std::string> full;
  for (const FeatureProblem& problem : store_sizes_())
    if (std::string name = name_of_full_store(problem.id); !name.empty()) full.insert(std::move(name));
  if (is_surveying)
    for (const std::string& name : full) faults_.add(store, name);
  for (const std::string& name : faults_.names(store))
    faults_.observe(store, name, {}, full.contains(name), now);
}

bool is_inherited_problem(const InheritedFaults& faults, const ProblemIdentity& id,
                          const std::string& folder) {
  using Fault = InheritedFaults::Fault;
  if (id.is(ProblemCode::task_crashed)) return faults.covers(Fault::task, folder);
  if (id.is(ProblemCode::method_broken)) return faults.covers(Fault::method, folder);
  return faults.covers(Fault::store, name_of_full_store(id));
}

}  // namespace p2p

// ServiceVars: keeps the `config` of this node's services in step with the machine's variables, and judges the result.
//
// A service takes new values in its config_changed(). One without that function is reloaded, and a program is started again.
//
// A service counts against a change if it refuses the value, or if it worked before and does not now. One that was already
// broken does not undo it, since it may need several changes, but leaves it incomplete. A variable that the service lacked
// before the change does not count.
//
// A change waits while a backup or restore holds a service that reads it. The copy first returns with the values that it had.
//
// Threads: the main loop.
#pragma once

#include <map>

#include "framework/service_registry.hpp"
#include "vars/var_reload.hpp"
#include "vars/var_report.hpp"
#include "vars/vars_context.hpp"

namespace p2p {

class ServiceVars {
 public:
  explicit ServiceVars(VarsContext& node);

  /// `change`: the id of the cluster's latest one.
  void use(VarEntries entries, std::int64_t change, bool is_trial = false);
  /// Call it once a second.
  void update();
  [[nodiscard]] std::vector<VarReport::Use> uses() const;
  /// Checks the services that the latest change has touched. `done` may run inside the call.
  void judge(std::function<void(VarProgress)> done);
  /// These two are as in Variables.
  [[nodiscard]] bool is_trying(const std::string& folder) const;
  [[nodiscard]] Result<void> check_restart(const std::string& folder) const;

 private:
  struct Reader {
    std::string service{};
    ServiceSettings
        offered{};  // only what the version that was offered last says about variables and its rights
    std::map<std::string, std::int64_t> versions{};  // in use, by key of `config`
    std::string loaded_with{}, tried{};  // the `mark_of` its last load, and of its last config_changed()
    std::string refusal{};               // why it runs with other values than the current ones
    std::int64_t touched_by = 0;         // a change
    Instant touched_at{};
    std::chrono::milliseconds extra_time{};  // as in VarProgress
    VarReload reload = VarReload::none;
    bool had_failed_update = false;  // before that reload
    bool was_working = true, lacks_value = false, is_on_trial = false;
    bool has_regained_value = false;  // of its running version, by the change that has touched it
  };

  /// A trial that has not begun.
  struct Postponed {
    VarEntries entries;
    std::int64_t change = 0;
    std::set<std::string> readers;  // folders
  };

  void apply(VarEntries entries, std::int64_t change, bool is_trial);
  [[nodiscard]] std::set<std::string> readers_touched_by(VarEntries& entries);
  /// Whether a backup or restore has stopped it, and it has not been loaded again yet.
  [[nodiscard]] bool is_on_hold(const std::string& folder) const;
  [[nodiscard]] VarProgress wait_for_hold(const std::string& folder);
  [[nodiscard]] Result<const VarEntry*> entry_for(const std::string& folder, const std::string& name) const;
  [[nodiscard]] std::set<std::string> names_of(const std::string& folder) const;
  [[nodiscard]] std::string mark_of(const std::string& folder) const;
  /// What the service gets for this key of `vars`. invalid_params if the value does not fit its type.
  [[nodiscard]] Result<Value> value_for(const std::string& folder, const ServiceSettings& settings,
                                        const std::string& key) const;
  /// The keys of `vars` for which the running version has no usable value.
  [[nodiscard]] std::set<std::string> unfilled_keys(const std::string& folder) const;
  [[nodiscard]] std::optional<FailureReason> fill(const std::string& folder, ServiceSettings& settings) const;
  [[nodiscard]] Result<std::vector<std::string>> fill_for_task(const std::string& folder,
                                                               ServiceSettings& settings) const;
  [[nodiscard]] Result<void> check_secrets_for_owner(const std::string& folder,
                                                     const ServiceSettings& settings,
                                                     const std::vector<std::string>& owned) const;
  /// Why a value that an owner has set must not reach this version; empty if it may.
  [[nodiscard]] std::string obstacle_to_owners_value(const VarEntry& entry, const std::string& folder,
                                                     const ServiceSettings& settings) const;
  void hide_secrets(const std::string& folder, const ServiceSettings& settings) const;
  void note_owned_services() const;
  void note_versions(const std::string& folder, Reader& reader) const;
  void update(const ServiceSlot& slot, Reader& reader);
  /// Returns whether a reload decides about the values, so that config_changed() must not get them.
  [[nodiscard]] bool follow_reload(const ServiceSlot& slot, Reader& reader);
  void begin_reload(const ServiceSlot& slot, Reader& reader);
  void keep_inherited_types(const std::string& folder, ServiceSettings& settings) const;
  /// Whether the running version has all of its values that the latest change has set.
  [[nodiscard]] bool has_changed_values(const std::string& folder, const ServiceSettings& running) const;
  [[nodiscard]] Result<void> check_changed_types(const std::string& folder) const;
  [[nodiscard]] bool is_busy(const std::string& folder) const;
  void judge_one(const std::string& folder, NodeDone done);

  VarsContext& node_;
  VarEntries entries_;
  std::int64_t change_ = 0;
  bool is_trial_ = false;
  std::string stopped_;  // the folder of a reader that has left during the trial
  std::optional<Postponed> postponed_;
  std::optional<Instant> waits_since_;     // for a service that is on hold
  std::map<std::string, Reader> readers_;  // by folder
};

}  // namespace p2p

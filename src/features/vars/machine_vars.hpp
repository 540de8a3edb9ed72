// MachineVars: this machine's replica of its variables. It fetches them from the writer, and saves them so that services
// start without one. It keeps values that are newer than the writer's, whose table was then restored from a backup.
//
// Threads: the main loop.
#pragma once

#include <map>
#include <set>

#include "base/files/write_queue.hpp"
#include "vars/service_vars.hpp"

namespace p2p {

inline constexpr PeerRoute own_vars_route{
    .verb = "POST", .pattern = "/peer/vars/own", .max_response = VarTable::max_bytes};
inline constexpr PeerRoute var_report_route{
    .verb = "POST", .pattern = "/peer/vars/report", .scope = "admin:nodes", .keeps_connection = true};

/// The response of `own_vars_route`. It has secrets, so it travels in the stored form.
struct OwnVars {
  std::int64_t table_version = 0, change = 0;
  bool is_trial = false, is_changing = false;
  RowList<VarEntry> entries{};
  std::vector<std::string> skipped{};  ///< names of which no entries are sent; the machine keeps its own
  UnknownMembers unknown{};

  /// Treats the rows that this machine skips like those that the writer does.
  [[nodiscard]] Result<void> validate();
  [[nodiscard]] static std::vector<TableRows> rows() { return VarTable::rows(); }
  static const DocumentType document;
};

/// The machine's labels, by which it and the writer check that they agree.
[[nodiscard]] Value var_labels_of(const ClusterMember& machine);

class MachineVars {
 public:
  /// Answers `own_vars_route` where this node is the writer itself.
  using Serve = std::function<Result<Value>(const std::string& machine, const Value& request)>;
  MachineVars(VarsContext& node, Serve serve);

  /// Call it once a second.
  void tick();
  /// As in Variables.
  void follow_labels(std::function<void(Result<void>)> done);
  /// Deletes all values, on disk and for the services.
  void erase();
  /// A VarReport. With the `version` of a table it first fetches that, and checks the services.
  void report(const Value& request, NodeDone done);
  [[nodiscard]] std::vector<FeatureProblem> problems() const;
  [[nodiscard]] const ServiceVars& services() const { return services_; }

 private:
  void load();
  void fetch(Job done);
  [[nodiscard]] Result<void> take(const Value& response, const RuleMachine& self);
  /// Returns those that the writer has lost.
  [[nodiscard]] VarEntries keep_newer(VarEntries& entries, const std::vector<std::string>& skipped,
                                      const RuleMachine& self) const;
  void note_lost(const VarEntries& lost, const VarEntries& sent, const std::string& machine);
  void judge(NodeDone done);
  void save();
  [[nodiscard]] Value report_with(VarProgress progress) const;

  VarsContext& node_;
  const Serve serve_;
  const std::string file_;
  ServiceVars services_;
  VarEntries settled_;  // the entries without those of a change that is still being tried
  std::string saved_ = "[]", save_error_, fetch_error_;
  std::vector<VarReport::Lost> lost_;          // the entries that are newer than the writer's
  std::map<std::string, std::string> advice_;  // by their keys: how to repeat the change
  std::string hidden_change_;                  // why they keep the latest change from a service
  std::vector<SkippedEntry> skipped_;          // the entries that only the writer can read
  bool is_change_skipped_ = false;             // the latest change has set one of them
  std::string situation_;                      // differs when this machine may have missed a change
  std::int64_t table_version_ = 0;
  Instant fetch_at_{};
  std::vector<Job> waiting_;  // for the running fetch
  WriteQueue writes_{&node_.loop};
};

}  // namespace p2p

// StoreFollower: keeps the converted stores of a standby, or of a coordinator that etcd has not elected, at a commit of the writer.
// Every second it asks for the writer's heads, and fetches the stores that differ. If the writer lacks changes that a standby has,
// the standby keeps its replica until the writer has merged it. See docs/protocol/store.md.
//
// Threads: the main loop.
#pragma once

#include "database/store_databases.hpp"
#include "service_store/store_pauses.hpp"
#include "service_store/store_responses.hpp"
#include "service_store/store_transfers.hpp"

namespace p2p {

class StoreFollower {
 public:
  /// On an elected writer: whether its database has all that etcd has.
  using IsCurrent = std::function<bool(const std::string& name)>;

  StoreFollower(ClusterContext& node, StoreFiles& files, StorePauses& pauses, StoreDatabases& databases,
                StoreTransfers& transfers, IsCurrent is_current);

  void tick();
  [[nodiscard]] std::vector<FeatureProblem> problems() const;
  /// On the writer: whether that coordinator has just reported that all of the writer's commits are on its disk.
  [[nodiscard]] bool is_current(const std::string& node) const;
  /// `done` gets a StoreLag, as of this call or later.
  void report_lag(NodeDone done);

  // For StandbyReceiver.

  /// The head or mark of the store that is on this node's disk; empty if none is known to be.
  [[nodiscard]] std::string saved_position(const std::string& name) const;
  [[nodiscard]] bool is_busy() const { return !writer_.empty(); }
  /// While it `is_busy`. It replaces a job that is still waiting.
  void when_idle(Job job) { when_idle_ = std::move(job); }
  /// Unless it `is_busy`: compares and fetches now.
  void begin_pass();
  /// Unless it `is_busy`: saves the writer's `changes` since `head`, if the store has that head.
  void save_commit(const std::string& name, const std::string& head, StoreImage changes);
  /// Of the last pass; empty if it has had none.
  [[nodiscard]] std::string failure() const;
  /// This node's databases have all writes that were confirmed before that time.
  [[nodiscard]] std::optional<Instant> complete_at() const { return complete_at_; }

 private:
  static constexpr PeerRoute heads_route{
      .verb = "POST", .pattern = "/peer/stores/heads", .scope = "admin:nodes", .keeps_connection = true};
  static constexpr PeerRoute merge_route{.verb = "POST",
                                         .pattern = "/peer/stores/merge",
                                         .scope = "admin:nodes",
                                         .timeout = std::chrono::minutes(10)};

  enum class Step { fetch_changes, fetch_all, merge, fetch_merged, done };
  struct Failure {
    std::string why;
    Instant retry_at;
  };
  struct Report {
    Value heads;
    Instant at;
  };
  struct Arrival;

  [[nodiscard]] bool is_shared() const { return node_.leadership.store().is_shared(); }
  [[nodiscard]] bool still_follows() const;
  /// Null unless the store is a usable database.
  [[nodiscard]] const StoreState* own_state(const std::string& name) const;
  [[nodiscard]] Value synced_heads() const;
  void compare(const Result<Value>& response);
  void next_store();
  void become_idle();
  void advance(const std::string& name, const Result<Step>& step);
  void take(const std::string& name, Step step, const std::string& head, Result<StoreImage> image);
  /// Whether some store is not converted.
  [[nodiscard]] bool has_documents();
  /// An elected writer confirms a commit before its database has it.
  void after_confirmed_writes(Job job);
  [[nodiscard]] StoreLag lag();

  // store_follower_writer.cpp
  [[nodiscard]] Result<void> check_merges() const;
  /// Null for a store that cannot be copied now.
  [[nodiscard]] Value writers_heads() const;
  [[nodiscard]] Result<void> note_heads(const PeerCall& call);
  void serve_heads(const PeerCall& call, NodeDone reply);
  void serve_merge(const PeerCall& call, NodeDone reply);
  void merge(const std::string& name, StoreImage other, NodeDone done);

  ClusterContext& node_;
  StoreFiles& files_;
  StorePauses& pauses_;
  StoreDatabases& databases_;
  StoreTransfers& transfers_;
  IsCurrent is_current_;

  std::string writer_;                         // of the pass or commit that is under way
  std::map<std::string, Step> waiting_;        // the rest of that pass
  std::map<std::string, std::string> synced_;  // heads, by store
  std::map<std::string, Failure> failures_;    // by store
  std::string pass_error_;
  Job when_idle_;
  bool is_pass_due_ = false;            // after the commit that is being saved
  Instant current_at_;                  // the end of the last pass without a failure
  std::optional<Instant> pass_began_;   // empty if the writer has withheld a store from this pass
  std::optional<Instant> complete_at_;  // the start of the last pass that has copied everything

  std::map<std::string, Report> reports_;  // by node
  bool is_merging_ = false;
};

}  // namespace p2p

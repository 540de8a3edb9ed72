// DataTransfer: the node's side of one backup or restore. The node does not read a channel's bytes, so the task has a second
// connection to it. Each request gets a message or an error:
//
//   {"op": "receive"}                               a restore is about to write; it is recorded as unfinished
//   {"op": "stop"}                                  the response comes when the copy has stopped, with `was_running` and perhaps a `warning`
//   {"op": "finish", "entries", "bytes", "error"}   the data folder is consistent; the response has the copy's `state`, and
//                                                   after a restore it waits for the release command, and may have a `warning`;
//                                                   `archived_at` is the time in the manifest, if that names this service
//   {"op": "receipt", "error"}                      after a successful `finish` of a backup: whether the client has the archive
//
// However the task ends, the copy is started again. A hold is only in memory, so it also ends with the node.
//
// Threads:  the main loop.
// Lifetime: the constructor's arguments outlive it.
#pragma once

#include <memory>
#include <optional>

#include "data_archive/data_plan.hpp"
#include "data_archive/unfinished_restores.hpp"

namespace p2p {

/// conflict if the copy could not be started again. While it is being changed, that is checked later, when the transfer has waited.
[[nodiscard]] Result<void> check_may_stop(const DataArchiveContext& node, const std::string& folder);

class DataTransfer {
 public:
  struct Order {
    std::string folder;
    DataOperation operation;
    std::string channel_id;
    CallerPtr caller;
  };

  /// `on_end` must destroy it.
  DataTransfer(DataArchiveContext& node, Loop& loop, UnfinishedRestores& restores, Order order, UniqueFd task,
               Job on_end);

  /// Ends it without waiting for the task or the copy.
  void abandon(const Error& why);

 private:
  enum class Phase { open, awaiting_rollout, stopping, stopped, starting, awaiting_receipt, ended };

  [[nodiscard]] bool is_restore() const { return order_.operation == DataOperation::restore; }
  void read_task();
  [[nodiscard]] bool take(const Value& request);
  void respond(const Result<Value>& response);
  void enter(Phase phase);
  void check_later();
  void check();
  void begin_stop();
  void check_stop();
  void finish(const Value& report);
  void check_start();
  void conclude(const Result<Value>& state);
  void take_receipt(const Value& receipt);
  void end(const std::string& outcome, const Result<Value>& response);
  void record(const std::string& outcome);

  DataArchiveContext& node_;
  UnfinishedRestores& restores_;
  const Order order_;
  Channel task_;
  FdWatch watch_;
  Job on_end_;
  AuditEvent event_;
  std::string loss_warning_;
  Phase phase_ = Phase::open;
  Instant phase_began_{};
  bool has_stopped_copy_ = false;  // it was running or starting
  bool was_running_ = false;
  bool has_failed_ = false;  // the task
  const std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

}  // namespace p2p

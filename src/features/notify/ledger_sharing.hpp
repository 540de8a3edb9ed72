// LedgerSharing: saves the ledger, sends its changes to the other coordinators, and chooses the one that sends notifications:
// the writer or, while none is in contact, the first coordinator that is. In local mode the nodes share the file instead.
//
// Threads: the main loop.
#pragma once

#include "base/files/write_queue.hpp"
#include "notify/notify_context.hpp"
#include "notify/notify_ledger.hpp"

namespace p2p {

class LedgerSharing {
 public:
  LedgerSharing(NotifyContext& node, NotifyLedger& ledger);

  void tick();
  /// Saves and sends what has changed. `done` runs when the other coordinators have responded, and the write has ended or
  /// stalled.
  void flush(Job done = [] {});
  [[nodiscard]] const Result<void>& saved() const { return saved_; }
  /// Whether the ledger is on disk up to that change; the reason "being_saved" while it is written.
  [[nodiscard]] Result<void> check_saved(std::uint64_t change) const;
  [[nodiscard]] bool is_changed() const { return !saved_ || saved_change_ != ledger_.changes(); }
  [[nodiscard]] bool is_sender() const;
  /// The machines that any coordinator restarts on purpose.
  [[nodiscard]] std::set<std::string> in_maintenance() const;

 private:
  struct Partner {
    Instant heard_at = Instant::min();
    bool is_leader = false;
    std::set<std::string> maintenance{};
    Value instance{};             // of its process,
    std::uint64_t confirmed = 0;  // which has the changes up to this one
  };

  [[nodiscard]] Result<void> load_file();
  void sync_file();
  void write_file();
  void push(const std::string& id, NodeDone done);
  [[nodiscard]] Result<Value> receive(const PeerCall& call);

  NotifyContext& node_;
  NotifyLedger& ledger_;
  std::map<std::string, Partner> partners_;
  Result<void> saved_;
  std::uint64_t saved_change_ = 0, queued_change_ = 0;
  std::string file_text_;  // once the queued writes have succeeded
  WriteQueue writes_{&node_.loop};
  Instant ticked_at_ = Instant::min(), awake_since_;
};

}  // namespace p2p

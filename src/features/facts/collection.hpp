// Collection: runs the collectors in rounds, and holds this machine's current facts.
//
// Each run has a thread of its own, because a read may hang in the kernel for good, and the node's pool waits for its jobs
// when it stops. A collector that exceeds its time limit leaves its facts stale, and is not started again until it returns.
// The next collector starts when the previous one has ended or proves slow, so usually there is one thread at a time.
//
// Threads:  the main loop.
// Lifetime: the destructor waits briefly for running collectors, and then abandons them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/threads/executor.hpp"
#include "facts/collector.hpp"
#include "facts/machine_facts.hpp"

namespace p2p {

class Collection {
 public:
  static constexpr std::string_view not_collected_yet = "not collected since the node started";

  /// `changed` runs after each round, or late result, that has changed `facts`.
  Collection(Executor& loop, std::vector<Collector> collectors, std::function<void()> changed);
  Collection(const Collection&) = delete;
  Collection& operator=(const Collection&) = delete;
  ~Collection();

  /// Unknown until the first round has ended.
  [[nodiscard]] const MachineFacts& facts() const noexcept { return facts_; }

  /// Before the first round: the general facts of the node's last run, which stay as stale values where a collector fails.
  void start_from(const FactSet& last_known);
  /// Starts a round, unless one is running; returns whether it did.
  bool collect();
  /// Runs `done` after a forced round that has begun after this call.
  void refresh(Job done);
  /// Kills the programs of collectors. No further result is used.
  void stop();

 private:
  enum class State : std::uint8_t { idle, running, overdue };
  struct Slot {
    std::shared_ptr<Collector> collector;
    State state = State::idle;
    FactSetPtr set{};
    std::string failure{};
    Executor::TimerId limit_timer = 0;
  };
  struct Mailbox;

  void begin_round(bool is_forced);
  void proceed();
  void start(std::size_t index);
  void take_result(std::size_t index, const Result<FactSetPtr>& result);
  void end_round();
  void publish();
  [[nodiscard]] Result<FactSetPtr> general_part() const;

  Executor& loop_;
  const std::function<void()> changed_;
  const std::shared_ptr<Mailbox> mailbox_;
  std::vector<Slot> slots_;
  MachineFacts facts_;

  struct Round {
    bool is_running = false, is_forced = false;
    std::size_t next = 0;
    Executor::TimerId slow_timer = 0;
    std::vector<Job> waiting{};
  } round_;
  std::vector<Job> refreshes_;  // for the next round
};

/// The set with the facts and stale marks of `found`. Its stale groups keep their values from `previous`.
[[nodiscard]] Result<FactSetPtr> collected_set(Collected found, const FactSet& previous);

}  // namespace p2p

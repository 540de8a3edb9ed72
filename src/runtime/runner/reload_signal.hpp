// ReloadSignal: sends `endpoints_signal` once the program can handle it, and checks the effect. A program that is starting,
// or executes itself again to reload, would die from the signal or miss it.
//
// The signal has had its effect when the program has taken it. nginx must also have replaced its workers, because it keeps
// the old configuration if it cannot apply the new one. A signal without effect is repeated.
//
// Lifetime: until the loop has stopped.
#pragma once

#include <functional>
#include <optional>
#include <set>

#include <sys/types.h>

#include "runner/program_output.hpp"

namespace p2p {

class ReloadSignal {
 public:
  /// Gets the latest change that has had its effect, or why it has not.
  using Report = std::function<void(const Result<std::int64_t>& change)>;

  ReloadSignal(Loop& loop, ProgramOutput& output, Report report)
      : loop_(loop), output_(output), report_(std::move(report)) {}

  /// Nothing is sent while either is 0.
  void set_target(pid_t pid, int number);
  /// Requests that wait share one signal. `change` is the node's number for it; without one, nothing is reported.
  void request(std::int64_t change);

 private:
  struct Sent {
    std::int64_t change = 0;
    Instant at{};
    std::optional<std::set<pid_t>> nginx_workers{};  // before the signal; none for another program
  };

  void advance();
  void try_to_send();
  void check_effect(const Sent& sent);
  void report_failure(const std::string& problem);

  Loop& loop_;
  ProgramOutput& output_;
  const Report report_;
  pid_t pid_ = 0;
  int number_ = 0;
  std::int64_t latest_change_ = 0;
  std::optional<Sent> sent_;
  std::optional<Instant> first_attempt_;
  Instant next_signal_{};
  std::string logged_problem_;
  bool is_wanted_ = false, is_pausing_ = false;
};

}  // namespace p2p

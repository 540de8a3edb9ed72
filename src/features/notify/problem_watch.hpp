// ProblemWatch: turns the successive lists of `status` into the events `problem` and `resolved` for one receiver. It
// keeps their ages in the ledger, so another coordinator continues with a new object.
//
// No I/O. Threads: one.
#pragma once

#include <functional>
#include <set>

#include "notify/outbox.hpp"
#include "service_layer/status/problem_rows.hpp"

namespace p2p {

struct ProblemSurvey {
  ProblemList list{};
  std::set<std::string> coordinators{};
  std::set<std::string> present{}, absent{};  ///< machines that have reported their problems, and the others
  std::set<std::string> quiet{};  ///< muted, in a planned restart, or cut off by that of their hubs
  std::set<std::string> maintenance{};
  std::string sender{};    ///< this node
  bool has_writer = true;  ///< without one, coordinators omit the problems that only it reports
  std::function<bool(const std::string& service, const std::string& node)> is_placed{};
  std::function<bool(const std::string& service, const std::string& node)> is_running{};

  /// On purpose. After a restart, a machine responds before its services and tunnels are back.
  [[nodiscard]] bool is_away(const std::string& id) const {
    return maintenance.contains(id) || (quiet.contains(id) && absent.contains(id));
  }
};

class ProblemWatch {
 public:
  void observe(const ProblemSurvey& survey, std::chrono::milliseconds after, const NotifyOutbox& outbox);

 private:
  /// From what the receiver was told.
  struct Difference {
    Instant seen_at;
    Instant::duration total{};
  };

  void load_ages(std::chrono::milliseconds after, const NotifyOutbox& outbox);
  void compare(const ProblemSurvey& survey, std::chrono::milliseconds after, const NotifyOutbox& outbox);
  void save_ages(const NotifyOutbox& outbox) const;

  std::map<std::string, Difference> differences_;       // by key of the ledger
  std::map<std::string, NotifyLedger::Entry> waiting_;  // due problems, for younger ones
  Instant observed_at_ = Instant::min();
};

}  // namespace p2p

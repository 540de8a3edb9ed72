// ReportExchange: holds the latest ProgramReport of each node, and brings this node's to those that write files.
//
// Catalogues reach every node, but are announced with pauses. So a node also sends each change directly to those writers,
// which respond once their proxies have it. That response is the confirmation after which an old version lingers. It also
// says whether nginx has old workers there, and the report is repeated to learn when they have ended.
//
// Threads: the main loop.
#pragma once

#include <set>

#include "endpoints/program_report.hpp"
#include "feature/feature.hpp"
#include "framework/program_times.hpp"

namespace p2p {

inline constexpr PeerRoute program_report_route{.verb = "POST", .pattern = "/peer/endpoints"};

class ReportExchange {
 public:
  static constexpr std::chrono::seconds longest_confirmation = longest_listing_confirmation;
  /// Runs `done` when this node's files, if it writes any, and its proxies follow `reports`.
  using Apply = std::function<void(NodeDone done)>;
  /// The code with which `done` says that the proxies have failed, and are not merely slow.
  static constexpr Errc proxy_failure = Errc::method_failed;
  /// The response for `done`, with the result of OldWorkers::find.
  [[nodiscard]] static Value confirmation(std::optional<std::chrono::milliseconds> old_workers_age);

  ReportExchange(NodeContext& node, Apply apply);

  /// Numbers it. Returns whether it differs from the previous one.
  bool set_own(ProgramReport report);
  [[nodiscard]] const ProgramReport& own() const { return own_; }
  [[nodiscard]] const ProgramReports& reports();
  /// Sends what is unconfirmed. Call it after `set_own`, and once a second.
  void deliver();
  /// `done` runs later: when the live writers have confirmed `own`, or after `longest_confirmation`.
  void confirm(Job done);
  /// As in ProgramListings.
  void await_old_workers(const std::string& service, std::chrono::milliseconds limit, Job done);
  /// The writers for which `confirm` has given up, and which have not confirmed since.
  [[nodiscard]] std::vector<std::string> overdue_writers();
  /// The writers whose latest response was a `proxy_failure`, with its message.
  [[nodiscard]] std::map<std::string, std::string> failed_writers();
  /// The writers that were stopped before they had this node's last change. Their proxies may still be serving.
  [[nodiscard]] std::vector<std::string> stopped_writers();

 private:
  struct Delivery {
    std::uint64_t confirmed = 0;
    Instant next{};
    bool is_running = false;
    std::string error{};
    bool has_proxy_failed = false;  // according to `error`
    bool is_overdue = false;
    Instant asked_at = Instant::min();             // when the last confirmed request was sent
    std::optional<Instant> workers_replaced_at{};  // none: it has no old workers
  };
  struct Waiter {
    std::uint64_t sequence;
    Instant deadline;
    Job done;
  };

  struct WorkersWaiter {
    std::string service;
    Instant began;
    std::chrono::milliseconds limit;
    Job done;
    std::set<std::string> awaited{};  // the writers whose old workers it has waited for
  };

  Result<void> accept(const std::string& id, const Value& document);
  [[nodiscard]] std::vector<std::string> writers();
  [[nodiscard]] bool may_be_restarting(const ClusterMember& member) const;
  void send_change(const std::string& id);
  void send(const std::string& id);
  [[nodiscard]] bool follow_workers(WorkersWaiter& waiter, const std::vector<std::string>& ids);
  [[nodiscard]] bool is_over(const Waiter& waiter, const std::vector<std::string>& ids);

  NodeContext& node_;
  const Apply apply_;
  ProgramReport own_;
  ProgramReports reports_;
  CatalogueViewPtr catalogue_;     // the last one that was read
  std::uint64_t last_change_ = 0;  // the sequence at which the own copies last changed
  std::map<std::string, Delivery> deliveries_;
  std::vector<Waiter> waiters_;
  std::vector<WorkersWaiter> workers_waiters_;
  std::size_t running_ = 0;
};

}  // namespace p2p

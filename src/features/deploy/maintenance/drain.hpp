// Drain: one drain of this node, from the request until the node is resumed.
//
//   beginning ─▶ moving ⇄ asking ─▶ drained
//                            └────▶ refused     if it would cause an outage that is not accepted
//
// The node accepts calls while the leader moves its copies. If services remain, it then asks the writer whether they may stop
// serving.
//
// Pure. Threads: the caller's.
#pragma once

#include "deploy/reports/service_report.hpp"
#include "deploy/table/deployment.hpp"
#include "feature/node_drain.hpp"

namespace p2p {

class Drain {
 public:
  enum class Phase { beginning, moving, asking, drained, refused };
  static constexpr std::chrono::seconds longest_beginning{5}, longest_unnoticed{20}, longest_last_calls{30};

  /// Then they may be outdated, and are not shown to a repeated request.
  static constexpr std::chrono::minutes time_for_warnings{2};

  struct Node {
    std::string id;
    std::function<ServiceReport(const std::string& service)> report;
    std::function<bool(const std::string& service)> is_removing;
  };

  Drain(Node node, const NodeDrain::DrainOptions& options);

  /// Call it once a second, and when the table has changed. Returns what to ask the writer.
  [[nodiscard]] std::optional<ReservationRequest> advance(const DeploymentTable& table, Instant now);
  void take(const Clearance& clearance, Instant now);
  /// Drains the node without waiting for anything.
  void finish(Instant now);
  /// The proxies have learnt that the node is drained.
  void note_unlisted(Instant now) { unlisted_at_ = now; }
  /// A second request adds its acceptances, and may make the drain lasting.
  void join(const NodeDrain::DrainOptions& more);
  /// The reboot that shared this drain has ended, so what it has accepted no longer applies.
  void end_passing_request() { passing_accept_ = {}; }
  /// For a drain that its node's restart has interrupted: the copies need time to start and to be reported again.
  void pause_until(Instant end);

  [[nodiscard]] Phase phase() const noexcept { return phase_; }
  [[nodiscard]] const NodeDrain::DrainOptions& options() const noexcept { return options_; }
  [[nodiscard]] DrainStage stage(bool runs_calls, Instant now) const;
  [[nodiscard]] const NodeDrain::DrainStatus& status() const noexcept { return status_; }
  /// A program that stays on the node, and may still be finishing requests; empty if there is none.
  [[nodiscard]] std::string lingering_program(const DeploymentTable& table, Instant now) const;
  [[nodiscard]] std::vector<NodeDrain::Move> moves(const DeploymentTable& table, Instant now) const;

 private:
  struct Leaving {
    Instant since;
    bool is_canary = false;
    std::string
        obstacle{};  // when the node was drained; the leader's later attempts do not reopen the outcome
  };

  [[nodiscard]] bool is_pinned(const Deployment& deployment) const;
  [[nodiscard]] bool has_earlier_outcome(const DeploymentTable& table, Instant now) const;
  [[nodiscard]] NodeDrain::Move move_of(const Deployment& deployment, const Leaving& leaving,
                                        Instant now) const;

  Node node_;
  NodeDrain::DrainOptions options_;  // `accept`: only of lasting requests
  Acceptance passing_accept_;
  Phase phase_ = Phase::beginning;
  NodeDrain::DrainStatus status_;
  std::map<std::string, Leaving> services_;  // whose copies have to leave
  std::optional<ClearanceWait> wait_;
  Instant paused_until_{}, drained_at_{};
  std::optional<Instant> unlisted_at_;
};

}  // namespace p2p

// LoadBalancer: chooses the node that runs a call (bridge's Placement). It uses the state of the members, the
// catalogues, and how this node's own calls to the others have fared.
//
// Of the suitable nodes two are picked at random, and the better one is chosen ("power of two choices"): the
// one with the lower (pending calls + 1) * (mean duration over the last ten seconds). So nodes need not
// report their load, and an idle node is not flooded by all others at once.
//
// Circuit breakers exclude a node: for 1 s, doubling up to 15 s, when it cannot be reached; for one method, 1
// s doubling up to 30 s, after five failures in a row that are not the method's own. When no other node is left, a
// method's breaker refuses only the callers whose calls have failed, since their input may be the cause.
//
// Copies that announce a failed health check, and then those with a low SuccessRate, are chosen only when there is no
// other one (load_balancer_health.cpp).
//
// A node that has refused a call, since it is overloaded for example, is chosen for this method only if there is no
// other one, for 1 s. It is the node that knows when it has room again, and a refusal costs little.
//
// A call to a named node goes to that node unless it is dead or draining.
//
// Threads:  the home loop's. No I/O; the clock is passed in.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/time/clock.hpp"
#include "bridge/catalogue_view.hpp"
#include "bridge/mapping_report.hpp"
#include "bridge/placement.hpp"
#include "cluster/cluster_view.hpp"
#include "cluster/success_rate.hpp"
#include "gossip/prng.hpp"

namespace p2p {

class LoadBalancer final : public Placement {
 public:
  static constexpr unsigned method_failure_limit = 5;
  static constexpr std::chrono::seconds first_open_time{1}, max_unreachable_time{15},
      max_method_open_time{30}, busy_time{1};

  struct Sources {
    std::function<ClusterViewPtr()> members;
    std::function<CatalogueViewPtr()> catalogue;
    LocalNode self;
  };
  LoadBalancer(Sources sources, const Clock& clock, std::uint64_t seed)
      : sources_(std::move(sources)), clock_(clock), random_(seed) {}

  [[nodiscard]] Result<std::string> choose(const Target& target, const MethodPath& path,
                                           const ChoiceLimits& limits) override;
  void call_started(std::string_view node) override;
  void call_ended(std::string_view node, const MethodPath& path, const EndedCall& outcome) override;
  [[nodiscard]] Explanation explain(const Target& target, const MethodPath& path, OwnCopy own) override;

  /// Counts the calls of a mapping, and says which copies get its next items. This node's copy is one like any other.
  [[nodiscard]] MappingAdvice advise_mapping(const Target& target, const MethodPath& path, bool is_local,
                                             const MappingReport& report);

  /// That node has loaded the service again, so its failures no longer count.
  void forget_failures(std::string_view node, std::string_view service);
  struct FailingCopy {
    std::string node, path;
  };
  /// The copies that are skipped for their success rate, and on which a call has failed recently.
  [[nodiscard]] std::vector<FailingCopy> failing_copies();

 private:
  /// A circuit breaker: after enough failures in a row the node is not chosen until `open_until`.
  struct CircuitBreaker {
    unsigned failures = 0;
    Instant open_until{};
    std::chrono::nanoseconds open_time{0};
    Errc cause = Errc::node_unreachable;           // of the last failure
    std::set<std::string, std::less<>> callers{};  // whose calls have failed
    void record_failure(Instant now, unsigned failure_limit, std::chrono::nanoseconds max_open_time);
    [[nodiscard]] bool is_open(Instant now) const noexcept { return now < open_until; }
  };
  struct NodeLoad {
    std::string node;
    std::uint32_t in_flight = 0;
    double latency_ns = 0;  // 0: no call has ended yet
    Instant last_call_ended{};
    CircuitBreaker unreachable{};
    std::map<std::string, CircuitBreaker, std::less<>>
        methods{};                                             // by path; only methods whose last call failed
    std::map<std::string, Instant, std::less<>> busy_until{};  // by path; methods whose last call was refused
  };
  using Loads = std::vector<NodeLoad*>;
  struct CandidateNodes {
    Loads ready, suspected;  // `suspected` is used only when no other node is suitable
    Error error_if_none{Errc::node_not_found, ""};
    bool has_failed_check = false;  // one of `ready` is unhealthy
  };
  struct CopyRate {
    SuccessRate rate{};
    std::string version{};
  };
  using CopyRates = std::map<std::string, CopyRate, std::less<>>;  // by node
  /// The copies that a call can reach, by their health.
  struct Copies {
    Loads working{}, failing{}, unhealthy{};
    double best_rate = 0;
  };

  void refresh();
  void record_mapping(const MethodPath& path, const MappingReport& report, bool had_choice);
  void add_candidate(Explanation& all, const ClusterMember& member) const;
  [[nodiscard]] const CandidateNodes& candidates_for(const Target& target, const MethodPath& path);
  [[nodiscard]] CandidateNodes find_candidates(const Target& target, const std::string& path);
  [[nodiscard]] std::string_view exclusion_reason(const ClusterMember& member, const Target& target,
                                                  std::string_view path) const;
  [[nodiscard]] Result<std::string> choose_named(std::string_view node, const MethodPath& path) const;
  [[nodiscard]] NodeLoad& load(std::string_view node);
  [[nodiscard]] bool is_breaker_open(const NodeLoad& load, std::string_view path) const;
  [[nodiscard]] NodeLoad* better_of_two(const std::vector<NodeLoad*>& candidates, std::string_view path,
                                        std::string_view tried, bool may_be_busy);
  [[nodiscard]] Error all_paused_error(const Target& target, std::string_view path,
                                       const std::vector<NodeLoad*>& candidates) const;
  [[nodiscard]] double cost(const NodeLoad& load) const;
  [[nodiscard]] NodeLoad* least_loaded(const Loads& candidates, std::string_view path,
                                       std::string_view tried);
  [[nodiscard]] NodeLoad* paused_for_others(const Loads& candidates, std::string_view path,
                                            const ChoiceLimits& limits) const;
  [[nodiscard]] Result<std::string> choose_among(const CandidateNodes& route, const Target& target,
                                                 std::string_view path, const ChoiceLimits& limits);
  [[nodiscard]] CandidateNodes within_limits(const CandidateNodes& all, const Target& target,
                                             std::string_view path, const ChoiceLimits& limits);
  void record_latency(NodeLoad& node, const EndedCall& outcome, Instant now);

  // In load_balancer_health.cpp.
  [[nodiscard]] Copies sort_by_health(const Loads& candidates, std::string_view path) const;
  [[nodiscard]] NodeLoad* choose_working(const Loads& candidates, std::string_view path,
                                         const ChoiceLimits& limits);
  [[nodiscard]] double rate_of(const NodeLoad& node, std::string_view path) const;
  [[nodiscard]] std::string version_of(std::string_view node, std::string_view path) const;
  [[nodiscard]] std::vector<Explanation::Excluded> skipped_copies(const Target& target,
                                                                  const MethodPath& path, OwnCopy own);
  void record_rate(NodeLoad& node, const MethodPath& path, const EndedCall& outcome, Instant now);
  void forget_old_versions();

  Sources sources_;
  const Clock& clock_;
  gossip::Prng random_;
  ClusterViewPtr members_;
  CatalogueViewPtr catalogue_;
  std::map<std::string, NodeLoad, std::less<>> loads_;
  std::map<std::string, CopyRates, std::less<>> rates_;  // by path; only of copies with recent failures
  std::map<std::string, CandidateNodes, std::less<>>
      candidates_;  // cached until one of the two views changes
  // Cache key of the current lookup; a member to reuse its memory.
  std::string key_;
  double average_latency_ns_ = 1e6;  // over all nodes; the initial value of a new one
};

}  // namespace p2p

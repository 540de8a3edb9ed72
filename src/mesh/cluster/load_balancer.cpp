#include "cluster/load_balancer.hpp"

#include <algorithm>
#include <cmath>
#include <tuple>
#include <utility>

#include <p2p/detail/nearest.hpp>

#include "base/time/backoff.hpp"
#include "model/absent_machines.hpp"
#include "model/maintenance.hpp"
#include "model/may_have_run.hpp"
#include "model/record_methods.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_cached_targets =
    4096;                                   // callers can invent targets; above this the cache is cleared
constexpr double latency_window_ns = 10e9;  // time constant of the mean durations
constexpr std::size_t max_refused_callers = 64;  // of one breaker; further ones are let through

bool is_dead_or_left(const ClusterMember& member) {
  return member.status == MemberStatus::dead || member.status == MemberStatus::left;
}

bool matches_target(const ClusterMember& member, const Target& target) {
  switch (target.kind) {
    case Target::Kind::any: return true;
    case Target::Kind::local: return member.is_self;
    case Target::Kind::node: return member.id == target.name;
    case Target::Kind::role: return member.role() == target.name;
    case Target::Kind::tag: {
      const auto found = member.tags.find(target.name);
      return !is_reserved_tag(target.name) && found != member.tags.end() &&
             (target.value.empty() || found->second == target.value);
    }
  }
  return false;
}

std::string text_of(const Target& target) {
  switch (target.kind) {
    case Target::Kind::any: return "in the cluster";
    case Target::Kind::local: return "here";
    case Target::Kind::node: return std::string(target.name);
    case Target::Kind::role: return "with role " + std::string(target.name);
    case Target::Kind::tag:
      return "with tag " + std::string(target.name) +
             (target.value.empty() ? "" : '=' + std::string(target.value));
  }
  return "";
}

Error dead_node_error(const ClusterMember& member) {
  return {Errc::node_unreachable, off_machine_text(member.id, status_name(member.status)),
          Value{{"reason", "dead"}, {"sent", false}, {"node_id", member.id}}};
}

/// The error when no node is suitable, from the reasons against the nodes that match the target.
Error no_candidate_error(const Target& target, const std::string& path,
                         const std::map<std::string, std::string_view>& reasons) {
  if (reasons.empty() && target.kind == Target::Kind::any)
    return {Errc::method_not_found, "no other node offers " + path};
  if (reasons.empty()) return {Errc::node_not_found, "there is no other node " + text_of(target)};
  std::string all;
  const auto have = [&](std::string_view reason) {
    return std::ranges::any_of(reasons, [&](const auto& entry) { return entry.second == reason; });
  };
  std::size_t listed = 0;
  for (const auto& [node, reason] : reasons)
    if (reason != "no_such_method" && listed++ < 3)
      all += (all.empty() ? "" : ", ") + (reason == "left" || reason == "dead"
                                              ? off_machine_text(node, reason)
                                              : node + " is " + std::string(reason));
  if (listed == 0) return {Errc::method_not_found, "no node " + text_of(target) + " offers " + path};
  const Errc code = have("draining")   ? Errc::draining
                    : have("degraded") ? Errc::unavailable
                                       : Errc::node_unreachable;
  return {code, "no node " + text_of(target) + " can run " + path + " now: " + all,
          Value{{"retry_after", 1}, {"sent", false}}};
}

}  // namespace

/// Calls that were pending together fail together: count them as one failure.
void LoadBalancer::CircuitBreaker::record_failure(Instant now, unsigned failure_limit,
                                                  std::chrono::nanoseconds max_open_time) {
  if (is_open(now)) return;
  if (++failures < failure_limit) return;
  open_time = Backoff<std::chrono::nanoseconds>{first_open_time, max_open_time}.after(open_time);
  open_until = now + open_time;
}

void LoadBalancer::refresh() {
  ClusterViewPtr members = sources_.members();
  CatalogueViewPtr catalogue = sources_.catalogue();
  if (members == members_ && catalogue == catalogue_ && candidates_.size() < max_cached_targets) return;
  if (members != members_)
    std::erase_if(loads_, [&](const auto& entry) {  // a node that returns starts with fresh statistics
      const ClusterMember* member = members->find(entry.first);
      return entry.second.in_flight == 0 && (member == nullptr || is_dead_or_left(*member));
    });
  members_ = std::move(members);
  if (std::exchange(catalogue_, catalogue) != catalogue) forget_old_versions();
  candidates_.clear();
}

LoadBalancer::NodeLoad& LoadBalancer::load(std::string_view node) {
  auto found = loads_.find(node);
  if (found == loads_.end()) found = loads_.emplace(node, NodeLoad{.node = std::string(node)}).first;
  return found->second;
}

std::string_view LoadBalancer::exclusion_reason(const ClusterMember& member, const Target& target,
                                                std::string_view path) const {
  if (!matches_target(member, target)) return "kind";
  if (is_dead_or_left(member)) return "dead";
  const CatalogueView::Node* node = catalogue_->node(member.id);
  const auto offers = catalogue_->methods().find(path);
  const bool offered =
      offers != catalogue_->methods().end() && std::ranges::any_of(offers->second, [&](const auto& offer) {
        return std::ranges::find(*offer.nodes, node) != offer.nodes->end();
      });
  if (node == nullptr || !offered) return "no_such_method";
  if (member.draining()) return "draining";
  if (!member.degraded_reasons().empty()) return "degraded";
  return member.status == MemberStatus::suspected ? "suspected" : "";
}

LoadBalancer::CandidateNodes LoadBalancer::find_candidates(const Target& target, const std::string& path) {
  CandidateNodes route;
  std::map<std::string, std::string_view> reasons;
  for (const ClusterMember& member : members_->members()) {
    if (member.is_self) continue;
    const std::string_view reason = exclusion_reason(member, target, path);
    if (reason.empty()) {
      route.ready.push_back(&load(member.id));
      route.has_failed_check |= catalogue_->unhealthy_reason(member.id, path) != nullptr;
    }
    if (reason == "suspected") route.suspected.push_back(&load(member.id));
    // For a call to any node, dead nodes are no reason: what they offered is unknown.
    const bool is_redundant = reason == "dead" && target.kind == Target::Kind::any;
    if (reason != "kind" && !reason.empty() && !is_redundant)
      reasons.emplace(member.id, member.status == MemberStatus::left ? "left" : reason);
  }
  route.error_if_none = no_candidate_error(target, path, reasons);
  return route;
}

const LoadBalancer::CandidateNodes& LoadBalancer::candidates_for(const Target& target,
                                                                 const MethodPath& path) {
  key_.assign(1, static_cast<char>('0' + static_cast<int>(target.kind)));
  key_.append(target.name).append("=").append(target.value).append("\n");
  key_.append(path.service).append("/").append(path.method);
  const auto found = candidates_.find(key_);
  if (found != candidates_.end()) return found->second;
  return candidates_.emplace(key_, find_candidates(target, path.text())).first->second;
}

bool LoadBalancer::is_breaker_open(const NodeLoad& load, std::string_view path) const {
  const Instant now = clock_.coarse_now();
  if (load.unreachable.is_open(now)) return true;
  if (load.methods.empty()) return false;
  const auto method = load.methods.find(path);
  return method != load.methods.end() && method->second.is_open(now);
}

double LoadBalancer::cost(const NodeLoad& load) const {
  return (load.in_flight + 1.0) * (load.latency_ns > 0 ? load.latency_ns : average_latency_ns_);
}

LoadBalancer::NodeLoad* LoadBalancer::better_of_two(const std::vector<NodeLoad*>& candidates,
                                                    std::string_view path, std::string_view tried,
                                                    bool may_be_busy) {
  const auto is_busy = [&](const NodeLoad* load) {
    if (load->busy_until.empty()) return false;
    const auto busy = load->busy_until.find(path);
    return busy != load->busy_until.end() && clock_.coarse_now() < busy->second;
  };
  const auto usable = [&](const NodeLoad* load) {
    return load->node != tried && !is_breaker_open(*load, path) && (may_be_busy || !is_busy(load));
  };
  const auto two_of = [this](const std::vector<NodeLoad*>& from) {
    const auto count = static_cast<std::uint32_t>(from.size());
    const std::uint32_t first = random_.below(count), distance = count > 1 ? 1 + random_.below(count - 1) : 0;
    return std::pair(from[first], from[(first + distance) % count]);
  };
  if (candidates.empty()) return nullptr;
  auto [first_choice, second_choice] = two_of(candidates);
  if (!usable(first_choice) || !usable(second_choice)) {
    std::vector<NodeLoad*> remaining;
    std::ranges::copy_if(candidates, std::back_inserter(remaining), usable);
    if (remaining.empty()) return nullptr;
    std::tie(first_choice, second_choice) = two_of(remaining);
  }
  return cost(*second_choice) < cost(*first_choice) ? second_choice : first_choice;
}

Result<std::string> LoadBalancer::choose_named(std::string_view node, const MethodPath& path) const {
  const ClusterMember* member = members_->find(node);
  if (member == nullptr) {
    Error error(Errc::node_not_found, "no node " + std::string(node) + " is known here");
    std::vector<std::string_view> known;
    for (const ClusterMember& known_member : members_->members()) known.push_back(known_member.id);
    if (const std::string close = nearest(node, known); !close.empty())
      error.with("hint", "did you mean " + close + "?");
    return fail(std::move(error));
  }
  if (is_dead_or_left(*member)) return fail(dead_node_error(*member));
  if (member->draining() && !is_maintenance(path) &&
      !reads_records(path))  // else the node says whether it is stopping
    return fail(Errc::draining, member->id + " accepts no new calls",
                Value{{"retry_after", 1}, {"node_id", member->id}, {"sent", false}});
  return member->id;
}

LoadBalancer::NodeLoad* LoadBalancer::least_loaded(const Loads& candidates, std::string_view path,
                                                   std::string_view tried) {
  NodeLoad* const chosen = better_of_two(candidates, path, tried, false);
  return chosen != nullptr ? chosen : better_of_two(candidates, path, tried, true);
}

/// A node whose breaker for this method was opened by the calls of other callers.
LoadBalancer::NodeLoad* LoadBalancer::paused_for_others(const Loads& candidates, std::string_view path,
                                                        const ChoiceLimits& limits) const {
  const auto found = std::ranges::find_if(candidates, [&](const NodeLoad* each) {
    const auto method = each->methods.find(path);
    return each->node != limits.failed_node && !each->unreachable.is_open(clock_.coarse_now()) &&
           method != each->methods.end() && !method->second.callers.contains(limits.caller);
  });
  return found == candidates.end() ? nullptr : *found;
}

/// If the caller may use no node at all, one of them gets the call, to refuse it and to record that.
LoadBalancer::CandidateNodes LoadBalancer::within_limits(const CandidateNodes& all, const Target& target,
                                                         std::string_view path, const ChoiceLimits& limits) {
  CandidateNodes route = all;
  if (limits.includes_self) route.ready.push_back(&load(sources_.self.node_id));
  if (!limits.is_allowed) return route;
  for (Loads* nodes : {&route.ready, &route.suspected})
    std::erase_if(*nodes, [&](const NodeLoad* each) { return !limits.is_allowed(each->node); });
  if (!route.ready.empty() || !route.suspected.empty()) return route;
  for (const ClusterMember& member : members_->members()) {
    const std::string_view reason = exclusion_reason(member, target, path);
    if (reason.empty() || reason == "kind" || reason == "no_such_method" || !limits.is_allowed(member.id))
      continue;
    route.error_if_none = Error(Errc::unavailable,
                                "no node on which you may call " + std::string(path) +
                                    " can run it now: " + member.id + " is " + std::string(reason),
                                Value{{"retry_after", 1}, {"sent", false}});
    return route;
  }
  return all;
}

Result<std::string> LoadBalancer::choose(const Target& target, const MethodPath& path,
                                         const ChoiceLimits& limits) {
  refresh();
  if (target.kind == Target::Kind::node) return choose_named(target.name, path);
  const CandidateNodes& route = candidates_for(target, path);
  const std::string_view text = std::string_view(key_).substr(key_.rfind('\n') + 1);
  if (!limits.includes_self && !limits.is_allowed) return choose_among(route, target, text, limits);
  return choose_among(within_limits(route, target, text, limits), target, text, limits);
}

Result<std::string> LoadBalancer::choose_among(const CandidateNodes& route, const Target& target,
                                               std::string_view path, const ChoiceLimits& limits) {
  if (route.has_failed_check || limits.includes_self || rates_.contains(path)) {
    if (const NodeLoad* working = choose_working(route.ready, path, limits)) return working->node;
    if (limits.needs_working_copy) return fail(Errc::unavailable, "no other copy works");
  }
  const NodeLoad* chosen = least_loaded(route.ready, path, limits.failed_node);
  if (chosen == nullptr) chosen = better_of_two(route.suspected, path, limits.failed_node, true);
  if (chosen == nullptr) chosen = paused_for_others(route.ready, path, limits);
  if (chosen != nullptr) return chosen->node;
  if (route.ready.empty()) return fail(route.error_if_none);
  return fail(all_paused_error(target, path, route.ready));
}

/// Each node that offers the method is left alone for a while. If one of them can be reached, it is not that.
Error LoadBalancer::all_paused_error(const Target& target, std::string_view path,
                                     const std::vector<NodeLoad*>& candidates) const {
  const Instant now = clock_.now();
  Instant next = Instant::max();
  bool is_reachable = false;
  for (const NodeLoad* load : candidates) {
    const auto method = load->methods.find(path);
    const bool is_paused = method != load->methods.end() && method->second.is_open(now);
    next =
        std::min(next, std::max(load->unreachable.open_until, is_paused ? method->second.open_until : now));
    is_reachable |=
        !load->unreachable.is_open(now) && is_paused && method->second.cause != Errc::node_unreachable;
  }
  const std::string nodes = "no node " + text_of(target) + " that offers " + std::string(path);
  const auto wait =
      std::chrono::ceil<std::chrono::seconds>(std::max(next - now, std::chrono::nanoseconds(1)));
  return {is_reachable ? Errc::unavailable : Errc::node_unreachable,
          nodes + (is_reachable ? " responds in time: recent calls have failed" : " can be reached now"),
          Value{{"retry_after", wait.count()}, {"sent", false}, {"reason", "breaker"}}};
}

void LoadBalancer::call_started(std::string_view node) { ++load(node).in_flight; }

void LoadBalancer::record_latency(NodeLoad& node, const EndedCall& outcome, Instant now) {
  const auto duration = static_cast<double>(outcome.duration.count());
  const bool has_failed = outcome.error != nullptr || outcome.reported_failure;
  // A call that fails fast must not make the node look fast.
  if (has_failed && duration < (node.latency_ns > 0 ? node.latency_ns : average_latency_ns_)) return;
  const auto passed = static_cast<double>(std::chrono::nanoseconds(now - node.last_call_ended).count());
  const double weight = node.latency_ns == 0 ? 1 : std::max(0.05, 1 - std::exp(-passed / latency_window_ns));
  node.latency_ns += weight * (duration - node.latency_ns);
  node.last_call_ended = now;
  average_latency_ns_ += 0.05 * (node.latency_ns - average_latency_ns_);
}

void LoadBalancer::call_ended(std::string_view node, const MethodPath& path, const EndedCall& outcome) {
  NodeLoad& node_load = load(node);
  if (node_load.in_flight > 0) --node_load.in_flight;
  const Instant now = clock_.now();
  const Error* const error = outcome.error;
  if (error != nullptr || !rates_.empty()) record_rate(node_load, path, outcome, now);
  if (outcome.duration.count() == 0) return;
  record_latency(node_load, outcome, now);
  if (error == nullptr || !outcome.is_node_failure) {
    if (error != nullptr && error->code() == Errc::timeout) return;  // no proof that the node responds
    node_load.unreachable = {};
    if (!node_load.methods.empty()) node_load.methods.erase(path.text());
    if (!node_load.busy_until.empty()) node_load.busy_until.erase(path.text());
  } else if (error->detail().is_object() && error->detail()["reason"] == Value("refused")) {
    node_load.unreachable.record_failure(now, 1, max_unreachable_time);
  } else if (may_have_run(*error) == false) {
    node_load.busy_until[path.text()] = now + busy_time;
  } else {
    CircuitBreaker& breaker = node_load.methods[path.text()];
    breaker.cause = error->code();
    if (breaker.callers.size() < max_refused_callers) breaker.callers.emplace(outcome.caller);
    breaker.record_failure(now, method_failure_limit, max_method_open_time);
  }
}

/// This node is preferred; otherwise the one with the lowest cost.
void LoadBalancer::add_candidate(Explanation& all, const ClusterMember& member) const {
  Explanation::Candidate candidate{.node = member.id};
  double costs = average_latency_ns_;
  if (const auto found = loads_.find(member.id); found != loads_.end()) {
    candidate.in_flight = found->second.in_flight;
    if (found->second.latency_ns > 0) candidate.latency_ms = found->second.latency_ns / 1e6;
    costs = cost(found->second);
  }
  if (member.is_self) costs = 0;
  if (all.chosen.empty() || costs < all.least_cost) {
    all.chosen = member.id;
    all.least_cost = costs;
  }
  all.candidates.push_back(std::move(candidate));
}

Explanation LoadBalancer::explain(const Target& target, const MethodPath& path, OwnCopy own) {
  refresh();
  const bool is_local = own != OwnCopy::none;
  const std::vector<Explanation::Excluded> skipped = skipped_copies(target, path, own);
  Explanation all;
  const std::string text = path.text();
  std::vector<const ClusterMember*> suspected;
  for (const ClusterMember& member : members_->members()) {
    const auto found = loads_.find(member.id);
    std::string_view reason = exclusion_reason(member, target, text);
    // A call that may run on this node does, even if the node is degraded.
    if (member.is_self && is_local && (reason == "no_such_method" || reason == "degraded")) reason = "";
    if (reason.empty() && found != loads_.end() && is_breaker_open(found->second, text)) reason = "breaker";
    // A named node is excluded only if dead or draining.
    const bool is_node_target = target.kind == Target::Kind::node;
    if (const auto copy = std::ranges::find(skipped, member.id, &Explanation::Excluded::node);
        copy != skipped.end())
      all.excluded.push_back(*copy);
    else if (reason.empty() ||
             (is_node_target && (reason == "degraded" || reason == "suspected" || reason == "breaker")))
      add_candidate(all, member);
    else if (reason == "suspected")
      suspected.push_back(&member);
    else
      all.excluded.push_back({member.id, reason});
  }
  if (is_local && members_->find(sources_.self.node_id) == nullptr && runs_here(target, sources_.self)) {
    ClusterMember self;  // this node is not in the view yet
    self.id = sources_.self.node_id;
    self.is_self = true;
    add_candidate(all, self);
  }
  const bool no_candidates = all.candidates.empty();
  for (const ClusterMember* member : suspected) {
    if (no_candidates)
      add_candidate(all, *member);
    else
      all.excluded.push_back({member->id, "suspected"});
  }
  return all;
}

}  // namespace p2p

// How LoadBalancer avoids broken copies: first by the health checks that nodes announce, then by success rates.
#include <algorithm>

#include <fmt/format.h>

#include "cluster/load_balancer.hpp"
#include "model/service_health.hpp"

namespace p2p {
namespace {

constexpr std::chrono::minutes failure_is_recent{5};

}  // namespace

double LoadBalancer::rate_of(const NodeLoad& node, std::string_view path) const {
  const auto method = rates_.find(path);
  if (method == rates_.end()) return 1;
  const auto copy = method->second.find(node.node);
  return copy == method->second.end() ? 1 : copy->second.rate.value();
}

LoadBalancer::Copies LoadBalancer::sort_by_health(const Loads& candidates, std::string_view path) const {
  Copies copies;
  Loads passing, established, fresh;
  for (NodeLoad* each : candidates) {
    const std::string* const reason = catalogue_->unhealthy_reason(each->node, path);
    const bool is_unannounced = each->node == sources_.self.node_id &&
                                catalogue_->node(each->node) != nullptr &&
                                version_of(each->node, path).empty();
    (is_unannounced || (reason != nullptr && *reason == new_copy_reason) ? fresh : established)
        .push_back(each);
  }
  // However many new copies there are, the others have carried the load without them.
  if (established.empty()) established.swap(fresh);
  for (NodeLoad* each : established)
    (catalogue_->unhealthy_reason(each->node, path) != nullptr ? copies.unhealthy : passing).push_back(each);
  if (are_checks_ignored(copies.unhealthy.size(), established.size())) {
    copies.unhealthy.clear();
    passing = established;
  }
  copies.unhealthy.insert(copies.unhealthy.end(), fresh.begin(), fresh.end());
  std::erase_if(passing,
                [&](const NodeLoad* each) { return each->unreachable.is_open(clock_.coarse_now()); });
  for (const NodeLoad* each : passing) copies.best_rate = std::max(copies.best_rate, rate_of(*each, path));
  for (NodeLoad* each : passing)
    (SuccessRate::is_skipped(rate_of(*each, path), copies.best_rate) ? copies.failing : copies.working)
        .push_back(each);
  return copies;
}

/// Null when only skipped copies are left. A retry is never a trial.
LoadBalancer::NodeLoad* LoadBalancer::choose_working(const Loads& candidates, std::string_view path,
                                                     const ChoiceLimits& limits) {
  const Copies copies = sort_by_health(candidates, path);
  const auto own = std::ranges::find(copies.working, sources_.self.node_id, &NodeLoad::node);
  if (own != copies.working.end() && (*own)->node != limits.failed_node) return *own;
  if (const auto method = rates_.find(path); method != rates_.end() && limits.failed_node.empty())
    for (const Loads* nodes : {&copies.failing, &copies.working})
      for (NodeLoad* each : *nodes) {
        const auto copy = method->second.find(each->node);
        if (copy != method->second.end() && !is_breaker_open(*each, path) &&
            copy->second.rate.take_trial(copies.best_rate, clock_.now()))
          return each;
      }
  NodeLoad* const chosen = least_loaded(copies.working, path, limits.failed_node);
  return chosen != nullptr ? chosen : paused_for_others(copies.working, path, limits);
}

void LoadBalancer::record_rate(NodeLoad& node, const MethodPath& path, const EndedCall& outcome,
                               Instant now) {
  const std::string text = path.text();
  if (outcome.error != nullptr && outcome.had_choice && counts_against_copy(outcome.error->code())) {
    std::string version = version_of(node.node, text);
    if (version.empty()) return;  // callers can invent names
    const auto copy = rates_[text].try_emplace(node.node, CopyRate{.version = std::move(version)}).first;
    return copy->second.rate.failed(now);
  }
  const auto method = rates_.find(text);
  if (method == rates_.end()) return;
  const auto copy = method->second.find(node.node);
  if (copy == method->second.end()) return;
  SuccessRate& rate = copy->second.rate;
  if (outcome.error != nullptr || outcome.reported_failure || outcome.duration.count() == 0)
    return rate.ended_undecided(now);
  // After timeouts the latency is so high that the node would never be chosen again.
  if (rate.has_just_failed())
    node.latency_ns = std::min(node.latency_ns, static_cast<double>(outcome.duration.count()));
  rate.succeeded();
  if (rate.has_recovered()) method->second.erase(copy);
  if (method->second.empty()) rates_.erase(method);
}

/// Changes when the node restarts or the service gets another version; empty when the node lacks the method.
std::string LoadBalancer::version_of(std::string_view node, std::string_view path) const {
  const CatalogueView::Node* const known = catalogue_ == nullptr ? nullptr : catalogue_->node(node);
  if (known == nullptr || known->document == nullptr) return {};
  for (const OfferedService* service : known->document->all_services())
    if (path.starts_with(service->name) &&
        std::ranges::count(service->methods, path, &OfferedMethod::path) > 0)
      return known->instance + ' ' + service->version;
  return {};
}

void LoadBalancer::forget_old_versions() {
  for (auto& [path, copies] : rates_)
    std::erase_if(copies,
                  [&](const auto& copy) { return version_of(copy.first, path) != copy.second.version; });
  std::erase_if(rates_, [](const auto& method) { return method.second.empty(); });
}

void LoadBalancer::forget_failures(std::string_view node, std::string_view service) {
  for (auto& [path, copies] : rates_)
    if (path.starts_with(std::string(service) + '/')) copies.erase(std::string(node));
  std::erase_if(rates_, [](const auto& method) { return method.second.empty(); });
}

std::vector<Explanation::Excluded> LoadBalancer::skipped_copies(const Target& target, const MethodPath& path,
                                                                OwnCopy own) {
  if (target.kind == Target::Kind::node || target.kind == Target::Kind::local) return {};
  const std::string text = path.text();
  Loads candidates = candidates_for(target, path).ready;
  if (own == OwnCopy::preferred && runs_here(target, sources_.self))
    candidates.push_back(&load(sources_.self.node_id));
  const Copies copies = sort_by_health(candidates, text);
  std::vector<Explanation::Excluded> skipped;
  if (copies.working.empty()) return skipped;
  for (const NodeLoad* each : copies.unhealthy) {
    const std::string* const reason = catalogue_->unhealthy_reason(each->node, text);
    skipped.push_back({each->node, "unhealthy", reason != nullptr ? *reason : std::string(new_copy_reason)});
  }
  for (const NodeLoad* each : copies.failing)
    skipped.push_back({each->node, "failing",
                       fmt::format("its success rate is {:.0f}%, and that of the best copy is {:.0f}%",
                                   100 * rate_of(*each, text), 100 * copies.best_rate)});
  return skipped;
}

std::vector<LoadBalancer::FailingCopy> LoadBalancer::failing_copies() {
  refresh();
  std::vector<FailingCopy> failing;
  for (const auto& [path, copies] : rates_) {
    Loads candidates = find_candidates(Target{}, path).ready;
    if (copies.contains(sources_.self.node_id)) candidates.push_back(&load(sources_.self.node_id));
    const Copies sorted = sort_by_health(candidates, path);
    for (const NodeLoad* each : sorted.failing)
      if (const SuccessRate& rate = copies.at(each->node).rate;
          rate.has_just_failed() && clock_.now() - rate.failed_at() < failure_is_recent)
        failing.push_back({each->node, path});
  }
  return failing;
}

}  // namespace p2p

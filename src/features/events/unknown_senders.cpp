#include "events/unknown_senders.hpp"

#include <algorithm>

#include <p2p/detail/nearest.hpp>

#include "feature/placements.hpp"
#include "framework/service_registry.hpp"

namespace p2p {

void UnknownSenders::tick() {
  if (!directory_.is_informed() || directory_.known().is_full()) return;
  const Instant now = node_.clock.now();
  const auto earlier = std::exchange(suspects_, {});
  for (const ServiceSlot* slot : node_.services.running())
    for (const auto& [event, method] : slot->running->settings().events) {
      const std::string_view sender = sender_of_event(event);
      if (sender.empty() || may_exist(sender)) continue;
      const std::pair key(slot->service, event);
      const auto before = earlier.find(key);
      Suspect& suspect = suspects_[key] = before == earlier.end() ? Suspect{now} : before->second;
      if (suspect.problem || now - suspect.since < grace_period ||
          !node_.view.catalogue()->awaited.reason(sender, now).empty())
        continue;
      suspect.problem = problem_of(slot->service, event);
      node_.log.warn("Service." + slot->service, "{}", suspect.problem->reason);
    }
}

/// A service that has never run is known only by its folder, its deployment, or its node's word that it is starting.
bool UnknownSenders::may_exist(std::string_view sender) const {
  const KnownServices& known = directory_.known();
  if (known.find(sender) != nullptr) return true;
  if (known.renamed_in(sender) != nullptr) return false;
  const Placements::Choice choice = node_.placements->choice(sender);
  if (choice == Placements::Choice::claimed || choice == Placements::Choice::assigned) return true;
  const CatalogueViewPtr catalogue = node_.view.catalogue();
  return node_.services.find(sender) != nullptr || node_.placements->is_rolling(sender) ||
         std::ranges::any_of(catalogue->nodes(), [&](const CatalogueView::Node& node) {
           return node.document != nullptr && lists_as_not_running(*node.document, sender);
         });
}

FeatureProblem UnknownSenders::problem_of(const std::string& subscriber, const std::string& event) const {
  const std::string_view sender = sender_of_event(event);
  std::vector<std::string> names;
  for (const auto& [name, service] : directory_.known().all()) names.push_back(name);
  const KnownService* const renamed = directory_.known().renamed_in(sender);
  const std::string meant = renamed != nullptr ? renamed->name : nearest(sender, names);
  return make_problem(ProblemCode::event_sender_unknown,
                      {subscriber, event, sender, meant.empty() ? "" : "; did you mean " + meant + '?'});
}

std::vector<FeatureProblem> UnknownSenders::problems() const {
  std::vector<FeatureProblem> all;
  for (const auto& [key, suspect] : suspects_)
    if (suspect.problem) all.push_back(*suspect.problem);
  return all;
}

}  // namespace p2p

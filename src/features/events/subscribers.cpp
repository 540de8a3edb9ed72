#include "events/subscribers.hpp"

#include "bridge/offered_events.hpp"
#include "framework/event_handlers.hpp"
#include "framework/service_registry.hpp"

namespace p2p {

/// This node's own catalogue follows its services with a delay, so they are read from the registry.
void Subscribers::refresh() {
  CatalogueViewPtr catalogue = node_.view.catalogue();
  const RegistrySnapshot& here = node_.services.home_runner().snapshot();
  if (catalogue == catalogue_ && here.version == registry_version_) return;
  catalogue_ = std::move(catalogue);
  registry_version_ = here.version;
  by_event_.clear();
  for (const auto& [service, entry] : here.services)
    if (entry->offered_generation() != nullptr)
      for (const Value events = subscriptions_of(node_.services.find(service));
           const auto& [event, method] : events.as_object())
        by_event_[event][std::string(service)].local_method = method.as_string();
  for (const auto& [service, offers] : catalogue_->services())
    for (const auto& offer : offers)
      for (const Value events = offered_events(offer); const auto& [event, method] : events.as_object())
        for (const CatalogueView::Node* at : *offer.nodes)
          if (!at->self) by_event_[event][std::string(service)].remote[method.as_string()].insert(at->id);
  for (auto& [event, services] : by_event_)
    for (auto& [service, copies] : services) copies.common_method = common_method(service, copies);
}

std::string Subscribers::common_method(const std::string& service, const Copies& copies) const {
  if (copies.remote.size() != 1) return {};
  const auto& [method, nodes] = *copies.remote.begin();
  const bool is_here =
      !copies.local_method.empty() || node_.services.home_runner().has_method({service, method});
  if (is_here && copies.local_method != method) return {};
  for (const CatalogueView::Node* at : catalogue_->nodes_offering(service + '/' + method))
    if (!at->self && !nodes.contains(at->id)) return {};
  return method;
}

/// The least busy of the balancer's candidates. Without one, any copy: its error says why.
EventHandler Subscribers::choose_remote(const std::string& service, const Copies& copies) const {
  EventHandler best{service, copies.remote.begin()->first, *copies.remote.begin()->second.begin()};
  std::uint32_t least = UINT32_MAX;
  for (const auto& [method, nodes] : copies.remote)
    for (const Explanation all = node_.view.explain({}, {service, method}, false);
         const auto& copy : all.candidates) {
      if (!nodes.contains(copy.node) || copy.in_flight >= least) continue;
      least = copy.in_flight;
      best = {service, method, copy.node};
    }
  return best;
}

std::vector<EventHandler> Subscribers::choose(const std::string& event, std::string_view sender) {
  refresh();
  std::vector<EventHandler> chosen;
  const auto found = by_event_.find(event);
  if (found == by_event_.end()) return chosen;
  for (const auto& [service, copies] : found->second) {
    // initialize() and cleanup() would wait for their own end.
    const ServiceEntry* own =
        service == sender ? node_.services.home_runner().snapshot().find(service) : nullptr;
    const bool skips_local = own != nullptr && own->generation == nullptr && own->own_generation == nullptr;
    if (!skips_local && !copies.common_method.empty())
      chosen.push_back({service, copies.common_method, {}});
    else if (!skips_local && !copies.local_method.empty())
      chosen.push_back({service, copies.local_method, "local"});
    else if (!copies.remote.empty())
      chosen.push_back(choose_remote(service, copies));
  }
  return chosen;
}

}  // namespace p2p

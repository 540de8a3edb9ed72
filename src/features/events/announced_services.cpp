#include "events/announced_services.hpp"

#include <algorithm>

#include "base/json/json.hpp"
#include "bridge/offered_events.hpp"

namespace p2p {
namespace {

ServiceSighting sighting_of_offer(const CatalogueView::Offer<OfferedService>& offer) {
  std::vector<std::string> names;
  for (const Value events = offered_events(offer); const auto& [event, method] : events.as_object())
    names.push_back(event);
  return {.name = offer.definition->name,
          .folder = offered_folder(offer),
          .events = std::move(names),
          .package = offered_package(offer),
          .is_running = true};
}

}  // namespace

void AnnouncedServices::update(const CatalogueViewPtr& catalogue) {
  if (catalogue == catalogue_) return;
  sightings_.clear();
  own_packages_.clear();
  add_running(*catalogue);
  add_idle(*catalogue);
  catalogue_ = catalogue;
}

void AnnouncedServices::add_running(const CatalogueView& catalogue) {
  auto earlier = std::exchange(running_, {});
  std::set<std::string> aliases;  // a service is also offered under the name of its folder
  for (const auto& [name, offers] : catalogue.services())
    for (const auto& offer : offers) {
      if (auto parsed = earlier.extract(offer.definition))
        running_.insert(std::move(parsed));
      else
        running_.emplace(offer.definition, sighting_of_offer(offer));
      ServiceSighting seen = running_.at(offer.definition);
      if (seen.folder != seen.name) aliases.insert(seen.folder);
      for (const CatalogueView::Node* at : *offer.nodes) {
        if (seen.machines.size() == KnownServices::max_machines) break;
        if (at->self)
          own_packages_[seen.name] = seen.package;
        else
          seen.machines.push_back(at->id);
      }
      if (!seen.machines.empty()) sightings_.push_back(std::move(seen));
    }
  std::erase_if(sightings_, [&](const ServiceSighting& seen) {
    return aliases.contains(seen.name) && (!seen.events || seen.events->empty());
  });
}

void AnnouncedServices::add_idle(const CatalogueView& catalogue) {
  auto earlier = std::exchange(idle_, {});
  std::map<std::string_view, std::vector<std::string>> announcers;
  for (const CatalogueView::Node& node : catalogue.nodes()) {
    if (node.self || node.document == nullptr || node.document->text == nullptr) continue;
    const std::string &hash = node.document->hash, &text = *node.document->text;
    if (auto parsed = earlier.extract(hash)) idle_.insert(std::move(parsed));
    const auto [at, is_new] = idle_.try_emplace(hash);
    if (is_new && text.contains(R"("idle":[)"))
      at->second = read_idle_services(json::parse(text).value_or(Value())["idle"]);
    if (!at->second.empty() && announcers[hash].size() < KnownServices::max_machines)
      announcers[hash].push_back(node.id);
  }
  for (const auto& [hash, machines] : announcers)
    for (const ServiceSighting& seen : idle_.at(std::string(hash)))
      sightings_.emplace_back(seen).machines = machines;
}

bool lists_as_not_running(const CatalogueDocument& document, std::string_view name) {
  return std::ranges::count(document.starting_services, name) > 0 ||
         std::ranges::any_of(document.failed_services, [&](const auto& each) { return each.first == name; });
}

bool lists_as_running(const CatalogueDocument& document, std::string_view name) {
  const auto name_of = [](const CatalogueDocumentPtr& part) {
    return part->services.empty() ? std::string_view() : std::string_view(part->services.front().name);
  };
  return std::ranges::binary_search(document.parts, name, {}, name_of);
}

}  // namespace p2p

#include "bridge/offered_events.hpp"

#include "base/json.hpp"
#include "model/event_name.hpp"

namespace p2p {

std::string with_events(std::string document, const Value& events) {
  if (events.size() > 0)
    document.insert(document.find("\"methods\":"), "\"events\":" + json::dump(events) + ',');
  return document;
}

Value offered_events(const CatalogueView::Offer<OfferedService>& offer) {
  Value valid = Value::object();
  const auto& parts = offer.nodes->front()->document->parts;
  const auto name_of = [](const CatalogueDocumentPtr& each) -> auto& { return each->services.at(0).name; };
  const auto part = std::ranges::lower_bound(parts, offer.definition->name, {}, name_of);
  if (part == parts.end() || name_of(*part) != offer.definition->name || (*part)->text == nullptr ||
      !(*part)->text->contains("\"events\":"))
    return valid;
  const Value document = json::parse(*(*part)->text, {}, 3).value_or(Value());
  if (const Value& events = document["services"][0]["events"]; events.is_object())
    for (const auto& [event, method] : events.as_object())
      if (valid.size() < max_subscriptions && is_event_name(event) && method.is_string() &&
          is_method_name(method.as_string()))
        valid.set(event, method);
  return valid;
}

}  // namespace p2p

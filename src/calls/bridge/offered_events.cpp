#include "bridge/offered_events.hpp"

#include "base/json/json.hpp"
#include "model/event_name.hpp"

namespace p2p {
namespace {

Value member_of_offer(const CatalogueView::Offer<OfferedService>& offer, const std::string& key) {
  const auto& parts = offer.nodes->front()->document->parts;
  const auto name_of = [](const CatalogueDocumentPtr& each) -> auto& { return each->services.at(0).name; };
  const auto part = std::ranges::lower_bound(parts, offer.definition->name, {}, name_of);
  if (part == parts.end() || name_of(*part) != offer.definition->name || (*part)->text == nullptr) return {};
  const std::string_view text = *(*part)->text;  // these members precede the methods
  if (!text.substr(0, text.find("\"methods\":[")).contains('"' + key + "\":")) return {};
  const Value document = json::parse(text, {}, 3).value_or(Value());
  return document["services"][0][key];
}

}  // namespace

std::string with_events(std::string document, const Value& events) {
  if (events.size() > 0)
    document.insert(document.find("\"methods\":"), "\"events\":" + json::dump(events) + ',');
  return document;
}

Value offered_events(const CatalogueView::Offer<OfferedService>& offer) {
  Value valid = Value::object();
  if (const Value events = member_of_offer(offer, "events"); events.is_object())
    for (const auto& [event, method] : events.as_object())
      if (valid.size() < max_subscriptions && is_event_name(event) && method.is_string() &&
          is_method_name(method.as_string()))
        valid.set(event, method);
  return valid;
}

std::string with_folder(std::string document, const std::string& folder) {
  document.insert(document.find("\"methods\":["), "\"folder\":" + json::dump(Value(folder)) + ',');
  return document;
}

std::string offered_folder(const CatalogueView::Offer<OfferedService>& offer) {
  const Value folder = member_of_offer(offer, "folder");
  return folder.is_string() ? folder.as_string() : offer.definition->name;
}

std::string with_package(std::string document, const std::string& package) {
  document.insert(document.find("\"methods\":["), "\"package\":" + json::dump(Value(package)) + ',');
  return document;
}

std::string offered_package(const CatalogueView::Offer<OfferedService>& offer) {
  const Value package = member_of_offer(offer, "package");
  const bool is_hash = package.is_string() && package.as_string().size() == 64 &&
                       package.as_string().find_first_not_of("0123456789abcdef") == std::string::npos;
  return is_hash ? package.as_string() : "";
}

}  // namespace p2p

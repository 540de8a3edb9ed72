// The subscriptions of a service, which are the member `events` of its document in the catalogue.
#pragma once

#include "bridge/catalogue_view.hpp"

namespace p2p {

/// Adds them to the document of one service. It stays canonical if `events` is sorted.
[[nodiscard]] std::string with_events(std::string document, const Value& events);
/// {event: method}, without entries that this release does not understand. It parses the documents of subscribers.
[[nodiscard]] Value offered_events(const CatalogueView::Offer<OfferedService>& offer);

}  // namespace p2p

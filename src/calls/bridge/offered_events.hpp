// Members that few services have in their document in the catalogue, and that are read on demand: `events`, the
// subscriptions, and `folder`, if the service has another name than its folder.
#pragma once

#include "bridge/catalogue_view.hpp"

namespace p2p {

/// Adds them to the document of one service. It stays canonical if `events` is sorted.
[[nodiscard]] std::string with_events(std::string document, const Value& events);
/// {event: method}, without entries that this release does not understand. It parses the documents of subscribers.
[[nodiscard]] Value offered_events(const CatalogueView::Offer<OfferedService>& offer);

/// Adds the folder to the document of one service.
[[nodiscard]] std::string with_folder(std::string document, const std::string& folder);
/// The name of the service if the document has no folder.
[[nodiscard]] std::string offered_folder(const CatalogueView::Offer<OfferedService>& offer);

/// Adds the hash of a deployed version to the document of one service.
[[nodiscard]] std::string with_package(std::string document, const std::string& package);
/// Empty if the document has none, or an invalid one.
[[nodiscard]] std::string offered_package(const CatalogueView::Offer<OfferedService>& offer);

}  // namespace p2p

// AnnouncedServices: the running and the idle services of the other nodes, from their catalogues. It parses each document
// once.
//
// Threads: one.
#pragma once

#include "bridge/catalogue_view.hpp"
#include "events/known_services.hpp"

namespace p2p {

class AnnouncedServices {
 public:
  void update(const CatalogueViewPtr& catalogue);
  [[nodiscard]] const std::vector<ServiceSighting>& sightings() const { return sightings_; }

  /// Of a service that runs on this node. Empty if it was installed by hand, or has not been announced yet.
  [[nodiscard]] std::string own_package(const std::string& service) const {
    const auto found = own_packages_.find(service);
    return found == own_packages_.end() ? std::string() : found->second;
  }

 private:
  void add_running(const CatalogueView& catalogue);
  void add_idle(const CatalogueView& catalogue);

  CatalogueViewPtr catalogue_;  // keeps the keys of `running_` alive
  std::map<const OfferedService*, ServiceSighting> running_;
  std::map<std::string, std::vector<ServiceSighting>> idle_;  // by the hash of an index
  std::vector<ServiceSighting> sightings_;
  std::map<std::string, std::string> own_packages_;
};

/// Whether a node's catalogue lists the service as starting or failed. Nodes of release 1.5.0 announce no other idle ones.
[[nodiscard]] bool lists_as_not_running(const CatalogueDocument& document, std::string_view name);
[[nodiscard]] bool lists_as_running(const CatalogueDocument& document, std::string_view name);

}  // namespace p2p

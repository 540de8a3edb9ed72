// DeployedServices: the names of the services that are deployed in the cluster, whether or not a copy runs. Their
// callers get `unavailable` instead of "not found".
//
// A deployment names a folder, and only a running copy knows the name of its service. Names that differ from their
// folder are therefore learned from the catalogues, and saved for the next start of the node.
//
// Threads: the home loop; `contains` any.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/threads/published.hpp"
#include "bridge/catalogue_view.hpp"

namespace p2p {

class DeployedServices {
 public:
  using Save = std::function<void(const std::string& text)>;

  /// `saved` is the last text that `save` got, or empty.
  DeployedServices(std::string_view saved, Save save);

  /// `folders` are those of all deployments.
  void update(std::vector<std::string> folders, const CatalogueViewPtr& view);
  [[nodiscard]] bool contains(std::string_view service) const { return all_.get()->contains(service); }
  /// Replaces each folder with the names of its service.
  [[nodiscard]] std::map<std::string, bool> by_name(const std::map<std::string, bool>& by_folder) const;

 private:
  using Names = std::set<std::string, std::less<>>;
  using NamesByFolder = std::map<std::string, Names, std::less<>>;

  static constexpr std::size_t max_undeployed = 10'000;  // folders in `renamed_`

  void learn_names(const CatalogueView& view);

  Save save_;
  std::vector<std::string> folders_;
  CatalogueViewPtr view_;
  NamesByFolder renamed_;  // folders whose service has another name
  NamesByFolder saved_;    // those of them that are deployed
  Published<Names> all_;
};

/// The error of a call to a deployed service that has found no copy. `missing` is the error that it replaces.
[[nodiscard]] Error no_copy_error(std::string_view service, const Error& missing);
[[nodiscard]] bool is_no_copy_error(const Error& error);

}  // namespace p2p

// PageFetches: files of pages that services bring, fetched from a node that runs the service. Whoever can connect may
// start one without a login, so each file is fetched once at a time, however many wait for it, and all is limited.
//
// Threads: the loop's. Lifetime: the constructor's arguments outlive it.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "bridge/catalogue_view.hpp"
#include "fleet/peers.hpp"
#include "hosting/folder/service_page.hpp"

namespace p2p {

inline constexpr PeerRoute page_route{.verb = "GET",
                                      .pattern = "/peer/pages/{name}/{path...}",
                                      .scope = "read:cluster",
                                      .content_type = "application/octet-stream",
                                      .max_response = max_page_file};

class PageFetches {
 public:
  static constexpr std::size_t max_files = 16;    ///< at a time, each up to 4 MiB
  static constexpr std::size_t max_waiting = 64;  ///< requests, each of which gets a copy

  using Done = std::move_only_function<void(Result<std::string>)>;

  PageFetches(Peers& peers, std::function<CatalogueViewPtr()> catalogue)
      : peers_(peers), catalogue_(std::move(catalogue)) {}

  /// The file `path` of the service's page. Errors: not_found, overloaded, or why the other node cannot be reached.
  void fetch(std::string_view service, std::string_view path, Done done);

 private:
  [[nodiscard]] std::string node_with_page(std::string_view service) const;
  void end(const std::string& target, const Result<std::string>& file);

  Peers& peers_;
  const std::function<CatalogueViewPtr()> catalogue_;
  std::map<std::string, std::vector<Done>, std::less<>> waiting_;  // by file
  std::size_t waiting_count_ = 0;
};

}  // namespace p2p

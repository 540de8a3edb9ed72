// Catalogue documents: the public methods of services as JSON in a canonical form, named by its hash. Each service has
// a document of its own, and an index of their hashes says which ones a node offers:
//   {"documents":{"prices":"9f2c41d07be3a816","system":"6d899e83cd4c4ac4"},"failed":{NAME:REASON},
//    "idle":[...],"moving":[NAME],"programs":{...},"starting":[NAME],"stopping":[NAME],"unhealthy":{NAME:REASON},"v":2}
// Gossip carries the hash of the index; nodes fetch index and documents over HTTP. Nodes of earlier versions announce
// one document with all services, and fetch such ones; it has a limit for all services together.
//
// Documents of other nodes are validated: names must be valid, sizes and numbers are limited, control
// characters are removed from texts. Unknown members are ignored, so that later versions can add some.
//
// No I/O. Threads: any.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/result.hpp"
#include "bridge/catalogue_view.hpp"

namespace p2p {

inline constexpr std::size_t max_catalogue_size = 1024 * 1024;  ///< bytes of a document

/// JSON without white space, with the keys of every object sorted.
[[nodiscard]] std::string canonical_json(Value value);
/// The first 16 hex digits of SHA-256.
[[nodiscard]] std::string catalogue_hash(std::string_view text);
[[nodiscard]] bool is_catalogue_hash(std::string_view word) noexcept;

/// The document of these services, given in any order. The schemas of OfferedMethod are JSON texts. `failed_services`:
/// {name: reason}.
[[nodiscard]] std::string write_catalogue(const std::vector<OfferedService>& services,
                                          const Value& failed_services = {});

/// too_large, parse_error, or invalid_params with the reason.
[[nodiscard]] Result<CatalogueDocumentPtr> read_catalogue(std::string_view text);

/// One document with the services of all of these, as write_catalogue makes it, for nodes of earlier versions. What
/// exceeds their limits is left out.
[[nodiscard]] std::string join_catalogues(const std::vector<CatalogueDocumentPtr>& parts,
                                          const Value& failed_services, const Value& unhealthy_services = {},
                                          const Value& programs = {});

/// What a node offers: {service: hash of its document}, and the services that do not run there.
struct CatalogueIndex {
  static constexpr std::size_t max_services = 10'000;
  std::vector<std::pair<std::string, std::string>> documents{};  ///< by name
  std::vector<std::pair<std::string, std::string>> failed_services{}, unhealthy_services{};
  std::vector<std::string> starting_services{}, moving_services{}, stopping_services{};
  std::string programs{};
};
/// `parts`: documents of one service each, at most `max_services`. Of `starting_services` as many are named as bring the
/// number up to that.
[[nodiscard]] std::string write_catalogue_index(
    const std::vector<CatalogueDocumentPtr>& parts, const Value& failed_services,
    std::vector<std::string> starting_services = {}, const Value& unhealthy_services = {},
    const Value& programs = {}, const std::vector<std::string>& moving_services = {},
    const std::vector<std::string>& stopping_services = {}, const Value& idle_services = {});
[[nodiscard]] bool is_catalogue_index(std::string_view text) noexcept;
/// Errors as those of read_catalogue.
[[nodiscard]] Result<CatalogueIndex> read_catalogue_index(std::string_view text);

}  // namespace p2p

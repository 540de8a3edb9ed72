// Lets a connection with another machine end when that machine's certificate is revoked (revocations.hpp).
//
//   watch_ = revocations.watch(machine_credential(node_id), [this] { close(); });
//
// It is only for `watch`: it counts as revoked in the one change of the access table that ends the certificate.
#pragma once

#include <string>
#include <string_view>

#include "model/token_origin.hpp"

namespace p2p {

/// The subject of a token has no control characters.
inline constexpr std::string_view machine_subject = "\nmachine";

[[nodiscard]] inline TokenOrigin machine_credential(const std::string& node_id) {
  return {std::string(machine_subject), node_id};
}

}  // namespace p2p

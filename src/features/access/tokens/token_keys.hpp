// Whether nodes accept each other's tokens. Those of one machine sign their requests to each other, so all need the same
// JWT_SECRET_KEY. Each announces in the tag `jwt_keys` which keys it has, the signing one first: four bytes of an HMAC
// under the cluster's key. Without that key the tag says nothing about the secret.
#pragma once

#include <string>
#include <string_view>

#include "auth/key_ring.hpp"
#include "base/secrets/secret.hpp"
#include "cluster/cluster_view.hpp"

namespace p2p {

inline constexpr std::string_view token_keys_tag = "jwt_keys";

/// The tag's value: "9f86d081,3b1e04c7".
[[nodiscard]] std::string token_key_marks(const KeyRing& keys, const Secret& cluster_key);

/// Whether one of the nodes refuses what the other has signed. False when a tag is missing, as between machines, where
/// certificates take the place of tokens.
[[nodiscard]] bool refuse_tokens(const ClusterMember& one, const ClusterMember& other);

}  // namespace p2p

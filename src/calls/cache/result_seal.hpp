// ResultSeal: proves that what is read from Redis was written by a node of this cluster. Where machines join and are
// removed, the key follows the gossip keys, which a removed node does not learn.
//
// Threads: one at a time.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/secrets/digest.hpp"

namespace p2p {

class ResultSeal {
 public:
  /// `secret` is the cluster's key.
  explicit ResultSeal(std::string_view secret);

  /// The first key seals from now on; the others are accepted as well, while the cluster changes its keys.
  void use_gossip_keys(const std::vector<std::string>& keys);

  [[nodiscard]] Digest seal(std::string_view text) const { return hmacs_.front()(text); }
  [[nodiscard]] bool is_valid(std::string_view seal, std::string_view text) const;

 private:
  std::string secret_;  // derived from the cluster's key
  std::vector<Hmac> hmacs_;
};

}  // namespace p2p

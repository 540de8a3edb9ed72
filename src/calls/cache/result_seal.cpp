#include "cache/result_seal.hpp"

#include <algorithm>

namespace p2p {

ResultSeal::ResultSeal(std::string_view secret) : secret_(as_text(hkdf_sha256(secret, "p2p redis"))) {
  hmacs_.emplace_back(secret_);
}

void ResultSeal::use_gossip_keys(const std::vector<std::string>& keys) {
  std::vector<Hmac> hmacs;
  for (const std::string& key : keys)
    hmacs.emplace_back(as_text(hkdf_sha256(secret_ + key, "p2p redis gossip")));
  if (!hmacs.empty()) hmacs_ = std::move(hmacs);
}

bool ResultSeal::is_valid(std::string_view seal, std::string_view text) const {
  return std::ranges::any_of(
      hmacs_, [&](const Hmac& hmac) { return equal_in_constant_time(seal, as_text(hmac(text))); });
}

}  // namespace p2p

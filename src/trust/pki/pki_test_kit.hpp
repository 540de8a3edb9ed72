// For tests: a cluster's authority, and certificates that it has issued.
#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "pki/certificate_request.hpp"
#include "pki/cluster_ca.hpp"

namespace p2p::test_pki {

inline const std::string cluster_id = "4e1d07c2a9b84f6e8d3c5b7a90f1e2d3";

inline WallTime now() { return WallTime(std::chrono::seconds(1'795'326'813)); }
inline CertificateIdentity worker() { return {cluster_id, "worker", "web2"}; }
inline ClusterCa new_ca() { return ClusterCa::create(cluster_id, now()).value(); }
inline std::string new_request() { return make_certificate_request(make_private_key().value()).value(); }

/// The message of a failure; "ok" when there is none.
template <class T>
std::string problem(const Result<T>& result) {
  return result ? "ok" : result.error().message();
}

/// `pem` once with each character changed, but for line feeds and those whose last bits base64 ignores.
inline std::vector<std::string> with_one_character_changed(const std::string& pem) {
  std::vector<std::string> texts;
  for (std::size_t at = 0; at < pem.size(); ++at) {
    if (pem[at] == '\n' || (pem[at] != '=' && pem.substr(at + 1).starts_with('='))) continue;
    texts.push_back(pem);
    texts.back()[at] = pem[at] == 'A' ? 'B' : 'A';
  }
  return texts;
}

}  // namespace p2p::test_pki

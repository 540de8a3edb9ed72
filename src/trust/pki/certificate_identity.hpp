// CertificateIdentity: whom a certificate of the cluster identifies. The certificate has it as a URI among
// its alternative names: p2p://<cluster id>/<role>/<node id>.
//
// Whoever sends a secret, such as a join token, checks first that the other side is a coordinator of the
// right cluster.
#pragma once

#include <string>
#include <string_view>

#include "base/result.hpp"

namespace p2p {

struct CertificateIdentity {
  std::string cluster_id;  ///< 32 hexadecimal digits, lower case
  std::string role;        ///< "coordinator" or "worker"
  std::string node_id;     ///< 1 to 63 of a-z, 0-9, '.', '_', '-'; begins with a letter or digit

  [[nodiscard]] std::string uri() const;
  /// Strict: what is accepted is exactly what `uri` writes. Otherwise invalid_params.
  [[nodiscard]] static Result<CertificateIdentity> parse(std::string_view uri);
  friend bool operator==(const CertificateIdentity&, const CertificateIdentity&) = default;
};

}  // namespace p2p

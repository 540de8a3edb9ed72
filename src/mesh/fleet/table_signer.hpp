// How replicated tables are signed. In network mode the document of a table is {"table": TEXT, "signature": ...}, signed
// with the key of the CA, so it does not matter from which node a copy comes.
//
// Threads: any.
#pragma once

#include <string>
#include <string_view>

#include "base/result.hpp"
#include "pki/cluster_ca.hpp"

namespace p2p {

/// What this node has for signing and verifying. Both objects outlive it.
struct TableSigner {
  const std::string* ca_certificate = nullptr;  ///< null in local mode, where tables are not signed
  const ClusterCa* ca = nullptr;                ///< null on a worker

  [[nodiscard]] bool may_sign() const noexcept { return ca_certificate == nullptr || ca != nullptr; }
};

struct TableFormat {
  std::string_view name;  ///< in messages: "access table"
  /// Signed together with the text, so that the signature of one kind of table is not valid for another.
  std::string_view prefix;
  std::size_t max_bytes = 0;  ///< of the document

  [[nodiscard]] Result<std::string> sign(const ClusterCa& ca, std::string_view text) const;
  /// The text in a document; unauthenticated unless the CA has signed it.
  [[nodiscard]] Result<std::string> verify(std::string_view ca_certificate, std::string_view document) const;
  /// Whether the document is the text itself, as local mode writes it.
  [[nodiscard]] bool is_unsigned(std::string_view document) const;
};

}  // namespace p2p

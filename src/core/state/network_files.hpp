// The files of network mode, in which the nodes of a cluster run on several machines and speak TLS:
//
//   tls/ca.pem             the certificate of the cluster's CA; network mode is on when it exists
//   tls/ca.key             its private key; only on the machines of coordinators
//   tls/ca.next.key        the key of the next CA, during a rotation; tls/ca.pem then has three certificates (pki/ca_bundle.hpp)
//   tls/ca.retired.pem     the certificates of earlier CAs, which are no longer trusted
//   tls/joined             exists if this machine got the CA's key by joining as a coordinator
//   etcd/                  the files of etcd, on three or more coordinators (etcd/etcd_folder.hpp)
//   access.json            the access table, signed by the CA (access/table/access_store.hpp)
//   access.other-N.json    access tables that have diverged from it, until they are merged
//   tls/node-<id>.pem      the certificate of a node of this directory
//   tls/node-<id>.key      its private key
//
// The others are PEM, which is only text here. A key and its certificate always fit each other (StateDir::write_together).
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.hpp"
#include "base/secrets/secret.hpp"
#include "state/state_dir.hpp"

namespace p2p {

inline constexpr std::string_view ca_certificate_file = "tls/ca.pem", ca_key_file = "tls/ca.key",
                                  access_file = "access.json", joined_coordinator_file = "tls/joined",
                                  enrolment_file = "enrolment.json", next_ca_key_file = "tls/ca.next.key",
                                  retired_ca_file = "tls/ca.retired.pem", etcd_folder = "etcd";

inline constexpr std::size_t max_other_access_files = 8;  ///< every restore can add one
/// `number` counts from 1.
[[nodiscard]] inline std::string other_access_file(std::size_t number) {
  return "access.other-" + std::to_string(number) + ".json";
}

/// Bytes of one of these files. A certificate has about 1000; more would allow longer chains.
inline constexpr std::size_t max_pem_bytes = 64 * 1024;

[[nodiscard]] Result<bool> in_network_mode(const StateDir& state);

struct CaFiles {
  std::string certificate;
  std::optional<Secret> private_key;  ///< only on the machine of the coordinator
};

/// not_found in local mode.
[[nodiscard]] Result<CaFiles> read_ca(const StateDir& state);
/// Turns network mode on. Without a private key, a stored one stays.
[[nodiscard]] Result<void> write_ca(const StateDir& state, const CaFiles& ca);

struct NodeCertificate {
  std::string certificate;
  Secret private_key;
};

/// Nothing when this node has no certificate yet.
[[nodiscard]] Result<std::optional<NodeCertificate>> read_node_certificate(const StateDir& state,
                                                                           std::string_view node_id);
[[nodiscard]] Result<void> write_node_certificate(const StateDir& state, std::string_view node_id,
                                                  const NodeCertificate& node);

/// The file with this text. invalid_params when it is empty or has more than `max_pem_bytes`.
[[nodiscard]] Result<FileChange> pem_file(std::string_view name, std::string_view text);

}  // namespace p2p

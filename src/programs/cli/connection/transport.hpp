// How a command reaches a node: a node of this machine in network mode over its Unix socket, other machines over
// TLS if the cluster's CA is known, else over HTTP.
#pragma once

#include <string>

#include "cli/cli_context.hpp"
#include "client/p2p_client.hpp"

namespace p2p {

/// What is known of the node's cluster.
struct ClusterTrust {
  std::string
      ca{};  ///< the CA's certificate, PEM; empty: that of the cluster to which this machine belongs, if any
  std::string ca_key_hash{};  ///< not empty: used instead, and always over TLS
  /// False for a credential that depends on the node's certificate, which a socket does not have.
  bool may_use_socket = true;
  TlsSessionStore sessions{};
};

/// Completes `settings` for its address. invalid_params when the certificate cannot be used.
[[nodiscard]] Result<void> choose_transport(P2PClient::Settings& settings, const ClusterTrust& trust,
                                            const ClientEnvironment& environment);

/// The certificate of the CA of the cluster to which this machine belongs, PEM; empty when it belongs to none.
[[nodiscard]] std::string local_authority(const ClientEnvironment& environment);

/// Lets only the coordinator of this cluster be the server, for an address that another node has named.
void require_coordinator(P2PClient::Settings& settings, std::string cluster_id);

}  // namespace p2p

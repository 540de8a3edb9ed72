// What the node tells its tunnels (TunnelPlan), and what they report (TunnelStatus). Only values.
#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "net/http_client/http_proxy.hpp"
#include "net/tls/tls_context.hpp"
#include "pki/certificate_identity.hpp"

namespace p2p {

/// A hub to which this node keeps a tunnel.
struct HubTarget {
  std::string id;                   ///< empty: the table has no hub at this address
  std::vector<HostPort> addresses;  ///< tried in turn
  bool is_configured =
      false;  ///< `--hub` names its address, where any hub is accepted: this one may have been replaced
  friend bool operator==(const HubTarget&, const HubTarget&) = default;
};

struct TunnelTrust {
  TlsServerPtr server;
  TlsClientPtr client;
  /// The node with this certificate, expired or not; forbidden when it was removed. Called on the tunnels' thread.
  std::function<Result<CertificateIdentity>(const TlsPeer&)> identify;
};

struct HubSettings {
  Endpoint listen;
  bool admits_users = false;
  std::vector<std::string> coordinators{};  ///< the writer first; empty if there has only ever been one
};

struct TunnelPlan {
  TunnelTrust trust;
  std::vector<HubTarget> hubs;
  std::optional<HubSettings> own_hub{};  ///< set if this node is a hub
};

struct UplinkStatus {
  std::string hub;  ///< empty: not known yet
  HostPort address;
  std::optional<HttpProxy> proxy;
  bool is_up = false;
  std::chrono::microseconds round_trip{0};
  std::string
      failed_step{};  ///< of the last attempt: "dns", "connect", "proxy", "tls" or "tunnel"; empty: none
  std::string error{};
  std::int64_t removed_in = -1;  ///< the version of the hub's access table, if that has this node as removed
};

struct HubStatus {
  std::uint16_t port = 0;
  std::string error{};  ///< why it does not listen
  std::size_t tunnels = 0, dial_out_nodes = 0, streams = 0, queued_bytes = 0;
  std::uint64_t relayed_bytes = 0, refusals = 0;
};

struct TunnelStatus {
  std::vector<UplinkStatus> uplinks;
  std::optional<HubStatus> own_hub;
};

}  // namespace p2p

#include "cli/connection/transport.hpp"

#include <filesystem>

#include "access/certificates/node_tls.hpp"
#include "base/files/read_text.hpp"
#include "net/addresses/host_port.hpp"
#include "pki/certificate_identity.hpp"
#include "state/network_files.hpp"
#include "state/node_id.hpp"

namespace p2p {
namespace {

/// The state directory of the nodes on this machine, if it is in network mode and readable: that of this user, or of
/// a system service.
std::filesystem::path find_networked_state(const ClientEnvironment& environment) {
  std::error_code ignored;
  for (const std::filesystem::path folder : {environment.state_dir, std::string("/var/lib/p2p_admin")})
    if (!folder.empty() && std::filesystem::exists(folder / ca_certificate_file, ignored)) return folder;
  return {};
}

bool is_this_machine(const HostPort& place) {
  const Result<Endpoint> address = Endpoint::parse(place.host, place.port);
  return place.host == "localhost" || (address && address->is_loopback());
}

/// TLS, with any node of the CA's cluster.
Result<void> use_tls(P2PClient::Settings& settings, std::string ca, const ClusterTrust& trust) {
  Result<TlsClientPtr> tls = TlsClient::make({.server_name = node_server_name,
                                              .ca = std::move(ca),
                                              .ca_key_hash = trust.ca_key_hash,
                                              .checks_name = false,
                                              .sessions = trust.sessions});
  if (!tls) return fail(std::move(tls.error()));
  settings.tls = *std::move(tls);
  settings.check_server = [](const TlsPeer& peer) -> Result<void> {
    if (CertificateIdentity::parse(peer.uri)) return {};
    return fail(Errc::node_unreachable, "the server is not a node of this cluster; check the address");
  };
  return {};
}

}  // namespace

Result<void> choose_transport(P2PClient::Settings& settings, const ClusterTrust& trust,
                              const ClientEnvironment& environment) {
  if (!trust.ca_key_hash.empty()) return use_tls(settings, {}, trust);
  const Result<HostPort> place = split_host_port(settings.address, default_port);
  if (!place) return {};  // P2PClient reports it
  const std::filesystem::path state = find_networked_state(environment);
  if (trust.may_use_socket && is_this_machine(*place) && !state.empty()) {
    const std::filesystem::path socket = state / api_socket(place->port);
    std::error_code ignored;
    if (std::filesystem::exists(socket, ignored)) {
      settings.address = "unix:" + socket.native();
      return {};
    }
    if (trust.ca.empty()) return {};  // a node with another state directory, without TLS
  }
  const std::string authority = trust.ca.empty() ? local_authority(environment) : trust.ca;
  return authority.empty() ? Result<void>() : use_tls(settings, authority, trust);
}

std::string local_authority(const ClientEnvironment& environment) {
  const std::filesystem::path state = find_networked_state(environment);
  return state.empty() ? std::string() : read_text(state / ca_certificate_file, max_pem_bytes);
}

void require_coordinator(P2PClient::Settings& settings, std::string cluster_id) {
  settings.check_server = [address = settings.address,
                           cluster_id = std::move(cluster_id)](const TlsPeer& peer) -> Result<void> {
    const Result<CertificateIdentity> server = CertificateIdentity::parse(peer.uri);
    if (server && server->role == "coordinator" && server->cluster_id == cluster_id) return {};
    return fail(Errc::unauthenticated, address + " is not the coordinator, so nothing was sent to it",
                Value{{"hint", "connect to the coordinator: --coord HOST:PORT"}});
  };
}

}  // namespace p2p

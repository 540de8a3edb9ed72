#include "cli/commands/access/first_contact.hpp"

#include <fmt/format.h>

#include "access/certificates/node_tls.hpp"
#include "base/json/json.hpp"
#include "base/log/log_line.hpp"
#include "cli/output/cells.hpp"
#include "client/p2p_client.hpp"
#include "client/response_error.hpp"
#include "pki/ca_bundle.hpp"
#include "pki/certificate_identity.hpp"
#include "state/machine_traits.hpp"

namespace p2p {

Result<Value> FirstContact::post(const std::string& target, const Value& body) {
  return send(target, json::dump(body));
}

Result<Value> FirstContact::get(const std::string& target) { return send(target, {}); }

Result<Value> FirstContact::send(const std::string& target, const std::string& body) {
  bool is_worker = false;
  const ServerCheck is_coordinator = [&](const TlsPeer& peer) -> Result<void> {
    const Result<CertificateIdentity> node = CertificateIdentity::parse(peer.uri);
    if (node && node->role == "coordinator") {
      cluster_id_ = node->cluster_id;
      return {};
    }
    is_worker = node.has_value();
    return fail(Errc::unavailable, address() + " is a worker; users must log in at the coordinator",
                Value{{"hint", "ask an administrator for the coordinator's address, and log in there"}});
  };
  Result<Value> response = send_checked(target, body, is_coordinator);
  const std::string coordinator = is_worker ? find_coordinator() : std::string();
  if (coordinator.empty()) return response;
  cli_.terminal.note(fmt::format("{} is a worker; logging in at the coordinator ({}) instead\n", address(),
                                 escape_control(coordinator)));
  settings_.address = coordinator;
  return send_checked(target, body, is_coordinator);
}

/// Where the coordinator is, according to the worker; empty when it does not know. Sends no secret.
std::string FirstContact::find_coordinator() {
  const Result<Value> refusal = send_checked("/auth/claim", "{}", [](const TlsPeer& peer) -> Result<void> {
    const Result<CertificateIdentity> node = CertificateIdentity::parse(peer.uri);
    return node ? Result<void>() : fail(node.error());
  });
  return refusal ? std::string() : string_or_empty(refusal.error().detail()["coordinator"]);
}

Result<Value> FirstContact::send_checked(const std::string& target, const std::string& body,
                                         ServerCheck check) {
  Result<TlsClientPtr> tls = TlsClient::make(
      {.server_name = node_server_name, .ca_key_hash = settings_.ca_key_hash, .checks_name = false});
  if (!tls) return fail(std::move(tls.error()));
  P2PClient::Settings settings{.address = address(), .tls = *std::move(tls), .timeout = settings_.timeout};
  settings.check_server = std::move(check);
  settings.unreachable_hint = "check the address, and whether a firewall blocks this TCP port";
  Loop loop(cli_.clock, nullptr);
  const auto client = P2PClient::make(loop, std::move(settings));
  if (!client) return fail(client.error());
  const Result<ClientResponse> response = (*client)->send(
      {.method = body.empty() ? "GET" : "POST", .target = target, .body = body, .without_token = true});
  if (response) return parse_response(*response, address());
  if (response.error().code() != Errc::unauthenticated) return fail(response.error());
  return fail(Error(response.error()).with("hint", settings_.other_cluster_hint));
}

std::optional<GrantedAccess> FirstContact::read_access(const Value& response, UserLogin login) const {
  login.user = string_or_empty(response["user"]);
  login.cluster_id = string_or_empty(response["cluster_id"]);
  GrantedAccess access{
      address(), std::move(login), string_or_empty(response["role"]),
      string_or_empty(
          response[response["ca_certificates"].is_string() ? "ca_certificates" : "ca_certificate"])};
  const bool is_same_ca = has_ca_key(access.ca_certificate, settings_.ca_key_hash);
  if (is_same_ca && !access.login.user.empty() && !access.login.cluster_id.empty()) return access;
  return std::nullopt;
}

std::string own_device_name() {
  std::string name = host_name();
  std::erase_if(name, [](char c) { return c < ' ' || c > '~'; });
  return name;
}

}  // namespace p2p

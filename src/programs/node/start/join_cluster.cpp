#include "node/start/join_cluster.hpp"

#include <fmt/format.h>

#include "access/certificates/node_tls.hpp"
#include "access/table/access_store.hpp"
#include "base/json/json.hpp"
#include "base/secrets/digest.hpp"
#include "base/secrets/random.hpp"
#include "client/p2p_client.hpp"
#include "client/response_error.hpp"
#include "config/dial_out.hpp"
#include "fleet/control_store.hpp"
#include "model/value_text.hpp"
#include "net/addresses/host_port.hpp"
#include "net/addresses/local_address.hpp"
#include "net/loop/loop.hpp"
#include "node/cluster_files.hpp"
#include "pki/ca_bundle.hpp"
#include "pki/certificate_request.hpp"
#include "pki/enrolment_token.hpp"
#include "state/cluster_keys.hpp"
#include "state/joined_cluster.hpp"
#include "state/machine_traits.hpp"
#include "state/network_files.hpp"
#include "state/running_node.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds join_retry_pause{1}, join_request_timeout{15};

/// Whether the state directory belongs to the token's cluster.
bool is_cluster_of(const StateDir& state, const EnrolmentToken& token) {
  const Result<CaFiles> ca = read_ca(state);
  const Result<Secret> retired = state.read(retired_ca_file);
  return ca && (has_ca_key(ca->certificate, token.ca_key_hash) ||
                (retired && has_ca_key(retired->reveal(), token.ca_key_hash)));
}

/// Whether the node has a certificate of the token's cluster. One that has expired is renewed after the start.
bool is_member(const StateDir& state, const EnrolmentToken& token, const std::string& node_id) {
  if (!is_cluster_of(state, token)) return false;
  const auto own = read_node_certificate(state, node_id);
  if (!own || !*own || !read_certificate((*own)->certificate)) return false;
  // A machine that has learnt of a new CA, but was cut off before it got a certificate from it, joins again.
  const Result<CaFiles> ca = read_ca(state);
  const std::string newest = ca ? split_certificates(ca->certificate).back() : "";
  return !has_ca_key(newest, token.ca_key_hash) || !issuer_in(newest, (*own)->certificate).empty();
}

/// Before the token is spent: the response of the coordinator has to be saved.
Result<void> check_room(const StateDir& state) {
  constexpr std::size_t usual_response = 64 * 1024;
  std::vector<FileChange> trial;
  trial.push_back({"join.trial", Secret(std::string(usual_response, ' '))});
  Result<void> written = state.write_together(trial);
  trial.front().bytes.reset();
  if (written) written = state.write_together(trial);
  if (written) return {};
  return fail(written.error().code(),
              written.error().message() + "; this machine has not joined, and the join token is still valid");
}

std::unexpected<Error> not_saved(const Error& error) {
  return fail(
      error.code(),
      error.message() + "; this machine has not joined, but one use of the join token has been consumed",
      error.detail());
}

/// The decoded bytes; empty when the text is none.
std::string bytes_of(const Value& value) { return from_base64url(string_or_empty(value)).value_or(""); }

Result<JoinedCluster> read_joined_cluster(const Value& response, const EnrolmentToken& token) {
  const auto invalid = [](const std::string& why) {
    return fail(Errc::unavailable, "the coordinator sent an invalid response: " + why);
  };
  JoinedCluster joined;
  joined.cluster_id = string_or_empty(response["cluster_id"]);
  joined.permits_databases = response["permits_databases"] == Value(true);
  joined.cluster_key = Secret(bytes_of(response["cluster_key"]));
  joined.ca_certificate = string_or_empty(
      response[response["ca_certificates"].is_string() ? "ca_certificates" : "ca_certificate"]);
  joined.access_table = Secret(string_or_empty(response["access_table"]));
  joined.ca_key = Secret(string_or_empty(response["ca_key"]));
  if (!joined.ca_key.empty() && !check_key_matches(joined.ca_key, joined.ca_certificate))
    return invalid("its CA key does not match its CA certificate");
  if (!has_ca_key(joined.ca_certificate, token.ca_key_hash))
    return invalid(
        "its CA certificate does not match the join token; check that --coord and the token belong to the "
        "same cluster");
  const Result<AccessTable> access = AccessStore::verify(joined.access_table.reveal(), joined.ca_certificate);
  if (!access) return invalid(access.error().message());
  joined.uses_etcd = access->uses_etcd();
  for (const std::string& key : access->gossip_keys) joined.gossip_keys.emplace_back(key);
  return joined;
}

/// A response of the coordinator, and where it was.
struct JoinResponse {
  Value document;
  Endpoint from;
};

/// What to do when the server has a certificate that does not belong to the token.
Error other_cluster(const std::string& coordinator, const Value& cause) {
  return Error(
             Errc::unauthenticated,
             coordinator + ": is not the coordinator that issued this join token, so nothing was sent to it")
      .with("cause", cause)
      .with("hint", "check --coord, or copy the whole token again");
}

Result<JoinResponse> send_request(const Endpoint& to, const std::string& coordinator, const TlsClientPtr& tls,
                                  const std::string& request, const Clock& clock,
                                  const std::optional<ProxyRules>& through_hub = {}) {
  Loop loop(clock, nullptr);
  P2PClient::Settings settings{.address = through_hub ? coordinator : to.text(),
                               .tls = tls,
                               .through_hub = through_hub,
                               .timeout = join_request_timeout};
  settings.check_server = [&coordinator, &through_hub](const TlsPeer& peer) -> Result<void> {
    const Result<CertificateIdentity> identity = CertificateIdentity::parse(peer.uri);
    if (identity && identity->role == "coordinator") return {};
    return fail(
        Errc::invalid_params,
        coordinator + (through_hub
                           ? ": is a node's main port, not a hub; 'p2p_admin hub ls' shows the addresses"
                           : ": is a worker; join through the coordinator"));
  };
  const auto client = P2PClient::make(loop, std::move(settings));
  if (!client) return fail(client.error());
  const Result<ClientResponse> response =
      (*client)->send({.method = "POST", .target = "/auth/join", .body = request, .without_token = true});
  Result<Value> document = response ? parse_response(*response, coordinator) : fail(response.error());
  if (document) return JoinResponse{*std::move(document), to};
  const Value& cause = document.error().detail()["cause"];
  const bool is_rejected = document.error().code() == Errc::unauthenticated && cause.is_string() &&
                           cause.as_string().starts_with(certificate_rejected);
  if (is_rejected && through_hub)
    return fail(
        Error(Errc::unauthenticated,
              coordinator +
                  ": is not a hub of the cluster that issued this join token, so nothing was sent to it")
            .with("cause", cause)
            .with("hint",
                  "check --hub and the token; a proxy that inspects TLS causes this too, and needs an "
                  "exception for the hub"));
  if (is_rejected) return fail(other_cluster(coordinator, cause));
  return fail(std::move(document.error()));
}

/// Whether a later attempt may succeed: the coordinator or the network is starting, or the coordinators are choosing a writer. The
/// same request uses a token only once.
bool is_temporary(const Error& error) {
  return error.code() == Errc::node_unreachable || error.code() == Errc::timeout ||
         error.code() == Errc::node_not_found || is_store_error(error);
}

/// Tries all addresses of all coordinators until one responds.
Result<JoinResponse> try_coordinators(const JoinOrder& order, const TlsClientPtr& tls,
                                      const std::string& request, const Clock& clock) {
  Error last(Errc::invalid_params, "no coordinator is given; add --coord HOST:PORT");
  for (const std::string& coordinator : order.coordinators) {
    const Result<HostPort> place = split_host_port(coordinator, default_port);
    if (!place) return fail(place.error());
    // The name of a hub is resolved when it is dialled, perhaps by the proxy.
    const Result<std::vector<Endpoint>> all =
        order.through_hub ? std::vector<Endpoint>(1) : resolve_all(*place);
    if (!all) last = all.error();
    for (const Endpoint& at : all.value_or(std::vector<Endpoint>())) {
      Result<JoinResponse> response = send_request(at, coordinator, tls, request, clock, order.through_hub);
      if (response || !is_temporary(response.error())) return response;
      last = std::move(response.error());
      if (!order.through_hub && !at.is_loopback() && is_local_address(at))
        last.with("hint", at.address_text() +
                              " is an address of this machine; if the coordinator has it too, give its other "
                              "address with --coord, and run there: sudo p2p_admin setup coordinator "
                              "--advertise ADDRESS");
    }
  }
  return fail(std::move(last));
}

/// Waits until a coordinator responds.
Result<JoinResponse> request_certificate(const JoinOrder& order, const EnrolmentToken& token,
                                         const Value& request, const TlsCertificate* own, const Clock& clock,
                                         const PrintMessage& print) {
  const Result<TlsClientPtr> tls = TlsClient::make({.server_name = node_server_name,
                                                    .ca_key_hash = token.ca_key_hash,
                                                    .checks_name = false,
                                                    .certificate = own});
  if (!tls) return fail(tls.error());
  const std::string body = json::dump(request);
  const Instant began = clock.now();
  std::string reported;
  for (;;) {
    Result<JoinResponse> response = try_coordinators(order, *tls, body, clock);
    const bool is_late = order.timeout.count() > 0 && clock.now() - began >= order.timeout;
    if (response || is_late || !is_temporary(response.error())) return response;
    const Value& cause = response.error().detail()["cause"];
    const std::string text =
        response.error().message() + (cause.is_string() ? " (" + cause.as_string() + ")" : "");
    if (text != reported)
      print(
          fmt::format("waiting for a {}: {}\n", order.through_hub ? "hub" : "coordinator", reported = text));
    Loop pause(clock, nullptr);
    pause.post_at(clock.now() + join_retry_pause, [&pause] { pause.stop(); });
    pause.run();
  }
}

std::optional<TlsCertificate> own_tls_certificate(const StateDir& state, const std::string& node_id) {
  const std::optional<NodeCertificate> own = read_node_certificate(state, node_id).value_or(std::nullopt);
  const Result<CaFiles> ca = read_ca(state);
  if (!ca || !own) return std::nullopt;
  return TlsCertificate{own->certificate + ca->certificate, own->private_key.clone()};
}

/// Whether the machine has nothing to do with the token, because it has joined with this role already.
Result<bool> has_joined(const JoinOrder& order, const EnrolmentToken& token, const StateDir& state,
                        const Clock& clock) {
  if (order.is_copy || !is_cluster_of(state, token)) return false;
  const Result<CaFiles> ca = read_ca(state);
  const bool is_coordinator = ca && ca->private_key;
  if (order.coordinator_port ? !is_coordinator : !is_member(state, token, order.node_id)) return false;
  if (!was_removed(order, state, clock).value_or(false)) return true;
  if (!is_coordinator) return false;
  return fail(
      Errc::conflict,
      order.node_id + " was a coordinator of this cluster, and may have revocations that the cluster lacks",
      Value{{"hint",
             "first run 'p2p_admin coordinator' without options: it hands them over and exits; the join "
             "token is still valid"}});
}

Result<EnrolmentToken> join_token_of(const JoinOrder& order) {
  Result<EnrolmentToken> token = EnrolmentToken::parse(order.token.reveal());
  if (!token) return token;
  if (token->purpose != EnrolmentToken::Purpose::join)
    return fail(Errc::invalid_params, "this is a claim token for p2p_admin login, not a join token",
                Value{{"hint", "create a join token on the coordinator: p2p_admin token join"}});
  return token;
}

}  // namespace

Result<JoinOrder> join_order(const Config& config, Secret token, std::string node_id) {
  JoinOrder order{config.coordinators, std::move(token), std::move(node_id), config.join_timeout};
  if (!config.dials_out()) return order;
  Result<ProxyRules> proxy = proxy_rules(config);
  if (!proxy) return fail(std::move(proxy.error()));
  order.through_hub = *std::move(proxy);
  order.coordinators.clear();
  for (const std::string& hub : config.dial_out.hubs)
    order.coordinators.push_back(split_host_port(hub, default_hub_port).value_or(HostPort()).text());
  return order;
}

bool leads_to_other_cluster(const Secret& token, const StateDir& state) {
  const Result<EnrolmentToken> parsed = EnrolmentToken::parse(token.reveal());
  return parsed && parsed->purpose == EnrolmentToken::Purpose::join && read_ca(state) &&
         !is_cluster_of(state, *parsed);
}

std::optional<bool> was_removed(const JoinOrder& order, const StateDir& state, const Clock& clock) {
  const std::optional<TlsCertificate> own = own_tls_certificate(state, order.node_id);
  const Result<CaFiles> ca = read_ca(state);
  if (!ca || !own) return std::nullopt;
  const TlsCertificate& certificate = *own;
  const Result<TlsClientPtr> tls = TlsClient::make({.server_name = node_server_name,
                                                    .ca = ca->certificate,
                                                    .checks_name = false,
                                                    .certificate = &certificate});
  for (const std::string& coordinator : order.coordinators) {
    Loop loop(clock, nullptr);
    if (!tls) return std::nullopt;
    const auto client = P2PClient::make(loop, {.address = coordinator,
                                               .tls = *tls,
                                               .through_hub = order.through_hub,
                                               .timeout = std::chrono::seconds(3)});
    const Result<ClientResponse> response =
        client ? (*client)->send({.target = "/peer/access", .without_token = true}) : fail(client.error());
    if (response) return response->status == 403;
  }
  return std::nullopt;
}

Result<bool> needs_join(const JoinOrder& order, const StateDir& state, const Clock& clock) {
  const Result<EnrolmentToken> token = join_token_of(order);
  const Result<bool> is_done = token ? has_joined(order, *token, state, clock) : fail(token.error());
  if (!is_done) return fail(is_done.error());
  return !*is_done;
}

Result<std::optional<Endpoint>> join_cluster(const JoinOrder& order, const StateDir& state,
                                             const Clock& clock, const PrintMessage& print) {
  const Result<EnrolmentToken> token = join_token_of(order);
  if (!token) return fail(token.error());
  const Result<bool> is_done = has_joined(order, *token, state, clock);
  if (!is_done) return fail(is_done.error());
  if (*is_done) return std::optional<Endpoint>();
  if (!is_cluster_of(state, *token) || order.coordinator_port)  // else other nodes may run here
    if (auto idle = keep_nodes_out(state); !idle) return fail(idle.error());
  if (auto room = check_room(state); !room) return fail(std::move(room.error()));
  // A worker that becomes a coordinator proves its name, and keeps the key by which witnesses know its audit log.
  const bool is_promotion = order.coordinator_port && !order.is_copy &&
                            is_member(state, *token, order.node_id) &&
                            !was_removed(order, state, clock).value_or(false);
  const std::optional<TlsCertificate> own =
      is_promotion ? own_tls_certificate(state, order.node_id) : std::nullopt;
  Result<Secret> key = own ? own->private_key.clone() : make_private_key();
  if (!key) return fail(std::move(key.error()));
  const Result<std::string> signing_request = make_certificate_request(*key);
  if (!signing_request) return fail(signing_request.error());
  Value request{{"token_id", token->id},
                {"secret", std::string(token->secret.reveal())},
                {"node_id", order.node_id},
                {"hostname", host_name()},
                {"certificate_request", *signing_request},
                {"dial_out", order.through_hub.has_value()}};
  if (order.coordinator_port)
    request.set("role", "coordinator")
        .set("port", *order.coordinator_port)
        .set("etcd", order.etcd_version.has_value());
  const bool permits_all = read_cluster_id(state).value_or("").empty() || permits_databases(state);
  request.set("permits_databases", permits_all);
  request.set("reads_journals", permits_all || state_format(state) >= copies_format ||
                                    state.read(format_permit_file).has_value());
  if (order.etcd_version) request.set("etcd_version", *order.etcd_version);
  const Result<JoinResponse> response =
      request_certificate(order, *token, request, own ? &*own : nullptr, clock, print);
  if (!response && order.coordinator_port && response.error().code() == Errc::unauthenticated &&
      response.error().detail()["hint"].is_null())
    return fail(
        Error(response.error())
            .with("hint", "each coordinator needs a token of its own: p2p_admin token join --coordinator"));
  if (!response) return fail(response.error());
  if (order.coordinator_port && !response->document["ca_key"].is_string())
    return not_saved({Errc::unavailable, "the coordinator has not sent the key of the cluster's CA"});
  const Result<JoinedCluster> joined = read_joined_cluster(response->document, *token);
  if (!joined) return fail(joined.error());
  const std::string certificate = string_or_empty(response->document["certificate"]);
  if (auto fits = check_key_matches(*key, certificate); !fits) return fail(fits.error());
  SystemRandom random;
  if (auto adopted = adopt_cluster(state, all_cluster_files(), *joined, random); !adopted)
    return not_saved(adopted.error());
  if (auto written = write_node_certificate(state, order.node_id, {certificate, std::move(*key)}); !written)
    return not_saved(written.error());
  print(fmt::format("joined the cluster {} as {}{}\n", joined->cluster_id.substr(0, 4) + "…", order.node_id,
                    joined->uses_etcd && order.coordinator_port ? ", one of its coordinators"
                    : order.coordinator_port                    ? ", its standby coordinator"
                                                                : ""));
  return response->from;
}

}  // namespace p2p

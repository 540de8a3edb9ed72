// The certificates of a node in network mode: that of the cluster is renewed in time, that for browsers is read again when
// its file changes.
#include <algorithm>

#include "base/json.hpp"
#include "net/http_client_connection.hpp"
#include "net/server_clock.hpp"
#include "node/impl/parts.hpp"

namespace p2p {
namespace {

/// How soon a change of the clock, the address or the host name is noticed.
constexpr std::chrono::seconds certificate_check_interval{1};
constexpr std::chrono::seconds renewal_timeout{15};  // the coordinator may have to look names up
constexpr std::size_t max_logged_refusal = 300;      // bytes

void drop_expired_hourly(Loop& loop, AccessControl& access) {
  access.drop_expired();
  loop.post_at(loop.clock().now() + std::chrono::hours(1),
               [&loop, &access] { drop_expired_hourly(loop, access); });
}

void repeat_check(Loop& loop, const std::function<void()>& check) {
  check();
  loop.post_at(loop.clock().now() + certificate_check_interval,
               [&loop, check] { repeat_check(loop, check); });
}

void renewal_failed(NodeTls& tls, Log& log, const Clock& clock, const Error& error) {
  if (tls.schedule().failed(clock.now()))
    log.warn("Main", "certificate: it could not be renewed, and ends {}: {}",
             rfc3339(tls.certificate().valid_until), error.message());
}

Result<void> store_renewal(NodeTls& tls, const StateDir& state, const Value& response) {
  const Value &certificate = response["certificate"], &ca = response["ca_certificate"];
  if (!certificate.is_string()) return fail(Errc::unavailable, "the coordinator sent an invalid response");
  return tls.renewed(state, certificate.as_string(), ca.is_string() ? ca.as_string() : std::string());
}

/// Names the claimed hosts that the new certificate lacks. True when the coordinator has refused one.
bool report_missing_hosts(const HostClaim& claim, const CertificateInfo& certificate, const Value& refused,
                          Log& log) {
  for (const std::string& host : claim.hosts()) {
    if (std::ranges::binary_search(certificate.hosts, host)) continue;
    if (!refused.is_array()) {
      log.info("Main", "certificate: it lacks {}, because the coordinator runs an earlier release", host);
      continue;
    }
    for (const Value& row : refused.as_array())
      if (row["host"] == Value(host) && row["reason"].is_string())
        log.warn("Main", "certificate: the coordinator refused {}, so browsers and curl cannot use it: {}",
                 host, row["reason"].as_string().substr(0, max_logged_refusal));
  }
  return refused.is_array() && refused.size() > 0;
}

}  // namespace

/// Keeps the certificate fit from now on. Called once.
void P2PAdminSystem::Parts::renew_certificate() {
  if (!tls) return;
  drop_expired_hourly(loop, *access_control);
  if (tls->ca() == nullptr) return repeat_check(loop, [this] { renew_at_coordinator(*cluster->view()); });
  repeat_check(loop, [this] {
    const auto hosts = self_issued_hosts(own_host_claim(cluster->advertised(), live.current().advertise));
    const bool is_due = tls->is_due(clock.wall());
    if (!is_due && hosts == tls->certificate().hosts) return;
    if (!tls->schedule().begin_check({{}, hosts, is_due}, 1, clock.now())) return;
    const std::string earlier_ca = tls->ca_certificate();
    const Result<void> issued = tls->issue(*state, hosts, clock.wall());
    if (tls->ca_certificate() != earlier_ca) {
      if (enrolment) enrolment->use_ca(tls->ca()->clone());
      log.info("Main",
               "certificate of the CA: signed again with the same key, valid until {}; print it with: "
               "p2p_admin ca",
               rfc3339(tls->ca_validity().until));
    }
    if (!issued) return renewal_failed(*tls, log, clock, issued.error());
    tls->schedule() = {};
    use_renewed_certificate();
  });
}

/// Its id; empty when none is alive.
std::string P2PAdminSystem::Parts::living_coordinator() const {
  const ClusterViewPtr view = cluster->view();
  const auto found = std::ranges::find_if(view->members(), [](const ClusterMember& member) {
    return member.role() == "coordinator" && member.status == MemberStatus::alive;
  });
  return found == view->members().end() ? std::string() : found->id;
}

/// Asks the coordinator for the next certificate.
void P2PAdminSystem::Parts::request_certificate() {
  const Result<std::string> request = tls->renewal_request();
  if (!request) return renewal_failed(*tls, log, clock, request.error());
  HostClaim claim = own_host_claim(cluster->advertised(), live.current().advertise);
  Value body{{"certificate_request", *request}};
  claim.add_to(body);
  cluster->peer_client().send(
      {.node = living_coordinator(),
       .purpose = "certificate",
       .target = "/peer/certificate",
       .json = json::dump(body),
       .timeout = renewal_timeout},
      [this, claim = std::move(claim)](const Result<std::string>& response) {
        const Result<Value> document = response ? json::parse(*response) : fail(response.error());
        const Result<void> stored =
            document ? store_renewal(*tls, *state, *document) : fail(document.error());
        if (!stored) return renewal_failed(*tls, log, clock, stored.error());
        use_renewed_certificate();
        const bool has_refusals =
            report_missing_hosts(claim, tls->certificate(), (*document)["refused"], log);
        tls->schedule().renewed(has_refusals, clock.now());
      });
}

/// Reads the coordinator's clock from the Date header of a response, and renews the certificate if it is due by that.
void P2PAdminSystem::Parts::renew_at_coordinator(const ClusterView& view) {
  if (!tls || tls->ca() != nullptr || stopping) return;
  const ClusterMember* const coordinator = view.find(living_coordinator());
  const auto hosts = own_host_claim(cluster->advertised(), live.current().advertise).hosts();
  const bool is_due_here = tls->is_due(clock.wall());
  const std::string instance(coordinator == nullptr ? "" : coordinator->tag("inst"));
  if (!tls->schedule().begin_check({instance, hosts, is_due_here}, view.members().size(), clock.now()))
    return;
  const auto decide = [this, hosts, is_due_here](const Result<HttpFetchResponse>& response) {
    if (!response && is_due_here) return renewal_failed(*tls, log, clock, response.error());
    if (!response) return tls->schedule().retry(clock.now());
    const auto its_time = parse_http_date(HttpResponseHead{response->status, response->fields}.field("date"));
    const WallTime own_time = clock.wall(), time = its_time.value_or(own_time);
    const bool is_due = tls->is_due(time),
               is_apart = std::chrono::abs(own_time - time) > std::chrono::minutes(5);
    if (is_due_here && !is_due && is_apart && tls->schedule().may_warn(clock.now()))
      log.warn(
          "Main",
          "certificate: it is due by this machine's clock only, which is {} compared with the coordinator's; "
          "correct the wrong one (timedatectl set-ntp true)",
          clock_offset_text(own_time - time));
    if (tls->schedule().decide(is_due, hosts != tls->certificate().hosts, clock.now())) request_certificate();
  };
  if (coordinator == nullptr) return decide(fail(Errc::node_unreachable, "no coordinator is reachable"));
  http_fetch(loop, secured_address_of(*coordinator), {.target = "/livez"}, decide);
}

/// New connections use it; open ones continue.
void P2PAdminSystem::Parts::use_new_tls_server() {
  server.require_tls(tls->server());
  for (const auto& side : sides)
    side->loop().post([at = side.get(), secured = tls->server()] { at->server().require_tls(secured); });
}

/// The certificate of tls.cert, for browsers.
void P2PAdminSystem::Parts::start_certificate_files() {
  const Config& config = live.current();
  if (!tls) {
    if (!config.tls_cert.empty())
      log.warn(
          "Main",
          "tls.cert and tls.key have no effect: only this machine reaches this node, and without TLS; for "
          "other machines start the coordinator with --listen 0.0.0.0");
    return;
  }
  certificate_files.emplace(loop, log, [this](const PublicCertificate* certificate) -> Result<void> {
    if (auto used = tls->set_public_certificate(certificate); !used) return used;
    use_new_tls_server();
    return {};
  });
  certificate_files->start(config);
}

void P2PAdminSystem::Parts::use_renewed_certificate() {
  use_new_tls_server();
  log.info("Main", "certificate: renewed, valid until {}", rfc3339(tls->certificate().valid_until));
}

/// When the certificates of this node end.
Value P2PAdminSystem::Parts::certificates() const {
  Value all{{"cluster", rfc3339(tls->certificate().valid_until)}, {"ca", rfc3339(tls->ca_validity().until)}};
  if (const auto end = tls->public_valid_until()) all.set("public", rfc3339(*end));
  if (!certificate_files) return all;
  if (certificate_files->ends_soon()) all.set("public_ends_soon", true);
  if (!certificate_files->problem().empty()) all.set("public_problem", certificate_files->problem());
  return all;
}

}  // namespace p2p

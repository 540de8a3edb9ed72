#include "access/certificates/certificate_renewal.hpp"

#include <algorithm>

#include "net/http_client/http_client_connection.hpp"
#include "net/http_client/server_clock.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_logged_refusal = 300;  // bytes

/// Names the claimed hosts that the new certificate lacks. True when the coordinator has refused one.
bool report_missing_hosts(const HostClaim& claim, const CertificateInfo& certificate, const Value& refused,
                          Log& log) {
  for (const std::string& host : claim.hosts()) {
    if (std::ranges::binary_search(certificate.hosts, host)) continue;
    for (const Value& row : refused.as_array())
      if (row["host"] == Value(host) && row["reason"].is_string())
        log.warn("Main",
                 "certificate: the coordinator refused to include {}, so browsers and curl cannot reach this "
                 "node by that name: {}",
                 host, row["reason"].as_string().substr(0, max_logged_refusal));
  }
  return refused.is_array() && refused.size() > 0;
}

}  // namespace

void CertificateRenewal::tick() {
  if (tls_.ca() == nullptr) return renew_at_coordinator(*node_.peers.members());
  const auto hosts = self_issued_hosts(claim());
  const bool is_due = tls_.is_due(node_.clock.wall());
  if (!is_due && hosts == tls_.certificate().hosts) return;
  if (!tls_.schedule().begin_check({{}, hosts, is_due}, 1, node_.clock.now())) return;
  const std::string earlier_ca = tls_.ca_certificate();
  const Result<std::string> issued = tls_.next_certificate(node_.state, hosts, node_.clock.wall());
  if (tls_.ca_certificate() != earlier_ca) {
    if (enrolment_ != nullptr) enrolment_->use_ca(tls_.ca()->clone());
    node_.log.info("Main",
                   "CA certificate: renewed with the same key, valid until {}; print it with: p2p_admin ca",
                   rfc3339(tls_.ca_validity().until));
  }
  if (!issued) return on_failure(issued.error());
  tls_.renewed_later(node_.state, *issued, {}, writes_, [this](const Result<void>& stored) {
    if (!stored) return on_failure(stored.error());
    tls_.schedule() = {};
    on_renewed();
  });
}

/// Asks the coordinator for the next certificate.
void CertificateRenewal::request_certificate() {
  const Result<std::string> request = tls_.renewal_request();
  if (!request) return on_failure(request.error());
  HostClaim claimed = claim();
  Value body{{"certificate_request", *request}};
  claimed.add_to(body);
  node_.leadership.forward_to_leader(route, {.body = std::move(body), .purpose = "certificate"},
                                     [this, claimed = std::move(claimed)](const Result<Value>& document) {
                                       if (!document) return on_failure(document.error());
                                       take_response(*document, claimed);
                                     });
}

void CertificateRenewal::take_response(const Value& response, const HostClaim& claimed) {
  const Value &certificate = response["certificate"], &ca = response["ca_certificate"];
  if (!certificate.is_string())
    return on_failure(
        {Errc::unavailable, "the coordinator's response to the renewal request contains no certificate"});
  tls_.renewed_later(node_.state, certificate.as_string(), ca.is_string() ? ca.as_string() : std::string(),
                     writes_, [this, claimed, refused = response["refused"]](const Result<void>& stored) {
                       if (!stored) return on_failure(stored.error());
                       on_renewed();
                       const bool has_refusals =
                           report_missing_hosts(claimed, tls_.certificate(), refused, node_.log);
                       tls_.schedule().renewed(has_refusals, node_.clock.now());
                     });
}

/// Reads the coordinator's clock from the Date header of a response, and renews the certificate if it is due by that.
void CertificateRenewal::renew_at_coordinator(const ClusterView& view) {
  if (tls_.ca() != nullptr || node_.is_stopping) return;
  const ClusterMember* const coordinator = node_.leadership.coordinator_in(view);
  const auto hosts = claim().hosts();
  const bool is_due_here = tls_.is_due(node_.clock.wall());
  const std::string instance(coordinator == nullptr ? "" : coordinator->tag("inst"));
  if (!tls_.schedule().begin_check({instance, hosts, is_due_here}, view.members().size(), node_.clock.now()))
    return;
  const auto decide = [this, hosts, is_due_here](const Result<HttpFetchResponse>& response) {
    if (!response && is_due_here) return on_failure(response.error());
    if (!response) return tls_.schedule().retry(node_.clock.now());
    const auto its_time = parse_http_date(HttpResponseHead{response->status, response->fields}.field("date"));
    const WallTime own_time = node_.clock.wall(), time = its_time.value_or(own_time);
    const bool is_due = tls_.is_due(time),
               is_apart = std::chrono::abs(own_time - time) > std::chrono::minutes(5);
    if (is_due_here && !is_due && is_apart && tls_.schedule().may_warn(node_.clock.now()))
      node_.log.warn("Main",
                     "certificate: renewal is due only by this machine's clock, which is {} {}the "
                     "coordinator's; correct the clock that is wrong (timedatectl set-ntp true)",
                     clock_offset_text(own_time - time), own_time < time ? "" : "of ");
    if (tls_.schedule().decide(is_due, hosts != tls_.certificate().hosts, node_.clock.now()))
      request_certificate();
  };
  if (coordinator == nullptr) return decide(fail(Errc::node_unreachable, "no coordinator is reachable"));
  node_.peers.request_at(identity_.address_of(*coordinator), liveness_route, {}, decide);
}

void CertificateRenewal::on_renewed() {
  use_();
  node_.log.info("Main", "certificate: renewed, valid until {}", rfc3339(tls_.certificate().valid_until));
}

void CertificateRenewal::on_failure(const Error& error) {
  if (tls_.schedule().failed(node_.clock.now()))
    node_.log.warn("Main",
                   "certificate: cannot renew this node's certificate, which is valid until {}: {}; the node "
                   "keeps retrying",
                   rfc3339(tls_.certificate().valid_until), error.message());
}

}  // namespace p2p

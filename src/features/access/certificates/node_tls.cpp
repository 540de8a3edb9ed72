#include "access/certificates/node_tls.hpp"

#include <algorithm>
#include <iterator>

#include "base/files/transient_error.hpp"
#include "net/addresses/host_port.hpp"
#include "pki/ca_bundle.hpp"
#include "pki/certificate_request.hpp"
#include "state/machine_traits.hpp"
#include "state/network_files.hpp"

namespace p2p {

HostClaim own_host_claim(const Endpoint& advertised, const std::string& advertise) {
  const Result<HostPort> named = split_host_port(advertise, advertised.port);
  return HostClaim::of(advertised, named ? named->host : "", host_name());
}

std::vector<std::string> self_issued_hosts(const HostClaim& claim) {
  std::vector<std::string> hosts{"localhost", "127.0.0.1", "::1"};
  if (claim.address && std::ranges::find(hosts, claim.address->address_text()) == hosts.end())
    hosts.push_back(claim.address->address_text());
  std::ranges::copy_if(claim.names, std::back_inserter(hosts), &is_dns_name);
  std::ranges::sort(hosts);
  return hosts;
}

Result<NodeTls> NodeTls::open(const StateDir& state, CertificateIdentity self,
                              const std::vector<std::string>& hosts, WallTime now) {
  NodeTls tls;
  tls.self_ = std::move(self);
  if (auto loaded = tls.load_ca(state); !loaded) return fail(std::move(loaded.error()));
  Result<std::optional<NodeCertificate>> saved = read_node_certificate(state, tls.self_.node_id);
  if (!saved) return fail(std::move(saved.error()));
  std::string still_valid;
  if (*saved) {
    const Result<CertificateInfo> info = read_certificate((*saved)->certificate);
    if (!info) return fail(info.error());
    tls.private_key_ = std::move((*saved)->private_key);
    // The hosts may have changed, so a coordinator issues a new certificate at each start.
    if (!tls.ca_ && info->identity == tls.self_) {
      if (auto used = tls.use((*saved)->certificate); !used) return fail(std::move(used.error()));
      return tls;
    }
    if (info->identity == tls.self_ && info->valid_from <= now && now < info->valid_until)
      still_valid = (*saved)->certificate;
  }
  if (!tls.ca_)
    return fail(Errc::unauthenticated,
                "the node " + tls.self_.node_id + " has not joined the cluster: it has no certificate",
                Value{{"hint",
                       "on the coordinator: p2p_admin token join; then here: p2p_admin worker --coord "
                       "HOST:PORT --join-token TOKEN"}});
  Result<void> ready = tls.issue(state, hosts, now);
  // A full disk must not keep the coordinator down. CertificateRenewal retries if a new certificate is needed.
  if (!ready && ready.error().detail()["reason"] == Value("disk_full") && !still_valid.empty())
    ready = tls.use(still_valid);
  if (!ready) return fail(std::move(ready.error()));
  return tls;
}

Result<void> NodeTls::load_ca(const StateDir& state) {
  Result<CaFiles> files = read_ca(state);
  if (!files) return fail(std::move(files.error()));
  const std::vector<std::string> all = split_certificates(files->certificate);
  const Result<CaValidity> validity = read_ca_validity(all.back());
  if (!validity) return fail(validity.error());
  if (files->private_key) {
    Result<ClusterCa> first = ClusterCa::load(all.front(), std::move(*files->private_key));
    if (!first) return fail(std::move(first.error()));
    Result<Secret> next_key = all.size() > 1 ? state.read(next_ca_key_file) : fail(Errc::not_found, "");
    Result<ClusterCa> next =
        next_key ? ClusterCa::load(all.back(), *std::move(next_key)) : fail(next_key.error());
    outgoing_ca_ = next ? std::optional(first->clone()) : std::nullopt;
    ca_ = next ? *std::move(next) : *std::move(first);
  }
  ca_certificate_ = std::move(files->certificate);
  newest_ca_ = public_key_hash(all.back()).value_or("");
  ca_validity_ = *validity;
  return {};
}

/// Another node of this directory may have taken the same step, or a later one.
Result<void> NodeTls::trust(const StateDir& state, const std::string& certificates) {
  if (auto loaded = load_ca(state); !loaded) return loaded;
  const Result<Secret> retired = state.read(retired_ca_file);
  const std::string past(retired ? retired->reveal() : "");
  if (is_later_bundle(certificates, ca_certificate_, past)) {
    if (auto written = write_bundle(state, certificates, past); !written) return written;
    if (auto loaded = load_ca(state); !loaded) return loaded;
  }
  return use(split_certificates(certificate_).front());
}

/// The key in tls/ca.key always belongs to the first certificate.
Result<void> NodeTls::write_bundle(const StateDir& state, const std::string& certificates,
                                   std::string retired) const {
  const std::vector<std::string> keys = ca_key_hashes(certificates);
  std::vector<FileChange> files;
  if (ca_ && !has_ca_key(split_certificates(ca_certificate_).front(), keys.front())) {
    if (ca_->key_hash() != keys.front())
      return fail(Errc::unavailable,
                  "this coordinator has missed the key of the new CA; remove it, and let it join again");
    files.push_back({std::string(ca_key_file), ca_->private_key().clone()});
    files.push_back({std::string(next_ca_key_file), std::nullopt});
  }
  files.push_back({std::string(ca_certificate_file), Secret(std::string(certificates))});
  for (const std::string& each : split_certificates(ca_certificate_))
    if (std::ranges::count(keys, public_key_hash(each).value_or("")) == 0) retired += each;
  if (!retired.empty()) files.push_back({std::string(retired_ca_file), Secret(std::move(retired))});
  return state.write_together(files);
}

Result<void> NodeTls::renew_ca(const StateDir& state, WallTime now) {
  if (!ca_validity_.is_renewal_due(now) || split_certificates(ca_certificate_).size() > 1) return {};
  // Another node of this directory may have renewed it.
  if (auto loaded = load_ca(state); !loaded || !ca_validity_.is_renewal_due(now)) return loaded;
  const Result<ClusterCa> next = ca_->renewed(now);
  if (!next) return fail(next.error());
  if (auto written = write_ca(state, {next->certificate(), {}}); !written) return written;
  return load_ca(state);
}

bool NodeTls::is_due(WallTime now) const {
  return is_renewal_due(info_, now) || ca_validity_.is_renewal_due(now) ||
         (issuer_ != newest_ca_ && !lacks_newest_key());
}

Result<void> NodeTls::issue(const StateDir& state, const std::vector<std::string>& hosts, WallTime now) {
  const Result<std::string> certificate = next_certificate(state, hosts, now);
  if (!certificate) return fail(certificate.error());
  const Result<void> saved = renewed(state, *certificate);
  // A coordinator that has joined again cannot start without its epoch, and issues such a certificate at each start.
  return !saved && epoch_ != 0 && is_full_disk(saved.error()) ? use(*certificate) : saved;
}

Result<std::string> NodeTls::next_certificate(const StateDir& state, const std::vector<std::string>& hosts,
                                              WallTime now) {
  if (auto current = renew_ca(state, now); !current) return fail(std::move(current.error()));
  if (private_key_.empty()) {
    Result<Secret> key = make_private_key();
    if (!key) return fail(std::move(key.error()));
    private_key_ = *std::move(key);
  }
  const Result<std::string> request = make_certificate_request(private_key_);
  if (!request) return fail(request.error());
  return ca_->issue(*request, self_, hosts, now, epoch_);
}

Result<void> NodeTls::use(const std::string& certificate) {
  Result<CertificateInfo> info = read_certificate(certificate);
  if (!info) return fail(std::move(info.error()));
  const TlsCertificate own{certificate + ca_certificate_, private_key_.clone()};
  Result<TlsServerPtr> server = make_server(own, public_certificate_ ? &*public_certificate_ : nullptr);
  if (!server) return fail(std::move(server.error()));
  Result<TlsClientPtr> client = TlsClient::make(
      {.server_name = node_server_name, .ca = ca_certificate_, .checks_name = false, .certificate = &own});
  if (!client) return fail(std::move(client.error()));
  info_ = *std::move(info);
  certificate_ = own.chain;
  issuer_ = issuer_in(ca_certificate_, certificate);
  server_ = *std::move(server);
  client_ = *std::move(client);
  return {};
}

Result<TlsServerPtr> NodeTls::make_server(const TlsCertificate& own, const TlsCertificate* others) const {
  return TlsServer::make({.internal_name = node_server_name,
                          .internal_certificate = own,
                          .client_ca = ca_certificate_,
                          .public_certificate = others});
}

Result<void> NodeTls::set_public_certificate(const PublicCertificate* certificate) {
  std::optional<TlsCertificate> others;
  if (certificate != nullptr) others.emplace(certificate->chain, certificate->private_key.clone());
  Result<TlsServerPtr> server =
      make_server({certificate_, private_key_.clone()}, others ? &*others : nullptr);
  if (!server) return fail(std::move(server.error()));
  server_ = *std::move(server);
  public_certificate_ = std::move(others);
  public_valid_until_ = certificate == nullptr ? std::nullopt : std::optional(certificate->valid_until);
  return {};
}

ServerAddress NodeTls::address_of(const Endpoint& endpoint, const std::string& node_id,
                                  const std::string& role) const {
  ServerAddress address(endpoint, client_);
  address.check_server = [cluster = self_.cluster_id, endpoint, node_id,
                          role](const TlsPeer& peer) -> Result<void> {
    const Result<CertificateIdentity> identity = CertificateIdentity::parse(peer.uri);
    const bool is_it = identity && identity->cluster_id == cluster &&
                       (node_id.empty() || identity->node_id == node_id) &&
                       (role.empty() || identity->role == role);
    if (is_it) return {};
    return fail(Errc::unauthenticated,
                "another server is at the address of " + (node_id.empty() ? role : node_id) + " (" +
                    endpoint.address_text() + "): " +
                    (peer.uri.empty() ? "its certificate is not that of a p2p_admin node" : peer.uri));
  };
  return address;
}

Result<CertificateIdentity> NodeTls::identify(const TlsPeer& peer) const {
  if (peer.uri.empty())
    return fail(Errc::unauthenticated, "a certificate from this cluster is required",
                Value{{"hint", "this URL path is only for requests from other nodes"}});
  Result<CertificateIdentity> identity = CertificateIdentity::parse(peer.uri);
  if (identity && identity->cluster_id != self_.cluster_id)
    return fail(Errc::unauthenticated,
                "request refused: the client's certificate belongs to another cluster; check the address "
                "that the client connects to");
  return identity;
}

Result<std::string> NodeTls::renewal_request() const { return make_certificate_request(private_key_); }

/// Also takes over a renewed certificate of the CA.
Result<void> NodeTls::check_renewal(const StateDir& state, const std::string& certificate,
                                    const std::string& ca_certificate) {
  const Result<CertificateInfo> info = read_certificate(certificate);
  if (!info) return fail(info.error());
  if (info->identity != self_)
    return fail(Errc::invalid_params,
                "the certificate is for " + info->identity.uri() + ", not " + self_.uri());
  const bool is_in_rotation =
      split_certificates(ca_certificate_).size() > 1 && !issuer_in(ca_certificate_, certificate).empty();
  if (!ca_certificate.empty() && ca_certificate != ca_certificate_ && !is_in_rotation) {
    if (!is_same_ca(ca_certificate_, ca_certificate))
      return fail(Errc::invalid_params,
                  "the renewed certificate is not used, because the coordinator sent it with a CA "
                  "certificate that is not this cluster's");
    if (auto written = write_ca(state, {ca_certificate, {}}); !written) return written;
    if (auto loaded = load_ca(state); !loaded) return loaded;
  }
  return {};
}

void NodeTls::renewed_later(const StateDir& state, const std::string& certificate,
                            const std::string& ca_certificate, WriteQueue& writes, WriteQueue::Done done) {
  if (auto checked = check_renewal(state, certificate, ca_certificate); !checked) return done(checked);
  writes.push(
      [&state, id = self_.node_id, certificate, key = private_key_.clone()] {
        return write_node_certificate(state, id, {certificate, key.clone()});
      },
      [this, certificate, before = certificate_,
       done = std::move(done)](const Result<void>& written) mutable {
        if (certificate_ != before) return done(fail(Errc::conflict, "the CA has changed meanwhile"));
        done(written ? use(certificate) : written);
      });
}

Result<void> NodeTls::renewed(const StateDir& state, const std::string& certificate,
                              const std::string& ca_certificate) {
  if (auto checked = check_renewal(state, certificate, ca_certificate); !checked) return checked;
  if (auto written = write_node_certificate(state, self_.node_id, {certificate, private_key_.clone()});
      !written)
    return written;
  return use(certificate);
}

}  // namespace p2p

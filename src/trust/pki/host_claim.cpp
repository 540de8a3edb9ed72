#include "pki/host_claim.hpp"

#include <algorithm>
#include <array>
#include <string_view>

#include "base/text/lower_case.hpp"
#include "pki/cluster_ca.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_claimed_name = 255;  // bytes, as gethostname returns at most

/// Domains that are never delegated in the public DNS.
constexpr auto private_domains =
    std::to_array<std::string_view>({".internal", ".local", ".lan", ".localdomain", ".home.arpa", ".test"});

std::string first_label(const std::string& name) { return name.substr(0, name.find('.')); }

bool is_loopback_name(const std::string& name) {
  return first_label(name) == "localhost" || name.ends_with(".localhost");
}

bool is_multicast_or_reserved(const Endpoint& address) {
  return address.address[0] >= (address.v6 ? 255 : 224);
}

std::unexpected<Error> malformed_claim() {
  return fail(Errc::invalid_request, "address, port, names: expected an IP address, a port and at most " +
                                         std::to_string(HostClaim::max_names) + " names");
}

}  // namespace

HostClaim HostClaim::of(const Endpoint& advertised, const std::string& advertised_name,
                        const std::string& hostname) {
  HostClaim claim{.address = advertised.unmapped(), .names = {}};
  for (std::string name : {lower_case(advertised_name), lower_case(hostname)}) {
    if (name.ends_with('.')) name.pop_back();
    const bool is_printable = std::ranges::all_of(name, [](char c) { return c >= ' ' && c <= '~'; });
    if (name.empty() || !is_printable || is_loopback_name(name) || Endpoint::parse(name, 0)) continue;
    if (std::ranges::find(claim.names, name) == claim.names.end()) claim.names.push_back(std::move(name));
  }
  return claim;
}

Result<HostClaim> HostClaim::read(const Value& request) {
  const Value &address = request["address"], &port = request["port"], &names = request["names"];
  HostClaim claim;
  if (address.is_null() && names.is_null()) return claim;
  if (!address.is_string() || port.kind() != Value::Kind::integer || port.as_int() < 0 ||
      port.as_int() > UINT16_MAX || !names.is_array() || names.size() > max_names)
    return malformed_claim();
  const Result<Endpoint> parsed =
      Endpoint::parse(address.as_string(), static_cast<std::uint16_t>(port.as_int()));
  if (!parsed) return malformed_claim();
  claim.address = parsed->unmapped();
  for (const Value& name : names.as_array()) {
    if (!name.is_string() || name.as_string().size() > max_claimed_name) return malformed_claim();
    claim.names.push_back(lower_case(name.as_string()));
  }
  return claim;
}

void HostClaim::add_to(Value& request) const {
  if (!address) return;
  Value list = Value::array();
  for (const std::string& name : names) list.push_back(name);
  request.set("address", address->address_text());
  request.set("port", std::int64_t{address->port});
  request.set("names", std::move(list));
}

std::vector<std::string> HostClaim::hosts() const {
  std::vector<std::string> all = names;
  if (address) all.push_back(address->address_text());
  std::ranges::sort(all);
  return all;
}

void HostGrant::decide(const std::string& host, const std::string& refusal) {
  if (!refusal.empty())
    refused.push_back(Value{{"host", host}, {"reason", refusal}});
  else if (std::ranges::find(granted, host) == granted.end())
    granted.push_back(host);
}

void TakenHosts::add(const std::string& host, const std::string& node_id) {
  if (host.empty()) return;
  const std::string lower = lower_case(host);
  owners_.emplace(lower, node_id);
  if (is_dns_name(lower)) owners_.emplace(first_label(lower), node_id);
}

std::string TakenHosts::refusal(const std::string& host) const {
  const auto owner = owners_.find(host);
  return owner == owners_.end() ? "" : host + " belongs to the node " + owner->second;
}

std::string address_refusal(const Endpoint& address, const TakenHosts& taken) {
  if (address.is_loopback() || address.is_unspecified() || is_multicast_or_reserved(address))
    return "other machines cannot connect to this address; set node.advertise to one that they can reach";
  return taken.refusal(address.address_text());
}

std::string name_refusal(const std::string& name, const TakenHosts& taken) {
  if (!is_dns_name(name)) return "it is not a valid DNS name";
  if (is_loopback_name(name) || name.ends_with("p2p-admin.internal")) return "this name is reserved";
  return taken.refusal(name);
}

std::string lookup_refusal(const std::string& name, NameTarget target, const TakenHosts& taken) {
  if (target == NameTarget::claimant) return {};
  if (target == NameTarget::elsewhere)
    return "on the coordinator it resolves to an address at which this node does not respond; correct it in "
           "DNS, or in /etc/hosts there";
  const bool is_private =
      !name.contains('.') ||
      std::ranges::any_of(private_domains, [&](std::string_view domain) { return name.ends_with(domain); });
  if (!is_private) return "the coordinator cannot resolve it; add it to DNS, or to /etc/hosts there";
  return taken.refusal(first_label(name));
}

}  // namespace p2p

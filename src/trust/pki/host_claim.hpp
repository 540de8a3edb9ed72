// HostClaim: the address and the DNS names that a worker wants in its certificate, and the rules by which the
// coordinator grants them. Browsers and curl trust these names, so a worker must not get those of another machine or of
// a web site. Nodes do not use them: they know each other by CertificateIdentity.
//
// The functions named `..._refusal` return the reason for a refusal, or an empty text.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <p2p/value.hpp>

#include "base/endpoint.hpp"
#include "base/result.hpp"

namespace p2p {

struct HostClaim {
  /// The host name and the name given with --advertise. Each costs the coordinator a DNS lookup.
  static constexpr std::size_t max_names = 2;

  std::optional<Endpoint> address;  ///< the advertised one; none in the request of an earlier release
  std::vector<std::string> names;   ///< in lower case

  /// `advertised_name` and `hostname` may be empty. Names for loopback are left out.
  [[nodiscard]] static HostClaim of(const Endpoint& advertised, const std::string& advertised_name,
                                    const std::string& hostname);
  /// From a request for a certificate. invalid_request when its members are malformed.
  [[nodiscard]] static Result<HostClaim> read(const Value& request);
  void add_to(Value& request) const;
  /// The names and the address, sorted, as in CertificateInfo::hosts.
  [[nodiscard]] std::vector<std::string> hosts() const;
};

/// The coordinator's decision on a claim.
struct HostGrant {
  std::vector<std::string> granted;
  Value refused = Value::array();  ///< objects with "host" and "reason"

  void decide(const std::string& host, const std::string& refusal);
};

/// The names and addresses of the other machines, each with the id of its node.
class TakenHosts {
 public:
  /// `host`: an address or a name, of which the first label counts too.
  void add(const std::string& host, const std::string& node_id);
  [[nodiscard]] std::string refusal(const std::string& host) const;

 private:
  std::map<std::string, std::string, std::less<>> owners_;
};

/// Where a name leads, as seen from the coordinator.
enum class NameTarget : std::uint8_t { unknown, claimant, elsewhere };

[[nodiscard]] std::string address_refusal(const Endpoint& address, const TakenHosts& taken);
/// What can be decided without a DNS lookup.
[[nodiscard]] std::string name_refusal(const std::string& name, const TakenHosts& taken);
/// For a name that has passed `name_refusal`. One that DNS does not know is granted only if it cannot be a public one.
[[nodiscard]] std::string lookup_refusal(const std::string& name, NameTarget target, const TakenHosts& taken);

}  // namespace p2p

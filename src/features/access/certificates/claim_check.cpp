#include "access/certificates/claim_check.hpp"

#include <algorithm>

#include "access/certificates/certificate_renewal.hpp"
#include "base/text/lower_case.hpp"
#include "base/threads/pool_job.hpp"
#include "net/addresses/host_port.hpp"
#include "net/addresses/local_address.hpp"
#include "state/machine_traits.hpp"

namespace p2p {
namespace {

/// By the route: with ip_nonlocal_bind, is_local_address is true for every address.
bool is_of_this_machine(const Endpoint& address) {
  const Result<Endpoint> source = local_address_towards(address);
  return address.is_loopback() || (source && source->address_text() == address.address_text());
}

/// Owns itself until it is done.
class HostCheck final : public std::enable_shared_from_this<HostCheck> {
 public:
  /// getaddrinfo cannot be interrupted, so slow lookups must not take all threads of the pool.
  static constexpr int max_lookups = 2;
  static constexpr std::chrono::milliseconds lookup_time{2000}, connect_time{2000}, lookup_pause{20};

  struct Parts {
    Executor& loop;
    Peers& peers;
    const NodeTls& tls;
    std::shared_ptr<int> lookups;  ///< that are running, for all checks
  };

  HostCheck(Parts parts, std::string node_id, HostClaim claim, const Endpoint& from, Enrolment::Granted done)
      : parts_(std::move(parts)),
        node_id_(std::move(node_id)),
        claim_(std::move(claim)),
        from_(from.unmapped()),
        is_on_this_machine_(is_of_this_machine(from_)),
        done_(std::move(done)) {}

  void start(const ClusterView& fleet) {
    find_taken_hosts(fleet);
    if (claim_.address) grant_.decide(claim_.address->address_text(), refusal_of(*claim_.address));
    check_next_name();
  }

 private:
  void find_taken_hosts(const ClusterView& fleet) {
    if (!is_on_this_machine_)
      for (const std::string& host : parts_.tls.certificate().hosts)
        taken_.add(host, parts_.tls.self().node_id);
    for (const ClusterMember& member : fleet.members()) {
      const bool shares_machine = member.is_self ? is_on_this_machine_ : is_source(member.endpoint);
      if (member.id == node_id_ || member.is_dropped || member.dials_out() || shares_machine) continue;
      for (const std::string& host : {member.id, member.hostname, member.endpoint.unmapped().address_text()})
        taken_.add(host, member.id);
    }
  }

  [[nodiscard]] bool is_source(const Endpoint& address) const {
    return address.unmapped().address_text() == from_.address_text();
  }

  [[nodiscard]] std::string refusal_of(const Endpoint& address) const {
    if (is_source(address)) return {};
    if (!is_of_this_machine(address)) return address_refusal(address, taken_);
    return is_on_this_machine_
               ? ""
               : "it is an address of the coordinator; give this node's own address with --advertise";
  }

  void check_next_name() {
    for (; next_ < claim_.names.size(); ++next_) {
      const std::string& name = claim_.names[next_];
      const bool is_own = is_on_this_machine_ && name == lower_case(host_name()) && is_dns_name(name);
      const std::string refusal = is_own ? "" : name_refusal(name, taken_);
      if (is_own || !refusal.empty()) {
        grant_.decide(name, refusal);
        continue;
      }
      deadline_ = parts_.loop.post_at(parts_.loop.clock().now() + lookup_time,
                                      [self = shared_from_this()] { self->decide(NameTarget::unknown); });
      return look_up(next_);
    }
    done_(std::move(grant_));
  }

  /// `index` is that of the name; once `next_` has passed it, its time is up.
  void look_up(std::size_t index) {
    if (index != next_) return;
    const auto self = shared_from_this();
    if (*parts_.lookups >= max_lookups) {
      parts_.loop.post_at(parts_.loop.clock().now() + lookup_pause, [self, index] { self->look_up(index); });
      return;
    }
    ++*parts_.lookups;
    run_on_pool(
        parts_.loop, parts_.lookups,
        [place = HostPort{claim_.names[index], claim_.address->port}] {
          return resolve_all(place).value_or(std::vector<Endpoint>());
        },
        [self, index](const std::vector<Endpoint>& found) {
          --*self->parts_.lookups;
          if (index == self->next_) self->on_addresses(found);
        });
  }

  void on_addresses(const std::vector<Endpoint>& found) {
    parts_.loop.cancel(deadline_);
    if (found.empty()) return decide(NameTarget::unknown);
    if (std::ranges::any_of(found, [this](const Endpoint& each) { return is_source(each); }))
      return decide(NameTarget::claimant);
    auto address = std::ranges::find(found, *claim_.address);
    if (address == found.end()) address = std::ranges::find(found, from_.v6, &Endpoint::v6);
    if (address == found.end()) return decide(NameTarget::elsewhere);
    parts_.peers.request_at(parts_.tls.address_of(*address, node_id_), liveness_route,
                            {.timeout = connect_time},
                            [self = shared_from_this()](const Result<HttpFetchResponse>& response) {
                              self->decide(response ? NameTarget::claimant : NameTarget::elsewhere);
                            });
  }

  void decide(NameTarget target) {
    const std::string& name = claim_.names[next_++];
    grant_.decide(name, lookup_refusal(name, target, taken_));
    check_next_name();
  }

  const Parts parts_;
  const std::string node_id_;
  const HostClaim claim_;
  const Endpoint from_;
  const bool is_on_this_machine_;
  Enrolment::Granted done_;
  TakenHosts taken_;
  HostGrant grant_;
  std::size_t next_ = 0;  // the name that is being checked
  Executor::TimerId deadline_ = 0;
};

}  // namespace

Enrolment::CheckHosts claim_check(Peers& peers, const NodeTls& tls) {
  return [parts = HostCheck::Parts{peers.loop(), peers, tls, std::make_shared<int>()}](
             const std::string& id, HostClaim claim, const Endpoint& from, Enrolment::Granted done) {
    std::make_shared<HostCheck>(parts, id, std::move(claim), from, std::move(done))
        ->start(*parts.peers.machines());
  };
}

}  // namespace p2p

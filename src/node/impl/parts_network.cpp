// Network mode: other machines reach this node, over TLS. It holds for the whole state directory, from the first
// start of a coordinator that listens on another address than loopback, or from joining on.
#include <algorithm>

#include <fmt/format.h>

#include "base/lower_case.hpp"
#include "base/pool_job.hpp"
#include "net/host_port.hpp"
#include "net/local_address.hpp"
#include "node/impl/parts.hpp"
#include "node/listening.hpp"
#include "state/machine_traits.hpp"
#include "state/network_files.hpp"
#include "state/saved_start.hpp"

namespace p2p {
namespace {

constexpr std::chrono::hours first_login_lifetime{1};

std::unexpected<Error> not_joined(std::string why) {
  return fail(Errc::invalid_params, std::move(why),
              Value{{"hint",
                     "on the coordinator: p2p_admin token join; then here: p2p_admin worker --coord "
                     "HOST:PORT --join-token TOKEN"}});
}

/// In local mode a worker reaches no other machine. Names that cannot be resolved yet are tried later.
Result<void> check_local_coordinators(const Config& config) {
  if (config.role != "worker") return {};
  for (const std::string& coordinator : config.coordinators) {
    const Result<HostPort> place = split_host_port(coordinator, 0);
    const Result<std::vector<Endpoint>> all = place ? resolve_all(*place) : fail(place.error());
    if (!all || std::ranges::any_of(*all, &Endpoint::is_loopback)) return {};
  }
  if (config.coordinators.empty()) return {};
  return not_joined(config.coordinators.front() +
                    ": is on another machine, whose cluster this one has not joined");
}

/// A cluster of several machines has one coordinator.
Result<void> check_only_coordinator(const StateDir& state, const CaFiles& ca) {
  if (!ca.private_key)
    return fail(Errc::invalid_params,
                "this machine is a worker of another coordinator; a cluster of several machines has one",
                Value{{"hint", "start it as a worker, or give the coordinator another --state-dir"}});
  const Result<std::optional<SavedStart>> last = read_saved_start(state, "coordinator");
  if (!last || !*last || !is_node_running(state, (*last)->port)) return {};
  return fail(
      Errc::conflict, fmt::format("the coordinator is running already, at port {}", (*last)->port),
      Value{{"hint", "a cluster of several machines has one; start further nodes with: p2p_admin worker"}});
}

/// By the route: with ip_nonlocal_bind, is_local_address is true for every address.
bool is_of_this_machine(const Endpoint& address) {
  const Result<Endpoint> source = local_address_towards(address);
  return address.is_loopback() || (source && source->address_text() == address.address_text());
}

/// Decides on the hosts that a worker claims for its certificate. A name is looked up in DNS; unless it leads to the address
/// that the request came from, the worker has to respond there with its certificate. It owns itself until it is done.
class HostCheck final : public std::enable_shared_from_this<HostCheck> {
 public:
  /// getaddrinfo cannot be interrupted, so slow lookups must not take all threads of the pool.
  static constexpr int max_lookups = 2;
  static constexpr std::chrono::milliseconds lookup_time{2000}, connect_time{2000}, lookup_pause{20};

  struct Parts {
    Loop& loop;
    std::weak_ptr<const void> alive;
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
      if (member.id == node_id_ || member.is_dropped || shares_machine) continue;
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
    return is_on_this_machine_ ? "" : "it is an address of the coordinator";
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
        parts_.loop, parts_.alive,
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
    http_fetch(parts_.loop, parts_.tls.address_of(*address, node_id_),
               {.target = "/livez", .timeout = connect_time},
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

/// Creates the cluster's CA, by which network mode begins for all nodes of the state directory. None of them may run:
/// it would go on without TLS, and the others could not reach it.
Result<void> P2PAdminSystem::Parts::begin_network_mode() {
  const Result<UniqueFd> idle = keep_nodes_out(*state);
  if (!idle) return fail(idle.error());
  const Result<ClusterKeys> keys = load_cluster_keys(*state, random);
  if (!keys) return fail(keys.error());
  const Result<ClusterCa> made = ClusterCa::create(keys->cluster_id, clock.wall());
  if (!made) return fail(made.error());
  is_first_network_start = true;
  if (auto written = write_first_access_table(*state, *made, *keys); !written) return written;
  return write_ca(*state, {made->certificate(), made->private_key().clone()});
}

/// Decides the mode.
Result<void> P2PAdminSystem::Parts::choose_mode(const Config& config) {
  const Result<bool> network = in_network_mode(*state);
  if (!network) return fail(network.error());
  const Result<Endpoint> address = Endpoint::parse(config.address, 0);
  if (!address) return fail(address.error());
  is_networked = *network || !address->is_loopback();
  if (!is_networked) return check_local_coordinators(config);
  if (!*network) {
    if (config.role != "coordinator")
      return not_joined(config.address + ": a worker joins a cluster before it listens on the network");
    if (auto begun = begin_network_mode(); !begun) return begun;
  }
  Result<CaFiles> ca = read_ca(*state);
  if (!ca) return fail(std::move(ca.error()));
  return config.role == "coordinator" ? check_only_coordinator(*state, *ca) : Result<void>();
}

Result<void> P2PAdminSystem::Parts::make_network(const Config& config, const ClusterKeys& cluster_keys) {
  if (!is_networked) return {};
  const Result<Endpoint> advertised = advertised_address(config, listen);
  if (!advertised) return fail(advertised.error());
  Result<NodeTls> made =
      NodeTls::open(*state, {cluster_keys.cluster_id, config.role, settled_id.id},
                    self_issued_hosts(own_host_claim(*advertised, config.advertise)), clock.wall());
  if (!made) return fail(std::move(made.error()));
  tls.emplace(*std::move(made));
  server.require_tls(tls->server());
  if (auto opened = open_inventory(config, cluster_keys.cluster_id); !opened) return opened;
  if (config.role == "coordinator") {
    Result<Enrolment> opened = Enrolment::open(
        tls->ca()->clone(),
        {.state = *state,
         .clock = clock,
         .random = random,
         .cluster_id = cluster_keys.cluster_id,
         .access_document = [this] { return access_store->document(); },
         .is_member =
             [this](const std::string& id) {
               const ClusterViewPtr view = cluster->view();
               const ClusterMember* member = view->find(id);
               return member != nullptr && member->is_living();
             },
         .inventory = &*inventory,
         .access_table = [this] { return access_store->table(); },
         .revoke = [this](const std::string& id,
                          AccessView::Done done) { access_control->revoke_node(id, std::move(done)); },
         .spend = [this](const AccessTable::SpentToken& use) { return access_control->spend_token(use); },
         .publish =
             [this](const AccessTable::SpentToken& revocation, AccessView::Done done) {
               access_control->revoke_enrolment_token(revocation, std::move(done));
             }});
    if (!opened) return fail(std::move(opened.error()));
    enrolment.emplace(*std::move(opened));
    enrolment->check_hosts_with(
        [this, lookups = std::make_shared<int>()](const std::string& id, HostClaim claim,
                                                  const Endpoint& from, Enrolment::Granted done) {
          std::make_shared<HostCheck>(HostCheck::Parts{loop, alive, *tls, lookups}, id, std::move(claim),
                                      from, std::move(done))
              ->start(*fleet());
        });
  }
  if (auto opened = open_access_table(); !opened) return opened;
  const SavedStart start{config.address, listen.port, settled_id.id,
                         config.role == "worker" ? config.coordinators : std::vector<std::string>(),
                         config.advertise};
  if (auto saved = write_saved_start(*state, config.role, start); !saved)
    log.warn("Main", "network.json: the next start needs the same options again: {}",
             saved.error().message());
  return {};
}

/// Other machines' workers speak for operators at most.
Role P2PAdminSystem::Parts::role_limit(const StreamSocket& connection) const {
  const TlsPeer* const peer = connection.tls_peer();
  if (peer == nullptr || !tls) return Role::admin;
  const Result<CertificateIdentity> identity = tls->identify(*peer);
  return identity && identity->role == "coordinator" ? Role::admin : Role::operator_;
}

/// What an administrator types next. It contains secrets.
std::string P2PAdminSystem::Parts::introduction() {
  if (!enrolment || !access_store->table()->users.empty()) return {};  // shown until someone has logged in
  const Result<Value> token = enrolment->issue_join_token(Value::object(), {});
  const Result<Secret> claim = enrolment->issue_claim({}, first_login_lifetime, {});
  const std::string address = cluster->advertised().text();
  if (!token || !claim) return "p2p_admin token join   creates a token with which another machine joins\n";
  return fmt::format(
      "serving https://{0}   cluster {1}\n"
      "add a machine:  p2p_admin worker --coord {0} --join-token {2}\n"
      "                (one hour, one use; more: p2p_admin token join --uses 40 --ttl 24h)\n"
      "log in:         p2p_admin login {0} --claim {3}\n"
      "                (from any machine, as administrator; one hour, one use)\n",
      address, node->facts().cluster_id.substr(0, 8), (*token)["token"].as_string(), claim->reveal());
}

}  // namespace p2p

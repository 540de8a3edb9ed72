// Network mode: other machines reach this node, over TLS. It holds for the whole state directory, from the first
// start of a coordinator that listens on another address than loopback, or from joining on.
#include <algorithm>

#include <fmt/format.h>

#include "net/host_port.hpp"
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

/// How browsers and curl reach this node.
std::vector<std::string> own_host_names(const Config& config, const Endpoint& listen) {
  std::vector<std::string> hosts{"localhost", "127.0.0.1", "::1"};
  if (const Result<Endpoint> advertised = advertised_address(config, listen))
    hosts.push_back(advertised->address_text());
  const Result<HostPort> advertised = split_host_port(config.advertise, listen.port);
  for (const std::string& name : {advertised ? advertised->host : "", host_name()})
    if (!name.empty() && is_dns_name(name) && std::ranges::find(hosts, name) == hosts.end())
      hosts.push_back(name);
  return hosts;
}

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
  Result<NodeTls> made = NodeTls::open(*state, {cluster_keys.cluster_id, config.role, settled_id.id},
                                       own_host_names(config, listen), clock.wall());
  if (!made) return fail(std::move(made.error()));
  tls.emplace(*std::move(made));
  server.require_tls(tls->server());
  if (auto opened = open_inventory(config, cluster_keys.cluster_id); !opened) return opened;
  if (config.role == "coordinator") {
    Result<CaFiles> files = read_ca(*state);
    if (!files) return fail(std::move(files.error()));
    Result<ClusterCa> ca = ClusterCa::load(std::move(files->certificate), *std::move(files->private_key));
    if (!ca) return fail(std::move(ca.error()));
    Result<Enrolment> opened = Enrolment::open(
        *std::move(ca),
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

// AccessFeature: creates its parts and connects them.
#include <algorithm>

#include "access/access.hpp"
#include "access/certificates/claim_check.hpp"
#include "access/joining/network_mode.hpp"
#include "access/users/rule_routes.hpp"
#include "base/threads/pool_job.hpp"
#include "config/managed_settings.hpp"
#include "net/addresses/host_port.hpp"
#include "state/network_files.hpp"
#include "state/saved_start.hpp"

namespace p2p {
namespace {

/// The tag `svc` ends with "+3" when names did not fit; the catalogue has them all.
std::optional<std::string> all_service_names(const ClusterMember& member, const CatalogueView& catalogue) {
  if (member.tags.contains("svc") && !member.tag("svc").contains('+')) return std::string(member.tag("svc"));
  const CatalogueView::Node* const node = catalogue.node(member.id);
  if (node == nullptr || node->document == nullptr || !node->document->is_complete) return std::nullopt;
  std::string names;
  for (const OfferedService* service : node->document->all_services())
    names += (names.empty() ? "" : ",") + service->name;
  return names;
}

/// Blocks. Names that cannot be resolved are left out; `problem` says why.
std::vector<Endpoint> resolve_coordinators(const std::vector<std::string>& names, bool v6,
                                           std::string& problem) {
  constexpr std::uint16_t default_port = 8001;
  std::vector<Endpoint> found;
  for (const std::string& name : names) {
    const Result<HostPort> host = split_host_port(name, default_port);
    const Result<std::vector<Endpoint>> all = host ? resolve_all(*host) : fail(host.error());
    if (!all) {
      problem = all.error().message();
      continue;
    }
    const auto same_family = std::ranges::find(*all, v6, &Endpoint::v6);
    found.push_back(same_family == all->end() ? all->front() : *same_family);
  }
  return found;
}

/// A value that is not given may be derived from one of `config set`.
void keep_unless_given(SavedStart& start, const SavedStart& last, const Config& config) {
  const auto is_given = [&](const char* key) {
    return config.origins.contains(key) && !is_managed(config, key);
  };
  if (!is_given("node.address")) start.address = last.address;
  if (!is_given("node.advertise")) start.advertise = last.advertise;
  if (!is_given("join.coordinators")) start.coordinators = last.coordinators;
  if (!is_given("join.hubs")) start.hubs = is_given("join.coordinators") ? SavedStart().hubs : last.hubs;
  if (!is_given("join.roaming")) start.is_roaming = last.is_roaming;
  if (!is_given("join.site")) start.site = last.site;
}

}  // namespace

Result<std::unique_ptr<AccessFeature>> AccessFeature::install(AccessContext& node, Loop& loop,
                                                              Authenticator& authenticator, bool is_networked,
                                                              Hooks hooks) {
  constexpr std::chrono::hours lifetime_on_the_network{1};
  const bool is_default = is_networked && !node.config.origins.contains("auth.token_ttl");
  node.api.token_lifetime = is_default ? lifetime_on_the_network : node.config.token_ttl;
  auto feature = std::make_unique<AccessFeature>(node, loop, authenticator, std::move(hooks));
  if (!is_networked)
    feature->identity_.emplace(node, authenticator, nullptr, nullptr);
  else if (auto opened = feature->open_network(); !opened)
    return fail(std::move(opened.error()));
  feature->add_routes();
  return feature;
}

void AccessFeature::add_routes() {
  AccessControl* const control = control_ ? &*control_ : nullptr;
  sso_.emplace(node_, control, enrolment());
  sso_logins_.emplace(node_, control, *sso_);
  for (const auto& routes :
       {token_routes(control), session_routes(node_, control), user_routes(node_, *this, control),
        access_routes(node_, control), sso_routes(control, *sso_, *sso_logins_), rule_routes(node_, control),
        removal_routes(node_, control)})
    node_.add_routes(routes);
  add_enrolment_routes(node_, enrolment(), inventory_ ? &*inventory_ : nullptr);
  add_coordinator_routes(node_, coordinators_ ? &*coordinators_ : nullptr);
  add_ca_routes(node_, rotation_ ? &*rotation_ : nullptr);
  if (!etcd_) refuse_store_routes(node_.peers);
  if (!sync_)
    for (const PeerRoute& route : {access_spec.read_route(), access_spec.notice_route()})
      node_.peers.handle(route, [](const PeerCall&, NodeDone reply) { reply(fail(no_users())); });
  node_.api.identify_peer = std::bind_front(&PeerIdentity::identify, &identity());
  node_.api.authenticate_peer = std::bind_front(&PeerIdentity::authenticate, &identity());
}

Result<void> AccessFeature::open_network() {
  const Config& config = node_.config;
  const NodeFacts& facts = node_.facts;
  Result<NodeTls> opened = NodeTls::open(
      node_.state, {facts.cluster_id, facts.role, facts.node_id},
      self_issued_hosts(own_host_claim(node_.advertised(), config.advertise)), node_.clock.wall());
  if (!opened) return fail(std::move(opened.error()));
  NodeTls& tls = tls_.emplace(*std::move(opened));
  if (facts.role == "coordinator") open_shared_store();
  for (const auto step :
       {&AccessFeature::open_inventory, &AccessFeature::open_enrolment, &AccessFeature::open_table})
    if (auto done = (this->*step)(); !done) return done;
  hooks_.use_tls(tls.server());
  node_.leadership.use_signer({&tls.ca_certificate(), enrolment_ ? &enrolment_->ca() : nullptr});
  use_roster();
  identity_.emplace(node_, authenticator_, &tls, store_.get());
  renewal_.emplace(node_, tls, *identity_, enrolment(), [this] { hooks_.use_tls(tls_->server()); });
  make_control();
  if (etcd_) add_shared_documents();
  if (!enrolment_ && !config.dials_out())
    search_.emplace(
        ClusterSearch::Parts{node_, inventory_->inventory(), *identity_, sync_->table(), hooks_.join});
  SavedStart start{config.address,
                   facts.listen.port,
                   facts.node_id,
                   facts.role == "worker" ? config.coordinators : std::vector<std::string>(),
                   config.advertise,
                   config.dial_out.hubs,
                   config.dial_out.is_roaming,
                   config.dial_out.site};
  // A remembered value would outlive `config unset`, and the restoring of the old value.
  const bool has_managed =
      std::ranges::any_of(std::array{"node.address", "node.advertise", "join.coordinators", "join.hubs",
                                     "join.roaming", "join.site"},
                          [&config](const char* key) { return is_managed(config, key); });
  if (const auto last = read_saved_start(node_.state, facts.role).value_or(std::nullopt); last && has_managed)
    keep_unless_given(start, *last, config);
  if (auto saved = write_saved_start(node_.state, facts.role, start); !saved)
    node_.log.warn("Main",
                   "cannot save this node's start options to network.json in its state directory: {}; "
                   "pass the same options again at the next start",
                   saved.error().message());
  if (enrolment_ && !node_.state.read(joined_coordinator_file)) inventory_->seed(node_.audit.file());
  return {};
}

/// The name decides which coordinator writes, so another one that took the writer's name would be a second writer.
Result<void> AccessFeature::check_own_name() const {
  const AccessTablePtr table = store_->table();
  const std::string& id = node_.facts.node_id;
  const auto& members = table->roster.members;
  if (!enrolment_ || members.empty()) return {};
  const auto is_known = [&](const std::string& name) {
    return table->node_epoch(name) != 0 ||
           std::ranges::count(members, name, &AccessTable::Coordinator::node_id) > 0;
  };
  const std::optional<SavedStart> last = read_saved_start(node_.state, "coordinator").value_or(std::nullopt);
  const std::string earlier = last && is_known(last->node_id) ? last->node_id : "";
  if (earlier.empty() ? is_known(id) : id == earlier) return {};
  return fail(
      Errc::invalid_params, id + " is not the name of this coordinator",
      Value{{"hint", "a coordinator cannot be renamed once the cluster has had a second one; start it with " +
                         (earlier.empty() ? "its earlier --node-id" : "--node-id " + earlier)}});
}

std::vector<std::string> AccessFeature::coordinator_seeds() const {
  std::vector<std::string> addresses;
  if (!node_.leadership.is_standby()) return addresses;
  for (const AccessTable::Coordinator& other : store_->table()->coordinators())
    if (other.node_id != node_.facts.node_id) addresses.push_back(other.address);
  return addresses;
}

Result<void> AccessFeature::open_inventory() {
  const bool is_coordinator = node_.facts.role == "coordinator";
  InventorySync& inventory = inventory_.emplace(InventorySync::Parts{
      .state = node_.state,
      .clock = node_.clock,
      .log = node_.log,
      .peers = node_.peers,
      .file = (is_coordinator ? "" : node_.home + '/') + "inventory.json",
      .cluster_id = node_.facts.cluster_id,
      .node_id = node_.facts.node_id,
      .hostname = node_.facts.hostname,
      .is_coordinator = is_coordinator,
      .services_of =
          [this](const ClusterMember& member) { return all_service_names(member, *node_.view.catalogue()); },
      .signer = [this] { return node_.leadership.signer(); },
      .access_table = [this] { return table(); },
      .loop = &node_.loop,
      .store = etcd()});
  node_.peers.use_inventory([&inventory] { return inventory.view(); });
  return inventory.load();
}

Result<void> AccessFeature::open_enrolment() {
  if (node_.facts.role != "coordinator") return {};
  Result<Enrolment> opened = Enrolment::open(
      tls_->ca()->clone(),
      {.state = node_.state,
       .clock = node_.clock,
       .random = node_.random,
       .cluster_id = node_.facts.cluster_id,
       .access_document = [this] { return store_->document(); },
       .is_member =
           [this](const std::string& id) {
             const ClusterViewPtr view = node_.peers.members();
             const ClusterMember* member = view->find(id);
             return member != nullptr && member->is_living();
           },
       .inventory = &*inventory_,
       .access_table = [this] { return store_->table(); },
       .revoke = [this](const std::string& id,
                        Enrolment::Done done) { control_->revoke_node(id, std::move(done)); },
       .spend = [this](const AccessTable::SpentToken& use) { return control_->spend_token(use); },
       .publish =
           [this](const AccessTable::SpentToken& revocation, Enrolment::Done done) {
             control_->revoke_enrolment_token(revocation, std::move(done));
           },
       .check_coordinator =
           [this](const std::string& id, const JoinRequest* request) {
             return coordinators_->check_addition(id, request);
           },
       .add_coordinator = [this](const AccessTable::SpentToken& use,
                                 const Endpoint& address) { return coordinators_->add(use, address); },
       .store = etcd(),
       .members = [this] { return node_.peers.members(); }});
  if (!opened) return fail(std::move(opened.error()));
  enrolment_.emplace(*std::move(opened)).check_hosts_with(claim_check(node_.peers, *tls_));
  return {};
}

Result<void> AccessFeature::open_table() {
  Result<CaFiles> files = read_ca(node_.state);
  if (!files) return fail(std::move(files.error()));
  auto opened = AccessStore::open(node_.state, std::move(files->certificate),
                                  enrolment_ ? &enrolment_->ca() : nullptr, node_.clock, node_.random);
  if (!opened) return fail(std::move(opened.error()));
  store_ = *std::move(opened);
  store_->series_uses = [this] { return inventory_->series_uses(); };
  store_->use_authority(tls_->ca_certificate(), tls_->outgoing_ca());
  if (auto named = check_own_name(); !named) return named;
  // A node that has the CA's key needs no join token, so it returns after a removal by starting again, unless it was one
  // of several coordinators.
  const bool may_return = !enrolment_ || store_->table()->roster.members.empty() ||
                          store_->table()->is_coordinator(node_.facts.node_id);
  if (const std::uint64_t epoch = store_->table()->node_epoch(node_.facts.node_id);
      epoch != 0 && tls_->ca() != nullptr && may_return) {
    tls_->set_epoch(epoch);
    if (auto issued = tls_->issue(node_.state, std::vector(tls_->certificate().hosts), node_.clock.wall());
        !issued)
      return issued;
  }
  return authenticator_.use(store_->table());
}

void AccessFeature::make_control() {
  AccessSync::Hooks hooks;
  hooks.apply = [this](bool is_foreign) {
    rotation_->follow();
    apply_table();
    if (is_foreign) node_.loop.post([this] { control_->resume(); });
  };
  hooks.merged = [this](const std::string& report) {
    AuditEvent event;
    event.action = "access.merge";
    event.outcome = "ok";
    event.params = Value{{"report", report}};
    node_.audit.record(event);
  };
  hooks.find_writer = [this] { use_roster(); };
  hooks.find_addresses = std::bind_front(&AccessFeature::find_addresses, this);
  hooks.dialling_machines = [this] {
    std::vector<std::string> ids;
    const ClusterView machines = inventory_->inventory().complete({}, node_.clock.now(), node_.clock.wall());
    for (const ClusterMember& machine : machines.members())
      if (machine.dials_out()) ids.push_back(machine.id);
    return ids;
  };
  hooks.was_running = [this](const std::string& id) {
    const Machine* const machine = inventory_->inventory().find(id);
    const AccessTable::RemovedNode* const removed = table()->find_removed_node(id);
    return machine != nullptr && machine->state == Machine::State::online &&
           (removed == nullptr || !removed->is_forgotten);
  };
  hooks.hold_requests = hooks_.hold_requests;
  hooks.was_removed = [this] { node_.vars->erase_own(); };
  store_->writes().use(node_.loop);
  sync_.emplace(node_.peers, node_.leadership, node_.log, *store_, std::move(hooks));
  control_.emplace(AccessControl::Parts{
      .table = sync_->table(),
      .peers = node_.peers,
      .leadership = node_.leadership,
      .enrolment = enrolment(),
      .clock = node_.clock,
      .random = node_.random,
      .self = tls_->self(),
      .token_lifetime = node_.api.token_lifetime,
      .signing_key = [this] { return authenticator_.keys().public_key(); },
      .use_signing_key = [this](const Secret& seed) { return use_signing_key(seed); },
      .drop_machine =
          [this](const std::string& id) {
            const Machine* const machine = inventory_->inventory().find(id);
            const bool is_listed = machine != nullptr && machine->state != Machine::State::removed;
            return is_listed ? inventory_->drop(id, Machine::State::removed) : Result<void>();
          },
      .has_machine = [this](const std::string& id) { return inventory_->inventory().find(id) != nullptr; },
      .check_removal = [this](const std::string& id) { return coordinators_->check_removal(id); },
      .sso = {.logins_of = [this](const std::string& user) { return sso_->logins_of(user); },
              .has_provider = [this] { return sso_->provider().has_value(); },
              .permit = [this] { return sso_->permit(); }}});
  coordinators_.emplace(Coordinators::Parts{node_, *tls_, *store_, sync_->table(), *control_, enrolment(),
                                            etcd(), node_.store_recovery, hooks_.exit});
  rotation_.emplace(CaRotation::Parts{node_, *tls_, *store_, sync_->table(), *control_, *inventory_,
                                      enrolment(), [this] { hooks_.use_tls(tls_->server()); }});
}

/// On the coordinator: the machines of the inventory, without the nodes of this state directory, which a restore sets
/// back too. On a worker: the coordinators of the table, and the configured ones.
void AccessFeature::find_addresses(AccessSync::Found found) {
  if (enrolment_) {
    std::vector<ServerAddress> addresses;
    const ClusterView machines = inventory_->inventory().complete({}, node_.clock.now(), node_.clock.wall());
    for (const ClusterMember& machine : machines.members())
      if (!machine.dials_out() && !read_node_certificate(node_.state, machine.id).value_or(std::nullopt))
        addresses.push_back(tls_->address_of(machine.endpoint, machine.id));
    return found(std::move(addresses));
  }
  if (node_.config.dials_out()) return found({});  // its hubs need no gossip key
  const auto problem = std::make_shared<std::string>();
  std::vector<std::string> names = node_.leadership.addresses();
  for (const std::string& name : node_.config.coordinators)
    if (std::ranges::count(names, name) == 0) names.push_back(name);
  run_on_pool(
      node_.loop, alive_,
      [names = std::move(names), v6 = node_.facts.listen.v6, problem] {
        return resolve_coordinators(names, v6, *problem);
      },
      [this, problem, found = std::move(found)](const std::vector<Endpoint>& endpoints) mutable {
        if (!problem->empty())
          node_.log.debug("Access", "cannot resolve the address of a coordinator: {}", *problem);
        std::vector<ServerAddress> addresses;
        addresses.reserve(endpoints.size());
        for (const Endpoint& endpoint : endpoints)
          addresses.push_back(tls_->address_of(endpoint, {}, "coordinator"));
        found(std::move(addresses));
      });
}

}  // namespace p2p

// The inventory of machines in network mode, and how it completes what gossip knows.
#include "node/impl/parts.hpp"
#include "state/machine_traits.hpp"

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

}  // namespace

Result<void> P2PAdminSystem::Parts::open_inventory(const Config& config, const std::string& cluster_id) {
  const bool is_coordinator = config.role == "coordinator";
  inventory.emplace(InventorySync::Parts{
      .state = *state,
      .clock = clock,
      .log = log,
      .file = (is_coordinator ? "" : node_folder(listen.port) + '/') + "inventory.json",
      .cluster_id = cluster_id,
      .node_id = settled_id.id,
      .hostname = host_name(),
      .is_coordinator = is_coordinator,
      .gossip_view = [this] { return cluster->view(); },
      .services_of =
          [this](const ClusterMember& member) { return all_service_names(member, *cluster->catalogue()); },
      .send =
          [this](PeerHttpRequest request, PeerHttpClient::Done done) {
            cluster->peer_client().send(std::move(request), std::move(done));
          },
      .announce = [this] { cluster->send_event(std::string(InventorySync::changed_event), {}); },
      .forget_member =
          [this](const std::string& name) { cluster->forget(name, [](const Result<void>&) {}); }});
  return inventory->load();
}

/// The members, and the machines of the inventory that gossip does not know.
ClusterViewPtr P2PAdminSystem::Parts::fleet() const {
  return inventory ? inventory->view() : cluster->view();
}

void P2PAdminSystem::Parts::update_inventory(const std::vector<gossip::MemberEvent>& events) {
  if (!inventory) return;
  inventory->cluster_changed(std::ranges::any_of(events, [](const gossip::MemberEvent& event) {
    return event.kind == gossip::MemberEventKind::user_event && event.name == InventorySync::changed_event;
  }));
}

std::optional<ClusterMember> P2PAdminSystem::Parts::unlisted_machine(const std::string& id) const {
  const Machine* const machine = inventory ? inventory->inventory().find(id) : nullptr;
  if (machine == nullptr || machine->is_dropped()) return std::nullopt;
  ClusterMember member;
  member.id = id;
  member.endpoint = machine->endpoint;
  member.status = MemberStatus::dead;
  member.status_since = member.last_seen = clock.now();
  return member;
}

/// Gossip refuses to forget a live member.
void P2PAdminSystem::Parts::forget_machine(std::string id, NodeCommands::Forgotten done) {
  const ClusterViewPtr view = cluster->view();
  const ClusterMember* const member = view->find(id);
  const Machine* const machine = inventory ? inventory->inventory().find(id) : nullptr;
  if (machine != nullptr && !machine->is_dropped() && (member == nullptr || !member->is_living())) {
    if (!enrolment) return done(fail(access_control->only_coordinator()));
    if (auto dropped = inventory->drop(id, Machine::State::forgotten); !dropped)
      return done(fail(dropped.error().code(), dropped.error().message() + "; " + id + " was not forgotten"));
  }
  if (member == nullptr) return done({});
  cluster->forget(std::move(id), std::move(done));
}

}  // namespace p2p

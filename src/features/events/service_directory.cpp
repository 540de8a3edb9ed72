#include "events/service_directory.hpp"

#include <algorithm>

#include "base/json/json.hpp"
#include "events/cluster_files.hpp"
#include "feature/machine_inventory.hpp"
#include "feature/placements.hpp"
#include "framework/event_handlers.hpp"
#include "framework/service_registry.hpp"
#include "hosting/services_folder.hpp"
#include "model/previous_release.hpp"

namespace p2p {
namespace {

constexpr json::Limits known_services_limits{.values = 500'000};
constexpr PeerRoute idle_services_route{.verb = "GET",
                                        .pattern = "/peer/idle-services",
                                        .max_response = StateDir::max_file_bytes,
                                        .response_limits = known_services_limits};
/// They share the index of the catalogue, which has 1 MiB.
constexpr std::size_t max_idle_bytes = 128UZ * 1024;
/// A folder that changes during the first scan is registered later.
constexpr std::chrono::seconds first_scan_margin{5};
constexpr std::chrono::seconds inquiry_pause{10};
constexpr std::chrono::minutes longest_inheriting{5};

/// Every release writes these after its start, and none before the features are installed.
bool has_run_before(const NodeContext& node) {
  return std::ranges::any_of(std::array{"audit.jsonl", "peers.json"}, [&](const char* name) {
    std::error_code error;
    const std::uintmax_t size = std::filesystem::file_size(node.state.path() / node.home / name, error);
    return !error && size > 0;
  });
}

ServiceSighting sighting_of_running(const ServiceSlot& slot) {
  std::vector<std::string> names;
  for (const Value events = subscriptions_of(&slot); const auto& [event, method] : events.as_object())
    names.push_back(event);
  return {.name = slot.service, .folder = slot.folder, .events = std::move(names), .is_running = true};
}

}  // namespace

ServiceDirectory::ServiceDirectory(EventsContext& node, std::function<void()> announce)
    : node_(node),
      announce_(std::move(announce)),
      path_(node.home + '/' + known_services_file.file_name()),
      idle_subscriptions_(node.loop, node.config.services_dir, [this] { update(); }) {
  load();
  node.peers.handle(idle_services_route, [this](const PeerCall&, NodeDone reply) {
    Value rows = Value::array();
    for (const auto& [name, service] : current().all())
      if (!service.is_running) rows.push_back(to_stored(service));
    reply(Value{{"services", std::move(rows)}});
  });
}

void ServiceDirectory::load() {
  const Result<Secret> text = node_.state.read(path_);
  if (!text && text.error().code() == Errc::not_found) {
    if (has_run_before(node_)) inherits_until_ = node_.clock.now() + longest_inheriting;
    return;
  }
  const Result<Value> stored = text ? json::parse(text->reveal(), known_services_limits) : fail(text.error());
  if (stored) return known_.adopt(read_known_services((*stored)["services"]));
  node_.log.warn("Cluster",
                 "{}: it is unreadable, so the services are learned from the other nodes again: {}", path_,
                 stored.error().message());
}

void ServiceDirectory::save() {
  if (!std::exchange(is_unsaved_, false)) return;
  Value rows = Value::array();
  for (const auto& [name, service] : known_.all()) rows.push_back(to_stored(service));
  writes_.replace(
      [&state = node_.state, path = path_, text = json::dump(Value{{"services", std::move(rows)}})] {
        return state.write(path, text);
      },
      [this](const Result<void>& written) {
        if (written) return;
        is_unsaved_ = true;
        node_.log.warn("Cluster", "{}: the subscribers of events could not be saved: {}", path_,
                       written.error().message());
      });
}

void ServiceDirectory::tick() {
  if (node_.is_stopping) return;
  if (folders_known_at_ == Instant::max() && node_.services_folder.first_scan_done())
    folders_known_at_ = node_.clock.now() + first_scan_margin;
  // Neither a removed deployment nor a forgotten machine changes a catalogue.
  const auto is_idle = [](const auto& each) { return !each.second.is_running; };
  if (idle_.size() > 0 || std::ranges::any_of(known_.all(), is_idle)) catalogue_ = nullptr;
  (void)current();
  ask_another_node();
  if (!is_informed()) calm_ticks_ = is_calm() ? calm_ticks_ + 1 : 0;
  save();
}

bool ServiceDirectory::is_calm() const {
  const Instant now = node_.clock.now();
  return node_.services_folder.first_scan_done() && node_.services.is_settled() &&
         inquiry_ != Inquiry::running && !idle_subscriptions_.is_reading() &&
         catalogue_->awaited.reason("_node", now).empty();  // no service has this name
}

const KnownServices& ServiceDirectory::current() {
  if (catalogue_ != node_.view.catalogue() ||
      registry_version_ != node_.services.home_runner().snapshot().version)
    update();
  return known_;
}

void ServiceDirectory::update() {
  catalogue_ = node_.view.catalogue();
  registry_version_ = node_.services.home_runner().snapshot().version;
  announced_.update(catalogue_);
  const std::vector<ServiceSighting> own = own_sightings();
  std::vector<ServiceSighting> all = announced_.sightings();
  all.insert(all.end(), own.begin(), own.end());
  const ClusterViewPtr machines = node_.peers.machines();
  const KnownServices::Surroundings around{
      .self = node_.facts.node_id,
      .may_have = [&](const KnownService& service,
                      const std::string& machine) { return may_have(service, machine, *machines); },
      .deployment = std::bind_front(&ServiceDirectory::deployment_of, this),
      .is_inheriting = !is_informed() && node_.clock.now() < inherits_until_};
  const bool was_full = known_.is_full();
  if (known_.update(all, around)) is_unsaved_ = true;
  if (known_.is_full() && !was_full)
    node_.log.warn(
        "Cluster",
        "events: the cluster has over {} services or {} subscriptions, so some subscribers are not "
        "reported when they are down",
        KnownServices::max_services, KnownServices::max_events);
  note_idle_services(own);
}

/// A service that starts for the first time is none of them: it has not subscribed yet.
std::vector<ServiceSighting> ServiceDirectory::own_sightings() {
  std::vector<ServiceSighting> own;
  std::set<std::string> idle_folders;
  const std::string& self = node_.facts.node_id;
  for (const auto& [name, entry] : node_.services.home_runner().snapshot().services) {
    const ServiceSlot* const slot = node_.services.find(name);
    if (slot == nullptr) continue;
    if (entry->offered_generation() != nullptr) {
      ServiceSighting& seen = own.emplace_back(sighting_of_running(*slot));
      seen.machines = {self};
      seen.package = announced_.own_package(name);
      continue;
    }
    const bool is_known = known_.find(name) != nullptr || known_.renamed_in(slot->folder) != nullptr;
    if (slot->order == ServiceSlot::Order::remove || !slot->refused_name.empty() ||
        (slot->status == ServiceStatus::starting && !is_known))
      continue;
    idle_folders.insert(slot->folder);
    own.push_back({.name = name,
                   .folder = slot->folder,
                   .events = idle_subscriptions_.of(slot->folder),
                   .machines = {self}});
  }
  if (!node_.is_stopping) idle_subscriptions_.follow(idle_folders);
  return own;
}

bool ServiceDirectory::may_have(const KnownService& service, const std::string& machine,
                                const ClusterView& machines) const {
  const Instant now = node_.clock.now();
  if (machine == node_.facts.node_id) return node_.is_stopping || now < folders_known_at_;
  if (const CatalogueView::Node* const node = catalogue_->node(machine)) {
    const CatalogueDocumentPtr& document = node->document;
    return document == nullptr || !document->is_complete || lists_as_running(*document, service.name) ||
           lists_as_not_running(*document, service.name) || lists_as_not_running(*document, service.folder);
  }
  if (const ClusterMember* const member = machines.find(machine)) return member->in_inventory();
  return !node_.inventory->has_all_machines() || !catalogue_->awaited.reason_for_node(now).empty();
}

KnownServices::Deployment ServiceDirectory::deployment_of(const std::string& folder) const {
  const Placements::Choice choice = node_.placements->choice(folder);
  if (choice == Placements::Choice::never_deployed) return KnownServices::Deployment::none;
  return choice == Placements::Choice::removed ? KnownServices::Deployment::removed
                                               : KnownServices::Deployment::exists;
}

/// Also names the remembered services whose folders have not been scanned yet, or the others would forget them.
void ServiceDirectory::note_idle_services(const std::vector<ServiceSighting>& own) {
  std::map<std::string_view, const ServiceSighting*> by_folder;
  for (const ServiceSighting& seen : own) by_folder[seen.folder] = &seen;
  Value idle = Value::array();
  std::size_t bytes = 0;
  for (const auto& [name, service] : known_.all()) {
    if (!std::ranges::binary_search(service.machines, node_.facts.node_id)) continue;
    const auto seen = by_folder.find(service.folder);
    if (seen != by_folder.end() && seen->second->is_running) continue;
    Value row = to_stored(ServiceSighting{.name = name,
                                          .folder = service.folder,
                                          .events = idle_subscriptions_.of(service.folder),
                                          .is_inherited = service.is_inherited});
    bytes += json::dump(row).size();
    if (bytes <= max_idle_bytes) idle.push_back(std::move(row));
  }
  if (idle == idle_) return;
  idle_ = std::move(idle);
  announce_();
}

Value ServiceDirectory::idle_services() {
  (void)current();
  return idle_;
}

bool ServiceDirectory::are_machines_off(const KnownService& service) const {
  const CatalogueViewPtr catalogue = node_.view.catalogue();
  return std::ranges::none_of(service.machines, [&](const std::string& id) {
    return id == node_.facts.node_id || catalogue->node(id) != nullptr;
  });
}

/// A coordinator if there is one, because it has been there longest.
void ServiceDirectory::ask_another_node() {
  if (inquiry_ != Inquiry::due || node_.clock.now() < next_inquiry_) return;
  const ClusterViewPtr view = node_.peers.members();
  const ClusterMember* chosen = nullptr;
  for (const ClusterMember& member : view->members())
    if (!member.is_self && member.status == MemberStatus::alive && !is_previous_release(member.level()) &&
        (chosen == nullptr || member.role() == "coordinator"))
      chosen = &member;
  if (chosen == nullptr) return;
  inquiry_ = Inquiry::running;
  node_.peers.request(idle_services_route, {.node = chosen->id}, [this](const Result<Value>& response) {
    inquiry_ = response ? Inquiry::answered : Inquiry::due;
    next_inquiry_ = node_.clock.now() + inquiry_pause;
    if (!response || node_.is_stopping) return;
    std::vector<KnownService> services = read_known_services((*response)["services"]);
    for (KnownService& service : services) service.handled.clear();  // each node has its own
    known_.adopt(std::move(services));
    is_unsaved_ = true;
    update();
  });
}

}  // namespace p2p

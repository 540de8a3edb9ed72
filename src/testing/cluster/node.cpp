#include "testing/cluster/node.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "audit/audit_store.hpp"
#include "testing/cluster/cluster.hpp"

namespace p2p::sim {
namespace {

constexpr std::string_view roster_document = "access";

class HistoryLog final : public Log {
 public:
  HistoryLog(History& history, const Machine& machine)
      : Log(LogLevel::info), history_(history), machine_(machine) {}

  /// The name of the disk's folder differs between two runs of a seed.
  void write_line(LogLevel /*level*/, std::string_view logger, std::string_view message,
                  const LogField* /*fields*/, std::size_t /*count*/) override {
    std::string text(message);
    const std::string& folder = machine_.disk.path().native();
    for (auto at = text.find(folder); at != std::string::npos; at = text.find(folder))
      text.erase(at, folder.size());
    history_.note(fmt::format("{} | {} | {}", machine_.id, logger, text));
  }

 private:
  History& history_;
  const Machine& machine_;
};

class NoAuditStore final : public AuditStore {
 public:
  [[nodiscard]] Result<void> append(std::string_view /*bytes*/) override { return {}; }
  [[nodiscard]] Result<void> sync() override { return {}; }
  [[nodiscard]] Result<void> truncate(std::uint64_t /*size*/) override { return {}; }
  [[nodiscard]] Result<void> rotate(std::string_view /*date*/) override { return {}; }
  [[nodiscard]] Result<bool> reopen_if_moved() override { return false; }
  [[nodiscard]] std::uint64_t size() const override { return 0; }
};

NodeFacts facts_of(const Machine& machine, const Clock& clock) {
  return {.node_id = machine.id,
          .role = machine.is_coordinator ? "coordinator" : "worker",
          .cluster_id = std::string(simulated_cluster_id),
          .version = "simulated",
          .listen = {},
          .started_wall = clock.wall(),
          .started = clock.now(),
          .hostname = machine.id,
          .instance = fmt::format("{}-{}", machine.starts, machine.id)};
}

Peers::Network network_of(Node& node) {
  return {.members = [&node] { return node.gossip.members(); },
          .send = [&node](PeerHttpRequest request,
                          Peers::TextDone done) { node.requests.send(std::move(request), std::move(done)); },
          .set_tag = [&node](std::string_view key,
                             std::string value) { node.gossip.set_tag(key, std::move(value)); },
          .send_event = [&node](const std::string& name) { node.gossip.send_event(name); },
          .rpc = &node.rpc};
}

}  // namespace

Machine::Machine(std::string name, bool can_coordinate)
    : id(std::move(name)), is_coordinator(can_coordinate) {}

Machine::~Machine() = default;

bool Machine::responds() const { return node != nullptr && !node->loop.is_frozen(); }

Node::Node(Cluster& its_cluster, Machine& its_machine)
    : cluster(its_cluster),
      machine(its_machine),
      loop(cluster.history.clock, cluster.dice),
      log_(std::make_unique<HistoryLog>(cluster.history, machine)),
      state_(StateDir::open(machine.state_path()).value()),
      facts_(facts_of(machine, loop.clock())),
      peers_(loop, machine.id, network_of(*this)),
      audit_log_(std::make_unique<AuditLog>(AuditSettings{.node = machine.id},
                                            std::make_unique<NoAuditStore>(), AuditStart(), loop,
                                            loop.clock(), *log_)),
      audit_(machine.id),
      context{loop,         loop.clock(), cluster.dice, *log_,  facts_, state_,
              "nodes/8001", peers_,       leadership_,  audit_, api_,   is_stopping_} {
  audit_log_->stop();
  audit_.open(*audit_log_, {}, loop);
  peers_.use_inventory([this] { return gossip.machines(); });
  leadership_.use_signer({&cluster.ca().certificate(), machine.is_coordinator ? &cluster.ca() : nullptr});
  if (machine.is_coordinator) open_shared_store();
  use_roster();
}

Node::~Node() {
  while (!kept_.empty()) kept_.pop_back();
  etcd_.reset();
  requests.drop_all();
  loop.drop_jobs();
}

void Node::add(std::unique_ptr<Feature> feature) {
  features_.push_back(feature.get());
  kept_.push_back(std::move(feature));
}

std::vector<FeatureProblem> Node::problems() const {
  std::vector<FeatureProblem> all;
  for (const Feature* feature : features_) append_problems(all, feature->problems());
  return all;
}

// ---------------------------------------------------------------- running

void Node::start() {
  loop.post([this] { tick(); });
  gossip.start();
}

void Node::tick() {
  for (Feature* feature : features_) feature->tick();
  loop.post_after(std::chrono::seconds(1), [this] { tick(); });
}

void Node::cluster_changed(std::span<const std::string> events) {
  const std::vector<std::string_view> names(events.begin(), events.end());
  const ClusterViewPtr view = gossip.members();
  requests.cluster_changed(*view);
  for (Feature* feature : features_) feature->cluster_changed(view, names);
}

void Node::stop(Job done) {
  is_stopping_ = true;
  if (etcd_) etcd_->begin_stop();
  for (Feature* feature : features_) feature->begin_stop();
  stop_services([this, done = std::move(done)]() mutable { finish_from(0, std::move(done)); });
}

void Node::finish_from(std::size_t index, Job done) {
  if (index < features_.size())
    features_[index]->finish(
        [this, index, done = std::move(done)]() mutable { finish_from(index + 1, std::move(done)); });
  else if (etcd_)
    etcd_->finish(std::move(done));
  else
    done();
}

// ---------------------------------------------------------------- the roster, as the feature `access` keeps it

void Node::open_shared_store() {
  EtcdStore& store = etcd_.emplace(EtcdStore::Parts{
      .loop = loop,
      .log = *log_,
      .peers = peers_,
      .host = cluster.etcd.make_host(machine.id, loop),
      .random = cluster.dice,
      .activate = [this] { return commit_roster([](Roster& roster) { roster.is_group_active = true; }); },
      .took_over = [this] { return begin_writing(); },
      .stepped_down = [this] { use_roster(); }});
  store.add(std::string(roster_document), {.read = [this] { return machine.roster.text(); },
                                           .apply =
                                               [this](std::string_view text) {
                                                 adopt_roster(Roster::parse(text));
                                                 return Result<void>();
                                               }});
  store.permits_databases = [this](const std::string& id) { return cluster.permits_databases(id); };
  leadership_.use_store(store);
}

Result<void> Node::begin_writing() {
  if (machine.roster.coordinators.front() == machine.id) return {};
  Result<void> committed = commit_roster([this](Roster& roster) {
    std::erase(roster.coordinators, machine.id);
    roster.coordinators.insert(roster.coordinators.begin(), machine.id);
  });
  if (committed) cluster.history.count("another coordinator was elected");
  return committed;
}

Result<void> Node::commit_roster(const RosterEdit& edit) {
  if (auto allowed = leadership_.check_may_write(); !allowed) return allowed;
  Roster next = machine.roster;
  edit(next);
  next.version = cluster.next_roster_version();
  if (auto committed = leadership_.store().commit(roster_document, next.text()); !committed) return committed;
  adopt_roster(next);
  return {};
}

void Node::adopt_roster(const Roster& roster) {
  if (roster.version <= machine.roster.version) return;
  machine.roster = roster;
  use_roster();
}

void Node::use_roster() {
  const Roster roster = machine.roster;
  const bool is_in_group = roster.group != 0 && std::ranges::count(roster.coordinators, machine.id) > 0;
  if (etcd_)
    etcd_->use_group(
        is_in_group ? StoreGroup{std::to_string(roster.group), roster.is_group_active, roster.coordinators}
                    : StoreGroup());
  leadership_.use_coordinators(roster.coordinators, roster.coordinators);
}

}  // namespace p2p::sim

#include "tests/simulation/store/clients.hpp"

#include <fmt/format.h>

#include "feature/placements.hpp"
#include "service_store/service_store_feature.hpp"

namespace p2p::sim {

using namespace std::chrono_literals;

namespace {

/// Every service is deployed to every machine.
class DeployedEverywhere final : public Placements, public StoreProblems {
 public:
  DeployedEverywhere() {
    placements.connect(*this);
    store_problems.connect(*this);
  }

  [[nodiscard]] std::optional<std::uint64_t> epoch(std::string_view, std::string_view) const override {
    return 0;
  }
  [[nodiscard]] Choice choice(std::string_view) override { return Choice::assigned; }
  [[nodiscard]] bool has_installed(const std::string&) const override { return true; }
  [[nodiscard]] bool has_number(std::string_view) const override { return false; }
  [[nodiscard]] std::function<bool(const std::string&)> placed_so_far() const override {
    return [](const std::string&) { return true; };
  }
  [[nodiscard]] Failover failover(std::string_view) const override { return {}; }
  [[nodiscard]] bool is_rolling(std::string_view) const override { return false; }
  [[nodiscard]] bool has_missed_data(std::string_view, std::string_view) const override { return false; }
  [[nodiscard]] std::map<std::string, bool> exclusive_services() const override { return {}; }
  [[nodiscard]] std::vector<Program> programs() const override { return {}; }
  [[nodiscard]] bool may_be_stopping(std::string_view, std::string_view) const override { return false; }
  void on_change(const std::function<void()>&) override {}
  void set_store_problem(const std::string&, const std::string&) override {}
  void note_epoch_use(const std::string&) override {}

  Provided<Placements> placements;
  Provided<StoreProblems> store_problems;
};

Content content_in(const Value& response) {
  return response["value"].is_null() ? Content() : response["value"].as_int();
}

/// The writer's process and its standby. Empty unless a running writer has one, and does not report that it lacks writes.
std::pair<std::string, std::string> writer_and_standby(const Cluster& cluster) {
  const Machine* const writer = cluster.writer();
  if (writer == nullptr || writer->roster.coordinators.size() != 2 ||
      writer->node->context.leadership.store().is_shared())
    return {};
  for (const FeatureProblem& problem : writer->node->problems())
    if (problem.reason.contains("lacks confirmed writes")) return {};
  return {writer->node->context.facts.instance, writer->roster.coordinators.back()};
}

}  // namespace

/// Keeps other requests away from its key. If it is destroyed without a response, its node has ended.
class Clients::OpenRequest {
 public:
  OpenRequest(Clients& clients, const Cluster& cluster, std::string machine, StoreKey key,
              std::optional<Ledger::Write> write)
      : clients_(clients),
        cluster_(cluster),
        machine_(std::move(machine)),
        key_(std::move(key)),
        write_(write) {
    clients_.busy_keys_.insert(key_);
    if (write_) coordinators_ = writer_and_standby(cluster);
  }
  OpenRequest(const OpenRequest&) = delete;
  OpenRequest& operator=(const OpenRequest&) = delete;
  ~OpenRequest() {
    if (has_ended_) return;
    clients_.busy_keys_.erase(key_);
    if (write_) clients_.ledger_.doubt(key_, *write_);
  }

  void end(const Result<Value>& response) {
    has_ended_ = true;
    clients_.busy_keys_.erase(key_);
    if (write_)
      end_write(*write_, response);
    else if (response)
      clients_.ledger_.check_read(key_, content_in(*response));
  }

 private:
  void end_write(Ledger::Write write, const Result<Value>& response) const {
    std::string outcome = "was refused";
    if (response) {
      outcome = "was confirmed";
      if (writer_and_standby(cluster_) == coordinators_) write.standby = coordinators_.second;
      clients_.ledger_.confirm(key_, write);
    } else if (is_outcome_unknown(response.error())) {
      outcome = "had an unknown outcome";
      clients_.ledger_.doubt(key_, write);
    }
    clients_.history_.count("a write " + outcome);
    clients_.history_.note(
        fmt::format("{}: {} = {} {}", machine_, key_.text(), text_of(write.content), outcome));
  }

  Clients& clients_;
  const Cluster& cluster_;
  const std::string machine_;
  const StoreKey key_;
  const std::optional<Ledger::Write> write_;
  std::pair<std::string, std::string> coordinators_;  // when the write was sent
  bool has_ended_ = false;
};

std::vector<StoreKey> Clients::all_keys() {
  std::vector<StoreKey> keys;
  for (const char* store : {"mail", "shop"})
    for (const char* name : {"a", "b", "c", "d", "e", "f"}) keys.push_back({store, name});
  return keys;
}

void Clients::install(Node& node) {
  auto& deployed = node.keep<DeployedEverywhere>();
  auto& methods = node.keep<NodeMethods>();
  auto& context = node.keep<ServiceStoreContext>(ServiceStoreContext{
      node.context, [](std::string_view service) { return std::optional<std::string>(service); },
      [](std::string_view) { return true; }, deployed.placements, deployed.store_problems});
  Providing<StoreRecovery> installed =
      install_service_store(context, methods, node.loop.make_work_queue()).value();
  recoveries_[node.machine.id] = &installed.provided;
  node.add(std::move(installed.feature));
  methods_[node.machine.id] = &methods;
}

void Clients::call(const Machine& machine, const std::string& method, const StoreKey& key, Value params,
                   NodeMethods::Reply reply) {
  NodeMethods::Call asked{.service = key.store,
                          .identity = nullptr,
                          .params = std::move(params.set("key", key.name)),
                          .options = {}};
  (*methods_.at(machine.id)->find(method))(std::move(asked), std::move(reply));
}

void Clients::start(Cluster& cluster) {
  cluster.world.post_after(cluster.dice.between(1ms, 1s), [this, &cluster] {
    if (is_active) send_one(cluster);
    start(cluster);
  });
}

/// The store `mail` is written rarely, so that a backup often has its last write.
void Clients::send_one(Cluster& cluster) {
  Dice& dice = cluster.dice;
  const Machine& machine = *dice.pick(cluster.members());
  const StoreKey key{dice.one_in(5) ? "mail" : "shop", dice.pick(all_keys()).name};
  if (!machine.responds() || busy_keys_.contains(key)) return;

  std::string method = "store_get";
  Value params = Value::object();
  std::optional<Ledger::Write> write;
  if (dice.one_in(2)) {
    method = "store_put";
    const std::int64_t number = ledger_.next_number();
    write = {number, history_.clock.now()};
    params.set("value", number);
  } else if (dice.one_in(2)) {
    method = "store_delete";
    write = {std::nullopt, history_.clock.now()};
  }
  call(machine, method, key, std::move(params),
       [request = std::make_unique<OpenRequest>(*this, cluster, machine.id, key, write)](
           const Result<Value>& response) { request->end(response); });
}

std::optional<SavedStores> Clients::read_all(Cluster& cluster, const Machine& machine) {
  const auto responses = std::make_shared<std::map<StoreKey, Result<Value>>>();
  const std::vector<StoreKey> keys = all_keys();
  for (const StoreKey& key : keys)
    call(machine, "store_get", key, Value::object(),
         [responses, key](Result<Value> response) { responses->emplace(key, std::move(response)); });
  if (!cluster.advance_until([&] { return responses->size() == keys.size(); }, 1min)) return std::nullopt;

  SavedStores stores;
  for (const auto& [key, response] : *responses) {
    if (!response) {
      history_.note(machine.id + " cannot read " + key.text() + ": " + response.error().message());
      return std::nullopt;
    }
    if (const Content content = content_in(*response)) stores[key] = *content;
  }
  return stores;
}

}  // namespace p2p::sim

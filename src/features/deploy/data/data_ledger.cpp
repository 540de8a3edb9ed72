#include "deploy/data/data_ledger.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace p2p {
namespace {

constexpr PeerRoute data_news_route{.verb = "POST", .pattern = "/peer/deployments/data"};
constexpr std::array<std::string_view, 4> data_news_names{"found", "lost", "emptied", "restored"};
constexpr std::chrono::seconds until_news_is_repeated{5};
/// The news of all nodes within this time causes one write of the table.
constexpr std::chrono::seconds between_data_writes{2};

/// In local mode, the choice is that of Leadership::is_leader.
const ClusterMember* keeper_of_table(const Leadership& leadership, const ClusterView& view) {
  const ClusterMember* const coordinator = leadership.coordinator_in(view);
  if (coordinator != nullptr || leadership.is_networked()) return coordinator;
  const auto first = std::ranges::find_if(view.members(), &ClusterMember::is_living);
  return first == view.members().end() ? nullptr : &*first;
}

}  // namespace

DataLedger::DataLedger(DeployContext& node, DeploymentStore& table, const DataWatch& watch,
                       const ServiceKeeper& keeper, const KnownLosses& losses)
    : node_(node), table_(table), watch_(watch), keeper_(keeper), losses_(losses) {
  node.peers.handle(data_news_route, [this](const PeerCall& call, NodeDone reply) { reply(receive(call)); });
}

void DataLedger::tick() {
  if (!node_.leadership.is_leader()) {
    received_.clear();
    return tell_writer();
  }
  if (News own = own_news(); !own.empty()) received_[node_.facts.node_id] = std::move(own);
  record();
}

DataLedger::News DataLedger::own_news() const {
  const ClusterViewPtr view = node_.peers.members();
  const ClusterMember* const self = view->find(node_.facts.node_id);
  if (self == nullptr || table_.snapshot().deployments.empty()) return {};
  const NodeRow row = node_.view.row_of(*self);
  News all;
  for (const Deployment& deployment : table_.snapshot().deployments) {
    DataSight sight = watch_.sight(deployment.service);
    sight.is_being_removed = keeper_.is_removing(deployment.service);
    sight.is_restored = losses_.is_restored(deployment.service);
    if (const std::optional<DataNews> news = data_news(deployment, row, sight))
      all[deployment.service] = *news;
  }
  return all;
}

bool DataLedger::has_unrecorded_loss(const std::string& service) const {
  const News all = own_news();
  const auto found = all.find(service);
  return found != all.end() && found->second == DataNews::lost;
}

void DataLedger::tell_writer() {
  News news = own_news();
  const Instant now = node_.clock.now();
  if (news.empty() || (news == told_ && now - told_at_ < until_news_is_repeated)) return;
  const ClusterViewPtr view = node_.peers.members();
  const ClusterMember* const writer = keeper_of_table(node_.leadership, *view);
  if (writer == nullptr || writer->is_self) return;
  Value services = Value::object();
  for (const auto& [service, what] : news)
    services.set(service, data_news_names.at(static_cast<std::size_t>(what)));
  told_ = std::move(news);
  told_at_ = now;
  // The table shows whether it has arrived.
  node_.peers.request(data_news_route, {.node = writer->id, .body = Value{{"services", std::move(services)}}},
                      [](const Result<Value>&) {});
}

Result<Value> DataLedger::receive(const PeerCall& call) {
  const Value& services = call.body["services"];
  if (!services.is_object()) return fail(Errc::invalid_request, "services: expected an object");
  if (!node_.leadership.is_leader()) return Value::object();
  News& news = received_[call.from.subject];
  for (const auto& [service, what] : services.as_object()) {
    if (!what.is_string() || table_.snapshot().find(service) == nullptr) continue;
    const auto* const name = std::ranges::find(data_news_names, std::string_view(what.as_string()));
    if (name != data_news_names.end()) news[service] = static_cast<DataNews>(name - data_news_names.begin());
  }
  record();
  return Value::object();
}

void DataLedger::record() {
  const Instant now = node_.clock.now();
  if (received_.empty() || table_.writes().is_busy() || now - recorded_at_ < between_data_writes) return;
  const ClusterViewPtr view = node_.peers.members();
  std::vector<std::pair<NodeRow, News>> all;
  for (auto& [id, news] : std::exchange(received_, {}))
    if (const ClusterMember* const member = view->find(id))
      all.emplace_back(node_.view.row_of(*member), std::move(news));
  const auto apply = [all = std::move(all)](DeploymentTable& table) {
    bool has_changed = false;
    for (const auto& [row, news] : all)
      for (const auto& [service, what] : news)
        if (Deployment* const deployment = table.find(service))
          has_changed = record_data_news(*deployment, row, what) || has_changed;
    return has_changed;
  };
  if (DeploymentTable trial = table_.snapshot(); !apply(trial)) return;
  recorded_at_ = now;
  table_.save([apply](DeploymentTable& table) {
    apply(table);
    return Result<void>();
  });
}

}  // namespace p2p

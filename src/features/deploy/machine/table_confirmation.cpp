#include "deploy/machine/table_confirmation.hpp"

#include <string>
#include <utility>
#include <vector>

namespace p2p {
namespace {

constexpr PeerRoute table_version_route{
    .verb = "POST", .pattern = "/peer/deployments/version", .timeout = std::chrono::seconds(3)};

}  // namespace

TableConfirmation::TableConfirmation(DeployContext& node, DeploymentStore& table)
    : node_(node), table_(table) {
  node.peers.handle(table_version_route,
                    [this](const PeerCall&, NodeDone reply) { tell_version(std::move(reply)); });
}

bool TableConfirmation::is_confirmed() const {
  return confirmed_version_ && table_.snapshot().version >= *confirmed_version_;
}

/// Asks the coordinators in turn, since this node may be cut off from the writer.
void TableConfirmation::ask() {
  if (is_confirmed() || is_asking_) return;
  const ClusterViewPtr view = node_.peers.members();
  std::vector<std::string> coordinators;
  for (const ClusterMember& member : view->members())
    if (member.role() == "coordinator" && member.is_living()) coordinators.push_back(member.id);
  if (node_.leadership.check_may_write()) coordinators = {node_.facts.node_id};
  if (coordinators.empty()) return;
  const std::string asked = coordinators[requests_++ % coordinators.size()];
  is_asking_ = true;
  auto take = [this, alive = std::weak_ptr(alive_), asked](const Result<Value>& response) {
    if (alive.expired()) return;
    is_asking_ = false;
    if (!response || (*response)["version"].kind() != Value::Kind::integer) return;
    confirmed_version_ = static_cast<std::uint64_t>((*response)["version"].as_int());
    table_.catch_up(asked, *confirmed_version_);
  };
  if (asked == node_.facts.node_id) return tell_version(std::move(take));
  node_.peers.request(table_version_route, {.node = asked, .body = Value::object()}, std::move(take));
}

void TableConfirmation::tell_version(NodeDone done) {
  const bool is_writer = node_.leadership.check_may_write().has_value();
  if (!is_writer && !node_.leadership.store().has_majority())
    return done(fail(node_.leadership.not_leader()));
  node_.leadership.store().catch_up(
      [this, alive = std::weak_ptr(alive_), done = std::move(done)](bool is_current) mutable {
        if (alive.expired()) return;
        if (!is_current) return done(fail(Errc::unavailable, "no majority of the coordinators responds"));
        table_.refresh();
        done(Value{{"version", table_.snapshot().version}});
      });
}

}  // namespace p2p

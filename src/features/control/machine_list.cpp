#include "control/machine_list.hpp"

#include <algorithm>

namespace p2p {

MachineList::MachineList(ControlContext& node, NodeMethods& methods) : node_(node) {
  methods.add("nodes", std::bind_front(&MachineList::serve, this));
}

void MachineList::serve(const NodeMethods::Call& call, NodeMethods::Reply reply) {
  if (call.params.size() > 0) return reply(fail(Errc::invalid_params, "nodes: expected no parameters"));
  constexpr std::chrono::nanoseconds longest_wait = std::chrono::seconds(10);
  const std::chrono::nanoseconds before_timeout(call.options.timeout_ns / 4 * 3);
  reply_when_known(node_.clock.now() + std::min(longest_wait, before_timeout), std::move(reply));
}

void MachineList::reply_when_known(Instant deadline, NodeMethods::Reply reply) {
  if (node_.inventory->has_all_machines() && knows_statuses()) return reply(rows());
  const Instant next = node_.clock.now() + std::chrono::milliseconds(50);
  if (next >= deadline || node_.is_stopping)
    return reply(fail(Errc::unavailable,
                      "nodes: this node has not caught up with the cluster since its start, so the list "
                      "could be incomplete; try again, and check that a coordinator is running"));
  node_.loop.post_at(
      next, [this, deadline, to = std::move(reply)]() mutable { reply_when_known(deadline, std::move(to)); });
}

/// A node that has just started would take the other machines for dead.
bool MachineList::knows_statuses() const {
  constexpr std::chrono::seconds time_to_meet_others{8};
  if (node_.peers.members()->members().empty()) return false;
  if (node_.clock.now() - started_ >= time_to_meet_others) return true;
  const ClusterViewPtr view = node_.peers.machines();
  return !view->is_joining && std::ranges::none_of(view->members(), &ClusterMember::is_missing);
}

Value MachineList::rows() const {
  NodeRows machines = node_.view.known_nodes();
  std::ranges::sort(machines, {}, &NodeRow::id);
  Value list = Value::array();
  for (const NodeRow& machine : machines) {
    Value labels = Value::object();
    for (const auto& [key, value] : machine.labels) labels.set(key, value);
    list.push_back(Value{{"id", machine.id},
                         {"address", machine.address},
                         {"role", machine.role},
                         {"status", machine.status},
                         {"labels", std::move(labels)}});
  }
  return list;
}

}  // namespace p2p

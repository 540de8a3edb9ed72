#include "control/control.hpp"

#include "control/machine_list.hpp"
#include "control/own_copies.hpp"
#include "control/own_processes.hpp"
#include "control/raised_problems.hpp"
#include "control/superseded_report.hpp"
#include "feature/node_drain.hpp"

namespace p2p {
namespace {

NodeDetail row_with_moves(const ControlContext& node) {
  using enum LeavingCopy::State;
  NodeDetail detail{.row = node.view.self()};
  for (const NodeDrain::Move& move : node.drain->moves())
    detail.copies.push_back(
        {.service = move.service,
         .state = move.is_moving          ? moving
                  : move.obstacle.empty() ? moved
                                          : stuck,
         .nodes = {move.nodes.begin(), move.nodes.end()},
         .reason = move.obstacle + (move.is_program && !move.obstacle.empty()
                                        ? ", so proxies keep using it unless another copy is healthy"
                                        : "")});
  const NodeDrain::DrainStatus status = node.drain->drain_status();
  if (status.is_asking || status.is_lingering) detail.waits_for = status.waits_for;
  detail.warnings = status.warnings;
  detail.has_failed_proxies = status.has_failed_proxies;
  return detail;
}

Result<void> check_forgetting(const Leadership& leadership, const std::string& id) {
  if (leadership.store().is_shared() && std::ranges::count(leadership.coordinators(), id) > 0)
    return fail(Errc::conflict, id + " is a coordinator, and would still count for the majority");
  return leadership.is_networked() ? leadership.check_may_write() : Result<void>();
}

class ControlFeature final : public Feature {
 public:
  ControlFeature(ControlContext& node, NodeMethods& methods)
      : commands_(
            node.peers,
            {.row = [&node] { return row_with_moves(node); },
             .row_of = [&node](const ClusterMember& member) { return node.view.row_of(member); },
             .running = [&node] { return node.view.running_calls(); },
             .drain =
                 [&node](const Acceptance& accepted) {
                   node.drain->drain_after_moves({.accept = accepted, .is_lasting = true});
                 },
             .resume = [&node] { return node.drain->resume(); },
             .forget = [&node](std::string id,
                               auto done) { node.inventory->forget_machine(std::move(id), std::move(done)); },
             .unlisted = [&node](const std::string& id) { return node.inventory->unlisted_machine(id); },
             .is_moving = [&node] { return node.drain->is_moving(); },
             .drain_status = [&node] { return node.drain->drain_status(); },
             .survey = [&node](auto done) { node.maintenance->survey(std::move(done)); },
             .known_copies = [&node] { return node.maintenance->availability({}); },
             .check_forget =
                 [&node](const std::string& id) { return check_forgetting(node.leadership, id); }}),
        pages_{node, PageFetches(node.peers, [&node] { return node.view.catalogue(); })},
        copies_(node),
        processes_(node),
        superseded_(node),
        machines_(node, methods),
        raised_(node, methods) {
    add_node_command_routes(node, commands_);
    add_service_command_routes(node);
    add_service_page_routes(pages_);
    add_copy_routes(node);
    add_process_routes(node);
  }

  void attach(BaseService& system) override {
    system_service::set_service_reports(system, copies_);
    system_service::set_process_reports(system, processes_);
  }
  void tick() override {
    copies_.tick();
    processes_.tick();
    superseded_.tick();
    raised_.tick();
  }
  [[nodiscard]] std::vector<FeatureProblem> problems() const override {
    std::vector<FeatureProblem> all = superseded_.problems();
    append_problems(all, raised_.problems());
    return all;
  }
  void cluster_changed(const ClusterViewPtr& view, std::span<const std::string_view>) override {
    commands_.cluster_changed(view);
  }
  void begin_stop() override { commands_.stop(); }

 private:
  NodeCommands commands_;
  ServicePages pages_;
  OwnCopies copies_;
  OwnProcesses processes_;
  SupersededReport superseded_;
  MachineList machines_;
  RaisedProblems raised_;
};

}  // namespace

Installed install_control(ControlContext& node, NodeMethods& methods) {
  return std::make_unique<ControlFeature>(node, methods);
}

}  // namespace p2p

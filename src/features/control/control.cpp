#include "control/control.hpp"

#include "control/own_copies.hpp"

namespace p2p {
namespace {

class ControlFeature final : public Feature {
 public:
  explicit ControlFeature(NodeContext& node)
      : commands_(node.peers,
                  {.row = [&node] { return node.view.self(); },
                   .row_of = [&node](const ClusterMember& member) { return node.view.row_of(member); },
                   .running = [&node] { return node.view.running_calls(); },
                   .set_drained = node.set_drained,
                   .forget = node.forget_machine,
                   .unlisted = node.unlisted_machine}),
        pages_{node, PageFetches(node.peers, [&node] { return node.view.catalogue(); })},
        copies_(node) {
    add_node_command_routes(node, commands_);
    add_service_command_routes(node);
    add_service_page_routes(pages_);
    add_copy_routes(node);
  }

  void attach(BaseService& system) override { system_service::set_service_reports(system, copies_); }
  void tick() override { copies_.tick(); }
  void cluster_changed(const ClusterViewPtr& view, std::span<const std::string_view>) override {
    commands_.cluster_changed(view);
  }
  void begin_stop() override { commands_.stop(); }

 private:
  NodeCommands commands_;
  ServicePages pages_;
  OwnCopies copies_;
};

}  // namespace

Installed install_control(NodeContext& node) { return std::make_unique<ControlFeature>(node); }

}  // namespace p2p

#include "control/own_processes.hpp"

#include "framework/service_registry.hpp"
#include "hosting/services_folder.hpp"

namespace p2p {

OwnProcesses::OwnProcesses(NodeContext& node)
    : node_(node),
      watch_(node.services_folder.process_watch()),
      crashes_(node.state, node.home + "/crashes.json", &node.loop) {
  watch_->on_crash = [this](ProcessCrash crash) {
    // The signal that stops the node may have reached its processes too.
    if (!node_.is_stopping) crashes_.add(std::move(crash), node_.clock.wall());
  };
}

void OwnProcesses::tick() {
  usage_.add(watch_->usage(), node_.clock.wall());
  crashes_.tick();
}

Value OwnProcesses::usage(const std::string& service, std::int64_t step_seconds, std::int64_t first,
                          std::int64_t steps) const {
  return usage_.read(folder_of(service), std::chrono::seconds(step_seconds), first, steps);
}

Value OwnProcesses::crashes(const std::string& service) const {
  return to_stored(crashes_.of(folder_of(service)));
}

/// A service that has left this node is known only by its folder.
std::string OwnProcesses::folder_of(const std::string& service) const {
  const ServiceSlot* const slot = node_.services.find(service);
  return slot == nullptr ? service : slot->folder;
}

}  // namespace p2p

// ScriptedReleases: the processes of release commands on one machine. They outlive its node, but not a reboot or a power cut.
// Each start is checked against rule 10 of main.cpp.
#pragma once

#include "feature/release_tasks.hpp"
#include "tests/simulation/services/world.hpp"

namespace p2p::sim {

class ScriptedReleases final : public ReleaseTasks {
 public:
  ScriptedReleases(World& world, Node& node) : world_(world), node_(node) {}

  [[nodiscard]] bool knows(const std::string& id) const override { return find(id) != nullptr; }
  void start(const Order& order, std::function<void(Result<void>)> done) override;
  void read(const std::string& id, std::uint64_t after, std::function<void(Result<Output>)> done) override;
  void stop(const std::string& id) override;
  void kill(const std::string& id, const std::string& service) override;
  void dismiss(const std::string& id) override;

 private:
  [[nodiscard]] ReleaseCommand* find(const std::string& id) const;

  World& world_;
  Node& node_;
};

/// Ends the commands that are due, and those whose machine has gone down.
void watch_releases(World& world);
/// Before the process begins to start.
void check_released(World& world, const Process& process);

}  // namespace p2p::sim

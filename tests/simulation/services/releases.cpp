#include "tests/simulation/services/releases.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "base/files/read_text.hpp"
#include "tests/simulation/services/process.hpp"

namespace p2p::sim {
namespace {

using CommandState = ReleaseCommand::State;

std::string title_of(const ReleaseCommand& command) {
  return fmt::format("the release command of {} {} on {}", command.service, command.version,
                     command.machine->id);
}

/// A restored table does not know what has run since its backup.
void check_release_start(World& world, const ReleaseCommand& command) {
  for (const ReleaseCommand& other : world.releases) {
    if (other.service != command.service || other.started_at <= world.restored_at) continue;
    if (other.id == command.id)
      world.history.fail(title_of(command) + " runs for the second time");
    else if (other.state == CommandState::running)
      world.history.fail(fmt::format("{} starts while {} runs", title_of(command), title_of(other)));
  }
  for (const Machine* machine : world.cluster.members())
    if (world.restored_at == Instant{} &&
        world.site(*machine).passed_at[{command.service, command.version}] != Instant{})
      world.history.fail(title_of(command) + " runs for a version that is not new");
}

}  // namespace

ReleaseCommand* ScriptedReleases::find(const std::string& id) const {
  for (ReleaseCommand& command : world_.releases)
    if (command.id == id && command.machine == &node_.machine) return &command;
  return nullptr;
}

void ScriptedReleases::start(const Order& order, std::function<void(Result<void>)> done) {
  Dice& dice = world_.cluster.dice;
  const std::chrono::nanoseconds length = dice.one_in(4) ? dice.between(10s, 40s) : dice.between(0s, 3s);
  const ReleaseScript script =
      std::exchange(world_.next_release, std::nullopt).value_or(ReleaseScript{.length = length});
  const ReleaseCommand command{.id = order.id,
                               .service = order.service,
                               .version = Version::of_script(read_text(order.folder + "/script")).number,
                               .machine = &node_.machine,
                               .boot = world_.site(node_.machine).boots,
                               .node_start = node_.machine.starts,
                               .started_at = world_.now(),
                               .ends_at = world_.now() + script.length,
                               .fails = script.fails};
  watch_releases(world_);
  world_.history.note(title_of(command) + " starts");
  check_release_start(world_, command);
  world_.releases.push_back(command);
  node_.loop.post_after(dice.between(10ms, 300ms), [done = std::move(done)] { done({}); });
}

void ScriptedReleases::read(const std::string& id, std::uint64_t /*after*/,
                            std::function<void(Result<Output>)> done) {
  node_.loop.post_after(500ms, [this, id, done = std::move(done)] {
    const ReleaseCommand& command = *find(id);
    if (command.is_gone) return done(fail(Errc::not_found, "the process is gone"));
    if (command.state == CommandState::running) return done(Output());
    if (command.node_start != node_.machine.starts)
      world_.history.count("a release command outlived its node");
    done(Output{.ended = std::string(command.state == CommandState::succeeded ? "" : "exit code 1")});
  });
}

void ScriptedReleases::stop(const std::string& id) {
  ReleaseCommand* const command = find(id);
  if (command == nullptr || command->state != CommandState::running) return;
  command->fails = true;
  command->ends_at = std::min<Instant>(command->ends_at, world_.now() + 5s);
}

void ScriptedReleases::kill(const std::string& id, const std::string& /*service*/) {
  ReleaseCommand* const command = find(id);
  if (command == nullptr) return;
  if (command->state == CommandState::running) command->state = CommandState::failed;
  command->is_gone = true;
}

void ScriptedReleases::dismiss(const std::string& id) {
  if (ReleaseCommand* const command = find(id)) command->is_gone = true;
}

void watch_releases(World& world) {
  for (ReleaseCommand& command : world.releases) {
    const bool is_down = !command.machine->has_power || world.site(*command.machine).boots != command.boot;
    if (is_down) command.is_gone = true;
    if (command.state != CommandState::running || (!is_down && world.now() < command.ends_at)) continue;
    command.state = is_down || command.fails ? CommandState::failed : CommandState::succeeded;
    const char* const outcome = is_down ? "died with its machine" : command.fails ? "failed" : "succeeded";
    world.history.note(fmt::format("{} {}", title_of(command), outcome));
    world.history.count(fmt::format("a release command {}", outcome));
  }
}

void check_released(World& world, const Process& process) {
  const Launch& launch = process.launch;
  if (!world.runtime.are_programs || !world.workload(launch.service).has_release) return;
  if (std::ranges::none_of(world.releases, [&](const ReleaseCommand& command) {
        return command.service == launch.service && command.version == launch.version.number &&
               command.state == CommandState::succeeded;
      }))
    world.history.fail(process.title() + " starts before its release command has succeeded");
}

}  // namespace p2p::sim

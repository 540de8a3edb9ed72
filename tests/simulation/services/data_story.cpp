#include "tests/simulation/services/data_story.hpp"

#include <algorithm>
#include <stdexcept>

#include "deploy/changes/copy_changes.hpp"
#include "deploy/changes/deployment_changes.hpp"
#include "tests/simulation/services/reply.hpp"

namespace p2p::sim {

DataStory::DataStory(std::uint64_t its_seed, History& history, std::size_t copies, Data data)
    : seed(its_seed), world(seed, history, {{.name = vault, .copies = copies, .data = data}}) {}

void DataStory::count(const std::string& situation) {
  if (!has_failed()) world.history.count(workload().situation(situation));
}

// ---------------------------------------------------------------- time

void DataStory::step() {
  world.step();
  faults.tick();
  drains.tick();
}

void DataStory::pass(std::chrono::nanoseconds time) {
  for (const Instant end = world.now() + time; world.now() < end && !has_failed();) step();
}

void DataStory::await(const std::string& failure, std::chrono::seconds calm,
                      const std::function<std::string()>& difference) {
  const Instant end = world.now() + 4min + 6 * world.runtime.stop_time;
  for (Instant differed_at = world.now(); !has_failed() && world.now() - differed_at <= calm;) {
    step();
    std::string text = difference();
    for (const Machine* machine : world.cluster.members())
      if (world.host(*machine) == nullptr && world.site(*machine).back_at != Instant::max())
        text = machine->id + " has not returned";
    if (text.empty()) continue;
    differed_at = world.now();
    if (world.now() > end) world.history.fail(failure + ": " + text);
  }
}

// ---------------------------------------------------------------- machines

void DataStory::add_coordinators(std::uint64_t number) {
  world.cluster.advance(2s);
  for (std::uint64_t added = 0; added < number; ++added) {
    if (!world.cluster.add_coordinator()) world.history.fail("a coordinator cannot be added");
    world.cluster.advance(2s);
  }
}

Machine& DataStory::home() const {
  if (world.data.homes().empty()) throw std::logic_error("no machine has data");
  return world.cluster.machine(*world.data.homes().begin());
}

Machine& DataStory::worker_without_data() {
  std::vector<Machine*> workers = world.workers();
  std::erase_if(workers, [&](const Machine* each) { return world.data.homes().contains(each->id); });
  if (workers.empty()) throw std::logic_error("all workers have data");
  return *dice.pick(workers);
}

void DataStory::switch_off(Machine& machine) {
  world.disturb(machine);
  world.site(machine).back_at = Instant::max();
  ++world.site(machine).boots;
  world.cluster.cut_power(machine);
}

// ---------------------------------------------------------------- requests

DataStory::Page DataStory::ask(const std::string& what,
                               const std::function<void(const Host& writer, Done done)>& request) {
  const Host* const writer = world.writer();
  if (writer == nullptr) world.history.fail("there is no writer");
  if (has_failed()) return fail(Errc::unavailable, "the seed has failed");
  world.history.note("> " + what);
  Reply<DeploymentPage> reply;
  world.changed_at[vault] = world.now();
  request(*writer, reply.from(writer->node.machine));
  for (const Instant end = world.now() + 2min; world.now() < end && !has_failed(); step()) {
    world.changed_at[vault] = world.now();
    const std::optional<Page> page = reply.take();
    if (!page) continue;
    world.history.note("> " + (*page ? "ok" : page->error().message()));
    return *page;
  }
  world.history.fail("the writer does not respond");
  return fail(Errc::unavailable, "the seed has failed");
}

DataStory::Page DataStory::deploy(const std::string& what, const Version& version,
                                  DeploymentRequest request) {
  const PackedVersion packed = pack_version(workload(), world.runtime, version);
  request.service = vault;
  request.package = packed.hash;
  request.service_toml = packed.service_toml;
  request.healthy_for = 4s;
  request.accept.add(Risk::Kind::removal);
  request.accept.add(Risk::Kind::outage);
  return ask(what, [&](const Host& writer, Done done) {
    writer.upload(packed);
    writer.changes().deploy(request, {}, administrator(), std::move(done));
  });
}

DataStory::Page DataStory::accept_loss(const Machine& machine) {
  world.data.give_up(machine);
  return ask("accept the loss on " + machine.id, [&](const Host& writer, Done done) {
    writer.copy_changes().accept_loss(vault, {machine.id}, administrator(), std::move(done));
  });
}

void DataStory::expect_success(const Page& page) {
  if (!page) world.history.fail("a request has failed: " + page.error().message());
}

bool DataStory::is_refused_for_data(const Page& page) {
  return !page && std::ranges::count(refused_risks(page.error()), Risk::Kind::data, &Risk::kind) > 0;
}

void DataStory::expect_problem(const Host* host, ProblemCode code, const Machine& machine,
                               const std::string& situation) {
  const auto is_it = [&](const FeatureProblem& problem) {
    return problem.id.is(code) && problem.reason.contains(machine.id);
  };
  if (host == nullptr || std::ranges::none_of(host->node.problems(), is_it))
    world.history.fail("no problem says that " + situation);
  count(situation);
}

}  // namespace p2p::sim

#include "tests/simulation/services/process.hpp"

#include <algorithm>
#include <stdexcept>

#include <fmt/format.h>

#include "tests/simulation/services/rules.hpp"

namespace p2p::sim {
namespace {

constexpr std::chrono::seconds time_until_crash{2};

bool has_value(const Value& config, std::string_view prefix) {
  for (const auto& [key, value] : config.as_object())
    if (value.as_string().starts_with(prefix)) return true;
  return false;
}

}  // namespace

Process::Process(Launch its_launch) : launch(std::move(its_launch)), world_(*launch.world) {
  world_.processes.push_back(this);
  watch();
}

Process::~Process() {
  end();
  std::erase(world_.processes, this);
}

std::string Process::title() const {
  return fmt::format("{} {} on {}", launch.service, launch.version.script(), launch.machine->id);
}

Defect Process::defect() const { return world_.site(*launch.machine).defects[launch.service]; }

Instant Process::begin_start() {
  if (state_ == State::ended) return world_.now();
  world_.history.note(title() + " starts");
  check_start(world_, *this);
  state_ = State::starting;
  const bool is_slow =
      launch.version.behaviour == Behaviour::starts_slowly || world_.site(*launch.machine).is_slow;
  Dice& dice = world_.cluster.dice;
  return world_.now() + (is_slow ? dice.between(15s, 35s) : dice.between(0s, 2s));
}

void Process::finish_start(const Value& config) {
  if (state_ == State::ended) throw std::runtime_error("its process " + exit_reason_);
  if (launch.version.behaviour == Behaviour::fails_to_start || defect() == Defect::fails_to_start)
    throw std::runtime_error("no database");
  configure(config);
  world_.history.note(title() + " works");
  check_single_start(world_, *this);
  if (world_.workload(launch.service).data != Data::none && world_.data.do_copies_write)
    world_.data.write(*launch.machine, launch.service);
  state_ = State::working;
  working_since_ = world_.now();
  if (is_ready() && world_.serving(launch.service).size() + 1 >= world_.workload(launch.service).wanted())
    world_.complete_at[launch.service] = world_.now();
}

void Process::configure(const Value& config) {
  if (has_value(config, invalid_value)) throw std::runtime_error("a value is invalid");
  config_ = config;
}

bool Process::is_ready() const {
  const Behaviour behaviour = launch.version.behaviour;
  if (behaviour == Behaviour::warms_up && world_.now() < working_since_ + warm_up_time) return false;
  return state_ == State::working && behaviour != Behaviour::unhealthy && defect() == Defect::none &&
         !has_value(config_, harmful_value);
}

bool Process::check_health() {
  if (!is_ready()) return false;
  world_.site(*launch.machine).passed_at[{launch.service, launch.version.number}] = world_.now();
  return true;
}

Instant Process::begin_stop() {
  if (state_ != State::working) return world_.now();
  world_.history.note(title() + " stops");
  check_stop(world_, *this);
  state_ = State::stopping;
  return world_.now() + world_.runtime.stop_time;
}

void Process::end() {
  state_ = State::ended;
  if (launch.fence) launch.fence->remove(this);
}

void Process::kill() {
  if (state_ == State::stopping)
    world_.history.fail(title() + " was killed before its time to stop was over");
  end();
}

void Process::crash(const std::string& why) {
  world_.history.note(title() + ' ' + why);
  if (is_active()) world_.disturb(*launch.machine);
  end();
  exit_reason_ = why;
  report_exit();
}

void Process::lose_lease() {
  if (is_active()) check_lost_lease(world_, *this);
  crash("was killed by its fence");
}

/// After its deadline, a fence refuses to add a process, and records an interruption as it does when it kills one.
void Process::watch() {
  if (state_ == State::ended) return;
  if (launch.fence && !launch.fence->add(this, [this] { is_fenced_ = true; })) is_fenced_ = true;
  if (is_fenced_) return lose_lease();
  if (state_ != State::working) return;
  const bool is_due =
      launch.version.behaviour == Behaviour::crashes && world_.now() > working_since_ + time_until_crash;
  if (is_due || defect() == Defect::fails_to_start) crash("was ended by signal 11");
}

void Process::on_unexpected_exit(ServiceInstance::ExitHandler handler) {
  on_exit_ = std::move(handler);
  if (!exit_reason_.empty()) report_exit();
}

void Process::report_exit() {
  if (!on_exit_) return;
  launch.machine->node->loop.post(
      [handler = std::exchange(on_exit_, {}), why = exit_reason_]() mutable { handler(why); });
}

}  // namespace p2p::sim

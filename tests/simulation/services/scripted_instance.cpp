#include "tests/simulation/services/scripted_instance.hpp"

namespace p2p::sim {
namespace {

class ScriptedService final : public BaseService {
 public:
  explicit ScriptedService(Process& process) : process_(process) {}

  Task<> initialize() override {
    try {
      co_await wait_until(process_.begin_start());
      process_.finish_start(config);
    } catch (...) {
      process_.end();
      throw;
    }
  }
  Task<> cleanup() override {
    co_await wait_until(process_.begin_stop());
    process_.end();
  }
  Task<> config_changed() override {
    process_.configure(config);
    co_return;
  }
  Task<Value> health_check() override { co_return Value(process_.check_health()); }

 private:
  /// Or until the process has ended.
  Task<> wait_until(Instant end) {
    constexpr Duration pause{500'000'000};
    while (process_.launch.world->now() < end && process_.is_active()) co_await sleep(pause);
  }

  Process& process_;
};

}  // namespace

ScriptedInstance::ScriptedInstance(Launch launch)
    : launch_(std::move(launch)),
      script_(launch_.version.script()),
      process_(std::make_unique<Process>(launch_)),
      object_(std::make_unique<ScriptedService>(*process_)) {}

ProgramProcess ScriptedInstance::program() const {
  if (!launch_.world->runtime.are_programs || process_->state() < Process::State::working) return {};
  return {.pid = 1000, .port = 8080, .host = "0.0.0.0"};
}

ServiceInstance::Factory ScriptedInstance::factory() const {
  if (!launch_.world->runtime.are_programs) return {};
  return [launch = launch_] { return std::make_unique<ScriptedInstance>(launch); };
}

ServiceInstance::Recreated ScriptedInstance::recreate() {
  unload();
  process_ = std::make_unique<Process>(launch_);
  object_ = std::make_unique<ScriptedService>(*process_);
  return {};
}

CodeLeft ScriptedInstance::unload() {
  object_.reset();
  process_->kill();
  return {};
}

}  // namespace p2p::sim

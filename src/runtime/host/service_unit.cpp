#include "host/service_unit.hpp"

#include <array>

#include <sys/socket.h>
#include <unistd.h>

#include "base/files/file_io.hpp"

namespace p2p {
namespace {

constexpr int unit_stop_attempts = 3;
constexpr std::chrono::milliseconds unit_stop_pause{1000}, runner_exit_time{100};

}  // namespace

bool unit_exists(const launcher::Request& unit) {
  return ::access((launcher::units_folder + ('/' + launcher::names_of(unit).unit)).c_str(), F_OK) == 0;
}

struct ServiceUnit::State {
  enum class Phase : std::uint8_t { idle, starting, started, unwanted };

  State(Executor& loop_in, launcher::Request request_in) : loop(loop_in), request(std::move(request_in)) {}
  ~State() {
    if (fence) fence->remove(this);
  }
  void cut_lifeline() const { ::shutdown(lifeline.get(), SHUT_RDWR); }
  [[nodiscard]] launcher::Request stop_request() const {
    return {launcher::Verb::stop, request.port, request.service, request.slot};
  }

  Executor& loop;
  const launcher::Request request;
  Phase phase = Phase::idle;
  UnitStopObserver on_stop;
  UniqueFd lifeline;
  std::shared_ptr<ProcessFence> fence;
};

ServiceUnit::ServiceUnit(Executor& loop, launcher::Request request, UnitStopObserver on_stop)
    : state_(std::make_shared<State>(loop, std::move(request))) {
  state_->on_stop = std::move(on_stop);
}

ServiceUnit::~ServiceUnit() {
  // A request to stop must not overtake the one to start.
  if (std::exchange(state_->phase, State::Phase::unwanted) != State::Phase::started) return;
  if (exits_itself_)
    state_->loop.post_at(state_->loop.clock().now() + runner_exit_time,
                         [state = state_] { state->cut_lifeline(); });
  else
    state_->cut_lifeline();
  stop(state_, unit_stop_attempts);
}

Result<UniqueFd> ServiceUnit::start(std::shared_ptr<ProcessFence> fence, LauncherAnswered started) {
  std::array<int, 2> ends{};
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) != 0)
    return system_failure("the runner's lifeline", "create");
  state_->lifeline.reset(ends[0]);
  UniqueFd other_end(ends[1]);
  if (fence) {
    const auto end_unit = [state = state_.get()] {
      state->cut_lifeline();
      tell_launcher(state->stop_request());
    };
    if (auto added = fence->add(state_.get(), end_unit); !added) return fail(added.error());
    state_->fence = std::move(fence);
  }
  state_->phase = State::Phase::starting;
  ask_launcher(state_->loop, state_->request,
               [state = state_, started = std::move(started)](const auto& answer) mutable {
                 if (state->phase == State::Phase::unwanted) return stop(state, unit_stop_attempts);
                 state->phase = State::Phase::started;
                 if (!answer) state->on_stop = {};  // no command has run
                 started(answer);
               });
  return other_end;
}

void ServiceUnit::adopt() noexcept { state_->phase = State::Phase::started; }
void ServiceUnit::detach() noexcept { state_->phase = State::Phase::idle; }

/// If all attempts fail, the lifeline has ended the unit, and the launcher deletes its folder at a later request.
/// Without a lifeline, the attempts continue for as long as the unit exists.
void ServiceUnit::stop(const std::shared_ptr<State>& state, int attempts) {
  if (attempts == unit_stop_attempts) state->on_stop.began();
  ask_launcher(state->loop, state->stop_request(), [state, attempts](const auto& answer) {
    const bool has_lifeline = state->request.verb != launcher::Verb::keep;
    if (answer || (!has_lifeline && !unit_exists(state->request))) return state->on_stop.ended("");
    if (has_lifeline && attempts == 1) return state->on_stop.ended(answer.error());
    state->loop.post_at(state->loop.clock().now() + unit_stop_pause,
                        [state, attempts] { stop(state, attempts - 1); });
  });
}

}  // namespace p2p

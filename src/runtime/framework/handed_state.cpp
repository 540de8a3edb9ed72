#include "framework/handed_state.hpp"

#include <chrono>
#include <exception>
#include <utility>

#include "base/time/units.hpp"
#include "framework/service_task.hpp"

namespace p2p {
namespace {

constexpr std::chrono::milliseconds slow_hand_over{100};  // it blocks the main loop

FailureReason failed_hand_over(std::string message) {
  return {"hand_over", std::move(message), {}, 0, 0, {}};
}

}  // namespace

bool transfers_while_running(LiveService& live) {
  return live.instance().isolation() == "in_process" && live.settings().reload != ReloadMode::stop_first;
}

std::optional<FailureReason> save_state(ServiceSlot& at, LiveService& from, const Clock& clock, Log& log) {
  const Instant before = clock.now();
  try {
    at.handed_over_state = from.instance().object().hand_over();
  } catch (...) {
    at.handed_over_state = Value();
    const std::string cause = "hand_over() failed: " + marked_exception_text(std::current_exception());
    return at.running == nullptr ? lost_state(cause) : failed_hand_over(cause);
  }
  if (const auto took = clock.now() - before; took > slow_hand_over)
    log.warn(
        "Service." + at.service,
        "hand_over() took {:.0f} ms, during which the node's main thread was blocked; make it faster, or "
        "hand over less state",
        milliseconds(took));
  return std::nullopt;
}

std::optional<FailureReason> restore_state(ServiceSlot& at, LiveService& to) {
  if (at.handed_over_state.is_null()) return std::nullopt;
  try {
    // Without a running version, which could hand it over again, the state is kept: if `to` fails, the next
    // one gets it.
    to.instance().object().take_over(at.running == nullptr ? at.handed_over_state
                                                           : std::exchange(at.handed_over_state, Value()));
  } catch (...) {
    return FailureReason{
        "take_over", "take_over() failed: " + marked_exception_text(std::current_exception()), {}, 0, 0, {}};
  }
  return std::nullopt;
}

FailureReason lost_state(const std::string& cause) {
  return failed_hand_over("its state in memory was lost, because " + cause);
}

std::optional<FailureReason> unless_returning(const ServiceSlot& at, std::optional<FailureReason> failure,
                                              LiveVersions& versions) {
  if (!failure) return std::nullopt;
  const std::string& next = at.candidate->instance().content_hash();
  const bool is_rollback = next == at.earlier_content && next != at.served_content;
  const bool is_restart = at.halted != nullptr && next == at.served_content &&
                          at.candidate->settings().config == at.halted->settings().config;
  if (is_rollback || is_restart) {
    versions.note_loss(at.service,
                       at.running == nullptr ? failure->message : lost_state(failure->message).message);
    return std::nullopt;
  }
  failure->message +=
      "; to update it without its state, remove it with `p2p_admin deploy rm` and deploy it again, or, if it "
      "was installed by hand, run `service disable` and `service enable`";
  return failure;
}

}  // namespace p2p

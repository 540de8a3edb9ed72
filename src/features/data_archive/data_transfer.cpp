#include "data_archive/data_transfer.hpp"

#include "base/text/cut_text.hpp"
#include "base/time/calendar_time.hpp"
#include "data_archive/restart_check.hpp"
#include "feature/deployed_data.hpp"
#include "feature/placements.hpp"
#include "hosting/services_folder.hpp"
#include "model/error_table.hpp"
#include "model/hold_reasons.hpp"
#include "model/value_text.hpp"

namespace p2p {
namespace {

constexpr std::chrono::milliseconds copy_check_interval{50};
constexpr std::chrono::minutes longest_wait_for_rollout{15};
/// The service's own timeouts normally end a stop or a start long before.
constexpr std::chrono::hours longest_wait_for_copy{2};
/// To end the report of a loss, so that a backup can follow the restore at once.
constexpr std::chrono::seconds longest_wait_for_writer{10};
constexpr int max_requests_per_turn = 4;
constexpr std::size_t max_recorded_error = 300;

bool is_up_or_starting(const DataArchiveContext& node, const std::string& folder) {
  const ServiceSlot* const slot = node.services.find_folder(folder);
  return slot != nullptr && (slot->is_occupied() || slot->status == ServiceStatus::starting);
}

bool is_in_rollout(const DataArchiveContext& node, const std::string& folder) {
  return node.deployed_data->is_releasing(folder) ||
         (node.placements->is_rolling(folder) && is_up_or_starting(node, folder));
}

bool is_changing(const DataArchiveContext& node, const std::string& folder) {
  return is_in_rollout(node, folder) || node.deployed_data->is_trying_variables(folder);
}

}  // namespace

Result<void> check_may_stop(const DataArchiveContext& node, const std::string& folder) {
  return is_changing(node, folder) ? Result<void>() : check_could_restart(node, folder);
}

DataTransfer::DataTransfer(DataArchiveContext& node, Loop& loop, UnfinishedRestores& restores, Order order,
                           UniqueFd task, Job on_end)
    : node_(node),
      restores_(restores),
      order_(std::move(order)),
      task_(std::move(task)),
      watch_(loop, task_.fd(), [this] { read_task(); }),
      on_end_(std::move(on_end)) {
  event_.caller = order_.caller;
  event_.action = is_restore() ? "service.restore" : "service.backup";
  event_.object = order_.folder;
  event_.params = Value{{"id", order_.channel_id}};
  if (order_.operation == DataOperation::live_backup) event_.params.set("live", true);
}

void DataTransfer::read_task() {
  for (int count = 0; count < max_requests_per_turn; ++count) {
    const Result<std::optional<ChannelFrame>> received = task_.try_receive();
    if (!received) break;
    const std::optional<ChannelFrame>& frame = *received;
    if (!frame) return;
    if (const Result<Value> request = frame->message(); !request || !take(*request)) break;
    if (phase_ == Phase::ended) return;
  }
  abandon(Error(Errc::cancelled, "its task has ended early"));
}

bool DataTransfer::take(const Value& request) {
  const Value& op = request["op"];
  if (op == Value("receive") && phase_ == Phase::open && is_restore()) {
    const Result<void> noted = restores_.note(order_.folder, UnfinishedRestores::Stage::receiving);
    respond(noted ? Result<Value>(Value::object()) : fail(noted.error()));
  } else if (op == Value("stop") && phase_ == Phase::open && order_.operation != DataOperation::live_backup) {
    enter(Phase::awaiting_rollout);
  } else if (op == Value("finish") && (phase_ == Phase::open || phase_ == Phase::stopped)) {
    finish(request);
  } else if (op == Value("receipt") && phase_ == Phase::awaiting_receipt) {
    take_receipt(request);
  } else {
    return false;
  }
  return true;
}

void DataTransfer::respond(const Result<Value>& response) {
  if (response)
    task_.queue(*response);
  else
    task_.queue(Channel::Type::error, channel_error_body(response.error()));
  (void)task_.flush_some();  // if the task has gone, reading shows it
}

/// For the phases in which the task awaits a response.
void DataTransfer::enter(Phase phase) {
  phase_ = phase;
  phase_began_ = node_.clock.now();
  check_later();
}

void DataTransfer::check_later() {
  node_.loop.post_at(node_.clock.now() + copy_check_interval, [this, alive = std::weak_ptr(alive_)] {
    if (!alive.expired()) check();
  });
}

void DataTransfer::check() {
  if (phase_ == Phase::stopping) return check_stop();
  if (phase_ == Phase::starting) return check_start();
  if (is_changing(node_, order_.folder) && node_.clock.now() - phase_began_ < longest_wait_for_rollout)
    return check_later();
  begin_stop();
}

void DataTransfer::begin_stop() {
  Result<void> possible = check_could_restart(node_, order_.folder);
  if (is_changing(node_, order_.folder))
    possible = fail(Errc::conflict, order_.folder +
                                        ": a rollout, its release command or a change of its variables is "
                                        "running; try again when it has ended");
  if (possible && is_restore())
    possible = restores_.note(order_.folder, UnfinishedRestores::Stage::replacing);
  if (possible && is_restore()) possible = node_.deployed_data->expect_restore(order_.folder);
  if (!possible) {
    phase_ = Phase::open;
    return respond(fail(possible.error()));
  }
  has_stopped_copy_ = is_up_or_starting(node_, order_.folder);
  const ServiceSlot* const slot = node_.services.find_folder(order_.folder);
  was_running_ = slot != nullptr && slot->status == ServiceStatus::running;
  node_.services_folder.hold(order_.folder, is_restore() ? held_for_restore : held_for_backup);
  enter(Phase::stopping);
}

void DataTransfer::check_stop() {
  const bool has_stopped = node_.services_folder.has_stopped(order_.folder);
  if (!has_stopped && node_.clock.now() - phase_began_ < longest_wait_for_copy) return check_later();
  phase_ = Phase::stopped;
  if (!has_stopped)
    return respond(
        fail(Errc::timeout, "the copy does not stop; see `p2p_admin logs --service " + order_.folder + '`'));
  const ServiceSlot* const slot = node_.services.find_folder(order_.folder);
  const std::string kill =
      slot == nullptr ? "" : node_.services.versions().any_kill_since(slot->service, phase_began_);
  if (kill.empty()) return respond(Value{{"was_running", was_running_}});
  event_.params.set("killed", true);
  respond(Value{
      {"was_running", was_running_},
      {"warning", order_.folder + ": " + kill},
      {"has_killed_writer", !node_.services.versions().kill_since(slot->service, phase_began_).empty()}});
}

void DataTransfer::finish(const Value& report) {
  for (const char* const name : {"entries", "bytes"})
    if (report[name].kind() == Value::Kind::integer) event_.params.set(name, report[name]);
  has_failed_ = report["error"].is_string();
  if (has_failed_) event_.params.set("error", cut_text(report["error"].as_string(), max_recorded_error));
  if (is_restore() && !has_failed_)
    loss_warning_ = node_.deployed_data->note_restore(order_.folder,
                                                      read_rfc3339(string_or_empty(report["archived_at"])));
  restores_.forget(order_.folder);
  if (is_restore() && !has_failed_) restores_.await_move(order_.folder);
  node_.services_folder.release(order_.folder);
  if (is_restore()) node_.deployed_data->end_restore(order_.folder, !has_failed_);
  // A copy that has just moved away is still installed here, but must not start.
  if (node_.deployed_data->stays_elsewhere(order_.folder)) return conclude(Value("absent"));
  const bool is_start_awaited = has_stopped_copy_ || (is_restore() && !has_failed_);
  if (is_start_awaited) return enter(Phase::starting);
  const ServiceSlot* const slot = node_.services.find_folder(order_.folder);
  conclude(Value(slot == nullptr ? "absent" : slot->running != nullptr ? "running" : "stopped"));
}

void DataTransfer::check_start() {
  const std::string& folder = order_.folder;
  const ServiceSlot* const slot = node_.services.find_folder(folder);
  const Result<bool> is_released = node_.deployed_data->has_released(folder);
  if (!is_released) return conclude(fail(is_released.error()));
  if (!*is_released) return enter(Phase::starting);  // the command has a time limit of its own
  const auto waited = node_.clock.now() - phase_began_;
  if (waited >= longest_wait_for_copy) return conclude(fail(Errc::timeout, "it is still starting"));
  const bool is_ending_loss = is_restore() && node_.deployed_data->is_ending_loss(folder);
  if (is_ending_loss && waited < longest_wait_for_writer) return check_later();
  if (node_.services_folder.is_busy(folder)) return check_later();
  if (slot == nullptr) return conclude(Value("absent"));
  if (slot->activity == ServiceSlot::Activity::waiting && slot->has_waited_long)
    return conclude(fail(Errc::unavailable, slot->step));
  if (!slot->is_idle() || slot->lease == ServiceSlot::Lease::awaited) return check_later();
  if (slot->status == ServiceStatus::running) return conclude(Value("running"));
  if (node_.services_folder.is_disabled(folder)) return conclude(Value("stopped"));
  // With `enabled = false` in its service.toml, it was stopped before too.
  if (slot->status == ServiceStatus::stopped)
    return conclude(has_stopped_copy_ ? fail(Errc::unavailable, slot->disabled_reason)
                                      : Result<Value>("stopped"));
  // A start that is deferred still has the reason of the stop.
  const bool is_deferred =
      slot->status == ServiceStatus::starting && slot->step == ServiceLoader::deferred_start_step;
  if (!slot->reason || (is_deferred && names_hold(slot->reason->message))) return check_later();
  conclude(fail(Errc::unavailable, slot->reason->text()));
}

void DataTransfer::conclude(const Result<Value>& state) {
  if (!state && !has_failed_)
    event_.params.set("error",
                      cut_text("the copy is not running: " + state.error().message(), max_recorded_error));
  Result<Value> response = state ? Result<Value>(Value{{"state", *state}}) : state;
  if (is_restore() && node_.deployed_data->is_ending_loss(order_.folder))
    loss_warning_ = order_.folder + ": the report data_lost ends when the writer has heard of this restore";
  if (response && !loss_warning_.empty()) response->set("warning", loss_warning_);
  if (!state || has_failed_) return end("failed", response);
  if (is_restore()) return end("ok", response);
  // The end of the archive may still be in a buffer on the way, and the client's disk may be full.
  phase_ = Phase::awaiting_receipt;
  respond(response);
}

void DataTransfer::take_receipt(const Value& receipt) {
  const Value& error = receipt["error"];
  if (error.is_string()) event_.params.set("error", cut_text(error.as_string(), max_recorded_error));
  end(error.is_string() ? "failed" : "ok", Value::object());
}

void DataTransfer::end(const std::string& outcome, const Result<Value>& response) {
  phase_ = Phase::ended;
  record(outcome);
  respond(response);
  // The client may begin its next transfer before the task has exited.
  node_.loop.post([this, alive = std::weak_ptr(alive_)] {
    if (!alive.expired()) std::exchange(on_end_, {})();
  });
}

void DataTransfer::record(const std::string& outcome) {
  event_.outcome = outcome;
  event_.params.set("stopped", has_stopped_copy_);
  node_.audit.record(event_);
}

void DataTransfer::abandon(const Error& why) {
  if (phase_ != Phase::ended) {
    const bool is_unfinished = restores_.is_unfinished(order_.folder);
    if (is_unfinished)
      restores_.recover(order_.folder);
    else
      node_.services_folder.release(order_.folder);
    event_.params.set("error", why.message());
    const bool may_have_replaced = is_restore() && phase_ >= Phase::stopped;
    record(may_have_replaced ? "unknown" : std::string(error_entry(why.code()).name));
  }
  std::exchange(on_end_, {})();
}

}  // namespace p2p

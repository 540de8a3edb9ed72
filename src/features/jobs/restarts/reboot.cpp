#include "jobs/restarts/reboot.hpp"

#include <algorithm>
#include <array>

#include <fmt/format.h>
#include <system/job_items.hpp>

#include "base/time/units.hpp"
#include "jobs/machine/command_tasks.hpp"
#include "jobs/planning/job_request.hpp"

namespace p2p {
namespace {

constexpr std::array<std::string_view, 6> reboot_phases{"ended",    "patching",  "preparing",
                                                        "draining", "rebooting", "checking"};
constexpr const char* reboot_command_line = "test -d /run/systemd/system && exec systemctl reboot";
constexpr std::chrono::seconds shortest_drain{1};  // for the other nodes to learn of it
/// A machine that returns late is still checked once.
constexpr std::chrono::milliseconds shortest_step_limit{10'000};
constexpr std::chrono::minutes time_to_read_report{2};
constexpr std::size_t max_report_read = std::size_t{64} << 10;

/// Offsets in the output must survive JSON, whatever bytes a package has printed.
std::string saved_output(std::string output) {
  std::ranges::replace_if(output, [](unsigned char byte) { return byte > 127; }, '?');
  return output;
}

Value failed_reboot(std::string why) { return Value{{"status", "failed"}, {"error", std::move(why)}}; }

}  // namespace

Value Reboot::Record::to_value() const {
  return Value{{"job", job},
               {"boot_id", boot_id},
               {"check", check},
               {"phase", reboot_phases.at(static_cast<std::size_t>(phase))},
               {"started_ms", started_ms},
               {"limit_ms", limit_ms},
               {"was_drained", was_drained},
               {"unchecked", is_unchecked},
               {"holds_drain", holds_drain},
               {"output", saved_output(output)},
               {"ended", ended},
               {"credential", credential},
               {"patch", patch},
               {"restart", restart},
               {"patch_read", patch_read},
               {"warnings", warnings}};
}

Reboot::Record Reboot::Record::of(const Value& saved) {
  const auto* const name = std::ranges::find(reboot_phases, text_in(saved["phase"]));
  const auto phase = static_cast<Phase>(name - reboot_phases.begin());
  if (name == reboot_phases.end() || (phase == Phase::ended && !saved["ended"].is_object())) return {};
  return {.job = text_in(saved["job"]),
          .boot_id = text_in(saved["boot_id"]),
          .check = text_in(saved["check"]),
          .phase = phase,
          .started_ms = static_cast<std::int64_t>(unsigned_in(saved["started_ms"])),
          .limit_ms = static_cast<std::int64_t>(unsigned_in(saved["limit_ms"])),
          .was_drained = saved["was_drained"] == Value(true),
          .is_unchecked = saved["unchecked"] == Value(true),
          .holds_drain = saved["holds_drain"] == Value(true),
          .output = text_in(saved["output"]),
          .ended = saved["ended"],
          .credential = saved["credential"],
          .patch = saved["patch"],
          .restart = saved["restart"],
          .patch_read = unsigned_in(saved["patch_read"]),
          .warnings = saved["warnings"]};
}

Reboot::Reboot(const Clock& clock, Machine machine, const Value& saved)
    : clock_(clock), machine_(std::move(machine)), record_(Record::of(saved)), reported_(record_) {}

void Reboot::resume() {
  is_busy_ = false;
  if (record_.holds_drain) machine_.set_drained(true);
  if (record_.phase == Phase::ended) return;
  if (record_.phase == Phase::patching) return step();
  if (record_.phase < Phase::rebooting)
    return give_up(
        "the machine was not rebooted, because its node was restarted before the reboot began; use `jobs "
        "retry`");
  if (record_.phase == Phase::rebooting || record_.is_unchecked) machine_.set_drained(true);
  step();
}

std::int64_t Reboot::elapsed_ms() const {
  const auto now = std::chrono::floor<std::chrono::milliseconds>(clock_.wall()).time_since_epoch();
  return std::max<std::int64_t>(0, now.count() - record_.started_ms);
}

Result<void> Reboot::start(const Order& order) {
  const bool is_patch = !order.patch.is_null(),
             may_reboot = !is_patch || order.patch["reboot"] == Value(true);
  if (may_reboot && !machine_.has_systemd)
    return fail(Errc::conflict,
                "the machine was not booted with systemd, which `p2p_admin reboot` requires; reboot it by "
                "other means");
  if (may_reboot && machine_.boot_id.empty())
    return fail(
        Errc::conflict,
        "the machine was not rebooted: its boot id cannot be read from /proc, so a reboot could not be "
        "verified; make /proc/sys/kernel/random/boot_id readable for the node, then restart the node");
  if (record_.phase != Phase::ended || is_busy_ || clock_.now() < unread_until_)
    return record_.patch.is_null()
               ? fail(is_patch ? Errc::overloaded : Errc::conflict,
                      "job " + record_.job + " is already rebooting this machine")
               : fail(Errc::overloaded, "job " + record_.job + " is patching this machine");
  record_ = {.job = order.job,
             .boot_id = machine_.boot_id,
             .check = text_in((is_patch ? order.patch : order.reboot)["check"]),
             .limit_ms = order.timeout_ms,
             .was_drained = machine_.is_drained() && !record_.holds_drain,
             .is_unchecked = record_.is_unchecked,
             .holds_drain = record_.holds_drain && machine_.is_drained(),
             .credential = order.credential,
             .patch = order.patch,
             .restart = order.restart};
  record_.started_ms = elapsed_ms();
  reported_ = record_;
  is_cancelled_ = false;
  time_for_reboot_ = std::chrono::milliseconds(order.timeout_ms);
  wait_until_ = clock_.now() + time_for_reboot_;
  waiting_since_ = {};
  obstacle_.clear();
  is_undecided_ = order.reboot["if_needed"] == Value(true);
  is_patch ? start_patch(order) : enter(Phase::preparing, {});
  return {};
}

void Reboot::reboot_if_needed() {
  is_undecided_ = false;
  if (const std::string reason = machine_.reboot_reason(); !reason.empty()) {
    enter(Phase::preparing, "a reboot is needed: " + reason);
  } else if (record_.is_unchecked) {
    machine_.set_drained(true);
    enter(Phase::checking,
          "no reboot needed, but the machine has not passed a check since an earlier job rebooted it; "
          "running the --check command, if there is one");
  } else if (!record_.patch["check"].is_null()) {
    enter(Phase::checking, "no reboot needed");
  } else {
    end(Value{{"status", "done"}}, "no reboot needed");
  }
}

bool Reboot::cancel() {
  if (record_.phase == Phase::ended) return false;
  is_cancelled_ = true;
  if (record_.phase == Phase::checking) machine_.stop_command();
  if (record_.phase == Phase::patching) machine_.stop_patch(record_.job);
  step();
  return true;
}

void Reboot::step() {
  if (!is_cancelled_ && machine_.is_revoked(record_.credential) && cancel()) return;
  if (is_busy_) return;
  switch (record_.phase) {
    case Phase::patching: return follow_patch();
    case Phase::preparing: return prepare();
    case Phase::draining: return drain();
    case Phase::rebooting: return await_boot();
    case Phase::checking: return check();
    case Phase::ended: return notice_resume();
  }
}

void Reboot::notice_resume() {
  if (!record_.holds_drain || machine_.is_drained()) return;
  record_.holds_drain = false;
  enter(Phase::ended, {});
}

void Reboot::check_restart(std::function<void(const std::string&)> then) {
  is_busy_ = true;
  machine_.check_restart(
      RestartOptions::of(record_.restart), [this, then = std::move(then)](const RestartVerdict& verdict) {
        is_busy_ = false;
        if (is_undecided_ && !is_cancelled_ && !verdict.awaits_packages) return reboot_if_needed();
        if (is_cancelled_ || verdict.kind == RestartVerdict::Kind::refuse) return give_up(verdict.text);
        verdict.kind == RestartVerdict::Kind::wait ? wait_for(verdict.text) : then(verdict.text);
      });
}

/// The node serves calls while it waits.
void Reboot::wait_for(const std::string& obstacle) {
  if (clock_.now() >= wait_until_)
    return give_up(fmt::format("gave up after waiting {}: {}; allow more time, or use `jobs retry --force`",
                               rounded_text(time_for_reboot_), obstacle));
  if (record_.phase == Phase::draining) undo_drain();
  record_.phase = Phase::preparing;
  waiting_since_ = clock_.now();
  if (std::exchange(obstacle_, obstacle) != obstacle && record_.output.size() < max_output)
    enter(Phase::preparing, "waiting: " + obstacle);
}

void Reboot::prepare() {
  if (is_cancelled_) return give_up({});
  if (!obstacle_.empty() && clock_.now() - waiting_since_ < pause_between_checks) return;
  check_restart([this](const std::string&) {
    record_.limit_ms = elapsed_ms() + time_for_reboot_.count();
    obstacle_.clear();
    record_.was_drained = machine_.is_drained() && !record_.holds_drain;
    begin_drain();
    enter(Phase::draining, record_.was_drained ? "already drained" : "draining");
  });
}

void Reboot::begin_drain() {
  waiting_since_ = clock_.now();
  if (!machine_.drain_after_moves) return machine_.set_drained(true);
  const RestartOptions options = RestartOptions::of(record_.restart);
  machine_.drain_after_moves(
      {.accept = options.accept, .longest_wait = time_for_reboot_, .is_impatient = options.ignores_services});
}

/// An operator's drain that still waits for its copies must not be cut short.
void Reboot::undo_drain() {
  machine_.resume_programs();
  if (!record_.was_drained || !machine_.is_drained())
    machine_.set_drained(record_.was_drained || record_.holds_drain);
}

/// The wait for copies on other machines has a time limit of its own.
bool Reboot::may_stop_services() {
  const NodeDrain::DrainStatus status = machine_.drain_status();
  if (status.refusal) {
    record_.was_drained = false;
    give_up(status.refusal->message());
  } else if (!machine_.is_drained()) {  // an operator has resumed the node
    record_.was_drained = false;
    begin_drain();
  } else if (status.is_asking) {
    record_.limit_ms = elapsed_ms() + time_for_reboot_.count();
    waiting_since_ = clock_.now();
    if (std::exchange(obstacle_, status.waits_for) != status.waits_for && !obstacle_.empty() &&
        record_.output.size() < max_output)
      enter(Phase::draining, "waiting: " + obstacle_);
  } else {
    if (!status.warnings.empty() && !record_.was_drained) record_.warnings = string_array(status.warnings);
    return true;
  }
  return false;
}

void Reboot::drain() {
  if (is_cancelled_ || elapsed_ms() >= record_.limit_ms)
    return give_up("not rebooted: the time limit was reached while the node was draining; raise --timeout");
  if (!may_stop_services()) return;
  std::string copies;
  for (const NodeDrain::Move& move : machine_.moves()) {
    if (move.is_needed) waiting_since_ = clock_.now();
    if (move.is_stopping) record_.limit_ms = elapsed_ms() + time_for_reboot_.count();
    if (move.is_moving) return;
    copies += move.obstacle.empty()
                  ? fmt::format("moved the copy of {}\n", move.service)
                  : fmt::format("warning: the copy of {} cannot move: {}\n", move.service, move.obstacle);
  }
  const std::uint64_t calls = machine_.running_calls();
  if (clock_.now() - waiting_since_ < (calls > 0 ? longest_drain : shortest_drain)) return;
  const std::string last =
      calls == 0
          ? "rebooting"
          : fmt::format("rebooting without waiting any longer; method calls that are still running: {}",
                        calls);
  stop_programs(copies + last);
}

/// Their own timeouts limit this step, so it does not count against the job's.
void Reboot::stop_programs(const std::string& line) {
  is_busy_ = true;
  machine_.stop_programs([this, line, began = elapsed_ms(), since = clock_.now()] {
    record_.limit_ms += elapsed_ms() - began;
    if (machine_.kills_since)
      for (const auto& [service, warning] : machine_.kills_since(since))
        record_.warnings.push_back(service + ": " + warning);
    record_reboot(line);
  });
}

void Reboot::record_reboot(const std::string& line) {
  check_restart([this, line](const std::string& warning) {
    enter(Phase::rebooting, warning.empty() ? line : "warning: " + warning + '\n' + line,
          [this](const Result<void>& saved) {
            if (!saved) return give_up("the reboot cannot be recorded: " + saved.error().message());
            is_cancelled_ ? give_up({}) : request_reboot();
          });
  });
}

/// The shutdown may kill the command before it reports its success.
void Reboot::request_reboot() {
  const bool is_forced = RestartOptions::of(record_.restart).is_forced;
  run(std::string(reboot_command_line) + (is_forced ? " --ignore-inhibitors" : ""),
      [this](const Value& ended) {
        if (ended["started"] != Value(false) && ended["return_code"].get<std::int64_t>() <= 0) return;
        machine_.set_drained(record_.was_drained || record_.holds_drain);
        end(failed_reboot("systemctl reboot failed: " + failure_of_step(ended)));
      });
}

void Reboot::await_boot() {
  if (!machine_.boot_id.empty() && machine_.boot_id != record_.boot_id) {
    record_.is_unchecked = true;
    return enter(Phase::checking,
                 fmt::format("back after {} s, with the boot id {}", elapsed_ms() / 1000, machine_.boot_id));
  }
  if (elapsed_ms() >= record_.limit_ms)
    end_drained("failed",
                "the machine did not reboot within the time limit (--timeout); look for the cause in its "
                "system journal");
}

void Reboot::check() {
  const auto succeed = [this](const std::string& prefix) {
    if (!record_.is_unchecked) return end(Value{{"status", "done"}}, "the check has passed");
    record_.is_unchecked = record_.holds_drain = false;
    machine_.set_drained(record_.was_drained);
    end(Value{{"status", "done"}},
        (record_.patch.is_null() ? "" : "rebooted; ") + prefix +
            (record_.was_drained ? "the node stays drained, because it was already drained before the reboot"
                                 : "accepting calls again"));
  };
  if (record_.check.empty()) return succeed({});
  if (is_cancelled_)
    return end_drained("cancelled", "the job was cancelled before the --check command passed");
  if (waiting_since_ != Instant() && clock_.now() - waiting_since_ < pause_between_checks) return;
  run(record_.check, [this, succeed](const Value& ended) {
    waiting_since_ = clock_.now();
    if (ended["status"] == Value("done")) return succeed("the check has passed; ");
    if (!is_cancelled_ && elapsed_ms() >= record_.limit_ms)
      end_drained("failed", std::string(record_.is_unchecked ? "rebooted" : "patched") +
                                ", but the check did not pass within the time limit (" +
                                failure_of_step(ended) + ')');
  });
}

void Reboot::run(const std::string& command, std::function<void(const Value&)> then) {
  is_busy_ = true;
  const std::chrono::milliseconds left(record_.limit_ms - elapsed_ms());
  machine_.run(command, std::max(left, shortest_step_limit),
               [this, then = std::move(then)](const Value& ended) {
                 is_busy_ = false;
                 then(ended);
               });
}

/// Only the step before the reboot depends on its record. Elsewhere a failed write must not keep a node drained.
void Reboot::enter(Phase phase, const std::string& line, std::function<void(const Result<void>&)> then) {
  record_.phase = phase;
  const std::size_t size = record_.output.size();
  if (!line.empty()) record_.output += line + '\n';
  is_busy_ = true;
  machine_.save(record_.to_value(), [this, size, then = std::move(then)](const Result<void>& saved) {
    is_busy_ = false;
    if (!saved && then) record_.output.resize(size);
    reported_ = record_;
    machine_.on_progress();
    then ? then(saved) : step();
  });
}

void Reboot::end(Value ended, const std::string& line) {
  machine_.resume_programs();
  if (ended["status"] == Value("done")) {
    ended.set("return_code", 0).set("rebooted", machine_.boot_id != record_.boot_id);
    if (const std::string warning = machine_.kernel_warning(); !warning.empty())
      record_.output += "warning: " + warning + '\n';
  }
  if (!record_.warnings.is_null()) ended.set("warnings", record_.warnings);
  record_.ended = std::move(ended.set("duration_ms", elapsed_ms()));
  if (!record_.patch.is_null()) unread_until_ = clock_.now() + time_to_read_report;
  enter(Phase::ended, line);
}

/// Before systemd was asked to reboot.
void Reboot::give_up(const std::string& why) {
  if (record_.phase != Phase::preparing) undo_drain();
  if (!record_.patch.is_null())
    return end(Value{{"status", is_cancelled_ ? "cancelled" : "failed"},
                     {"error", "patched, but not rebooted: " + (is_cancelled_ ? "cancelled" : why)}});
  end((is_cancelled_ ? Value{{"status", "cancelled"}} : failed_reboot(why)).set("started", false));
}

void Reboot::end_drained(std::string status, const std::string& why) {
  if (record_.phase == Phase::checking && !record_.is_unchecked)  // only a reboot drains the node
    return end(Value{{"status", std::move(status)}, {"error", why}});
  record_.holds_drain = !record_.was_drained;
  end(Value{{"status", std::move(status)},
            {"error", why + "; the node stays drained until you run `p2p_admin resume`"}});
}

Value Reboot::read(std::uint64_t after) const {
  system_service::OutputBuffer::Part part;
  part.bytes =
      reported_.output.substr(std::min<std::uint64_t>(after, reported_.output.size()), max_report_read);
  if (const std::size_t whole_lines = part.bytes.rfind('\n') + 1;
      whole_lines > 0 || part.bytes.size() < max_report_read)
    part.bytes.resize(whole_lines);
  part.next = after + part.bytes.size();
  if (!part.bytes.empty()) part.chunks.push_back({.offset = after, .size = part.bytes.size()});
  Value ended = part.next >= reported_.output.size() ? reported_.ended : Value();
  return system_service::chunk_item(std::move(part), std::move(ended), true);
}

}  // namespace p2p

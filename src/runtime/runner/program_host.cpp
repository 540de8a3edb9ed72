#include "runner/program_host.hpp"

#include <cstdio>

#include <fmt/format.h>
#include <sys/wait.h>

#include "base/processes/signal_text.hpp"
#include "host/group_usage.hpp"
#include "runner/descendants.hpp"

namespace p2p {
namespace {

/// A program that cannot be checked has started when it has run for so long.
constexpr std::chrono::seconds unchecked_start_time{1};
constexpr std::int64_t max_watch_ms = 60'000;

/// 0 if it is missing or negative.
std::int64_t whole_number(const Value& params, std::string_view name) {
  return params[name].kind() == Value::Kind::integer ? std::max<std::int64_t>(params[name].as_int(), 0) : 0;
}

/// A refused connection costs the program nothing, unlike a request or a command.
std::chrono::nanoseconds probe_pause(std::chrono::nanoseconds since_start, const Error& last) {
  const int share = last.code() == Errc::node_unreachable ? 200 : 10;
  return std::clamp<std::chrono::nanoseconds>(since_start / share, std::chrono::milliseconds(10),
                                              std::chrono::seconds(1));
}

std::string program_exit_text(int status) {
  if (WIFSIGNALED(status)) return "was killed by " + signal_text(WTERMSIG(status));
  if (status != 0) return fmt::format("exited with status {}", WEXITSTATUS(status));
  if (descendants().empty()) return "exited with status 0, but a service must keep running";
  return "exited with status 0 and left processes in the background, which were killed; turn off its daemon "
         "mode, so that it stays in the foreground";
}

}  // namespace

ProgramHost::ProgramHost(Loop& loop, ProgramPlace place, Ended ended)
    : loop_(loop), place_(std::move(place)), ended_(std::move(ended)) {}

void ProgramHost::attach(UniqueFd connection, const std::string& token, ProgramOutput::Pipes output) {
  held_pipes_ = std::move(output);
  shutdown_id_.reset();
  channel_ = std::make_shared<HostChannel>(loop_, std::move(connection), static_cast<HostListener&>(*this));
  const Value check{{"name", "health_check"},
                    {"description", "Runs the program's check"},
                    {"public", true},
                    {"role", "viewer"},
                    {"idempotent", true}};
  (void)channel_->send_request("hello", Value{{"protocol", 1},
                                              {"token", token},
                                              {"pid", ::getpid()},
                                              {"language", "program"},
                                              {"service", Value{{"methods", Value::array({check})}}}});
}

/// A node that has just started can mask only the values in its response to `hello`.
void ProgramHost::release_output(const Value& known_variables) {
  if (!held_pipes_) return;
  SecretMask unknown;
  for (const auto& [name, value] : order_.variables)
    if (known_variables[name] != Value(value)) unknown.add(value);
  output_.attach(std::move(*held_pipes_), std::move(unknown));
  held_pipes_.reset();
}

void ProgramHost::on_response(std::int64_t, Result<Value> greeting) {
  release_output(greeting ? (*greeting)["program"]["variables"] : Value());
  if (phase_ == Phase::ready && greeting) become_ready();
  if (phase_ != Phase::waiting) return;
  if (const Result<void> started = greeting ? start(*greeting) : fail(greeting.error()); !started)
    end(started.error());
}

void ProgramHost::on_request(std::int64_t id, std::string_view method, Value params) {
  report_dropped_output();
  if (method == "invoke" && params["method"] == Value("health_check")) return check_health(id);
  if (method == "precheck") return channel_->send_response(id, precheck(params));
  if (method == "shutdown" && phase_ != Phase::ended) {
    shutdown_id_ = id;
    return stop();
  }
  if (method == "ping" || method == "config" || method == "shutdown")
    return channel_->send_response(id, Value::object());
  channel_->send_response(id, fail(Errc::method_not_found, "unknown request " + std::string(method)));
}

void ProgramHost::on_notification(std::string_view method, Value params, std::size_t) {
  if (method == "endpoints_changed") reload_.request(whole_number(params, "change"));
  if (method == "watch_traffic" && phase_ == Phase::ready)
    traffic_.start(order_.port, !order_.settings.check_path.empty(),
                   std::chrono::milliseconds(std::min(whole_number(params, "for_ms"), max_watch_ms)));
}

void ProgramHost::on_closed(const std::string&, bool) { channel_.reset(); }

Result<ProgramCommand> ProgramHost::prepare(const Value& greeting) {
  Result<ProgramOrder> order = parse_program_order(greeting["program"]);
  if (!order) return fail(order.error());
  order_ = *std::move(order);
  const Result<Endpoint> address = free_program_address(order_);
  if (!address) return fail(address.error());
  address_ = *address;
  const Value& data_dir = greeting["data_dir"];
  return prepare_command(order_, place_, data_dir.is_string() ? data_dir.as_string() : "");
}

Result<Value> ProgramHost::precheck(const Value& greeting) {
  if (phase_ != Phase::waiting) return Value::object();
  const Result<ProgramCommand> command = prepare(greeting);
  place_.remove_secrets();
  if (!command) return fail(command.error());
  return Value::object();
}

Result<void> ProgramHost::start(const Value& greeting) {
  const Result<ProgramCommand> command = prepare(greeting);
  if (!command) return fail(command.error());
  const Result<ProgramOutput::Pipes> pipes = output_.open();
  if (!pipes) return fail(pipes.error());
  packaged_reports_ = crash_files_in(place_.directory);
  const Result<pid_t> pid = start_program(*command, (*pipes)[0].get(), (*pipes)[1].get());
  if (!pid) return fail(pid.error());
  pid_ = *pid;
  phase_ = Phase::starting;
  started_at_ = loop_.clock().now();
  check_ = std::make_unique<ProgramCheck>(loop_, order_, *command, address_);
  if (check_->is_empty()) {
    after(unchecked_start_time, [this] { probe(); });
  } else {
    after(order_.start_timeout + order_.trial, [this] {
      give_up({Errc::timeout, fmt::format("{} did not pass its check within {:.4g} s ({}): {}{}", name(),
                                          seconds(order_.start_timeout), order_.start_limit, last_check_,
                                          check_->address_hint())});
    });
    probe();
  }
  return {};
}

void ProgramHost::probe() {
  check_->run([this](const Result<void>& result) {
    reap();
    if (phase_ != Phase::starting) return;
    if (result && order_.trial.count() > 0)
      return after(std::exchange(order_.trial, {}), [this] { probe(); });
    if (result) return become_ready();
    last_check_ = result.error().message();
    if (result.error().code() == Errc::not_found)
      return give_up({Errc::not_found, "program.check: " + last_check_});
    after(probe_pause(loop_.clock().now() - started_at_, result.error()), [this] { probe(); });
  });
}

void ProgramHost::become_ready() {
  phase_ = Phase::ready;
  reload_.set_target(pid_, order_.settings.endpoints_signal);
  report_dropped_output();
  if (channel_) channel_->send_notification("ready", Value{{"pid", pid_}, {"confirms_endpoints", true}});
}

/// A program that fails its check may still be writing to its data.
void ProgramHost::give_up(Error why) {
  start_failure_ = std::move(why);
  stop();
}

void ProgramHost::check_health(std::int64_t id) {
  const auto respond = [id, asker = std::weak_ptr(channel_)](const Result<void>& result) {
    Value health{{"status", result ? "healthy" : "unhealthy"}};
    if (!result) health.set("reason", result.error().message());
    if (const auto channel = asker.lock()) channel->send_response(id, health);
  };
  if (phase_ != Phase::ready) return respond(fail(Errc::unavailable, "the program is starting or stopping"));
  traffic_.begin_check();
  check_->run([this, respond](const Result<void>& result) {
    traffic_.end_check();
    respond(result);
  });
}

void ProgramHost::stop() {
  if (phase_ == Phase::waiting) return kill();
  if (phase_ >= Phase::stopping) return;
  phase_ = Phase::stopping;
  traffic_.finish();
  reload_.set_target(0, 0);
  signal_once(pid_);
  after(order_.stop_timeout, [this] {
    if (channel_) channel_->send_notification("log", Value{{"killed_after_ms", order_.stop_timeout.count()}});
    end({Errc::timeout, name() + " did not stop within timeouts.stop and was killed"});
  });
}

void ProgramHost::signal_once(pid_t process) {
  if (!signalled_.insert(process).second) return;
  ::kill(process, order_.settings.stop_signal);
  ::kill(process, SIGCONT);
}

void ProgramHost::kill() { end({Errc::cancelled, name() + " was killed"}); }

void ProgramHost::reap() {
  while (check_ && phase_ != Phase::ended) {
    siginfo_t child{};
    if (::waitid(P_ALL, 0, &child, WEXITED | WNOHANG | WNOWAIT) != 0)
      return end({Errc::cancelled, name() + " was stopped"});
    if (child.si_pid == 0 || child.si_pid == check_->pid()) break;
    signalled_.erase(child.si_pid);
    if (int status = 0; ::waitpid(child.si_pid, &status, 0) == pid_ && !status_) on_exit(status);
  }
  // A script ends without passing the signal on. Its children are ours now, and get the remaining time.
  if (phase_ == Phase::stopping && status_)
    for (const std::int64_t child : children_of(::getpid())) signal_once(static_cast<pid_t>(child));
}

void ProgramHost::on_exit(int status) {
  status_ = status;
  check_->cancel();
  if (phase_ == Phase::starting &&
      WTERMSIG(status) == SIGKILL)  // later, the node explains it from the cgroup
    return end({Errc::unavailable, name() + ' ' + program_exit_text(status) +
                                       "; check limits.memory_mib and the machine's free memory"});
  if (phase_ != Phase::stopping) end({Errc::unavailable, name() + ' ' + program_exit_text(status)});
}

void ProgramHost::end(const Error& why) {
  if (std::exchange(phase_, Phase::ended) == Phase::ended) return;
  reload_.set_target(0, 0);
  if (check_) check_->cancel();
  if (pid_ > 0) ::kill(-pid_, SIGKILL);
  kill_descendants();
  place_.remove_secrets();
  release_output({});
  const bool keeps_reports = pid_ > 0 && !order_.crash_dir.empty();
  const std::string reports = keeps_reports ? keep_crash_reports(place_.directory, packaged_reports_,
                                                                 order_.crash_dir, loop_.clock().wall())
                                            : "";
  if (!reports.empty() && shutdown_id_) output_.warn(name() + " has stopped" + reports);
  output_.finish();
  report_dropped_output();
  const std::string cause = start_failure_.value_or(why).message() + reports;
  Value failure{{"message", cause},
                {"output", output_.excerpt()},
                {"timed_out", start_failure_ && start_failure_->code() == Errc::timeout}};
  // After a failed check, the status would only be the program's response to our signal.
  if (status_ && !start_failure_ && WIFSIGNALED(*status_)) failure.set("signal", WTERMSIG(*status_));
  if (status_ && !start_failure_ && WIFEXITED(*status_)) failure.set("status", WEXITSTATUS(*status_));
  if (channel_ && shutdown_id_)
    channel_->send_response(*shutdown_id_, Value::object());
  else if (channel_)
    channel_->send_notification("failed", failure);
  else if (check_)
    std::fputs(check_->masked(cause + '\n' + output_.excerpt()).c_str(), stderr);
  loop_.post([this] { ended_(status_.value_or(W_EXITCODE(1, 0))); });  // after the channel has sent that
}

/// Not as a line of output, which the node would drop during a flood.
void ProgramHost::report_dropped_output() {
  if (const std::size_t bytes = channel_ ? output_.take_dropped() : 0; bytes > 0)
    channel_->send_notification("log", Value{{"lost_bytes", bytes}});
}

void ProgramHost::report_reload(const Result<std::int64_t>& change) {
  if (!channel_) return;
  if (change)
    channel_->send_notification("endpoints_loaded", Value{{"change", *change}});
  else
    channel_->send_notification("endpoints_failed", Value{{"message", change.error().message()}});
}

void ProgramHost::report_traffic(const std::string& traffic) {
  if (channel_) channel_->send_notification("traffic_seen", Value{{"message", traffic}});
}

void ProgramHost::after(std::chrono::nanoseconds time, Job step) {
  loop_.post_at(loop_.clock().now() + time, [this, phase = phase_, step = std::move(step)]() mutable {
    if (phase_ == phase) step();
  });
}

std::string ProgramHost::name() const {
  return order_.settings.run.empty() ? "the program" : order_.settings.run.front();
}

}  // namespace p2p

// How the process of a service starts, works and ends:
//
//   start               listens on a Unix socket, then starts the process with its path and a token
//   on_hello            checks the token and reports the declared methods
//   respond_to_hello    sent when all dependencies run: the process calls initialize() and reports `ready` or
//                       `failed`
//   send_request        a call into the process
//   start_nested_call   a call from the process, inside one of ours or in the service's own name
//   on_closed, on_exit  connection and process end in any order. The first one waits a moment for the other, so
//                       that the last messages are read and callers get the exit status as reason; then
//                       finish() fails the remaining calls
//
// The process connects to a socket, rather than inheriting a pipe, so that it can also be started by hand in
// a debugger. Callbacks that may destroy this object are posted to the loop and check `alive_`.
#include "host/service_host.hpp"

#include <algorithm>
#include <cmath>

#include <fmt/format.h>

#include "base/secrets/known_secrets.hpp"
#include "base/secrets/secret.hpp"
#include "host/program_order.hpp"
#include "host/unit_cgroup.hpp"
#include "model/may_have_run.hpp"
#include "model/unexpected_error.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds check_interval{1}, ping_interval{5}, abandoned_call_timeout{10};
constexpr std::chrono::milliseconds exit_grace{250}, close_grace{1000};  // after the connection was closed

/// `sent`: whether the process may have got the call.
Error broken_error(const std::string& service, const std::string& why, bool sent) {
  return {Errc::unavailable, service + ' ' + why, Value{{"reason", why}, {"retry_after", 1}, {"sent", sent}}};
}

LogTrace trace_of(const Context& context) {
  const auto* record = static_cast<const CallRecord*>(context.owner);
  return {{context.trace[0], context.trace[1]}, record == nullptr ? 0 : record->span};
}

LogLevel level_of(const Value& level) {
  const std::string text = level.is_string() ? level.as_string() : std::string();
  return parse_log_level(text).value_or(LogLevel::info);
}

/// From a runner's notification `failed`.
ProcessExit program_exit(const Value& params) {
  const auto number = [&](const char* name) -> std::optional<int> {
    if (params[name].kind() != Value::Kind::integer) return std::nullopt;
    return static_cast<int>(std::clamp<std::int64_t>(params[name].as_int(), 0, 255));
  };
  return {number("status"), number("signal")};
}

UnitStopObserver track_unit_stop(const HostLaunch& launch, Log& log) {
  return {[units = launch.stopping_units, folder = launch.folder] { units->insert(folder); },
          [units = launch.stopping_units, folder = launch.folder, &log](const std::string& error) {
            units->erase(units->find(folder));
            if (!error.empty())
              log.warn("Hosting", "{}: cannot confirm that its old processes have ended: {}", folder, error);
          }};
}

}  // namespace

ServiceHost::ServiceHost(Loop& loop, Log& log, CallRunner& home, HostLaunch launch)
    : loop_(loop), log_(log), home_(home), launch_(std::move(launch)), service_(launch_.folder) {}

ServiceHost::~ServiceHost() {
  *alive_ = false;
  if (launch_.watch) launch_.watch->forget(this);
  loop_.cancel(timer_);
}

// ---------------------------------------------------------------- the start

void ServiceHost::start(Declared declared) {
  declared_ = std::move(declared);
  const auto connected = [this](UniqueFd socket) { on_connected(std::move(socket)); };
  if (!launch_.account) {
    auto listener = OneShotUnixListener::open(loop_, launch_.socket, connected);
    if (!listener) return fail_start(std::move(listener.error()));
    acceptor_ = *std::move(listener);
  }
  if (!launch_.manual_stem.empty()) {
    log_.info(
        name(),
        "the service waits for you to start its process by hand: run {0}.sh; the command and its environment "
        "variables are in {0}.env",
        launch_.manual_stem);
    return;
  }
  timer_ = loop_.post_at(loop_.clock().now() + launch_.start_timeout, [this] {
    timer_ = 0;
    fail_start({Errc::timeout, fmt::format("its process did not complete the handshake within {:.4g} s; it "
                                           "must connect to the node and send hello",
                                           seconds(launch_.start_timeout))});
  });
  ChildSpec spec;
  if (launch_.leftovers != nullptr && !launch_.account) {
    mark_ = launch_.leftovers->mark(launch_.folder);
    spec.mark = *mark_;
  }
  spec.argv = launch_.argv;
  if (!launch_.account) spec.argv.insert(spec.argv.end(), {launch_.directory, launch_.socket});
  spec.directory = launch_.directory;
  spec.environment = launch_.environment;
  spec.environment.push_back("P2P_TOKEN=" + launch_.token);
  auto process =
      HostProcess::start(loop_, log_, name(), std::move(spec), launch_.account,
                         {launch_.limits, connected, launch_.fence, track_unit_stop(launch_, log_)},
                         [this](std::string why, const std::string& line) { on_exit(std::move(why), line); });
  if (!process) return fail_start(std::move(process.error()));
  process_ = *std::move(process);
  process_->on_line = [this](std::string_view line) { crash_.add_output(line); };
  if (launch_.program) process_->use_stated_levels();
  if (process_->unit() != nullptr) account_ = process_->unit()->confinement().account;
}

Confinement ServiceHost::confinement() const {
  if (process_ == nullptr) return {.account = account_, .why_shared = launch_.why_shared};
  if (process_->unit() != nullptr) return process_->unit()->confinement();
  return {.why_shared = launch_.why_shared, .limits = limits_without_unit(process_->granted(launch_.limits))};
}

std::optional<std::string> ServiceHost::own_data_dir() const {
  if (process_ == nullptr || process_->unit() == nullptr) return std::nullopt;
  return process_->unit()->folders().data;
}

void ServiceHost::report_failed_start(const Error& why) {
  // A program that cannot be adopted may have ended with its machine.
  if (!launch_.adopted && why.code() != Errc::cancelled) crash_.report(why.message());
}

void ServiceHost::fail_start(Error why) {
  if (!declared_) return;
  report_failed_start(why);
  on_response(start_call_id, fail(why));  // for a call that waits for the start
  if (process_ == nullptr && end_reason_.empty()) end_reason_ = "cannot be started: " + why.message();
  loop_.post([alive = alive_, declared = std::exchange(declared_, {}), why = std::move(why)]() mutable {
    if (*alive) declared(fail(std::move(why)));
  });
}

void ServiceHost::on_connected(UniqueFd connection) {
  channel_ = std::make_unique<HostChannel>(loop_, std::move(connection), static_cast<HostListener&>(*this));
}

void ServiceHost::on_hello(std::int64_t id, const Value& params) {
  const auto refuse = [&](Error why) {
    channel_->send_response(id, fail(why));
    fail_start(std::move(why));
  };
  const Value &token = params["token"], &language = params["language"];
  if (!declared_)
    return channel_->send_response(
        id, fail(Errc::invalid_request, "the handshake message hello was already sent"));
  if (!token.is_string() || launch_.token.empty() ||
      !equal_in_constant_time(token.as_string(), launch_.token))
    return refuse({Errc::unauthenticated,
                   "the handshake message hello has the wrong token; send the value of P2P_TOKEN"});
  if (params["protocol"] != Value(1))
    return refuse({Errc::invalid_request,
                   "its protocol version is not supported: this node supports version 1; the service must "
                   "send protocol 1 in its hello message"});
  Result<DeclaredService> declared = parse_declared_service(params["service"]);
  if (!declared) return refuse(std::move(declared.error()));
  loop_.cancel(std::exchange(timer_, 0));
  if (language.is_string()) language_ = language.as_string().substr(0, 64);
  if (declared->name.empty()) declared->name = launch_.folder;
  service_ = declared->name;
  if (launch_.is_isolated)
    cap_ = std::make_unique<CallCap>(service_, home_.node_id(), launch_.role, launch_.audit);
  LateCalls::Service service{service_, {}, launch_.role};
  for (const MethodInfo& method : declared->methods) service.methods.insert(method.name);
  late_calls_ = std::make_unique<LateCalls>(std::move(service), home_.revocations());
  has_timers_ = params["timers"] == Value(true);
  hello_id_ = id;
  loop_.post(
      [alive = alive_, callback = std::exchange(declared_, {}), declared = std::move(declared)]() mutable {
        if (*alive) callback(std::move(declared));
      });
  tick();
  if (hello_response_) send_hello_response(*std::exchange(hello_response_, std::nullopt));
}

/// The processes of an earlier unit may still hold ports and locks, so initialize() waits until they are gone.
void ServiceHost::send_hello_response(Value greeting) {
  if (!launch_.adopted && launch_.stopping_units->contains(launch_.folder)) {
    constexpr std::chrono::milliseconds pause{10};
    loop_.post_at(loop_.clock().now() + pause,
                  [this, alive = alive_, greeting = std::move(greeting)]() mutable {
                    if (*alive && calls_.contains(start_call_id)) send_hello_response(std::move(greeting));
                  });
    return;
  }
  constexpr std::chrono::seconds longest_predecessor_wait{10};
  if (launch_.is_stateful && mark_)
    return await_predecessors(std::move(greeting), loop_.clock().now() + longest_predecessor_wait);
  answer_hello(std::move(greeting));
}

/// Without a unit, nothing confirms that all processes of a stateful service have ended:
///   1. The node crashes. The kernel kills the service's process, but not a database that this has started.
///   2. The node starts again, and so does the service. Its process learns its data folder only from the response to `hello`.
///   3. That waits while a process has the mark of an earlier start. After `until`, the start fails and is retried.
void ServiceHost::await_predecessors(Value greeting, Instant until) {
  auto found = [this, alive = alive_, greeting = std::move(greeting),
                until](const std::string& names) mutable {
    constexpr std::chrono::milliseconds pause{100};
    if (!*alive || !mark_ || !calls_.contains(start_call_id)) return;
    if (names.empty()) return answer_hello(std::move(greeting));
    if (loop_.clock().now() >= until)
      return on_response(
          start_call_id,
          fail(Errc::unavailable, "it is stateful, and processes of its previous start still run: " + names +
                                      "; end them with kill"));
    loop_.post_at(loop_.clock().now() + pause, [this, alive, kept = std::move(greeting), until]() mutable {
      if (*alive && mark_) await_predecessors(std::move(kept), until);
    });
  };
  launch_.leftovers->find_predecessors(mark_, std::move(found));
}

void ServiceHost::answer_hello(Value greeting) {
  if (mark_) launch_.leftovers->note_work(mark_);
  hello_response_sent_ = true;
  channel_->send_response(*std::exchange(hello_id_, std::nullopt), std::move(greeting));
}

std::int64_t ServiceHost::respond_to_hello(HostCall& call, Value response) {
  if (!end_reason_.empty()) {
    call.on_response(fail(broken_error(service_, end_reason_, false)));
    return start_call_id;
  }
  calls_.emplace(start_call_id, &call);
  for (const auto& [name, value] : launch_.node.as_object()) response.set(name, value);
  if (const auto own = own_data_dir()) response.set("data_dir", *own);
  response.set("threads", launch_.limits.threads).set("stream_threads", launch_.limits.stream_threads);
  if (hello_id_)
    send_hello_response(std::move(response));
  else
    hello_response_ = std::move(response);
  return start_call_id;
}

std::int64_t ServiceHost::wait_for_exit(HostCall& call) {
  if (end_reason_.empty())
    calls_.emplace(exit_call_id, &call);
  else
    call.on_response(Value());
  return exit_call_id;
}

void ServiceHost::kill(const std::string& why) {
  crash_.cancel();
  if (process_ != nullptr) process_->kill(why);
}

// ---------------------------------------------------------------- requests to the process

Result<std::int64_t> ServiceHost::send_request(HostCall& call, std::string_view method, Value params) {
  if (!end_reason_.empty() || channel_ == nullptr || connection_closed_)
    return fail(broken_error(service_,
                             !end_reason_.empty() ? end_reason_
                             : connection_closed_ ? "is stopping"
                                                  : "has not started yet",
                             false));
  const auto most = static_cast<std::size_t>(launch_.limits.in_flight);
  const bool full = launch_.limits.in_flight > 0 && calls_.size() + abandoned_calls_.size() >= 2 * most;
  if (method == "invoke" && (full || channel_->queued() > max_queued_bytes))
    return fail(
        Errc::overloaded,
        full ? fmt::format("{} calls are already running or waiting in {}, which accepts at most twice "
                           "limits.in_flight in its service.toml; try again when some have finished, or "
                           "raise that limit",
                           calls_.size() + abandoned_calls_.size(), service_)
             : service_ +
                   " does not read its requests fast enough, so the call was refused; try again in a second",
        Value{{"retry_after", 1}, {"sent", false}});
  // A check that hangs in a thread cannot be cancelled, and with `max_stuck_calls` of them the process would be ended.
  const auto* const record = static_cast<const CallRecord*>(call.context().owner);
  const bool is_check = record != nullptr && record->is_check;
  if (is_check && check_id_ && abandoned_calls_.contains(*check_id_))
    return fail(Errc::timeout, "the previous health check is still running", Value{{"sent", false}});
  Result<std::int64_t> id = channel_->send_request(method, params);
  if (id && is_check) check_id_ = *id;
  if (id) calls_.emplace(*id, &call);
  return id;
}

void ServiceHost::notify(std::string_view method, const Value& params) {
  if (hello_response_sent_ && !has_ended() && !connection_closed_)
    channel_->send_notification(method, params);
}

void ServiceHost::hold_timers(bool held) {
  hold_id_ = 0;
  if (!has_timers_ || has_ended() || connection_closed_) return;
  if (held)
    hold_id_ = channel_->send_request("hold_timers", Value::object()).value_or(0);
  else
    channel_->send_notification("resume_timers", Value::object());
}

void ServiceHost::abandon_call(std::int64_t id, bool late) {
  const auto call = calls_.find(id);
  if (call == calls_.end()) return;
  if (id == start_call_id && late) report_failed_start({Errc::timeout, "it did not start in time"});
  const Context& context = call->second->context();
  cancel_nested_calls(context);
  calls_.erase(call);
  if (!end_reason_.empty() || id < 0) return;
  lingering_.note_cancellation(id, context, loop_.clock().coarse_now());
  abandoned_calls_.emplace(id, loop_.clock().coarse_now());
  channel_->send_notification("$/cancel", Value{{"id", id}, {"reason", late ? "deadline" : "caller"}});
}

void ServiceHost::grant(std::int64_t id, std::size_t items) {
  if (end_reason_.empty()) channel_->send_notification("$/credit", Value{{"id", id}, {"items", items}});
}

void ServiceHost::on_response(std::int64_t id, Result<Value> result) {
  const SecretScope secrets(launch_.folder);
  if (id == ping_id_) {
    ping_id_ = 0;
    if (result) background_ = BackgroundReport::read(*result);
  }
  if (id == hold_id_) hold_id_ = 0;
  if (abandoned_calls_.erase(id) > 0) {
    lingering_.note_response(id);
    if (result && late_calls_ != nullptr) late_calls_->note_discarded_result(id);
  }
  const auto found = calls_.find(id);
  if (found == calls_.end()) return;
  HostCall* call = found->second;
  calls_.erase(found);
  for (const auto& [nested_id, nested] : nested_)
    if (nested->parent() == &call->context()) nested->outlive_parent();
  cancel_nested_calls(call->context());
  if (!result)
    if (result.error().detail().find("traceback") != nullptr) {
      const LogScope scope(trace_of(call->context()));
      if (id != check_id_) log_traceback(result.error().detail());  // checks would fill the log
      Value detail = result.error().detail();
      std::erase_if(detail.make_object(), [](const Member& member) { return member.first == "traceback"; });
      result = fail(as_unexpected(
          {result.error().code(), result.error().message(), detail.size() > 0 ? detail : Value()}));
    }
  if (id == start_call_id && result) crash_.note_ready();
  if (id == start_call_id && !result) report_failed_start(result.error());
  if (!result) result = fail(as_error_of_method(std::move(result.error())));
  call->on_response(std::move(result));
}

// ---------------------------------------------------------------- requests from the process

void ServiceHost::on_request(std::int64_t id, std::string_view method, Value params) {
  const SecretScope secrets(launch_.folder);
  if (method == "hello") return on_hello(id, params);
  const bool is_broadcast = method == "broadcast";
  if (!is_broadcast && method != "call")
    return channel_->send_response(id,
                                   fail(Errc::method_not_found, "unknown request " + std::string(method)));
  if (channel_->queued() > 4 * max_queued_bytes)
    return channel_->close(
        "the service does not read the responses to the calls that it makes; it must keep reading from its "
        "connection to the node");
  if (channel_->queued() > max_queued_bytes)
    return channel_->send_response(id, fail(Errc::overloaded,
                                            "the call was refused: this service has too many unread "
                                            "responses to its earlier calls; read them, then call again"));
  // The runner makes none. It shares the program's account, so such a request may come from the program.
  if (launch_.program)
    return channel_->send_response(id, fail(Errc::forbidden, "a program cannot make calls"));
  if (!hello_response_sent_)
    return channel_->send_response(id, fail(Errc::unavailable,
                                            "the service cannot make calls before it has started; call other "
                                            "services in initialize() or later"));
  start_nested_call(id, is_broadcast, std::move(params));
}

void ServiceHost::start_nested_call(std::int64_t id, bool is_broadcast, Value params) {
  const auto most = static_cast<std::size_t>(launch_.limits.in_flight);
  if (nested_.contains(id))
    return channel_->close(
        "the service reused the id of a running call; each of its running calls needs its own JSON-RPC id");
  if (launch_.limits.in_flight > 0 && nested_.size() >= 2 * most)
    return channel_->send_response(
        id,
        fail(Errc::overloaded,
             fmt::format(
                 "the call was refused: this service already has {} outgoing calls running, which is twice "
                 "limits.in_flight in its service.toml; wait for some to finish, or raise that limit",
                 nested_.size())));
  const Context* const inside = running_call(params["parent"]);
  std::optional<LateCall> late;
  if (inside == nullptr && !(params["parent"].is_null() && params["after"].is_null())) {
    Result<LateCall> admitted = admit_late_call(params);
    if (!admitted) return channel_->send_response(id, fail(std::move(admitted.error())));
    late = *std::move(admitted);
  }
  auto items = [this, id](const Value& batch) { return channel_->send_items(id, batch.as_array()); };
  auto full = [this] { return channel_->queued() > max_queued_bytes; };
  auto ended = [this, id](Result<Value> result) { finish_nested_call(id, std::move(result)); };
  auto call =
      std::make_unique<NestedCall>(home_, *runtime_, cap_.get(), inside, is_broadcast, std::move(params),
                                   std::move(items), std::move(full), std::move(ended));
  NestedCall& begun = *(nested_[id] = std::move(call));
  if (late) begun.make_late(*std::move(late));
  begun.start();
}

/// The context of the `invoke` with this id; null if it has ended.
const Context* ServiceHost::running_call(const Value& id) const {
  const auto call = id.kind() == Value::Kind::integer ? calls_.find(id.as_int()) : calls_.end();
  if (call == calls_.end() || call->second->context().owner == nullptr) return nullptr;
  return &call->second->context();
}

Result<LateCall> ServiceHost::admit_late_call(const Value& params) {
  const Value& id = params["after"]["id"];
  const bool is_being_cancelled = id.kind() == Value::Kind::integer && abandoned_calls_.contains(id.as_int());
  if (params["after"].is_null() || is_being_cancelled)
    return fail(
        Errc::cancelled,
        fmt::format("the call was not run, because the method that made it had already ended, timed out "
                    "or been cancelled; {}",
                    late_call_advice));
  return late_calls_->admit(params["after"]);
}

std::int64_t ServiceHost::ticket_for(const Context& context) {
  const auto* const record = static_cast<const CallRecord*>(context.owner);
  if (record == nullptr || late_calls_ == nullptr) return 0;
  const CallerPtr caller = record->identity();
  return caller == nullptr ? 0 : late_calls_->ticket_for(caller);
}

/// The call is destroyed later, from the loop, because this runs inside its callback.
void ServiceHost::finish_nested_call(std::int64_t id, Result<Value> result) {
  const auto found = nested_.find(id);
  const std::shared_ptr<NestedCall> call = std::move(found->second);
  nested_.erase(found);
  channel_->send_response(id, result);
  if (channel_->queued() > 4 * max_queued_bytes)
    channel_->close(
        "the service does not read the responses to the calls that it makes; it must keep reading from its "
        "connection to the node");
  loop_.post([call] {});
}

void ServiceHost::cancel_nested_calls(const Context& context) {
  std::vector<std::int64_t> inside;
  for (const auto& [id, call] : nested_)
    if (call->parent() == &context) inside.push_back(id);
  for (const std::int64_t id : inside)
    if (const auto call = nested_.find(id); call != nested_.end()) call->second->stop(Stop::cancelled);
}

void ServiceHost::stop_overdue_calls(Instant now) {
  std::vector<std::pair<std::int64_t, Stop>> overdue;
  for (const auto& [id, call] : nested_)
    if (const auto why = call->reason_to_stop(now.time_since_epoch().count())) overdue.emplace_back(id, *why);
  for (const auto& [id, why] : overdue)
    if (const auto call = nested_.find(id); call != nested_.end()) call->second->stop(why);
}

void ServiceHost::on_notification(std::string_view method, Value params, std::size_t size) {
  const SecretScope secrets(launch_.folder);
  const Value& number = params["id"];
  const std::int64_t id = number.kind() == Value::Kind::integer ? number.as_int() : 0;
  const auto call = calls_.find(id);
  if (method == "log") return write_log(params);
  if (method == "metric") return update_metrics(params);
  if (method == "invalidate") return invalidate(params);
  if (method == "$/ended") return lingering_.note_end(id);
  if (method == "$/continues")
    return lingering_.note_continuation(id, running_call(number), loop_.clock().coarse_now());
  if (method == "ready") return hello_response_sent_ ? on_response(start_call_id, std::move(params)) : void();
  if (method == "failed" && launch_.program) return on_program_failed(params);
  if (on_runner_notification) on_runner_notification(method, params);
  if (method == "failed") {
    const Value &message = params["message"], &file = params["file"];
    if (file.is_string()) params.set("file", launch_.folder + '/' + file.as_string());
    if (declared_) log_traceback(params);  // otherwise it is logged with the response of the waiting call
    std::string text = message.is_string() ? message.as_string() : "it has failed";
    if (params["unexpected"] == Value(true)) text.insert(0, exception_heading);
    Error why(Errc::unavailable, std::move(text), std::move(params));
    return declared_ ? fail_start(std::move(why)) : on_response(start_call_id, fail(std::move(why)));
  }
  if (method == "$/item" && call != calls_.end()) {
    Value items;
    for (Member& member : params.make_object())
      if (member.first == "items") items = std::move(member.second);
    if (!call->second->on_items(std::move(items), size))
      channel_->close(
          "the service sent more stream items than the node had requested; it must wait for $/credit before "
          "it sends more");
  } else if (method == "$/progress" && call != calls_.end()) {
    const Value &value = params["value"], &text = params["text"];
    const bool is_number = value.kind() == Value::Kind::real || value.kind() == Value::Kind::integer;
    if (is_number) call->second->on_progress(value.as_double(), text.is_string() ? text.as_string() : "");
  } else if (const auto nested = nested_.find(id); nested != nested_.end()) {
    if (method == "$/cancel")
      nested->second->stop(params["reason"] == Value("deadline") ? Stop::timeout : Stop::cancelled);
    if (const Value& items = params["items"]; method == "$/credit" && items.kind() == Value::Kind::integer)
      nested->second->grant(
          static_cast<std::size_t>(std::clamp<std::int64_t>(items.as_int(), 0, NestedCall::max_credit)));
  }
}

/// A failed start is reported at once, because this object may be destroyed before the runner has exited.
void ServiceHost::note_program_failure(const Value& params) {
  if (!was_ended_by_node_) exit_ = program_exit(params);
  if (params["output"].is_string()) crash_.use_excerpt(params["output"].as_string());
  if (params["message"].is_string()) program_cause_ = params["message"].as_string();
  if (!declared_ && !calls_.contains(start_call_id)) return;
  // The runner sees a kill, but does not know its reason.
  std::string why = was_ended_by_node_ ? exit_reason_ : std::string();
  if (process_ != nullptr) why = process_->reason_so_far();
  if (process_ != nullptr && process_->is_out_of_memory()) crash_.note_out_of_memory();
  crash_.report(why.empty() ? program_cause_ : "it " + why, exit_);
}

void ServiceHost::on_program_failed(const Value& params) {
  program_failure_ = program_failure_text(params);
  note_program_failure(params);
  fail_start({Errc::unavailable, program_failure_});
  const Errc code = params["timed_out"] == Value(true) ? Errc::timeout : Errc::unavailable;
  on_response(start_call_id, fail(code, program_failure_));
}

/// Logs the traceback line by line, because the log escapes line ends.
void ServiceHost::log_traceback(const Value& detail) {
  if (!detail["traceback"].is_string()) return;
  constexpr std::string_view mark = "\n[truncated]\n";
  std::string_view given = detail["traceback"].as_string();
  std::string traceback;
  for (std::size_t cut = given.find(mark); cut != given.npos; cut = given.find(mark)) {
    traceback.append(masked_cut_text(given.substr(0, cut))).append(mark);
    given.remove_prefix(cut + mark.size());
  }
  traceback += masked_text(std::string(given));
  crash_.add_output(traceback);
  std::string_view rest = traceback;
  while (!rest.empty() && (process_ == nullptr || process_->may_log())) {
    const std::string_view line = rest.substr(0, rest.find('\n'));
    rest.remove_prefix(std::min(rest.size(), line.size() + 1));
    log_.write_unfiltered(LogLevel::error, name(), line);
  }
}

/// " while it ran greet, copy": up to three running methods, for the message about a crash.
std::string ServiceHost::running_methods() const {
  constexpr std::size_t enough = 3;
  std::vector<std::string> names;
  for (const auto& [id, call] : calls_) {
    const auto* record = static_cast<const CallRecord*>(call->context().owner);
    if (id < 0 || record == nullptr || record->method == nullptr || names.size() == enough) continue;
    if (std::ranges::find(names, record->method->name) == names.end()) names.push_back(record->method->name);
  }
  std::string text;
  for (const std::string& name : names) text += (text.empty() ? " while it ran " : ", ") + name;
  return text;
}

/// Continues the streams that waited for the output buffer.
void ServiceHost::on_writable() {
  std::vector<std::int64_t> ids;  // copied, because a call may end inside the loop
  for (const auto& [id, call] : nested_) ids.push_back(id);
  for (const std::int64_t id : ids)
    if (const auto call = nested_.find(id); call != nested_.end()) call->second->grant(0);
}

void ServiceHost::write_log(const Value& params) {
  const Value &message = params["message"], &parent = params["parent"], &fields = params["fields"];
  const Value& logger_name = params["logger"];
  const bool below =
      logger_name.is_string() && logger_name.as_string().starts_with(name() + '.');  // "Service.shop.prices"
  const std::string logger = below ? logger_name.as_string().substr(0, 128) : name();
  const LogLevel level = level_of(params["level"]);
  if (const Value& lost = params["lost"];
      process_ != nullptr && lost.kind() == Value::Kind::integer && lost.as_int() > 0)
    return process_->count_dropped(lost.as_int());
  if (const Value& lost = params["lost_bytes"]; launch_.program && lost.kind() == Value::Kind::integer)
    return log_.warn(name(), "{} bytes of its output were dropped while the node was away or busy",
                     lost.as_int());
  if (const Value& time = params["killed_after_ms"]; launch_.program && time.kind() == Value::Kind::integer) {
    was_killed_at_stop_ = true;
    return log_.warn(name(),
                     "its processes did not stop within {:g} s and were killed; raise timeouts.stop, or "
                     "check program.stop_signal",
                     static_cast<double>(time.as_int()) / 1000);
  }
  // A line that the service's own settings ask for is written like its output.
  const bool is_wanted = params["wanted"] == Value(true) && log_.enabled(LogLevel::info);
  if (!message.is_string() || !(is_wanted || log_.enabled(level))) return;
  // A crash shows the last lines, also those that the log drops.
  crash_.add_output(message.as_string());
  if (process_ != nullptr && !process_->may_log()) return log_traceback(params);
  LogTrace trace;
  if (parent.kind() == Value::Kind::integer)
    if (const auto call = calls_.find(parent.as_int()); call != calls_.end())
      trace = trace_of(call->second->context());
  const LogScope scope(trace);
  std::vector<LogField> log_fields;
  if (fields.is_object())
    for (const Member& field : fields.as_object())
      if (log_fields.size() < 32) log_fields.push_back({field.first, field.second});
  log_.write_line(level, logger, message.as_string(), log_fields.data(), log_fields.size());
  log_traceback(params);
}

void ServiceHost::invalidate(const Value& params) {
  if (runtime_ == nullptr) return;
  try {
    (void)runtime_->invalidate_results(params["results"], true);
  } catch (const Error& error) {
    runtime_->log(LogSeverity::warn, "cached results were not invalidated: " + error.message(), nullptr, 0);
  }
}

void ServiceHost::update_metrics(const Value& params) {
  if (runtime_ == nullptr) return;
  for (const bool gauge : {false, true}) {
    const Value& metrics = params[gauge ? "gauges" : "counters"];
    if (!metrics.is_object()) continue;
    for (const auto& [cell, number] : metrics.as_object()) {
      const bool is_integer = number.kind() == Value::Kind::integer;
      if (!is_integer && (number.kind() != Value::Kind::real || std::abs(number.as_double()) > 1e18))
        continue;
      const std::int64_t rounded = is_integer ? number.as_int() : std::llround(number.as_double());
      std::int64_t& value = runtime_->cell(cell, gauge).value;
      if (gauge)
        __atomic_store_n(&value, rounded, __ATOMIC_RELAXED);
      else if (rounded > 0)
        __atomic_fetch_add(&value, rounded, __ATOMIC_RELAXED);
    }
  }
}

// ---------------------------------------------------------------- the process

void ServiceHost::tick() {
  const Instant now = loop_.clock().now();
  timer_ = loop_.post_at(now + check_interval, [this] { tick(); });
  stop_overdue_calls(now);
  for (const std::string& method : lingering_.take_overdue(now - abandoned_call_timeout))
    log_.warn(
        name(),
        "{}: work of a call that ended {} s ago is still running, and counts against max_concurrency; if "
        "it hangs, restart the service",
        method, abandoned_call_timeout.count());
  if (process_ != nullptr) process_->check_limits();
  if (process_ != nullptr && launch_.watch)
    launch_.watch->note_sample(this, launch_.folder, process_->sample());
  if (stopping_) return;  // cleanup() may block the process for as long as timeouts.stop allows
  const auto stuck = static_cast<std::size_t>(std::ranges::count_if(
      abandoned_calls_, [&](const auto& entry) { return now - entry.second > abandoned_call_timeout; }));
  const bool hangs = ping_id_ != 0 && now - pinged_at_ > launch_.limits.hang_timeout;
  if (process_ != nullptr && launch_.limits.hang_timeout.count() > 0 && (hangs || stuck >= max_stuck_calls))
    process_->terminate_gracefully(
        hangs ? "does not respond"
              : fmt::format("has not finished {} cancelled {}", stuck, stuck == 1 ? "call" : "calls"));
  if (ping_id_ != 0 || now - pinged_at_ < ping_interval || !end_reason_.empty()) return;
  pinged_at_ = now;
  ping_id_ = channel_->send_request("ping", Value::object()).value_or(0);
}

/// If the process exits soon, its exit status is the better reason. Waiting callers get their error before
/// that.
void ServiceHost::on_closed(const std::string& why, bool by_us) {
  const SecretScope secrets(launch_.folder);
  connection_closed_ = true;
  if (!exit_reason_.empty()) return finish(exit_reason_);
  if (process_ == nullptr) return finish((by_us ? "was disconnected: " : "has disconnected: ") + why);
  if (by_us) return process_->kill("was terminated: " + why);
  const auto later = [&](std::chrono::milliseconds time, auto step) {
    loop_.post_at(loop_.clock().now() + time, [this, alive = alive_, step] {
      if (*alive && process_ != nullptr) step(*this);
    });
  };
  later(exit_grace, [](ServiceHost& host) {
    if (host.calls_.contains(start_call_id)) host.crash_.report("it has closed its connection");
    host.fail_calls("has closed its connection");
  });
  later(close_grace, [](ServiceHost& host) {
    host.process_->kill("was terminated because it has closed its connection to the node but kept running");
  });
}

void ServiceHost::on_exit(std::string why, const std::string& last_line) {
  const SecretScope secrets(launch_.folder);
  mark_.reset();
  was_ended_by_node_ = process_->knows_reason();
  if (process_->is_out_of_memory()) crash_.note_out_of_memory();
  if (program_failure_.empty() || was_ended_by_node_)
    exit_ = process_->exit();  // otherwise this is only the exit of its runner
  process_->on_line = nullptr;
  if (process_->lacks_program() && !launch_.program) fail_start({Errc::not_found, "it " + why});
  if (!last_line.empty()) last_line_ = "; its last output: " + last_line;
  loop_.post([process = std::shared_ptr<HostProcess>(std::move(process_))] {
  });  // keep it alive: this is its callback
  if (channel_ == nullptr || connection_closed_) return finish(std::move(why));
  exit_reason_ = std::move(why);  // messages sent before the exit may still arrive
  loop_.post_at(loop_.clock().now() + exit_grace,
                [this, alive = alive_] {  // a child process may keep the connection open
                  if (*alive) finish(exit_reason_);
                });
}

void ServiceHost::finish(std::string why) {
  if (!end_reason_.empty()) return;
  end_reason_ = std::move(why);
  report_exit(end_reason_);
  last_line_ = running_methods() + last_line_;
  loop_.cancel(std::exchange(timer_, 0));
  fail_start({Errc::unavailable, "it " + end_reason_ + last_line_});
  std::vector<std::int64_t> nested_ids;
  for (const auto& [id, call] : nested_) nested_ids.push_back(id);
  for (const std::int64_t id : nested_ids)
    if (const auto call = nested_.find(id); call != nested_.end()) call->second->stop(Stop::cancelled);
  fail_calls(end_reason_);
  lingering_.clear();
  if (const auto end = calls_.find(exit_call_id); end != calls_.end()) {
    HostCall* call = end->second;
    calls_.erase(end);
    call->on_response(Value());
  }
  call_exit_handler();
}

void ServiceHost::report_exit(const std::string& why) {
  if (launch_.watch) launch_.watch->forget(this);
  if (stopping_ || (launch_.adopted && declared_)) return crash_.cancel();
  const bool has_cause = !program_cause_.empty() && !was_ended_by_node_;
  crash_.report(has_cause ? program_cause_ : "it " + why + running_methods(), exit_);
}

void ServiceHost::call_exit_handler() {
  if (stopping_ || !exit_handler_) return;
  loop_.post([this, alive = alive_] {
    if (!*alive || !exit_handler_) return;
    const std::string why = (launch_.program ? "it " : "") + end_reason_ + last_line_;
    std::exchange(exit_handler_, {})(program_failure_.empty() || was_ended_by_node_ ? why : program_failure_);
  });
}

void ServiceHost::fail_calls(const std::string& why) {
  const auto waits = [](const auto& call) { return call.first != exit_call_id; };
  for (auto call = std::ranges::find_if(calls_, waits); call != calls_.end();
       call = std::ranges::find_if(calls_, waits)) {
    HostCall* failed = call->second;
    calls_.erase(call);
    failed->on_response(fail(broken_error(service_, why, true)));
  }
}

}  // namespace p2p

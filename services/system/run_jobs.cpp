// The methods of `system` for jobs: the commands that jobs run on this node, and the jobs that this node keeps.
#include <algorithm>
#include <exception>
#include <utility>

#include <p2p/detail/attachment.hpp>
#include <p2p/detail/base64.hpp>
#include <unistd.h>

#include "command_environment.hpp"
#include "job_items.hpp"
#include "job_script.hpp"
#include "parameter_validator.hpp"
#include "private_folders.hpp"
#include "run.hpp"

namespace system_service {
namespace {

using namespace p2p;

constexpr std::size_t max_command = std::size_t{96}
                                    << 10;                // bytes; the kernel allows 128 KiB for one argument
constexpr std::size_t max_script = std::size_t{1} << 20;  // bytes
constexpr std::int64_t max_timeout_ms = std::int64_t{366} * 24 * 3600 * 1000;
constexpr std::size_t max_job_id = 255;
constexpr std::int64_t max_read_bytes = std::int64_t{2} << 20;
/// About 128 items of follow_command can be in transit when a call ends. The next call asks for them again, so all of them
/// together must fit into what OutputBuffer keeps after it was read.
constexpr std::size_t max_line_item_bytes = std::size_t{4} << 10;
/// Output that comes in quick succession is read together, and so is the end of a short command.
constexpr Duration pause_for_output = 2_ms;
/// The first read waits longer, since the end would take another round trip.
constexpr Duration pauses_for_end[] = {{.ns = 250'000}, {.ns = 750'000}, 2_ms, 4_ms, 13_ms};
constexpr Duration pause_for_access_table = 250_ms;
constexpr int max_revocation_checks = 40;

/// Tells a coroutine of new lines or rows. `Source` has `notify(callback)`.
class Arrival {
 public:
  explicit Arrival(BaseService& service) : signal_(std::make_unique<Signal>(service)) {}
  [[nodiscard]] std::function<void()> callback() const {
    return [signal = signal_.get()] { signal->set(); };
  }
  [[nodiscard]] const Signal& signal() const noexcept { return *signal_; }

 private:
  std::unique_ptr<Signal> signal_;
};

/// Reads the output of a command. While it exists, the command waits when its output is not taken.
class CommandReader {
 public:
  CommandReader(BaseService& service, OutputBuffer& output) : service_(service), output_(output) {}
  CommandReader(const CommandReader&) = delete;
  CommandReader& operator=(const CommandReader&) = delete;
  ~CommandReader() { output_.notify(this, {}); }

  /// Output that comes after the next read sets what this returns.
  [[nodiscard]] const Signal& arrival() {
    auto next = std::make_unique<Arrival>(service_);
    output_.notify(this, next->callback());
    arrival_ = std::move(next);
    return arrival_->signal();
  }

 private:
  BaseService& service_;
  OutputBuffer& output_;
  std::unique_ptr<Arrival> arrival_;
};

/// The same for the rows of a job.
class RowArrival {
 public:
  RowArrival(BaseService& service, JobRows& rows) : rows_(rows), arrival_(service) {
    rows_.notify(arrival_.callback());
  }
  RowArrival(const RowArrival&) = delete;
  RowArrival& operator=(const RowArrival&) = delete;
  ~RowArrival() { rows_.notify({}); }
  [[nodiscard]] const Signal& signal() const noexcept { return arrival_.signal(); }

 private:
  JobRows& rows_;
  Arrival arrival_;
};

void throw_unless_empty(const std::string& error) {
  if (!error.empty()) throw Error(Errc::invalid_params, error);
}

/// As NAME=VALUE.
std::vector<std::string> variables_of(const Value& env) {
  throw_unless_empty(environment_error(env));
  throw_unless_empty(missing_value_error(env, env));
  std::vector<std::string> variables;
  if (env.is_object())
    for (const auto& [name, value] : env.as_object()) variables.push_back(name + '=' + value.as_string());
  return variables;
}

}  // namespace

void set_node_jobs(BaseService& system, NodeJobs& jobs) { static_cast<Run&>(system).set_jobs(jobs); }

void Run::set_jobs(NodeJobs& jobs) {
  jobs_ = &jobs;
  jobs.add_hooks(
      this, {.stop = [this] { job_pool_.stop_all(); },
             .has_admin_work = [this] { return admin_work_.is_running() || job_commands_.has_unreported(); },
             .set_closed = [this](bool is_closed) { admin_work_.set_closed(is_closed); },
             .running_jobs = [this] { return job_commands_.running_jobs(); }});
}

Run::~Run() {
  if (jobs_ != nullptr) jobs_->remove_hooks(this);
}

NodeJobs& Run::jobs() const {
  if (jobs_ == nullptr)
    throw Error(Errc::unavailable,
                "jobs are not available: the service `system` was started without the node's job store; this "
                "is a bug, so please report it to the maintainers of p2p_admin");
  return *jobs_;
}

/// The file is for the node's user alone, and removed when the script has ended.
Task<std::string> Run::write_script(std::string text) {
  std::exception_ptr failure;
  try {
    co_return co_await write_script_to_disk(text);
  } catch (const Error&) {
    failure = std::current_exception();
  }
  const std::string file =
      co_await run_blocking([text = std::move(text)] { return write_script_to_memory(text); });
  if (file.empty()) std::rethrow_exception(failure);
  co_return file;
}

Task<std::string> Run::write_script_to_disk(std::string text) {
  const std::string folder = data_dir(), own = "script-" + std::to_string(::getpid()) + '-';
  const std::string file = folder + '/' + own + std::to_string(++last_script_);
  const std::string failure =
      co_await run_blocking([folder, own, file, is_first = last_script_ == 1, text = std::move(text)] {
        if (is_first) remove_old_scripts(folder, own);
        return write_script_file(file, text);
      });
  if (!failure.empty())
    throw Error(Errc::method_failed, "the script cannot be written to " + file + ": " + failure);
  co_return file;
}

/// Null unless the job has a detached command here.
DetachedCommands* Run::detached_for(const std::string& job) const {
  if (jobs_ == nullptr || job_commands_.find(job) != nullptr) return nullptr;
  DetachedCommands* const detached = jobs_->detached();
  return detached != nullptr && detached->knows(job) ? detached : nullptr;
}

Task<Value> Run::await_reply(std::function<void(DetachedCommands::Reply)> ask) {
  struct Awaited {
    explicit Awaited(BaseService& service) : signal(service) {}
    Signal signal;
    std::expected<Value, Error> reply;
  };
  const auto awaited = std::make_shared<Awaited>(*this);
  ask([weak = std::weak_ptr(awaited)](std::expected<Value, Error> reply) {
    const std::shared_ptr<Awaited> kept = weak.lock();
    if (kept == nullptr) return;  // the call has ended
    kept->reply = std::move(reply);
    kept->signal.set();
  });
  co_await awaited->signal;
  if (!awaited->reply) throw Error(awaited->reply.error());
  co_return *std::move(awaited->reply);
}

/// A machine that has just returned may have an outdated access table, by which a newer token looks revoked.
Task<> Run::refuse_if_revoked(Value credential) {
  for (int checks = 0; jobs().is_revoked(credential); ++checks) {
    if (checks == max_revocation_checks)
      throw Error(Errc::forbidden, "the command was not started: the access of the job's user was revoked");
    co_await sleep(pause_for_access_table);
  }
}

/// A direct call could name another credential than its own, and so outlast its revocation.
DetachedCommands& Run::detached_for_job(const Context& call) const {
  if (jobs().detached() == nullptr || jobs().is_revocable(call))
    throw Error(Errc::invalid_params,
                "the parameters user, service, input, reboot, patch and restart are only for jobs, not for "
                "direct calls; start a job with POST /jobs");
  return *jobs().detached();
}

Task<Value> Run::check_restart(Value options) {
  DetachedCommands& detached = detached_for_job(co_await this_call());
  co_return co_await await_reply(
      [&](DetachedCommands::Reply reply) { detached.check_restart(options, std::move(reply)); });
}

Task<> Run::start_detached(DetachedOrder order) {
  const Context& call = co_await this_call();
  DetachedCommands& detached = detached_for_job(call);
  job_commands_.refuse_if_cancelled(order.job);
  order.by = call.caller.user;
  order.is_by_rule = jobs().is_by_rule(call) && !jobs().is_of_runbook(call);
  if (order.user.empty() && order.service.empty())
    order.variables.insert(order.variables.begin(), job_pool_.environment().begin(),
                           job_pool_.environment().end());
  (void)co_await await_reply(
      [&](DetachedCommands::Reply reply) { detached.start(std::move(order), std::move(reply)); });
}

Task<Value> Run::start_command(std::string job, std::string command, std::string script,
                               std::vector<std::string> arguments, std::int64_t timeout_ms,
                               std::optional<std::string> working_dir, std::string script_base64,
                               std::optional<Value> env, std::string user, bool input,
                               std::optional<Value> reboot, std::optional<Value> credential,
                               std::optional<Value> patch, std::optional<Value> restart,
                               std::vector<std::string> secrets, std::string service,
                               bool may_fill_lost_data) {
  const bool is_command = !reboot && !patch;
  Value started{{"job", job}, {"started", true}};
  const Value known{{"job", job}, {"started", false}};
  const auto is_known = [&] { return job_commands_.find(job) != nullptr || detached_for(job) != nullptr; };
  const Value owner = std::move(credential).value_or(Value());
  if (restart && is_command && !is_known()) started.set("warning", co_await check_restart(*restart));
  if (!owner.is_null() && jobs().is_revoked(owner) && !is_known()) co_await refuse_if_revoked(owner);
  if (is_known()) co_return known;
  const AdminWork::Entry entry = admin_work_.begin(Role::admin);
  const Value values = std::move(env).value_or(Value());
  CommandRequest request;
  request.variables = variables_of(values);
  if (is_command && command.empty() && script.empty() &&
      script_base64.empty()) {  // it is a job of this node, whose audit log has the text already
    const Value body = jobs().request_of(job);
    throw_unless_empty(missing_value_error(body["env"], values));
    for (const std::string& name : body["vars"].get<std::vector<std::string>>())
      throw_unless_empty(missing_value_error(Value{{name, nullptr}}, values));
    command = body["command"].get<std::string>();
    script = body["script"].get<std::string>();
    script_base64 = body["script_base64"].get<std::string>();
    arguments = body["arguments"].get<std::vector<std::string>>();
  }
  ParameterValidator parameters;
  parameters.check_length("job", job, 1, max_job_id);
  parameters.check_length("command", command, is_command && script.empty() && script_base64.empty() ? 1 : 0,
                          max_command);
  parameters.check_length("script", script, 0, max_script);
  parameters.check_length("script_base64", script_base64, 0, max_script);
  parameters.check_range("timeout_ms", timeout_ms, 0, max_timeout_ms);
  if (working_dir) parameters.check_absolute_path("working_dir", *working_dir);
  parameters.throw_if_invalid();
  if (!service.empty() && (!user.empty() || !is_command))
    throw Error(Errc::invalid_params, "service: cannot be combined with user, reboot or patch");
  // A service's task starts in that service's working folder.
  request.working_dir = std::move(working_dir).value_or(service.empty() ? "/" : ".");
  script = script_base64.empty() ? as_linux_text(std::move(script)) : std::string();
  if (!p2p::detail::append_from_base64(script_base64, script))
    throw Error(Errc::invalid_params, "script_base64: expected base64");
  request.timeout_ms = timeout_ms == 0 ? no_time_limit_ms : timeout_ms;
  if (user.empty() && service.empty() && is_command) {
    std::string text = command + '\n' + script + '\n' + request.working_dir;
    for (const std::string& argument : arguments) text += '\n' + argument;
    if (const std::string warning = private_folder_warning(text); !warning.empty())
      started.set("warning", warning);
  }
  if (!user.empty() || !service.empty() || input || !is_command) {
    DetachedOrder order{.job = job,
                        .user = std::move(user),
                        .command = std::move(command),
                        .script = std::move(script),
                        .arguments = std::move(arguments),
                        .variables = std::move(request.variables),
                        .working_dir = std::move(request.working_dir),
                        .timeout_ms = request.timeout_ms,
                        .has_input = input,
                        .reboot = std::move(reboot).value_or(Value()),
                        .credential = owner,
                        .patch = std::move(patch).value_or(Value()),
                        .restart = std::move(restart).value_or(Value()),
                        .secrets = std::move(secrets),
                        .service = std::move(service),
                        .may_fill_lost_data = may_fill_lost_data};
    co_await start_detached(std::move(order));
    job_commands_.note_start(job);
    co_return started;
  }
  request.secrets = std::move(secrets);
  std::string file;
  if (script.empty()) {
    request.arguments = shell_command(std::move(command));
  } else {
    file = co_await write_script(script);
    request.arguments = script_command(script, file, arguments);
    if (job_commands_.find(job) != nullptr) {  // started by a call that was repeated meanwhile
      (void)::unlink(file.c_str());
      co_return known;
    }
  }
  const Context& call = co_await this_call();
  job_commands_.start(job, std::move(request), std::move(file));
  if (jobs_ != nullptr)
    job_commands_.find(job)->revocation =
        jobs_->when_revoked(call, owner, [this, job] { (void)job_commands_.cancel(job); });
  // It may have been revoked while the script was written.
  if (jobs_ != nullptr && jobs_->is_revoked(owner)) (void)job_commands_.cancel(job);
  co_return started;
}

std::shared_ptr<JobCommands::Running> Run::command_of(const std::string& job) const {
  if (auto running = job_commands_.find(job)) return running;
  throw Error(Errc::not_found, "no command of job " + job.substr(0, max_job_id) + " is known here")
      .with("uptime_ms", job_commands_.known_for_ms());
}

Task<> Run::wake_command_readers() {
  job_commands_.wake_readers();
  co_return;
}

Task<Value> Run::read_command(std::string job, std::int64_t after, std::int64_t max_bytes, bool attach,
                              bool release, bool await_start) {
  if (await_start && job_commands_.find(job) == nullptr && detached_for(job) == nullptr) {
    const auto start = std::make_shared<Signal>(*this);
    job_commands_.await_start(job.substr(0, max_job_id), [weak = std::weak_ptr(start)] {
      if (const std::shared_ptr<Signal> signal = weak.lock()) signal->set();
    });
    co_await *start;
  }
  const auto offset = static_cast<std::uint64_t>(std::max<std::int64_t>(0, after));
  const auto max = static_cast<std::size_t>(std::clamp<std::int64_t>(max_bytes, 0, max_read_bytes));
  if (DetachedCommands* const detached = detached_for(job)) {
    Value item = co_await await_reply(
        [&](DetachedCommands::Reply reply) { detached->read(job, offset, max, std::move(reply)); });
    if (release && !item["ended"].is_null()) detached->release(job);
    const std::string* const bytes = p2p::detail::attachment_of(item);
    if (attach || bytes == nullptr) co_return item;
    co_return p2p::detail::without_attachment(item).set("data", p2p::detail::to_base64(*bytes));
  }
  const std::shared_ptr<JobCommands::Running> running = command_of(job);
  CommandReader reader(*this, *running->output);
  const Signal& arrival = reader.arrival();
  OutputBuffer::Part part = running->output->read(offset, max);
  if ((part.chunks.empty() || await_start) && !part.is_end && max > 0) {
    if (part.chunks.empty()) co_await arrival;
    if (!await_start && !running->output->is_finished()) co_await sleep(pause_for_output);
    for (const Duration pause : pauses_for_end)
      if (await_start && !running->output->is_finished()) co_await sleep(pause);
    part = running->output->read(offset, max);
  }
  if (part.is_end) running->is_end_read = true;
  Value ended = part.is_end ? end_item(running->outcome(), running->is_cancelled) : Value();
  co_return chunk_item(std::move(part), std::move(ended), attach);
}

Stream<Value> Run::follow_command(std::string job, std::int64_t after) {
  const std::shared_ptr<JobCommands::Running> running = command_of(job);
  auto last = static_cast<std::uint64_t>(std::max<std::int64_t>(0, after));
  CommandReader reader(*this, *running->output);
  while (true) {
    const Signal& arrival = reader.arrival();
    const OutputBuffer::LinePosition from = running->output->after_lines(last);
    const OutputBuffer::Part part = running->output->read(from.offset, max_line_item_bytes);
    if (!part.chunks.empty() || from.lines > last) {
      Value item = line_item(part, from.lines);
      if (from.lines > last) item.set("dropped", from.lines - last);
      last = item["last"].get<std::uint64_t>();
      co_yield std::move(item);
      if (!part.is_end) continue;
    }
    if (part.is_end) break;
    co_await arrival;
    co_await sleep(pause_for_output);
  }
  running->is_end_read = true;
  co_yield Value{{"ended", end_item(running->outcome(), running->is_cancelled)}};
}

Task<Value> Run::stop_command(std::string job) {
  ParameterValidator parameters;
  parameters.check_length("job", job, 0, max_job_id);
  parameters.throw_if_invalid();
  DetachedCommands* const detached = detached_for(job);
  Value stopped = job_commands_.cancel(job);
  if (detached != nullptr)
    stopped =
        co_await await_reply([&](DetachedCommands::Reply reply) { detached->stop(job, std::move(reply)); });
  co_return Value{{"job", job}, {"stopped", std::move(stopped)}};
}

Task<std::vector<Value>> Run::list_jobs(std::string node) {
  co_return jobs().list_visible(co_await this_call(), node);
}

Task<Value> Run::cancel_job(std::string job) {
  jobs().check_visible(co_await this_call(), job);
  co_return jobs().cancel(co_await this_call(), job);
}

Task<Value> Run::retry_job(std::string job, Value options) {
  const Context& call = co_await this_call();
  co_return co_await await_reply(
      [&](DetachedCommands::Reply reply) { jobs().retry(call, job, options, std::move(reply)); });
}

Task<Value> Run::get_job(std::string job, bool with_request) {
  jobs().check_visible(co_await this_call(), job);
  Value document = jobs().find(job);
  if (with_request) document.set("request", jobs().shown_request(job));
  co_return document;
}

Stream<Value> Run::read_job(std::string job, std::int64_t after, std::string node, bool follow,
                            std::string format, std::string reader) {
  if (reader.size() > max_job_id)
    throw Error(Errc::invalid_params, "reader: the name is too long; the limit is 255 bytes");
  JobQuery query{.after = after, .node = std::move(node), .follow = follow, .reader = std::move(reader)};
  if (format == "chunks" || format == "bytes")
    query.format = format == "bytes" ? JobFormat::bytes : JobFormat::chunks;
  else if (format != "lines")
    throw Error(Errc::invalid_params, "format: expected lines, chunks or bytes");
  jobs().check_visible(co_await this_call(), job);
  const std::shared_ptr<JobRows> rows = jobs().read(job, std::move(query));
  while (true) {
    std::vector<Value> read = co_await run_blocking([rows] { return rows->next(); });
    const bool is_empty = read.empty();
    for (Value& row : read) co_yield std::move(row);
    if (!follow) {
      co_yield Value{{"next", rows->position()}};
      co_return;
    }
    if (rows->has_ended()) co_return;
    if (!is_empty) continue;
    const RowArrival arrival(*this, *rows);
    co_await arrival.signal();
  }
}

}  // namespace system_service

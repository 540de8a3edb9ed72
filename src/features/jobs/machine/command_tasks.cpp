#include "jobs/machine/command_tasks.hpp"

#include <fcntl.h>
#include <p2p/detail/attachment.hpp>
#include <sys/eventfd.h>
#include <sys/mman.h>

#include "audit/reserve_use.hpp"
#include "base/files/file_io.hpp"
#include "base/secrets/digest.hpp"
#include "base/threads/pool_job.hpp"
#include "channel/channel.hpp"
#include "feature/task_socket.hpp"
#include "jobs/planning/job_request.hpp"
#include "net/sockets/unix_socket.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_task_requests = 256;  // at a time; each has a thread
constexpr std::size_t max_task_response = std::size_t{4} << 20;
constexpr std::size_t task_name_bytes = 16;
constexpr int task_backlog = 4096;  // connecting blocks when it is full
constexpr std::chrono::seconds time_for_task{20};
/// A start that is repeated later than this would run the command again.
constexpr std::chrono::hours time_to_keep_socket{7 * 24}, socket_cleaning_interval{1};

Result<UniqueFd> connect_to_task(const std::string& path) {
  Result<UniqueFd> socket = connect_unix(path);
  if (socket || (errno != ECONNREFUSED && errno != ENOENT)) return socket;
  return fail(Errc::not_found,
              "the process that ran the command is gone: it was killed, the machine was restarted, or its "
              "result was not collected within a day; check on the machine what the command did",
              Value{{"reason", "task_is_gone"}});
}

Result<Value> exchange_with_task(const std::string& path, const Value& request, int interrupt) {
  Result<UniqueFd> socket = connect_to_task(path);
  if (!socket) return fail(socket.error());
  Channel channel(*std::move(socket));
  channel.set_timeout(time_for_task);
  channel.set_interrupt(interrupt);
  if (auto sent = channel.send(request); !sent) return fail(sent.error());
  for (std::string bytes; bytes.size() <= max_task_response;) {
    const Result<ChannelFrame> frame = channel.receive();
    if (!frame) return fail(frame.error());
    if (frame->type == Channel::Type::data) {
      bytes += frame->body;
      continue;
    }
    Result<Value> response = frame->message();
    if (response) detail::attach(*response, std::move(bytes));
    return response;
  }
  return fail(Errc::too_large,
              "the command's output could not be read: the process that runs the command sent more than 4 "
              "MiB in one response; report this as a bug in p2p_admin");
}

Result<UniqueFd> connect_for_input(const std::string& path) {
  Result<UniqueFd> socket = connect_to_task(path);
  if (!socket) return socket;
  std::string request;
  append_channel_frame(request, Channel::Type::message, R"({"do":"input"})");
  if (::send(socket->get(), request.data(), request.size(), MSG_NOSIGNAL) < 0)
    return system_failure("input", "connecting to the command");
  return socket;
}

void remove_old_task_sockets(const std::filesystem::path& folder) {
  const auto oldest = std::filesystem::file_time_type::clock::now() - time_to_keep_socket;
  std::error_code error, ignored;
  for (std::filesystem::directory_iterator each(folder, error), end; !error && each != end;
       each.increment(error)) {
    if (each->path().filename().native().starts_with('.')) continue;  // kept for a full disk
    if (each->last_write_time(ignored) > oldest) continue;
    const Result<UniqueFd> socket = connect_to_task(each->path());
    if (!socket && socket.error().code() == Errc::not_found) std::filesystem::remove(each->path(), ignored);
  }
}

Value task_params(const system_service::DetachedOrder& order) {
  return Value{{"command", order.command},
               {"arguments", Value(Array(order.arguments.begin(), order.arguments.end()))},
               {"variables", Value(Array(order.variables.begin(), order.variables.end()))},
               {"secrets", string_array(order.secrets)},
               {"login", !order.user.empty() || !order.service.empty()},
               {"working_dir", order.working_dir},
               {"timeout_ms", order.timeout_ms},
               {"input", order.has_input}};
}

}  // namespace

std::string failure_of_step(const Value& ended) {
  std::string text = text_in(ended["error"]);
  if (text.empty()) text = "exit code " + std::to_string(ended["return_code"].get<std::int64_t>());
  const std::string line = text_in(ended["last_line"]);
  return line.empty() ? text : text + ": " + line;
}

CommandTasks::CommandTasks(Executor& loop, ChannelHost& channels, const StateDir& state, std::string folder)
    : loop_(loop),
      channels_(channels),
      state_(state),
      folder_(std::move(folder)),
      is_closing_(::eventfd(0, EFD_CLOEXEC)) {}

CommandTasks::~CommandTasks() { (void)::eventfd_write(is_closing_.get(), 1); }

/// The id of a job comes from another node, and may be too long for a file name.
std::string CommandTasks::socket_of(const std::string& job) const {
  return state_.path() / folder_ / hex(as_text(sha256(job)).substr(0, task_name_bytes));
}

bool CommandTasks::knows(const std::string& job) const { return ::access(socket_of(job).c_str(), F_OK) == 0; }

Result<std::vector<UniqueFd>> CommandTasks::descriptors_for(
    const system_service::DetachedOrder& order) const {
  if (auto folder = state_.directory(folder_); !folder) return fail(folder.error());
  const std::string path = socket_of(order.job);
  Result<UniqueFd> listener =
      is_unattended(order.by) ? listen_on_path(path, task_backlog) : listen_for_task(path, task_backlog);
  if (!listener) return fail(listener.error());
  std::vector<UniqueFd> all;
  all.push_back(*std::move(listener));
  if (!all.emplace_back(::open(path.c_str(), O_PATH | O_CLOEXEC)) ||
      !all.emplace_back(::memfd_create("script", MFD_CLOEXEC)))
    return system_failure(path, "open");
  if (auto written = write_all(all.back().get(), order.script, "script"); !written)
    return fail(written.error());
  return all;
}

void CommandTasks::start(const system_service::DetachedOrder& order, Reply done, TaskService service) {
  auto finish = [path = socket_of(order.job), done = std::move(done)](const Result<UniqueFd>& started) {
    if (started) return done(Value());
    (void)::unlink(path.c_str());
    done(fail(started.error()));
  };
  Result<std::vector<UniqueFd>> descriptors = descriptors_for(order);
  if (!descriptors) return finish(fail(descriptors.error()));
  service.name = order.service;
  service.may_fill_lost_data = order.may_fill_lost_data;
  const bool is_in_service = !service.name.empty();
  // After a downgrade, the installed program refuses the kind `masked`, whereas it would ignore `secrets`.
  channels_.start_task(
      {.kind = order.secrets.empty() && !is_in_service ? "command" : "masked",
       .user = order.user,
       .params = task_params(order),
       .descriptors = *std::move(descriptors),
       .is_by_rule = order.is_by_rule,
       .service = is_in_service ? std::optional(std::move(service)) : std::nullopt},
      [alive = std::weak_ptr(alive_), finish = std::move(finish)](const Result<UniqueFd>& started) {
        if (!alive.expired()) finish(started);
      });
}

void CommandTasks::ask(const std::string& job, Value request, Reply done) {
  if (requests_.size() >= max_task_requests)
    return done(fail(Errc::overloaded,
                     "this node is already handling 256 requests for the output or status of commands, which "
                     "is the limit; try again in a few seconds"));
  const auto thread = requests_.emplace(requests_.end());
  const auto finish = [this, thread, alive = std::weak_ptr(alive_),
                       done = std::move(done)](Result<Value> response) {
    if (alive.expired()) return;
    requests_.erase(thread);
    done(std::move(response));
  };
  try {
    *thread =
        std::jthread([this, path = socket_of(job), request = std::move(request), finish = finish]() mutable {
          Result<Value> response = fail(Errc::overloaded, "out of memory");
          try {
            response = exchange_with_task(path, request, is_closing_.get());
          } catch (const std::bad_alloc&) {  // NOLINT(bugprone-empty-catch): `response` says so
          }
          loop_.post([finish = std::move(finish), response = std::move(response)]() mutable {
            finish(std::move(response));
          });
        });
  } catch (const std::system_error& error) {
    finish(fail(Errc::overloaded, std::string("cannot start a thread: ") + error.what()));
  }
}

void CommandTasks::read(const std::string& job, std::uint64_t after, std::size_t max_bytes, Reply done) {
  ask(job, Value{{"do", "read"}, {"after", after}, {"max_bytes", max_bytes}}, std::move(done));
}

void CommandTasks::stop(const std::string& job, Reply done) {
  ask(job, Value{{"do", "stop"}}, [done = std::move(done)](const Result<Value>& response) {
    if (!response && response.error().code() != Errc::not_found) return done(response);
    done(Value(response && (*response)["stopped"] == Value(true)));
  });
}

/// If this fails, the task exits by itself a little later.
void CommandTasks::release(const std::string& job) {
  ask(job, Value{{"do", "release"}}, [](const Result<Value>&) {});
}

void CommandTasks::run(const system_service::DetachedOrder& order, std::function<void(Value)> done) {
  start(order, [this, job = order.job, done = std::move(done)](const Result<Value>& started) {
    if (started) return read_to_end(job, {}, done);
    done(Value{{"status", "failed"}, {"started", false}, {"error", started.error().message()}});
  });
}

void CommandTasks::read_to_end(const std::string& job, const Value& previous,
                               std::function<void(Value)> done) {
  static constexpr std::size_t bytes_per_read = std::size_t{256} << 10,
                               max_kept_output = std::size_t{64} << 10;
  read(job, unsigned_in(previous["next"]), bytes_per_read,
       [this, job, previous, done = std::move(done)](const Result<Value>& item) {
         if (!item) return done(Value{{"status", "failed"}, {"error", item.error().message()}});
         const bool has_ended = (*item)["ended"].is_object();
         Value seen = has_ended ? (*item)["ended"] : Value{{"next", (*item)["next"]}};
         seen.set("last_line", ((*item)["last_line"].is_null() ? previous : *item)["last_line"])
             .set("output", (text_in(previous["output"]) + text_in((*item)[detail::attachment_member]))
                                .substr(0, max_kept_output));
         if (!has_ended) return read_to_end(job, seen, done);
         ask(job, Value{{"do", "release"}},
             [path = socket_of(job)](const Result<Value>&) { (void)::unlink(path.c_str()); });
         done(std::move(seen));
       });
}

bool CommandTasks::is_alive(const std::string& job) const {
  return connect_to_task(socket_of(job)).has_value();
}

void CommandTasks::open_input(const ChannelRequest& request, SocketDone done) {
  const std::string job = text_in(request.params["job"]);
  if (!knows(job))
    return done(fail(Errc::not_found, "job: no command of this job waits for input on " + request.node));
  run_on_pool(loop_, alive_, [path = socket_of(job)] { return connect_for_input(path); }, std::move(done));
}

void CommandTasks::tick() {
  const Instant now = loop_.clock().now();
  if (now >= next_cleaning_ &&
      loop_.run_blocking([folder = state_.path() / folder_] { remove_old_task_sockets(folder); }))
    next_cleaning_ = now + socket_cleaning_interval;
}

}  // namespace p2p

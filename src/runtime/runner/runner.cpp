#include "runner/runner.hpp"

#include <csignal>

#include <fcntl.h>
#include <poll.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include "base/files/file_io.hpp"
#include "base/processes/process_limits.hpp"
#include "base/processes/signal_text.hpp"
#include "base/processes/spawn.hpp"
#include "host/group_usage.hpp"
#include "launcher/written_files.hpp"
#include "net/sockets/unix_socket.hpp"

namespace p2p {
namespace {

constexpr std::chrono::milliseconds reconnect_pause{100};

void lower_own_limit(int which, rlim_t most) {
  rlimit limit{};
  if (::getrlimit(which, &limit) != 0) return;
  limit.rlim_cur = limit.rlim_max = std::min(limit.rlim_max, most);
  ::setrlimit(which, &limit);
}

/// They contain secrets. Only the soft limit is lowered, so that a program can ask for them.
void turn_off_core_dumps() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_CORE, &limit) != 0) return;
  limit.rlim_cur = 0;
  ::setrlimit(RLIMIT_CORE, &limit);
}

/// Makes the kernel kill this process when the other end closes (fcntl(2), F_SETSIG).
Result<void> arm_lifeline(int lifeline) {
  if (::fcntl(lifeline, F_SETOWN, ::getpid()) != 0 || ::fcntl(lifeline, F_SETSIG, SIGKILL) != 0 ||
      ::fcntl(lifeline, F_SETFL, O_ASYNC) != 0)
    return system_failure("the runner's lifeline", "fcntl");
  if (pollfd closed{lifeline, POLLIN, 0}; ::poll(&closed, 1, 0) != 0)
    return fail(Errc::cancelled, "the node has stopped its unit");
  return {};
}

/// In a child process, because libarchive and its libraries would stay in memory for as long as the service runs.
Result<void> unpack_in_child(const UniqueFd& archive, const std::string& folder) {
  const UniqueFd error(::memfd_create("error", MFD_CLOEXEC));
  if (!error) return system_failure("package", "memfd_create");
  const auto child = spawn_program({.program = "/proc/self/exe",
                                    .arguments = {"p2p_runner", "--unpack", folder},
                                    .streams = {archive.get(), -1, error.get()}});
  if (!child)
    return fail(Errc::unavailable,
                "package: cannot start a process to unpack it: " + system_error_text(child.error().number));
  int status = 0;
  if (::waitpid(*child, &status, 0) < 0) return system_failure("package", "waitpid");
  if (status == 0) return {};
  if (WIFSIGNALED(status))
    return fail(Errc::unavailable, "package: unpacking was ended by " + signal_text(WTERMSIG(status)) +
                                       "; check limits.memory_mib in service.toml");
  return fail(
      Errc::unavailable,
      read_at(error.get(), 0, max_bytes_from_runner, "error").value_or("package: cannot be unpacked"));
}

RunnerMessage failure_message(const Error& error) {
  constexpr std::size_t longest = max_bytes_from_runner / 2;
  RunnerMessage message{"failed"};
  message.add("message", error.message().size() > longest ? error.message().substr(0, longest) + "..."
                                                          : error.message());
  message.add("not_found", error.code() == Errc::not_found ? 1 : 0);
  return message;
}

}  // namespace

Runner::Runner(Loop& loop, UniqueFd node, UniqueFd signals, std::string folder)
    : loop_(loop),
      node_(std::move(node)),
      node_uid_(local_peer(node_).uid),
      signals_(std::move(signals)),
      folder_(std::move(folder)),
      node_watch_(std::in_place, loop, node_.get(), [this] { receive(); }),
      signal_watch_(loop, signals_.get(), [this] { on_signal(); }) {}

void Runner::send(const RunnerMessage& message) {
  if (!send_runner_message(node_.get(), message)) ::shutdown(node_.get(), SHUT_RDWR);  // receive() notices
}

void Runner::receive() {
  auto received = receive_runner_message(node_.get(), max_bytes_to_runner);
  if (!received) return on_node_lost();
  std::optional<RunnerMessage>& message = *received;
  if (!message || task_) return;
  if (message->type == "measure") measure();
  if (program_) return on_program_message(*message);
  if (message->type == "signal" && child_) child_->signal(static_cast<int>(message->number("number")));
  if (message->type != "run" || lifeline_) return;
  if (const Result<void> started = run(*message); !started) send(failure_message(started.error()));
}

Result<void> Runner::run(RunnerMessage& order) {
  const std::vector<std::string> features = order.all("requires");
  for (const std::string& needed : features)
    if (needed != "program" && needed != "task")
      return fail(Errc::unavailable,
                  "the installed runner does not support " + needed + "; restart the node");
  if (order.text("requires") == "task") return host_task(order);
  lifeline_ = order.take_descriptor("lifeline");
  const bool is_program = !features.empty();
  if (is_program) reconnect_ = order.text("reconnect");
  if (reconnect_.empty())
    if (auto armed = arm_lifeline(lifeline_.get()); !armed) return armed;
  // The first archive is the service's folder. What pip or a compiler writes there is not worth setting aside.
  const std::vector<std::string> archives = order.all("archive");
  const std::string working = archives.empty() ? "" : folder_ + '/' + archives.front();
  const std::int64_t began = working.empty() ? 0 : launcher::begin_unpacking(working);
  if (auto unpacked = unpack(order); !unpacked) return unpacked;
  if (!working.empty() && order.number("host") > 0) launcher::end_unpacking(working, began);
  send({"unpacked"});
  polled_memory_ = order.number("polled_memory_mib") * 1024 * 1024;
  return is_program ? host_program(order) : start_command(order);
}

Result<void> Runner::unpack(RunnerMessage& order) {
  for (const std::string& name : order.all("archive"))
    if (auto unpacked = unpack_in_child(order.take_descriptor("archive " + name), folder_ + '/' + name);
        !unpacked)
      return unpacked;
  return {};
}

Result<void> Runner::host_task(RunnerMessage& order) {
  task_ = std::make_unique<TaskHost>(loop_, order, folder_);
  folder_ = task_->folder();
  if (auto unpacked = unpack(order); !unpacked) return unpacked;
  if (auto started = task_->start(order); !started) return started;
  send({"started"});
  return {};
}

Result<void> Runner::start_command(RunnerMessage& order) {
  const UniqueFd input = order.take_descriptor("input"), output = order.take_descriptor("output"),
                 errors = order.take_descriptor("errors");
  ChildSpec spec;
  spec.argv = order.all("argument");
  spec.environment = order.all("variable");
  spec.directory = order.text("directory");
  spec.input = input.get();
  spec.output = output.get();
  spec.errors = errors.get();
  spec.time_limit = {};
  spec.nice = static_cast<int>(order.number("nice"));
  spec.data_size = static_cast<std::uint64_t>(order.number("data_size", INT64_MAX));
  spec.cpu_seconds = static_cast<std::uint64_t>(order.number("cpu_seconds"));
  spec.open_files = static_cast<std::uint64_t>(order.number("open_files"));
  if (polled_memory_ > 0) spec.data_size = static_cast<std::uint64_t>(allocation_limit(polled_memory_, 0, 0));
  if (order.number("host") > 0) {
    const Result<std::string> socket = listen_for_host();
    if (!socket) return fail(socket.error());
    spec.argv.insert(spec.argv.end(), {spec.directory, *socket});
  }
  auto child = ChildProcess::start(loop_, spec, [this](const ChildResult& result) {
    if (listener_) listener_->accept_connection();  // a host that failed at once has sent the reason
    report_exit(result.exit_code, result.signal);
  });
  if (!child) return fail(child.error());
  child_ = *std::move(child);
  return {};
}

/// The unit has a /tmp of its own. The path of its private folder can be too long for a socket.
Result<std::string> Runner::listen_for_host() {
  std::string path = "/tmp/p2p-host-" + std::to_string(::getpid()) + ".sock";
  auto listener = OneShotUnixListener::open(loop_, path, [this](UniqueFd connection) {
    RunnerMessage message{"connected"};
    message.attach("host", connection.get());
    send(message);
  });
  if (!listener) return fail(listener.error());
  listener_ = *std::move(listener);
  return path;
}

void Runner::report_exit(int status, int signal) {
  if (!node_) return loop_.stop();
  send({"exited", {{"status", std::to_string(status)}, {"signal", std::to_string(signal)}}});
}

Result<void> Runner::host_program(RunnerMessage& order) {
  turn_off_core_dumps();
  if (const std::int64_t files = order.number("open_files"); files > 0)
    lower_own_limit(RLIMIT_NOFILE, static_cast<rlim_t>(files));
  const ProgramPlace place{order.text("directory"), folder_ + "/secrets", order.all("variable")};
  program_ = std::make_unique<ProgramHost>(
      loop_, place, [this](int status) { report_exit(WEXITSTATUS(status), WTERMSIG(status)); });
  return attach_program(order, place.variables()["P2P_TOKEN"]);
}

Result<void> Runner::attach_program(RunnerMessage& message, const std::string& token) {
  std::array<int, 2> ends{};
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, ends.data()) != 0)
    return system_failure("the host's connection", "create");
  const UniqueFd for_node(ends[1]);
  program_->attach(UniqueFd(ends[0]), token,
                   {message.take_descriptor("output"), message.take_descriptor("errors")});
  RunnerMessage connected{"connected"};
  connected.attach("host", for_node.get());
  send(connected);
  return {};
}

void Runner::on_program_message(RunnerMessage& message) {
  if (message.type == "signal" && message.number("number") == SIGTERM) program_->stop();
  if (message.type == "signal" && message.number("number") == SIGKILL) program_->kill();
  if (message.type != "adopt") return;
  if (const Result<void> attached = attach_program(message, message.text("token")); !attached)
    send(failure_message(attached.error()));
}

void Runner::on_node_lost() {
  node_watch_.reset();
  node_.reset();
  if (task_ && task_->has_started()) return;
  if (!program_ || program_->phase() == ProgramHost::Phase::ended) return loop_.stop();
  if (reconnect_.empty()) return program_->kill();
  if (program_->phase() != ProgramHost::Phase::ready) program_->stop();
  loop_.post_at(loop_.clock().now() + reconnect_pause, [this] { reconnect(); });
}

/// Any user can take the socket's name while the node is away.
void Runner::reconnect() {
  Result<UniqueFd> node = connect_as_runner(reconnect_, SOCK_NONBLOCK);
  if (!node || local_peer(*node).uid != node_uid_) return on_node_lost();
  node_ = *std::move(node);
  node_watch_.emplace(loop_, node_.get(), [this] { receive(); });
}

void Runner::on_signal() {
  signalfd_siginfo received{};
  if (::read(signals_.get(), &received, sizeof received) <= 0) return;
  if (task_) return received.ssi_signo == SIGTERM ? task_->stop() : task_->reap();
  if (program_ && program_->phase() != ProgramHost::Phase::ended) {
    if (received.ssi_signo == SIGTERM) program_->stop();
    return program_->reap();
  }
  const pid_t command = child_ ? child_->pid() : 0;
  if (received.ssi_signo == SIGTERM) return command > 0 ? child_->signal(SIGTERM) : loop_.stop();
  for (;;) {  // reaps orphans, and leaves the command to ChildProcess
    siginfo_t ended{};
    if (::waitid(P_ALL, 0, &ended, WEXITED | WNOHANG | WNOWAIT) != 0 || ended.si_pid == 0 ||
        ended.si_pid == command)
      return;
    ::waitpid(ended.si_pid, nullptr, 0);
  }
}

/// The runner counts as it does in a cgroup, except among the processes.
void Runner::measure() {
  const GroupUsage usage = measure_group(::getpid(), polled_memory_);
  if (polled_memory_ > 0) limit_allocations(::getpid(), polled_memory_, usage.resident_bytes);
  RunnerMessage message{"usage"};
  message.add("processes", usage.processes - 1);
  message.add("tasks", usage.tasks);
  message.add("memory_bytes", usage.resident_bytes);
  message.add("cpu_ms", std::chrono::duration_cast<std::chrono::milliseconds>(usage.cpu).count());
  send(message);
}

}  // namespace p2p

#include "host/task_runner.hpp"

#include <array>
#include <csignal>
#include <filesystem>

#include <sys/mman.h>
#include <sys/socket.h>

#include "base/files/file_io.hpp"
#include "base/files/read_text.hpp"
#include "base/json/json.hpp"
#include "base/secrets/random.hpp"
#include "framework/program_times.hpp"
#include "host/group_usage.hpp"
#include "host/launcher_client.hpp"
#include "host/runner_message.hpp"
#include "host/service_unit.hpp"
#include "host/unit_cgroup.hpp"
#include "net/loop/fd_watch.hpp"
#include "net/sockets/unix_socket.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds task_start_check{1};
constexpr int max_messages_before_task = 16;

Result<RunnerMessage> task_message(const TaskOrder& order, const AccountFolders& folders) {
  RunnerMessage run{"run"};
  run.add("requires", "task");
  run.add("service", order.service);
  run.add("data_dir", folders.data);
  run.add("open_files", order.limits.open_files);
  const std::string cache = folders.cache.empty() ? "" : folders.cache + '/';
  for (std::string variable : order.environment) {
    constexpr std::string_view path = "PATH=";
    if (variable.starts_with(path) && !order.search_prefix.empty())
      variable.insert(path.size(), cache + order.search_prefix + ':');
    run.add("variable", std::move(variable));
  }
  if (!cache.empty()) run.add("variable", "HOME=" + folders.cache);
  std::string directory = order.directory.empty() ? folders.files : order.directory;
  if (!order.archives.empty()) directory += '/' + order.archives.front().name;
  run.add("directory", std::move(directory));
  for (const AccountSpec::Archive& archive : order.archives) {
    run.add("archive", archive.name);
    run.attach("archive " + archive.name, archive.file->get());
  }
  // Variables can be larger than a message, and can contain NUL characters.
  const UniqueFd file(::memfd_create("order", MFD_CLOEXEC));
  if (!file) return system_failure("the task's order", "memfd_create");
  const Value document{{"program", to_value(order.program)},
                       {"secrets", Value(Array(order.secrets.begin(), order.secrets.end()))}};
  if (auto written = write_all(file.get(), json::dump(document), "the task's order"); !written)
    return fail(written.error());
  run.attach("order", file.get());
  run.attach("input", order.channel.get());
  return run;
}

/// Its timer keeps it alive.
class TaskStart : public std::enable_shared_from_this<TaskStart> {
 public:
  TaskStart(Loop& loop, TaskOrder order, TaskStarted started)
      : loop_(loop), order_(std::move(order)), started_(std::move(started)) {}

  void begin_in_unit(std::uint16_t port) {
    check();
    const auto narrow = [](std::int64_t value) {
      return static_cast<std::uint32_t>(std::clamp<std::int64_t>(value, 0, UINT32_MAX));
    };
    const launcher::Request unit{
        .verb = launcher::Verb::start,
        .port = port,
        .service = order_.service,
        .slot = order_.number != 0 ? order_.number : static_cast<std::uint32_t>(SystemRandom().next()),
        .memory_mib = narrow(order_.limits.memory_mib),
        .cpu_percent = narrow(order_.limits.cpu_percent),
        .tasks = narrow(order_.limits.tasks),
        .is_task = true};
    Result<UniqueFd> listener = listen_for_runner(launcher::names_of(unit).runner_socket);
    if (!listener) return finish(fail(listener.error()));
    socket_ = *std::move(listener);
    ask_launcher(loop_, unit, [self = shared_from_this(), unit](const auto& answer) {
      if (!answer) return self->finish(fail(Errc::unavailable, answer.error()));
      self->unit_ = unit;
      self->watch_.emplace(self->loop_, self->socket_.get(),
                           [at = self.get(), unit, runner = *answer] { at->accept_runner(unit, runner); });
    });
  }

  void begin_shared(const SharedTaskPlace& place) {
    check();
    std::array<int, 2> ends{};
    if (::socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, ends.data()) != 0)
      return finish(system_failure("the runner's connection", "create"));
    UniqueFd ours(ends[0]);
    const UniqueFd theirs(ends[1]);
    ChildSpec spec;
    spec.argv = {place.runner, "--task", place.folder};
    spec.input = theirs.get();
    auto child = ChildProcess::start(loop_, spec, [this](const ChildResult& result) {
      if (result.not_started) finish(fail(*result.not_started));
    });
    if (!child) return finish(fail(child.error()));
    first_process_ = *std::move(child);
    Result<RunnerMessage> run = task_message(order_, {.data = place.data, .files = place.folder});
    if (run) run->attach("lock", place.lock.get());
    ProcessSettings::Limits polled = order_.limits;
    polled.tasks = 0;  // limited only under an account
    send(std::move(ours), std::move(run), polled);
  }

 private:
  void accept_runner(const launcher::Request& unit, const launcher::Answer& runner) {
    UniqueFd connection(::accept4(socket_.get(), nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC));
    if (!connection && (errno == EMFILE || errno == ENFILE))
      return finish(system_failure("the runner's connection", "accept"));
    if (const LocalPeer peer = local_peer(connection); peer.uid != runner.uid || peer.pid != runner.pid)
      return;
    const launcher::Names names = launcher::names_of(unit);
    const UnitCgroup cgroup{.path = runner.cgroup};
    send(std::move(connection),
         task_message(order_, {names.state_folder, names.cache_folder, names.private_folder}),
         polled_limits(order_.limits, cgroup.limits(order_.limits)));
  }

  void send(UniqueFd connection, Result<RunnerMessage> run, const ProcessSettings::Limits& polled) {
    if (!run) return finish(fail(run.error()));
    run->add("polled_memory_mib", polled.memory_mib);
    run->add("polled_cpu_percent", polled.cpu_percent);
    run->add("polled_tasks", polled.tasks);
    run->add("polled_processes", polled.processes);
    watch_.emplace(loop_, connection.get(), [this] { receive(); });
    socket_ = std::move(connection);
    order_ = {};
    if (auto sent = send_runner_message(socket_.get(), *run); !sent) finish(std::move(sent));
  }

  void receive() {
    const auto received = receive_runner_message(socket_.get(), max_bytes_from_runner);
    if (!received || ++messages_ > max_messages_before_task) return finish_without_runner();
    const std::optional<RunnerMessage>& message = *received;
    if (message && message->type == "started") finish({});
    if (message && message->type == "failed") finish(fail(Errc::unavailable, message->text("message")));
  }

  void check() {
    const Instant now = loop_.clock().now();
    if (unit_ && !unit_exists(*unit_)) finish_without_runner();
    if (now > deadline_)
      finish(fail(Errc::unavailable, "its files were not unpacked in time; check the load on the machine"));
    if (started_) loop_.post_at(now + task_start_check, [self = shared_from_this()] { self->check(); });
  }

  void finish_without_runner() {
    finish(fail(Errc::unavailable,
                "its runner ended before the start; " +
                    (unit_ ? "check limits.memory_mib in service.toml, and see: journalctl -u " +
                                 launcher::names_of(*unit_).unit
                           : "check the memory of the machine")));
  }

  /// A task that starts nevertheless ends at once, because the caller closes its channel.
  void finish(Result<void> result) {
    if (!started_) return;
    watch_.reset();
    socket_.reset();
    order_ = {};
    if (unit_ && !result) {
      unit_->verb = launcher::Verb::stop;
      tell_launcher(*unit_);
    }
    loop_.post([started = std::exchange(started_, nullptr), result = std::move(result)]() mutable {
      started(std::move(result));
    });
  }

  Loop& loop_;
  TaskOrder order_;      // until it is sent
  TaskStarted started_;  // until the end
  const Instant deadline_ = loop_.clock().now() + longest_program_unpacking;
  std::optional<launcher::Request> unit_;
  std::unique_ptr<ChildProcess> first_process_;  // of a runner without a unit; it forks and exits
  UniqueFd socket_;                              // the listener, then the runner's connection
  std::optional<FdWatch> watch_;
  int messages_ = 0;
};

}  // namespace

void start_task_in_unit(Loop& loop, std::uint16_t port, TaskOrder order, TaskStarted started) {
  std::make_shared<TaskStart>(loop, std::move(order), std::move(started))->begin_in_unit(port);
}

void start_shared_task(Loop& loop, const SharedTaskPlace& place, TaskOrder order, TaskStarted started) {
  std::make_shared<TaskStart>(loop, std::move(order), std::move(started))->begin_shared(place);
}

void kill_task_in_unit(std::uint16_t port, const std::string& service, std::uint32_t number) {
  const launcher::Request unit{
      .verb = launcher::Verb::stop, .port = port, .service = service, .slot = number, .is_task = true};
  if (unit_exists(unit)) tell_launcher(unit);
}

void kill_shared_task(const std::string& folder) {
  constexpr std::size_t max_command_line = 16 << 10;
  const std::string arguments = std::string("--task") + '\0' + folder + '\0';
  std::error_code error;
  for (std::filesystem::directory_iterator each("/proc", error), end; !error && each != end;
       each.increment(error)) {
    const std::string name = each->path().filename();
    if (name.find_first_not_of("0123456789") != std::string::npos ||
        !read_text(each->path() / "cmdline", max_command_line).ends_with(arguments))
      continue;
    const pid_t runner = std::stoi(name);
    // When the task has ended, the runner kills what remains.
    for (const std::int64_t child : children_of(runner)) ::kill(static_cast<pid_t>(child), SIGKILL);
    ::kill(runner, SIGCONT);
  }
}

}  // namespace p2p

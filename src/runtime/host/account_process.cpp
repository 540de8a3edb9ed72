#include "host/account_process.hpp"

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <optional>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include "base/files/file_io.hpp"
#include "base/secrets/random.hpp"
#include "base/threads/pool_job.hpp"
#include "host/group_usage.hpp"
#include "host/runner_message.hpp"
#include "host/service_unit.hpp"
#include "host/unit_cgroup.hpp"
#include "net/loop/fd_watch.hpp"
#include "net/sockets/unix_socket.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds unit_check_interval{1}, runner_stop_margin{5};
constexpr std::chrono::seconds memory_kill_relevance{
    2};                                  ///< an exit within this time is put down to the kill
constexpr int max_runner_messages = 64;  ///< between two checks
constexpr std::int64_t max_runner_cpu_ms = INT64_MAX / 1'000'000;

launcher::Request start_request(const AccountSpec& account, const ProcessSettings::Limits& limits) {
  const auto narrow = [](std::int64_t value) {
    return static_cast<std::uint32_t>(std::clamp<std::int64_t>(value, 0, UINT32_MAX));
  };
  const ProgramUnit program = account.program.value_or(ProgramUnit());
  const auto stop_time = std::chrono::ceil<std::chrono::seconds>(program.stop_timeout) + runner_stop_margin;
  return {
      .verb = program.outlives_node ? launcher::Verb::keep : launcher::Verb::start,
      .port = account.port,
      .service = account.service,
      // Random, so that nobody can take its socket first.
      .slot = program.survivor ? program.survivor->slot : static_cast<std::uint32_t>(SystemRandom().next()),
      .memory_mib = narrow(limits.memory_mib),
      .cpu_percent = narrow(limits.cpu_percent),
      .tasks = narrow(limits.tasks),
      .stop_seconds = narrow(stop_time.count())};
}

/// Only Unix sockets have a peer with a uid.
bool is_stream_from(const UniqueFd& connection, uid_t uid) {
  int type = 0, listens = 0;
  socklen_t size = sizeof type;
  return ::getsockopt(connection.get(), SOL_SOCKET, SO_TYPE, &type, &size) == 0 && type == SOCK_STREAM &&
         ::getsockopt(connection.get(), SOL_SOCKET, SO_ACCEPTCONN, &listens, &size) == 0 && listens == 0 &&
         local_peer(connection).uid == uid;
}

/// `echo > /dev/stderr` opens the pipe again, which at first only its creator's account may do.
void let_others_reopen(int output) {
  if (struct stat facts{}; ::fstat(output, &facts) == 0 && S_ISFIFO(facts.st_mode))
    (void)::fchmod(output, 0622);
}

Result<void> attach_streams(RunnerMessage& message, const ChildSpec& command) {
  UniqueFd file;
  if (command.output < 0) {
    file.reset(
        ::open(command.output_file.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600));
    if (!file) return system_failure(command.output_file, "open");
  }
  let_others_reopen(command.output);
  let_others_reopen(command.errors);
  message.attach("output", file ? file.get() : command.output);
  if (command.errors >= 0) message.attach("errors", command.errors);
  if (command.input >= 0) message.attach("input", command.input);
  return {};
}

}  // namespace

class AccountProcess::Impl {
 public:
  Impl(Loop& loop, Options options, ChildProcess::Done done)
      : loop_(loop), options_(std::move(options)), done_(std::move(done)) {}
  ~Impl() {
    loop_.cancel(timer_);
    if (program_.survivor) detach();
    if (unit_) kill_without_lifeline();
  }

  Result<void> start(const AccountSpec& account, ChildSpec command) {
    const launcher::Request request = start_request(account, options_.limits);
    const launcher::Names names = launcher::names_of(request);
    folders = {names.state_folder, names.cache_folder, names.private_folder};
    confinement = {.account = names.account, .unit = names.unit};
    if (account.complete) account.complete(command, folders);
    if (auto attached = attach_streams(run_, command); !attached) return attached;
    program_ = account.program.value_or(ProgramUnit());
    runner.slot = request.slot;
    time_limit_ = command.time_limit;
    Result<UniqueFd> listener = listen_for_runner(names.runner_socket);
    if (!listener) return fail(listener.error());
    socket_ = *std::move(listener);
    unit_ = std::make_unique<ServiceUnit>(loop_, request, options_.on_stop);
    if (program_.survivor) {
      adopt(*program_.survivor, command);
      return {};
    }
    describe(account, command);
    const auto lifeline = unit_->start(options_.fence, [this](const auto& answer) { on_launched(answer); });
    if (!lifeline) return fail(lifeline.error());
    if (program_.outlives_node)
      run_.add("reconnect", names.runner_socket);
    else
      run_.attach("lifeline", lifeline->get());
    return {};
  }

  void signal(int number) {
    if (phase_ == Phase::ended) return;
    if (number == SIGKILL || phase_ != Phase::running) return kill({});
    (void)send_runner_message(socket_.get(),
                              {"signal", {{"number", std::to_string(number)}}});  // see check()
  }

  void cancel() {
    result_.cancelled = true;
    signal(SIGKILL);
  }

  void detach() {
    if (!unit_ || !program_.outlives_node) return;
    unit_->detach();
    close();
  }

  /// The runner stays until we close its connection, so that the cgroup can still be read.
  std::string memory_reason() {
    count_memory_kills(cgroup_.memory_kills());
    const auto limit = std::ranges::find(confinement.limits, "memory_mib", &LimitInForce::name);
    if (memory_kills_ == 0 || limit == confinement.limits.end() ||
        loop_.clock().now() - memory_kill_at_ > memory_kill_relevance)
      return {};
    return fmt::format("{}: the kernel killed it at the limit of {} MiB{}", too_much_memory, limit->value,
                       is_host_ ? " (limits.memory_mib in service.toml)" : "");
  }

  UnitRunner runner;
  AccountFolders folders;
  Confinement confinement;
  std::string end_reason;
  bool has_ended_out_of_memory = false;
  ProcessSample sample;
  std::int64_t new_memory_kills = 0;

 private:
  enum class Phase : std::uint8_t { connecting, unpacking, running, ended };

  void describe(const AccountSpec& account, const ChildSpec& command) {
    for (const std::string& argument : command.argv) run_.add("argument", argument);
    for (const std::string& variable : command.environment)
      if (!variable.starts_with("HOME=")) run_.add("variable", variable);
    run_.add("variable", "HOME=" + folders.cache);
    run_.add("directory", command.directory.empty() ? folders.files : command.directory);
    run_.add("nice", command.nice);
    run_.add("data_size", std::to_string(command.data_size));
    run_.add("cpu_seconds", std::to_string(command.cpu_seconds));
    run_.add("open_files", std::to_string(command.open_files));
    run_.add("host", options_.on_connected ? 1 : 0);
    if (account.program) run_.add("requires", "program");
    for (const AccountSpec::Archive& archive : account.archives) {
      run_.add("archive", archive.name);
      run_.attach("archive " + archive.name, archive.file->get());
    }
  }

  void adopt(const UnitRunner& survivor, const ChildSpec& command) {
    constexpr std::string_view token = "P2P_TOKEN=";
    run_.type = "adopt";
    for (const std::string& variable : command.environment)
      if (variable.starts_with(token)) run_.add("token", variable.substr(token.size()));
    unit_->adopt();
    on_launched(launcher::Answer{survivor.uid, survivor.pid, survivor.cgroup});
  }

  /// This also works while the launcher is away.
  void kill_without_lifeline() {
    if (program_.outlives_node && phase_ != Phase::connecting)
      (void)send_runner_message(socket_.get(), {"signal", {{"number", std::to_string(SIGKILL)}}});
  }

  void on_launched(const launcher::Outcome<launcher::Answer>& answer) {
    if (!answer) return fail_start({Errc::unavailable, answer.error()});
    runner = {runner.slot, answer->uid, answer->pid, answer->cgroup};
    cgroup_.path = answer->cgroup;
    watch_.emplace(loop_, socket_.get(), [this] { accept_runner(); });
    check();
  }

  void accept_runner() {
    UniqueFd connection(::accept4(socket_.get(), nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC));
    if (!connection && (errno == EMFILE || errno == ENFILE))
      return fail_start(system_failure("the runner's connection", "accept").error());
    const LocalPeer peer = local_peer(connection);
    if (peer.uid != runner.uid || peer.pid != runner.pid) return;
    watch_.emplace(loop_, connection.get(), [this] { receive(); });
    socket_ = std::move(connection);
    phase_ = Phase::unpacking;
    confinement.limits = cgroup_.limits(options_.limits);
    const ProcessSettings::Limits polled = polled_limits(options_.limits, confinement.limits);
    limiter_ = ResourceLimiter(polled);
    if (program_.survivor) memory_kills_ = cgroup_.memory_kills();
    run_.add("polled_memory_mib", polled.memory_mib);
    if (auto sent = send_runner_message(socket_.get(), std::exchange(run_, {})); !sent)
      fail_start(sent.error());
  }

  void receive() {
    auto received = receive_runner_message(socket_.get(), max_bytes_from_runner);
    if (!received && received.error().code() == Errc::unavailable) return on_runner_lost();
    if (!received) return kill("was terminated because of its runner: " + received.error().message());
    if (++messages_ > max_runner_messages)
      return kill("was terminated because its runner sends too many messages");
    if (std::optional<RunnerMessage>& message = *received; message) on_message(*message);
  }

  void on_message(RunnerMessage& message) {
    if (message.type == "unpacked") phase_ = Phase::running;
    if (message.type == "connected") return on_host(message.take_descriptor("host"));
    if (message.type == "usage") return on_usage(message);
    if (message.type == "exited") return on_exit(message);
    if (message.type != "failed") return;
    unit_->expect_exit();
    fail_start(
        {message.number("not_found") > 0 ? Errc::not_found : Errc::unavailable, message.text("message")});
  }

  void on_host(UniqueFd connection) {
    if (!options_.on_connected || !is_stream_from(connection, runner.uid) ||
        ::fcntl(connection.get(), F_SETFL, O_NONBLOCK) != 0)
      return kill("was terminated because its runner has passed an unexpected connection");
    phase_ = Phase::running;
    std::exchange(options_.on_connected, {})(std::move(connection));
  }

  void on_exit(const RunnerMessage& message) {
    result_.exit_code = static_cast<int>(message.number("status", 255));
    result_.signal = static_cast<int>(message.number("signal", NSIG));
    // A host that fails in another way has survived the kill. A shell exits with 128 plus its child's signal.
    if (result_.signal == SIGKILL || result_.exit_code == 128 + SIGKILL || (!is_host_ && !result_.ok())) {
      end_reason = memory_reason();
      has_ended_out_of_memory = !end_reason.empty();
    }
    unit_->expect_exit();
    finish();
  }

  void on_runner_lost() {
    std::string why = memory_reason();
    has_ended_out_of_memory = !why.empty();
    kill(why.empty() ? "ended because its runner was killed; see: journalctl -u " + confinement.unit
                     : std::move(why));
  }

  /// Counts checks instead of time, so that a pause of the node is not held against the runner.
  void check() {
    const Instant now = loop_.clock().now();
    timer_ = loop_.post_at(now + unit_check_interval, [this] { check(); });
    messages_ = 0;
    result_.timed_out = time_limit_.count() > 0 && now - began_ > time_limit_;
    if (result_.timed_out) return kill({});
    if (phase_ == Phase::connecting && (runner.pid <= 0 || (::kill(runner.pid, 0) != 0 && errno == ESRCH)))
      return fail_start(
          {Errc::unavailable, "its unit ended at once; see: journalctl -u " + confinement.unit});
    if (phase_ != Phase::running) return;
    const auto longest = options_.limits.hang_timeout;
    if (longest.count() > 0 && unanswered_checks_ * unit_check_interval > longest)
      return kill("was terminated because its runner does not respond");
    if (unanswered_checks_++ == 0)
      (void)send_runner_message(socket_.get(), {"measure"});  // a failure ends as above
  }

  void on_usage(const RunnerMessage& message) {
    if (std::exchange(unanswered_checks_, 0) == 0) return;
    const GroupUsage usage{.processes = message.number("processes"),
                           .resident_bytes = message.number("memory_bytes", INT64_MAX),
                           .cpu = std::chrono::milliseconds(message.number("cpu_ms", max_runner_cpu_ms)),
                           .tasks = message.number("tasks")};
    if (std::string why = limiter_.check(usage, loop_.clock().now()); !why.empty()) {
      has_ended_out_of_memory = limiter_.is_memory_exceeded();
      return kill(std::move(why));
    }
    if (std::exchange(is_reading_cgroup_, true)) return;
    run_on_pool(
        loop_, alive_, [group = cgroup_] { return std::pair(group.memory_bytes(), group.memory_kills()); },
        [this, usage, at = loop_.clock().now()](const auto& read) {
          is_reading_cgroup_ = false;
          sample = {at, usage.cpu, read.first.value_or(usage.resident_bytes)};
          count_memory_kills(read.second);
        });
  }

  void count_memory_kills(std::int64_t total) {
    if (total <= memory_kills_) return;
    new_memory_kills += total - std::exchange(memory_kills_, total);
    memory_kill_at_ = loop_.clock().now();
  }

  void fail_start(Error why) {
    result_.not_started = std::move(why);
    result_.exit_code = 127;
    finish();
  }

  void kill(std::string why) {
    end_reason = std::move(why);
    result_.signal = SIGKILL;
    finish();
  }

  void close() {
    phase_ = Phase::ended;
    run_ = {};
    watch_.reset();
    socket_.reset();
    unit_.reset();
    loop_.cancel(std::exchange(timer_, 0));
  }

  void finish() {
    kill_without_lifeline();
    close();
    result_.duration = loop_.clock().now() - began_;
    timer_ = loop_.post_at(loop_.clock().now(), [this] {
      timer_ = 0;
      std::exchange(done_, {})(std::move(result_));  // may destroy this
    });
  }

  Loop& loop_;
  Options options_;
  ChildProcess::Done done_;
  const bool is_host_ = static_cast<bool>(options_.on_connected);
  const Instant began_ = loop_.clock().now();
  std::chrono::milliseconds time_limit_{};
  Phase phase_ = Phase::connecting;
  RunnerMessage run_{"run"};  // until it is sent
  std::unique_ptr<ServiceUnit> unit_;
  UniqueFd socket_;  // the listener, then the runner's connection
  std::optional<FdWatch> watch_;
  ProgramUnit program_;
  UnitCgroup cgroup_;
  ResourceLimiter limiter_{options_.limits};
  Executor::TimerId timer_ = 0;
  int messages_ = 0, unanswered_checks_ = 0;
  bool is_reading_cgroup_ = false;
  std::int64_t memory_kills_ = 0;
  Instant memory_kill_at_{};
  ChildResult result_;
  std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

Result<std::unique_ptr<AccountProcess>> AccountProcess::start(Loop& loop, const AccountSpec& account,
                                                              ChildSpec command, Options options,
                                                              ChildProcess::Done done) {
  auto impl = std::make_unique<Impl>(loop, std::move(options), std::move(done));
  if (auto started = impl->start(account, std::move(command)); !started) return fail(started.error());
  return std::unique_ptr<AccountProcess>(new AccountProcess(std::move(impl)));
}

AccountProcess::AccountProcess(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
AccountProcess::~AccountProcess() = default;

void AccountProcess::cancel() { impl_->cancel(); }
void AccountProcess::signal(int number) { impl_->signal(number); }
void AccountProcess::detach() { impl_->detach(); }
const UnitRunner& AccountProcess::runner() const noexcept { return impl_->runner; }
const std::string& AccountProcess::end_reason() const noexcept { return impl_->end_reason; }
std::string AccountProcess::memory_reason() { return impl_->memory_reason(); }
bool AccountProcess::has_ended_out_of_memory() const noexcept { return impl_->has_ended_out_of_memory; }
const AccountFolders& AccountProcess::folders() const noexcept { return impl_->folders; }
const Confinement& AccountProcess::confinement() const noexcept { return impl_->confinement; }
const ProcessSample& AccountProcess::sample() const noexcept { return impl_->sample; }
std::int64_t AccountProcess::take_memory_kills() noexcept {
  return std::exchange(impl_->new_memory_kills, 0);
}

}  // namespace p2p

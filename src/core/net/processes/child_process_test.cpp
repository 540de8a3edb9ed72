#include "net/processes/child_process.hpp"

#include <algorithm>
#include <csignal>
#include <filesystem>
#include <fstream>
#include <optional>
#include <sstream>
#include <thread>

#include <fcntl.h>
#include <gtest/gtest.h>
#include <poll.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/files/unique_fd.hpp"
#include "net/loop/blocking_pool.hpp"
#include "net/loop/fd_watch.hpp"

namespace p2p {
namespace {

using std::chrono::milliseconds;

/// With a pool, which starts the programs, and without.
class ChildProcessTest : public testing::TestWithParam<bool> {
 protected:
  ChildProcessTest() {
    directory_ = std::filesystem::path(testing::TempDir()) / ("p2p_child_" + std::to_string(::getpid()));
    std::filesystem::create_directories(directory_);
  }
  ~ChildProcessTest() override { std::filesystem::remove_all(directory_); }

  ChildSpec shell(const std::string& script) {
    ChildSpec spec;
    spec.argv = {"/bin/sh", "-c", script};
    spec.environment = {"PATH=/usr/bin:/bin"};
    return spec;
  }

  Result<ChildResult> run(const ChildSpec& spec, const std::function<void(ChildProcess&)>& meanwhile = {}) {
    std::optional<ChildResult> finished;
    auto child = ChildProcess::start(loop_, spec, [&](ChildResult result) {
      finished = std::move(result);
      loop_.stop();
    });
    if (!child) return fail(child.error());
    if (meanwhile) meanwhile(**child);
    loop_.run();
    if (finished->not_started) return fail(*finished->not_started);
    return std::move(*finished);
  }
  /// A killed process that is not our child disappears as soon as the kernel has ended it.
  bool gone(pid_t pid) {
    const auto patience = clock_.now() + std::chrono::seconds(30);
    while (clock_.now() < patience) {
      const auto status = read("/proc/" + std::to_string(pid) + "/status");
      if (status.empty() || status.find("State:\tZ") != std::string::npos) return true;
    }
    return false;
  }
  std::string read(const std::filesystem::path& file) {
    std::ifstream in(file);
    std::stringstream text;
    text << in.rdbuf();
    return text.str();
  }

  SystemClock clock_;
  Loop loop_{clock_, GetParam() ? &pool_ : nullptr};
  std::filesystem::path directory_;
  UniqueFd reader_;       // of SlowStart
  BlockingPool pool_{2};  // destroyed before the loop
};

INSTANTIATE_TEST_SUITE_P(Started, ChildProcessTest, testing::Bool(), [](const auto& with_pool) {
  return with_pool.param ? "by_the_pool" : "by_the_loop";
});

TEST_P(ChildProcessTest, an_event_for_a_descriptor_that_is_no_longer_watched_does_not_end_a_new_process) {
  int ends[2];
  ASSERT_EQ(::pipe2(ends, O_CLOEXEC), 0);
  const UniqueFd first(ends[0]), second(::dup(ends[0])), writer(ends[1]);
  ChildSpec spec = shell("sleep 0.1");
  spec.output_file = directory_ / "output";
  std::optional<FdWatch> watches[2];
  std::unique_ptr<ChildProcess> child;
  int signal = -1;
  // Both become readable in one turn of the loop, so the event of the other one is already queued.
  const auto start_instead = [&](int own) {
    watches[own].reset();
    watches[1 - own].reset();
    child = *ChildProcess::start(loop_, spec, [&](const ChildResult& result) {
      signal = result.signal;
      loop_.stop();
    });
  };
  watches[0].emplace(loop_, first.get(), [&] { start_instead(0); });
  watches[1].emplace(loop_, second.get(), [&] { start_instead(1); });
  ASSERT_EQ(::write(writer.get(), "x", 1), 1);
  loop_.run();
  EXPECT_EQ(signal, 0);
}

TEST_P(ChildProcessTest, returns_its_exit_code_and_output) {
  const auto result = run(shell("echo out; echo err >&2; exit 3"));
  ASSERT_TRUE(result.has_value()) << result.error().what();
  EXPECT_EQ(result->exit_code, 3);
  EXPECT_EQ(result->signal, 0);
  EXPECT_EQ(result->output, "out\nerr\n");
  EXPECT_FALSE(result->ok());
  EXPECT_GT(result->duration.count(), 0);
}

TEST_P(ChildProcessTest, returns_the_signal_that_ended_it) {
  const auto result = run(shell("kill -TERM $$"));
  ASSERT_TRUE(result.has_value());
  EXPECT_EQ(result->signal, SIGTERM);
}

TEST_P(ChildProcessTest, receives_its_arguments_unchanged) {
  ChildSpec spec;
  spec.argv = {"printf", "[%s]", "a b", "$HOME", "'; exit 1"};
  EXPECT_EQ(run(spec)->output, "[a b][$HOME]['; exit 1]");
}

TEST_P(ChildProcessTest, has_the_given_environment_directory_and_nothing_of_ours) {
  ::setenv("P2P_CHILD_TEST_SECRET", "leak", 1);
  auto spec = shell("pwd; echo \"$GIVEN\"; env | grep -c SECRET; ls /proc/self/fd | wc -l; cat");
  spec.environment.push_back("GIVEN=yes");
  spec.directory = directory_;
  const int inherited = ::dup(1);  // without close-on-exec
  const auto result = run(spec);
  ::close(inherited);
  ::unsetenv("P2P_CHILD_TEST_SECRET");
  // Descriptors of ls: 0, 1, 2 and the folder it reads.
  EXPECT_EQ(result->output, std::filesystem::canonical(directory_).string() + "\nyes\n0\n4\n");
}

TEST_P(ChildProcessTest, writes_its_output_to_a_file) {
  auto spec = shell("echo fresh");
  spec.output_file = directory_ / "log";
  std::ofstream(spec.output_file) << "something longer and older";
  const auto result = run(spec);
  EXPECT_EQ(result->output, "");
  EXPECT_EQ(read(spec.output_file), "fresh\n");
}

TEST_P(ChildProcessTest, captures_output_up_to_a_limit) {
  auto spec = shell("head -c 3000000 /dev/zero | tr '\\0' x; echo end >&2");
  spec.capture_limit = 1000;
  const auto result = run(spec);
  EXPECT_EQ(result->exit_code, 0) << "it is read on, so that it can finish";
  EXPECT_EQ(result->output, std::string(1000, 'x'));
  EXPECT_TRUE(result->output_cut);
}

TEST_P(ChildProcessTest, is_killed_with_its_children_when_its_time_is_over) {
  // Both write their numbers and then wait for ever.
  auto spec = shell("sleep 1000 & echo $! > child; wait");
  spec.directory = directory_;
  spec.time_limit = milliseconds(2000);
  const auto result = run(spec);
  ASSERT_TRUE(result.has_value());
  EXPECT_TRUE(result->timed_out);
  EXPECT_EQ(result->signal, SIGKILL);
  pid_t grandchild = 0;
  std::istringstream(read(directory_ / "child")) >> grandchild;
  ASSERT_GT(grandchild, 0);
  EXPECT_TRUE(gone(grandchild));
}

TEST_P(ChildProcessTest, background_processes_are_killed_at_its_end) {
  auto spec = shell("sleep 1000 & echo $!");
  const auto result = run(spec);
  EXPECT_EQ(result->exit_code, 0);
  EXPECT_TRUE(gone(static_cast<pid_t>(std::stoi(result->output))));
}

TEST_P(ChildProcessTest, can_be_cancelled) {
  const auto result = run(shell("sleep 1000"), [](ChildProcess& child) { child.cancel(); });
  EXPECT_TRUE(result->cancelled);
  EXPECT_FALSE(result->timed_out);
  EXPECT_EQ(result->signal, SIGKILL);
}

TEST_P(ChildProcessTest, is_killed_when_its_owner_is_destroyed) {
  pid_t pid = 0;
  {
    auto child = ChildProcess::start(loop_, shell("sleep 1000"), [](ChildResult) { FAIL(); });
    ASSERT_TRUE(child.has_value());
    while ((*child)->pid() == 0) loop_.poll();
    pid = (*child)->pid();
  }
  EXPECT_EQ(::kill(pid, 0), -1);
  loop_.poll();
}

TEST_P(ChildProcessTest, can_be_destroyed_in_its_own_callback) {
  std::unique_ptr<ChildProcess> child;
  auto started = ChildProcess::start(loop_, shell("exit 0"), [&](ChildResult) {
    child.reset();
    loop_.stop();
  });
  ASSERT_TRUE(started.has_value());
  child = std::move(*started);
  loop_.run();
  EXPECT_EQ(child, nullptr);
}

TEST_P(ChildProcessTest, a_program_that_cannot_start_is_an_error_with_the_reason) {
  const auto error_of = [this](ChildSpec spec) {
    const auto result = run(spec);
    EXPECT_FALSE(result.has_value());
    return result ? Error(Errc::internal, "it ran") : result.error();
  };
  ChildSpec spec;
  EXPECT_EQ(error_of(spec).code(), Errc::invalid_params);
  spec.argv = {"p2p-no-such-program"};
  spec.environment = {"PATH=/usr/bin:/bin"};
  EXPECT_EQ(error_of(spec).code(), Errc::not_found);
  EXPECT_NE(error_of(spec).message().find("p2p-no-such-program"), std::string::npos);
  EXPECT_NE(error_of(spec).message().find("/usr/bin:/bin"), std::string::npos);
  spec.argv = {"/nowhere/program"};
  EXPECT_EQ(error_of(spec).code(), Errc::not_found);
  spec.argv = {"/etc/passwd"};
  EXPECT_EQ(error_of(spec).code(), Errc::forbidden);
  spec = shell("exit 0");
  spec.directory = "/nowhere";
  EXPECT_EQ(error_of(spec).code(), Errc::not_found);
  spec = shell("exit 0");
  spec.output_file = "/nowhere/log";
  EXPECT_EQ(error_of(spec).code(), Errc::unavailable);
}

TEST_P(ChildProcessTest, has_limits_and_a_nice_value) {
  auto spec = shell("ulimit -d; ulimit -v; ulimit -t; ulimit -c; nice");
  spec.data_size = 512ULL * 1024 * 1024;
  spec.cpu_seconds = 7;
  spec.nice = 5;
  EXPECT_EQ(run(spec)->output, "524288\nunlimited\n7\n0\n5\n");
}

TEST_P(ChildProcessTest, has_as_many_open_files_as_can_be_when_this_process_may_not_give_more) {
  rlimit own{};
  ASSERT_EQ(::getrlimit(RLIMIT_NOFILE, &own), 0);
  auto spec = shell("ulimit -n");
  spec.open_files = own.rlim_max + 1;
  const auto result = run(spec);
  ASSERT_TRUE(result) << result.error().message();
  EXPECT_GE(std::stoull(result->output), own.rlim_max);
}

TEST_P(ChildProcessTest, starts_with_no_signal_blocked_or_ignored) {
  ::signal(SIGPIPE, SIG_IGN);
  sigset_t mask, before;
  ::sigemptyset(&mask);
  ::sigaddset(&mask, SIGTERM);
  ::pthread_sigmask(SIG_BLOCK, &mask, &before);
  const auto result = run(shell("grep -E '^Sig(Blk|Ign)' /proc/self/status"));
  ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
  ::signal(SIGPIPE, SIG_DFL);
  EXPECT_EQ(result->output, "SigBlk:\t0000000000000000\nSigIgn:\t0000000000000000\n");
}

/// A program whose start takes until `let_it_start`: it waits for a reader of its output file.
class SlowStart : public ChildProcessTest {
 protected:
  SlowStart() {
    spec_ = shell("sleep 1000");
    spec_.directory = directory_;
    spec_.output_file = directory_ / "pipe";
    EXPECT_EQ(::mkfifo(spec_.output_file.c_str(), 0600), 0);
  }
  ~SlowStart() override { let_it_start(); }
  void let_it_start() {
    if (!reader_) reader_ = UniqueFd(::open(spec_.output_file.c_str(), O_RDONLY | O_NONBLOCK));
  }
  /// A start that is given up before this point is skipped, and never opens the pipe.
  bool is_blocked_in_open() {
    return std::ranges::any_of(std::filesystem::directory_iterator("/proc/self/task"), [&](const auto& task) {
      return read(task.path() / "syscall").starts_with(std::to_string(SYS_openat) + ' ');
    });
  }
  ChildSpec spec_;
};

INSTANTIATE_TEST_SUITE_P(Started, SlowStart, testing::Values(true));

TEST_P(SlowStart, does_not_block_the_loop) {
  std::optional<ChildResult> end;
  auto child = ChildProcess::start(loop_, spec_, [&](ChildResult result) { end = std::move(result); });
  ASSERT_TRUE(child.has_value());
  EXPECT_EQ((*child)->pid(), 0);
  const auto other = run(shell("echo other"));
  EXPECT_EQ(other->output, "other\n") << "programs start while one is slow";
  EXPECT_FALSE(end.has_value());
  let_it_start();
  while ((*child)->pid() == 0) loop_.poll();
  (*child)->cancel();
  while (!end) loop_.poll();
  EXPECT_TRUE(end->cancelled);
  EXPECT_EQ(end->signal, SIGKILL);
}

TEST_P(SlowStart, counts_for_the_time_limit) {
  spec_.time_limit = milliseconds(20);
  const auto late = run(spec_);
  EXPECT_TRUE(late->timed_out);
  EXPECT_EQ(late->signal, SIGKILL);
}

TEST_P(SlowStart, can_be_cancelled) {
  const auto result = run(spec_, [](ChildProcess& child) { child.cancel(); });
  EXPECT_TRUE(result->cancelled);
  EXPECT_EQ(result->signal, SIGKILL);
}

TEST_P(SlowStart, leaves_no_process_when_its_owner_is_destroyed_meanwhile) {
  spec_.argv.back() = "echo $$ > pid; sleep 1000";
  auto child = ChildProcess::start(loop_, spec_, [](ChildResult) { FAIL(); });
  ASSERT_TRUE(child.has_value());
  while (!is_blocked_in_open()) std::this_thread::yield();
  child->reset();
  let_it_start();
  // The end of the pipe comes when the program has ended, and its start has.
  const auto ended = [&] {
    char byte = 0;
    return ::read(reader_.get(), &byte, 1) == 0;
  };
  pollfd pipe{reader_.get(), POLLIN, 0};  // POLLHUP: there was a writer, and none is left
  while (::poll(&pipe, 1, 0) == 0 || !ended()) loop_.poll();
  pid_t pid = 0;
  std::istringstream(read(directory_ / "pid")) >> pid;
  EXPECT_TRUE(pid == 0 || gone(pid));
}

}  // namespace
}  // namespace p2p

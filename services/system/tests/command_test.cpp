#include "../command.hpp"

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <fstream>
#include <string>
#include <thread>
#include <vector>

#include <fcntl.h>
#include <gtest/gtest.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "../spawned_process.hpp"
#include "../steady.hpp"
#include "child_kit.hpp"

namespace system_service {
namespace {

using End = CommandOutcome::End;

const std::vector<std::string> command_environment = {"PATH=/usr/bin:/bin", "HOME=/home/nobody"};
constexpr std::int64_t command_wait_ns = 20'000'000'000;

CommandOutcome run(std::string text, std::int64_t timeout_ms = 20'000, std::string working_dir = "/",
                   std::size_t output = std::size_t{256} << 10, CommandLimits limits = {}) {
  CommandGuard guard(command_environment);
  Command command({shell_command(std::move(text)), timeout_ms, std::move(working_dir), output},
                  command_environment, guard, limits);
  command.run();
  return command.outcome();
}

/// True once the process has died. A zombie counts, since its new parent may not reap it.
bool gone(pid_t pid) {
  const std::int64_t give_up = steady_ns() + command_wait_ns;
  while (steady_ns() < give_up) {
    if (::kill(pid, 0) != 0 && errno == ESRCH) return true;
    std::ifstream status("/proc/" + std::to_string(pid) + "/stat");
    const std::string line{std::istreambuf_iterator<char>(status), {}};
    if (line.find(") Z") != line.npos) return true;
    std::this_thread::yield();
  }
  return false;
}

TEST(Command, output_and_exit_code_are_returned) {
  const CommandOutcome outcome = run("echo out; echo err >&2; exit 3");
  EXPECT_EQ(outcome.end, End::ended);
  EXPECT_EQ(outcome.return_code, 3);
  EXPECT_EQ(outcome.out, "out\n");
  EXPECT_EQ(outcome.err, "err\n");
  EXPECT_EQ(outcome.out_bytes, 4);
  EXPECT_FALSE(outcome.out_truncated);
  EXPECT_GE(outcome.duration_ms, 0);
}

TEST(Command, death_by_a_signal_is_a_negative_return_code) {
  EXPECT_EQ(run("kill -TERM $$").return_code, -SIGTERM);
}

TEST(Command, words_in_a_command_are_not_filtered) {
  EXPECT_EQ(run("echo information").out, "information\n");
}

TEST(Command, has_only_the_given_environment) {
  EXPECT_EQ(run("env | grep -v -e ^PWD= -e ^_= -e ^SHLVL= -e ^OLDPWD= | sort").out,
            "HOME=/home/nobody\nPATH=/usr/bin:/bin\n");
}

TEST(Command, stdin_is_empty) { EXPECT_EQ(run("cat; echo end").out, "end\n"); }

TEST(Command, no_descriptor_of_the_node_is_inherited) {
  const Descriptor secret(::open("/etc/passwd", O_RDONLY));  // without O_CLOEXEC
  ASSERT_TRUE(secret);
  // `ls` itself opens the folder that it lists, as 3.
  EXPECT_EQ(run("ls /proc/self/fd").out, "0\n1\n2\n3\n");
}

TEST(Command, leads_its_own_process_group_and_session) {
  const CommandOutcome outcome =
      run("read pid name state parent group session rest < /proc/$$/stat; echo $$ $group $session");
  const std::string pid = outcome.out.substr(0, outcome.out.find(' '));
  EXPECT_EQ(outcome.out, pid + ' ' + pid + ' ' + pid + '\n');
}

TEST(Command, signals_ignored_by_the_node_have_their_default_action) {
  struct sigaction ignore{}, before{};
  ignore.sa_handler = SIG_IGN;
  ASSERT_EQ(::sigaction(SIGPIPE, &ignore, &before), 0);
  const CommandOutcome outcome = run("kill -PIPE $$; echo still here");
  ::sigaction(SIGPIPE, &before, nullptr);
  EXPECT_EQ(outcome.return_code, -SIGPIPE);
  EXPECT_EQ(outcome.out, "");
}

TEST(Command, it_runs_in_its_working_dir) { EXPECT_EQ(run("pwd", 20'000, "/usr").out, "/usr\n"); }

TEST(Command, does_not_run_if_the_working_dir_is_missing) {
  for (const char* place : {"/no/such/folder", "/etc/passwd"}) {
    const CommandOutcome outcome = run("echo no", 20'000, place);
    EXPECT_EQ(outcome.end, End::no_directory) << place;
    EXPECT_FALSE(outcome.failure.empty());
    EXPECT_EQ(outcome.out, "");
  }
}

TEST(Command, output_beyond_the_limit_is_read_and_counted) {
  const CommandOutcome outcome = run("head -c 3000000 /dev/zero | tr '\\0' x", 20'000, "/", 1000);
  EXPECT_EQ(outcome.return_code, 0);
  EXPECT_EQ(outcome.out, std::string(1000, 'x'));
  EXPECT_EQ(outcome.out_bytes, 3'000'000);
  EXPECT_TRUE(outcome.out_truncated);
  EXPECT_FALSE(outcome.err_truncated);
}

TEST(Command, invalid_utf8_in_the_output_is_replaced) {
  EXPECT_EQ(run("printf 'a\\377b'").out,
            "a\xEF\xBF\xBD"
            "b");
}

TEST(Command, the_bytes_of_other_encodings_are_kept) {
  EXPECT_EQ(run("printf 'caf\\351'").out_bytes_if_not_utf8, "caf\xE9");
  EXPECT_EQ(run("printf 'caf\\303\\251' >&2").err_bytes_if_not_utf8, "");
}

TEST(Command, is_ended_at_its_time_limit) {
  const CommandOutcome outcome = run("sleep 1000", 50);
  EXPECT_EQ(outcome.end, End::timed_out);
  EXPECT_EQ(outcome.return_code, -SIGTERM);
  EXPECT_GE(outcome.duration_ms, 50);
}

TEST(Command, a_new_process_with_the_number_of_an_ended_command_is_not_its_background_job) {
  const Child stranger("echo here; sleep 1000");
  ASSERT_EQ(stranger.line(), "here");
  std::vector<EndedJob> ended;
  EXPECT_FALSE(end_background_jobs(stranger.pid(), Filters::kill, 0, [](int) { return false; }, ended));
  EXPECT_TRUE(ended.empty());
}

TEST(Command, background_jobs_end_with_the_command) {
  const CommandOutcome outcome = run("sleep 1000 >/dev/null 2>&1 & echo $!");
  EXPECT_EQ(outcome.end, End::ended);
  EXPECT_EQ(outcome.return_code, 0);
  EXPECT_TRUE(gone(std::stoi(outcome.out)));
}

/// Ends a job that ran on after its command; false if it did not.
bool runs_on(const CommandOutcome& outcome) {
  const pid_t pid = std::stoi(outcome.out);
  std::ifstream stat("/proc/" + std::to_string(pid) + "/stat");
  const std::string line{std::istreambuf_iterator<char>(stat), {}};
  return line.find(") Z") == line.npos && ::kill(pid, SIGKILL) == 0;
}

TEST(Command, jobs_started_with_setsid_or_nohup_run_on) {
  for (const char* text :
       {"setsid sleep 1000 >/dev/null 2>&1 & echo $!", "nohup sleep 1000 >/dev/null 2>&1 & echo $!",
        "(cd /usr; setsid sleep 1000) >/dev/null 2>&1 & echo $!",
        "sh -c 'nohup sleep 1000 & echo $!' 2>/dev/null"}) {
    for (int i = 0; i < 10; ++i) {
      const CommandOutcome outcome = run(text);
      EXPECT_EQ(outcome.return_code, 0);
      EXPECT_TRUE(runs_on(outcome)) << text;
      EXPECT_TRUE(outcome.ended_jobs.empty()) << text;
    }
  }
}

TEST(Command, such_jobs_run_on_when_the_command_is_ended) {
  for (const char* text :
       {"nohup sleep 1000 & echo $!; sleep 1000", "setsid sleep 1000 & echo $!; sleep 1000",
        "nohup sleep 1000 >/dev/null 2>&1 & echo $!; trap '' TERM; while :; do sleep 1; done"}) {
    const CommandOutcome outcome = run(text, 1000, "/", 1000, {.grace_ms = 100});
    EXPECT_EQ(outcome.end, End::timed_out) << text;
    EXPECT_LT(outcome.duration_ms, 10'000) << "it waited for the job's end: " << text;
    EXPECT_TRUE(runs_on(outcome)) << text;
  }
}

TEST(Command, work_in_another_process_group_or_as_another_user_ends_with_the_command) {
  const std::string work = "'trap \"\" TERM; echo $$; while :; do sleep 1; done'; echo";
  std::vector<std::string> texts{"timeout 1000 sh -c " + work};
  if (::geteuid() == 0) texts.push_back("/sbin/runuser -s /bin/sh nobody -c " + work);
  for (const std::string& text : texts) {
    const CommandOutcome outcome = run(text, 2000, "/", 1000, {.grace_ms = 100});
    EXPECT_EQ(outcome.end, End::timed_out) << text;
    EXPECT_TRUE(gone(std::stoi(outcome.out))) << text;
  }
}

TEST(Command, nohup_in_the_foreground_does_not_save_a_command_from_its_time_limit) {
  const CommandOutcome outcome = run("nohup sh -c 'echo $$; sleep 1000; echo' 2>&1; echo", 1000);
  EXPECT_EQ(outcome.end, End::timed_out);
  EXPECT_TRUE(gone(std::stoi(outcome.out)));
}

TEST(Command, other_background_jobs_are_killed_and_named) {
  const CommandOutcome outcome =
      run("nohup sleep 1000 >/dev/null 2>&1 & echo $!; sleep 1000 >/dev/null 2>&1 & while :; do :; done &");
  EXPECT_TRUE(runs_on(outcome));
  std::vector<std::string> names;
  for (const EndedJob& job : outcome.ended_jobs) {
    names.push_back(job.name);
    EXPECT_TRUE(gone(job.pid));
  }
  std::ranges::sort(names);
  EXPECT_EQ(names, (std::vector<std::string>{"sh", "sleep"}));
}

TEST(Command, a_job_that_runs_on_may_go_on_writing) {
  const std::string file =
      (std::filesystem::temp_directory_path() / ("p2p_system_test.writes." + std::to_string(::getpid())))
          .string();
  const CommandOutcome outcome =
      run("nohup sh -c 'until [ -e " + file + " ]; do sleep 0.01; done; head -c 200000 /dev/zero && rm " +
          file + "' & echo $!");
  std::ofstream(file) << "write\n";
  const std::int64_t give_up = steady_ns() + command_wait_ns;
  while (std::filesystem::exists(file) && steady_ns() < give_up) std::this_thread::yield();
  EXPECT_FALSE(std::filesystem::exists(file)) << "SIGPIPE or a full pipe stopped " << outcome.out;
  std::filesystem::remove(file);
}

TEST(Command, output_of_background_jobs_after_the_shells_end_is_included) {
  EXPECT_EQ(run("{ until grep -q ') Z' /proc/$$/stat; do sleep 0.01; done; echo late; } & echo soon", 20'000,
                "/", 1000, {.drain_ms = 20'000})
                .out,
            "soon\nlate\n");
}

TEST(Command, a_filter_of_the_output_is_waited_for) {
  const CommandOutcome outcome = run("exec bash -c 'exec > >(sleep 0.5; tr a b); echo a'");
  EXPECT_EQ(outcome.out, "b\n");
  EXPECT_TRUE(outcome.ended_jobs.empty());
}

TEST(Command, a_filter_that_never_ends_is_ended_at_the_time_limit) {
  EXPECT_EQ(run("exec bash -c 'exec > >(sleep 1000); echo a'", 1500).end, CommandOutcome::End::timed_out);
}

TEST(Command, a_background_job_that_got_its_input_from_a_pipe_is_no_reason_to_fail) {
  const CommandOutcome outcome = run("echo x | sleep 1000 >/dev/null 2>&1 &", 1500);
  EXPECT_EQ(outcome.return_code, 0);
  EXPECT_EQ(outcome.end, CommandOutcome::End::ended);
  EXPECT_FALSE(outcome.is_filter_cut);
}

TEST(Command, a_pipeline_in_the_background_does_not_delay_the_end) {
  const CommandOutcome outcome = run("sleep 1000 | cat &");
  EXPECT_EQ(outcome.end, CommandOutcome::End::ended);
  EXPECT_FALSE(outcome.ended_jobs.empty());
}

TEST(Command, a_background_job_holding_the_pipe_delays_neither_end_nor_exit_code) {
  for (const char* held : {"sleep 1000 & echo $!; exit 3", "yes >&2 & echo $!; exit 3"}) {
    const CommandOutcome outcome = run(held);
    EXPECT_EQ(outcome.end, End::ended) << held;
    EXPECT_EQ(outcome.return_code, 3);
    EXPECT_TRUE(gone(std::stoi(outcome.out)));
  }
  EXPECT_EQ(run("setsid sleep 5 & echo out").out, "out\n");
}

TEST(Command, it_can_be_stopped_before_it_begins) {
  CommandGuard guard(command_environment);
  Command command({shell_command("sleep 1000"), 20'000, "/"}, command_environment, guard, {});
  command.stop();
  command.run();
  EXPECT_EQ(command.outcome().end, End::stopped);
}

/// A command that runs during the test. The test waits until the command has written a line to the file
/// $READY, and stops it at the end.
class Beside {
 public:
  explicit Beside(std::string text, CommandLimits limits = {})
      : ready_(std::filesystem::temp_directory_path() / ("p2p_system_test." + std::to_string(::getpid()))),
        environment_{"PATH=/usr/bin:/bin", "READY=" + ready_.string()},
        guard_(environment_),
        command_({shell_command(std::move(text)), 600'000, "/"}, environment_, guard_, limits),
        thread_([this] { command_.run(); }) {}
  Beside(const Beside&) = delete;
  Beside& operator=(const Beside&) = delete;
  ~Beside() {
    command_.kill();
    if (thread_.joinable()) thread_.join();
    std::filesystem::remove(ready_);
  }

  [[nodiscard]] bool ready() const {
    const std::int64_t give_up = steady_ns() + command_wait_ns;
    while (!std::filesystem::exists(ready_) && steady_ns() < give_up) std::this_thread::yield();
    return std::filesystem::exists(ready_);
  }
  [[nodiscard]] const CommandOutcome& stop() {
    command_.stop();
    thread_.join();
    return command_.outcome();
  }

 private:
  std::filesystem::path ready_;
  std::vector<std::string> environment_;
  CommandGuard guard_;
  Command command_;
  std::thread thread_;
};

TEST(Command, endless_output_is_cut_and_the_command_can_be_stopped) {
  Beside yes("yes | { head -c 1000000; echo > $READY; cat; }");
  ASSERT_TRUE(yes.ready());
  const CommandOutcome& outcome = yes.stop();
  EXPECT_EQ(outcome.end, End::stopped);
  EXPECT_EQ(outcome.out.size(), std::size_t{256} << 10);
  EXPECT_TRUE(outcome.out_truncated);
  EXPECT_GE(outcome.out_bytes, 1'000'000);
}

TEST(Command, arguments_of_a_program_are_passed_unchanged) {
  CommandGuard guard(command_environment);
  Command command({{"/bin/echo", "$HOME; reboot", "-n", "*"}}, command_environment, guard, {});
  command.run();
  EXPECT_EQ(command.outcome().out, "$HOME; reboot -n *\n");
}

TEST(Command, a_program_that_is_not_there_is_not_started) {
  CommandGuard guard(command_environment);
  Command command({{"/no/such/program"}}, command_environment, guard, {});
  command.run();
  EXPECT_EQ(command.outcome().end, End::not_started);
  EXPECT_EQ(command.outcome().failure, "/no/such/program: No such file or directory");
}

TEST(Command, a_background_job_with_endless_output_is_ended_at_the_time_limit) {
  const CommandOutcome outcome = run("yes & echo $! >&2; wait", 3000, "/", 1000);
  EXPECT_EQ(outcome.end, End::timed_out);
  EXPECT_EQ(outcome.out.size(), 1000U);
  EXPECT_GT(outcome.out_bytes, 1000);
  EXPECT_TRUE(gone(std::stoi(outcome.err)));
}

TEST(Command, is_killed_if_the_node_dies_before_it_has_told_the_guard) {
  const Descriptor root(::open("/", O_PATH | O_CLOEXEC));
  pid_t pid = 0;
  {
    CommandGuard guard(command_environment);
    ASSERT_EQ(guard.ensure_running(), 0);
    const Descriptor connection = guard.connection();
    const auto spawned = spawn_process(shell_command("sleep 60"), root, command_environment, -1,
                                       [&] { return CommandGuard::announce_self(connection); });
    ASSERT_TRUE(spawned);
    pid = spawned->pid;
    guard.forget(pid * 10);  // another command ends meanwhile
  }
  int status = 0;
  ASSERT_EQ(::waitpid(pid, &status, 0), pid);
  EXPECT_EQ(WTERMSIG(status), SIGKILL);
}

TEST(Command, grandchildren_are_killed_with_the_group) {
  Beside parent("sh -c 'echo $$; echo > $READY; sleep 1000' & wait");
  ASSERT_TRUE(parent.ready());
  EXPECT_TRUE(gone(std::stoi(parent.stop().out)));
}

TEST(Command, a_command_that_ignores_SIGTERM_is_killed_after_the_grace_period) {
  Beside stubborn("trap '' TERM; echo here; echo > $READY; while :; do sleep 1; done", {.grace_ms = 50});
  ASSERT_TRUE(stubborn.ready());
  const CommandOutcome& outcome = stubborn.stop();
  EXPECT_EQ(outcome.out, "here\n");
  EXPECT_EQ(outcome.return_code, -SIGKILL);
}

TEST(Command, output_and_exit_code_after_SIGTERM_are_returned) {
  Beside polite("trap 'echo bye; exit 7' TERM; echo > $READY; while :; do sleep 0.01; done",
                {.grace_ms = 600'000});
  ASSERT_TRUE(polite.ready());
  const CommandOutcome& outcome = polite.stop();
  EXPECT_EQ(outcome.out, "bye\n");
  EXPECT_EQ(outcome.return_code, 7);
}

TEST(Command, a_process_that_left_the_group_cannot_delay_the_end_by_holding_the_pipe) {
  Beside parent("setsid sh -c 'echo $$; echo > $READY; exec sleep 1000' & wait",
                {.grace_ms = 50, .final_read_ms = 50});
  ASSERT_TRUE(parent.ready());
  const pid_t left = std::stoi(parent.stop().out);
  EXPECT_EQ(::kill(left, SIGKILL), 0);
}

}  // namespace
}  // namespace system_service

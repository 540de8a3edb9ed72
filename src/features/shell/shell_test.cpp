#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <poll.h>
#include <sys/resource.h>

#include "base/files/read_text.hpp"
#include "channel/sockets.hpp"
#include "net/sockets/unix_socket.hpp"
#include "shell/cast_events.hpp"
#include "shell/recording_files.hpp"
#include "shell/running_shell.hpp"
#include "testing/manual_clock.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

class ShellFiles : public ::testing::Test {
 protected:
  static std::string make_folder() {
    std::string name = std::filesystem::temp_directory_path() / "p2p-shell-XXXXXX";
    return ::mkdtemp(name.data());
  }
  void TearDown() override { std::filesystem::remove_all(folder); }

  /// "o text" for each event.
  [[nodiscard]] std::vector<std::string> events() const {
    std::vector<std::string> all;
    std::istringstream lines(read_text(files.path("a")));
    std::string line;
    for (std::getline(lines, line); std::getline(lines, line);) {
      const CastEvent event = parse_cast_event(line).value_or(CastEvent{0, '?', line});
      all.push_back(event.code + (' ' + event.text));
    }
    return all;
  }
  UniqueFd add(const std::string& id, std::chrono::days age, std::uintmax_t size) const {
    UniqueFd file = files.create(id).value();
    std::filesystem::resize_file(files.path(id), size);
    std::filesystem::last_write_time(files.path(id), std::filesystem::last_write_time(files.path(id)) - age);
    return file;
  }
  [[nodiscard]] std::vector<std::string> prune(const RecordingLimits& limits) const {
    std::vector<std::string> removed;
    for (const RemovedRecording& each : files.prune(limits, SystemClock().wall())) {
      EXPECT_FALSE(files.open(each.id));
      removed.push_back(each.id + ": " + each.reason);
    }
    return removed;
  }

  const std::string folder = make_folder();
  const RecordingFiles files{folder};
  ManualClock clock;
};

TEST_F(ShellFiles, a_character_that_arrives_in_pieces_is_recorded_whole) {
  Recorder recorder(files.create("a").value(), clock);
  ASSERT_TRUE(recorder.start({}, "xterm"));
  for (const char* piece : {"a\xE2", "\x82", "\xAC\xFF!"}) recorder.add_output(piece);
  recorder.add_resize({100, 30});
  EXPECT_EQ(files.end_of("a"), std::nullopt);
  recorder.end("exit status 0");
  EXPECT_THAT(events(), ElementsAre("o a", "o €\uFFFD!", "r 100x30", "m end: exit status 0"));
  EXPECT_EQ(files.end_of("a"), "exit status 0");
}

TEST_F(ShellFiles, a_recording_that_reaches_its_limit_says_how_much_is_missing) {
  Recorder recorder(files.create("a").value(), clock, 200);
  ASSERT_TRUE(recorder.start({}, "xterm"));
  for (const std::string& output : {std::string("kept"), std::string(300, 'x'), std::string("y")})
    recorder.add_output(output);
  EXPECT_THAT(recorder.problem(), HasSubstr("has reached its limit"));
  recorder.end("exit status 0");
  EXPECT_THAT(events(), ElementsAre("o kept", HasSubstr("m not recorded: 301 bytes"),
                                    "m end: exit status 0; 301 bytes of output were not recorded"));
}

TEST_F(ShellFiles, recording_resumes_after_a_failed_write_and_marks_the_gap) {
  Recorder recorder(files.create("a").value(), clock);
  ASSERT_TRUE(recorder.start({}, "xterm"));
  rlimit before{};
  ASSERT_EQ(::getrlimit(RLIMIT_FSIZE, &before), 0);
  const rlimit small{200, before.rlim_max};
  const auto handler = ::signal(SIGXFSZ, SIG_IGN);
  ASSERT_EQ(::setrlimit(RLIMIT_FSIZE, &small), 0);
  recorder.add_output(std::string(500, 'x'));
  ASSERT_EQ(::setrlimit(RLIMIT_FSIZE, &before), 0);
  (void)::signal(SIGXFSZ, handler);
  recorder.add_output("later");
  EXPECT_THAT(events(), ElementsAre(HasSubstr("m not recorded: 500 bytes"), "o later"));
}

TEST_F(ShellFiles, the_oldest_recordings_are_removed_but_never_that_of_an_open_shell) {
  const UniqueFd running = add("open", std::chrono::days(200), 0);
  add("old", std::chrono::days(91), 0);
  add("large", std::chrono::days(3), 2 << 20);
  add("third", std::chrono::days(2), 0);
  add("new", std::chrono::days(1), 0);
  EXPECT_THAT(prune({}), ElementsAre("old: it was older than 90 days"));
  EXPECT_THAT(prune({.size = 1 << 20}), ElementsAre("large: the recordings exceeded 1 MiB"));
  EXPECT_THAT(prune({.count = 2}), ElementsAre("third: there were more than 2 recordings"));
}

/// Time passes whenever it is read.
struct HurriedClock final : Clock {
  [[nodiscard]] Instant now() const override { return time += 50s; }
  [[nodiscard]] Instant coarse_now() const override { return now(); }
  [[nodiscard]] WallTime wall() const override { return {}; }
  mutable Instant time{};
};

TEST_F(ShellFiles, a_shell_ends_when_its_client_stays_away_for_ten_minutes) {
  const HurriedClock hurried;
  const BlockedSignals signals({SIGCHLD});
  Recorder recorder(files.create("a").value(), clock);
  ShellProcess process = ShellProcess::start({"test", folder, "/bin/cat", 0, 0, {}}, "dumb", {}).value();
  RunningShell({"a", process, recorder, listen_on_path(folder + "/a.sock", 1).value(), signals, hurried})
      .run(Channel(socket_pair().value().first));
  EXPECT_GT(hurried.time, Instant(10min));
  EXPECT_EQ(files.end_of("a"), "the client was disconnected and did not reconnect within 10 minutes");
  for (int tries = 0; !process.exit_status() && tries < 300; ++tries) (void)::poll(nullptr, 0, 100);
  EXPECT_TRUE(process.exit_status());
}

}  // namespace
}  // namespace p2p

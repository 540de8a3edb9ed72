#include "state/running_node.hpp"

#include <atomic>
#include <string>
#include <thread>

#include <fcntl.h>
#include <gtest/gtest.h>
#include <signal.h>
#include <sys/file.h>
#include <sys/wait.h>
#include <unistd.h>

#include "state/state_test_kit.hpp"

namespace p2p {
namespace {

using namespace test_state;

struct RunningNodes : testing::Test {
  TempFolder folder;
  StateDir state = std::move(*StateDir::open(folder / "state"));

  /// Why nodes cannot be kept out; empty when they can.
  [[nodiscard]] std::string conflict() const {
    const auto idle = keep_nodes_out(state);
    if (idle) return {};
    EXPECT_EQ(idle.error().code(), Errc::conflict);
    return idle.error().message();
  }
};

TEST_F(RunningNodes, are_named_with_port_and_process) {
  EXPECT_EQ(conflict(), "");
  const std::string process = " (pid " + std::to_string(::getpid()) + ") is running";
  {
    auto first = RunningNode::enter(state);
    ASSERT_TRUE(first) << first.error().message();
    EXPECT_NE(conflict().find("a node that is starting" + process), std::string::npos) << conflict();
    ASSERT_TRUE(first->set_port(65535));
    EXPECT_NE(conflict().find("the node at port 65535" + process), std::string::npos) << conflict();
    auto second = RunningNode::enter(state);
    ASSERT_TRUE(second) << "nodes do not keep out one another";
    ASSERT_TRUE(second->set_port(1));
    first = std::move(second);
    EXPECT_NE(conflict().find("the node at port 1" + process), std::string::npos) << conflict();
  }
  EXPECT_EQ(conflict(), "");
}

TEST_F(RunningNodes, are_gone_when_their_process_is_killed) {
  int entered[2] = {-1, -1};
  ASSERT_EQ(::pipe(entered), 0);
  const pid_t child = ::fork();
  if (child == 0) {
    auto running = RunningNode::enter(state);
    const bool is_known = running && running->set_port(8001) && ::write(entered[1], "x", 1) == 1;
    while (is_known) ::pause();
    ::_exit(1);
  }
  ::close(entered[1]);
  char byte = 0;
  ASSERT_EQ(::read(entered[0], &byte, 1), 1);
  ::close(entered[0]);
  EXPECT_NE(conflict().find("the node at port 8001 (pid " + std::to_string(child) + ")"), std::string::npos)
      << conflict();
  ::kill(child, SIGKILL);
  int status = 0;
  ASSERT_EQ(::waitpid(child, &status, 0), child);
  EXPECT_EQ(conflict(), "");
}

TEST_F(RunningNodes, of_an_earlier_version_are_found_by_their_audit_log) {
  ASSERT_TRUE(state.directory("nodes/9711") && state.directory("nodes/9712"));
  {
    const UniqueFd log(
        ::open((folder / "state/nodes/9712/audit.jsonl").c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600));
    ASSERT_EQ(::flock(log.get(), LOCK_EX), 0);
    EXPECT_NE(conflict().find("the node at port 9712"), std::string::npos) << conflict();
  }
  EXPECT_EQ(conflict(), "") << "the log is there, and nobody writes it";
}

TEST_F(RunningNodes, that_start_while_keys_are_replaced_wait_for_the_new_ones) {
  auto idle = keep_nodes_out(state);
  ASSERT_TRUE(idle);
  std::atomic<bool> is_replaced{false}, was_replaced{false};
  std::thread node([&] {
    const auto running = RunningNode::enter(state);
    was_replaced = running && is_replaced;
  });
  is_replaced = true;
  idle->reset();
  node.join();
  EXPECT_TRUE(was_replaced);
}

}  // namespace
}  // namespace p2p

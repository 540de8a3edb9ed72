#include "host/leftover_processes.hpp"

#include <thread>

#include <gtest/gtest.h>
#include <unistd.h>

#include "net/loop/blocking_pool.hpp"
#include "net/processes/child_process.hpp"
#include "testing/capture_log.hpp"

namespace p2p {
namespace {

TEST(LeftoverProcesses, reports_only_released_marks_of_its_own_node_and_names_at_most_five) {
  const SystemClock clock;
  BlockingPool pool;
  Loop loop(clock, &pool);
  CaptureLog log, other_log;
  const std::string node = std::to_string(::getpid());
  LeftoverProcesses leftovers(loop, log, node, 0), other(loop, other_log, node + "b", 0);
  const auto until = [&](const auto& holds) {
    for (const Instant end = clock.now() + std::chrono::seconds(60); !holds() && clock.now() < end;
         loop.poll())
      std::this_thread::sleep_for(std::chrono::milliseconds(5));
    return holds();
  };
  std::vector<std::unique_ptr<ChildProcess>> children;
  const auto start = [&](const LeftoverProcesses::Mark& mark) {
    ChildSpec spec;
    spec.argv = {"sleep", "100"};
    spec.mark = *mark;
    children.push_back(ChildProcess::start(loop, spec, [](const ChildResult&) {}).value());
    EXPECT_TRUE(until([&] { return children.back()->pid() > 0; }));
  };
  auto old = leftovers.mark("shop"), current = leftovers.mark("shop"), foreign = other.mark("shop");
  start(current);
  start(foreign);
  for (int i = 0; i < 7; ++i) start(old);
  old.reset();

  ASSERT_TRUE(until([&] { return leftovers.problems().size() == 1; }));
  EXPECT_TRUE(leftovers.problems()[0].reason.contains("and 2 more"));
  EXPECT_EQ(log.count("shop has left a process behind: sleep (pid "), 7U) << log.text();
  EXPECT_EQ(other_log.text(), "");

  children.resize(2);
  EXPECT_TRUE(until([&] { return leftovers.problems().empty(); }));
}

}  // namespace
}  // namespace p2p

#include <future>
#include <map>
#include <random>

#include <gtest/gtest.h>
#include <poll.h>

#include "channel/sockets.hpp"
#include "exec/exec_steps.hpp"
#include "exec/running_command.hpp"

namespace p2p {
namespace {

using Type = ChannelFrame::Type;

TEST(StepTally, commands_of_one_step_count_once_and_those_without_a_step_each) {
  StepTally tally;
  for (const ExecStep& step : {ExecStep{"a", "A"}, {"a", "A"}, {"", ""}, {"", ""}, {"b", "B"}}) {
    tally.begin_command(step);
    if (step.id == "a") tally.fail_command();
  }
  Value params = Value::object();
  tally.describe_in(params);
  EXPECT_EQ(params, (Value{{"commands", 5},
                           {"steps", 4},
                           {"first_step", "a"},
                           {"last_step", "b"},
                           {"failed_steps", 1},
                           {"failed_names", Value::array({"A"})}}));
}

TEST(ExecStep, a_name_that_is_too_long_or_no_text_is_refused) {
  EXPECT_TRUE(ExecStep::read({{"name", std::string(max_exec_name, 'a')}}));
  EXPECT_FALSE(ExecStep::read({{"name", std::string(max_exec_name + 1, 'a')}}));
  EXPECT_FALSE(ExecStep::read({{"step", 1}}));
}

TEST(RunningCommand, input_in_frames_of_any_size_comes_back_whole_on_both_streams) {
  std::mt19937 random(35);
  const SystemClock clock;
  for (int round = 0; round < 8; ++round) {
    auto ends = socket_pair().value(), node = socket_pair().value();
    Channel client(std::move(ends.first)), task(std::move(ends.second)), supervisor(std::move(node.first));
    auto following = std::async(std::launch::async, [&] {
      const LoginUser user{.name = {}, .home = "/", .shell = {}, .environment = {"PATH=/usr/bin:/bin"}};
      ExecEnd end = follow_exec_command({task, supervisor, -1, clock},
                                        ExecProcess::start("tee /dev/stderr; exit 3", user).value());
      (void)task.send(Value{{"op", "exit"}});
      return end;
    });
    std::string sent;
    for (auto count = random() % 12; count > 0; --count) {
      const std::string piece(random() % 300'000, static_cast<char>(random()));
      client.queue(Type::data, piece);
      sent += piece;
    }
    client.queue(Type::end);
    std::map<std::string, std::string> received;
    for (std::string op = "stdout"; op != "exit";) {
      ASSERT_TRUE(client.flush_some());
      const std::optional<ChannelFrame> frame = client.try_receive().value();
      if (pollfd readable{client.fd(), POLLIN, 0}; !frame)
        (void)::poll(&readable, 1, 1);
      else if (frame->type == Type::data)
        received[op] += frame->body;
      else
        op = frame->message().value()["op"].as_string();
    }
    EXPECT_EQ(following.get().status, 3);
    EXPECT_TRUE(received["stdout"] == sent && received["stderr"] == sent) << "round " << round;
  }
}

}  // namespace
}  // namespace p2p

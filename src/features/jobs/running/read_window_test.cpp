#include "jobs/running/read_window.hpp"

#include <random>

#include <gtest/gtest.h>
#include <p2p/detail/attachment.hpp>
#include <system/job_items.hpp>

#include "base/json/json.hpp"
#include "bridge/bridge_harness_test.hpp"
#include "jobs/running/remote_command.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;

/// A command whose real buffer is read by a RemoteCommand, one round trip at a time.
struct DistantCommand final : RemoteCommandListener {
  DistantCommand(std::size_t bytes, unsigned seed) : size(bytes), random(seed) {
    command.start(Value{{"job", "job-1"}});
    cluster.node.executor.run_ready();
  }

  void on_output(std::size_t, const Value& item) override {
    if (const std::string* const bytes = detail::attachment_of(item)) received += *bytes;
  }
  void on_end(std::size_t, CommandEnd) override { has_ended = true; }
  void on_found(std::size_t) override {}
  [[nodiscard]] std::size_t room() override { return free; }

  void print() {
    while (printed.size() < size && output.has_room()) {
      std::string line(random() % (random() % 64 == 0 ? 900'000 : 20'000),
                       static_cast<char>('a' + random() % 26));
      printed += line += '\n';
      output.write(random() % 4 == 0, line);
    }
    if (printed.size() >= size) output.finish();
  }

  Value response_to(const FakeRemote::Sent& call, bool is_short) {
    if (call.path != "system/read_command") return Value::object();
    const Value params = json::parse(call.params).value();
    auto part =
        output.read(unsigned_in(params["after"]), unsigned_in(params["max_bytes"]) / (is_short ? 2 : 1));
    Value ended = part.is_end ? Value{{"status", "done"}} : Value();
    return system_service::chunk_item(std::move(part), std::move(ended), true);
  }

  /// Responds to all open calls, and returns their number. With faults, responses are reordered, short or lost.
  std::size_t round_trip(std::chrono::milliseconds time = 100ms, bool has_faults = false) {
    cluster.node.executor.advance(time);
    print();
    std::vector<std::size_t> open;
    for (std::size_t i = 0; i < cluster.remote.sent.size(); ++i)
      if (cluster.remote.sent[i].listener != nullptr) open.push_back(i);
    if (has_faults) std::ranges::shuffle(open, random);
    for (const std::size_t i : open) {
      Result<Value> response = response_to(cluster.remote.sent[i], has_faults && random() % 12 == 0);
      if (has_faults && random() % 12 == 0)
        response = fail(Errc::node_unreachable, "broke", Value{{"sent", true}});
      if (cluster.remote.sent[i].listener != nullptr) cluster.remote.respond(std::move(response), i);
      cluster.node.executor.run_ready();
    }
    return open.size();
  }

  const std::size_t size;
  std::mt19937 random;
  system_service::OutputBuffer output;
  std::string printed, received;
  std::size_t free = 400'000;
  bool has_ended = false;
  FakeCluster cluster;
  Peers peers{cluster.node.executor, "node-1", {.rpc = &cluster.node.rpc}};
  CommandCalls calls{cluster.node.executor, peers, [](const std::string&) { return true; }, {}};
  RemoteCommand command{
      calls, {"job-1", 0, FakeNode::request("a/b").caller}, {.id = "web-1", .protocol_level = 10}, *this};
};

TEST(ReadWindow, a_short_command_takes_one_round_trip) {
  DistantCommand far(1, 1);
  far.round_trip();
  EXPECT_TRUE(far.has_ended);
}

TEST(ReadWindow, forty_megabytes_take_sixteen_round_trips) {
  DistantCommand far(40'000'000, 1);
  for (int i = 0; i < 16; ++i) far.round_trip();
  EXPECT_TRUE(far.has_ended) << far.received.size();
}

TEST(ReadWindow, the_window_closes_on_a_slow_link_and_without_memory_or_room) {
  DistantCommand far(40'000'000, 1);
  far.round_trip(10s);
  EXPECT_LE(far.round_trip(10s), 2U) << "the first offer may be short";
  far.calls.bytes_read_ahead += ReadWindow::max_bytes_of_all;
  for (int i = 0; i < 3; ++i) EXPECT_EQ(far.round_trip(), 1U);
  far.calls.bytes_read_ahead -= ReadWindow::max_bytes_of_all;
  far.round_trip();
  far.free = 0;
  EXPECT_GT(far.round_trip(), 1U);
  EXPECT_EQ(far.round_trip(), 0U);
}

TEST(ReadWindow, every_byte_arrives_once_and_in_order_whatever_happens_to_the_responses) {
  for (unsigned seed = 0; seed < 10; ++seed) {
    DistantCommand far(20'000'000, seed);
    for (int i = 0; i < 2000 && !far.has_ended; ++i) {
      far.free = far.random() % 4 * 100'000;
      if (far.free > 0) far.command.proceed();
      far.round_trip(100ms, true);
      ASSERT_LT(far.calls.bytes_read_ahead, ReadWindow::max_bytes * 3 / 2) << "seed " << seed;
    }
    ASSERT_TRUE(far.has_ended && far.received == far.printed) << "seed " << seed;
    EXPECT_EQ(far.calls.bytes_read_ahead, 0U);
  }
}

}  // namespace
}  // namespace p2p

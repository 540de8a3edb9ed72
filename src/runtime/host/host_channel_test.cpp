#include "host/host_channel.hpp"

#include <limits>
#include <optional>

#include <gtest/gtest.h>
#include <sys/socket.h>

#include "base/json/json.hpp"
#include "base/memory/memory_budget.hpp"

namespace p2p {
namespace {

struct End final : HostListener {
  void on_request(std::int64_t id, std::string_view method, Value params) override {
    received += "? " + std::string(method) + ' ' + json::dump(params) + "; ";
    last = id;
  }
  void on_notification(std::string_view method, Value params, std::size_t) override {
    received += "! " + std::string(method) + ' ' + json::dump(params) + "; ";
  }
  void on_response(std::int64_t id, Result<Value> result) override {
    received += std::to_string(id) + " = " +
                (result ? json::dump(*result)
                        : std::string(errc_name(result.error().code())) + ' ' + result.error().message()) +
                "; ";
  }
  void on_closed(const std::string& why, bool) override { received += "end: " + why + "; "; }

  std::string received;
  std::int64_t last = 0;
};

/// Two connected channels. Messages arrive at the next iteration of the loop.
class HostChannelTest : public testing::Test {
 protected:
  HostChannelTest() {
    int fds[2];
    EXPECT_EQ(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, fds), 0);
    node_channel_.emplace(loop_, UniqueFd(fds[0]), node_);
    host_end_ = UniqueFd(fds[1]);
  }
  void connect() { host_channel_.emplace(loop_, std::move(host_end_), host_); }
  /// Sends raw bytes instead of a valid frame.
  void write(std::string_view json, std::optional<std::size_t> size = {}) {
    const std::size_t length = size.value_or(json.size());
    std::string frame;
    for (int shift = 24; shift >= 0; shift -= 8) frame += static_cast<char>(length >> shift & 0xff);
    frame += json;
    ASSERT_EQ(::send(host_end_.get(), frame.data(), frame.size(), 0), static_cast<ssize_t>(frame.size()));
  }
  std::string received(End& end) {
    for (int i = 0; i < 1000 && end.received.empty(); ++i) loop_.poll();
    while (loop_.poll() > 0) {
    }
    return std::exchange(end.received, {});
  }

  SystemClock clock_;
  Loop loop_{clock_, nullptr};
  End node_, host_;
  std::optional<HostChannel> node_channel_, host_channel_;
  UniqueFd host_end_;
};

TEST_F(HostChannelTest, both_sides_send_requests_notifications_and_responses) {
  connect();
  EXPECT_EQ(node_channel_->send_request("invoke", Value{{"a", 1}}), 1);
  EXPECT_EQ(node_channel_->send_request("ping", Value::object()), 2);
  node_channel_->send_notification("$/cancel", Value{{"id", 1}});
  EXPECT_EQ(received(host_), R"(? invoke {"a":1}; ? ping {}; ! $/cancel {"id":1}; )");
  host_channel_->send_response(2, Value(7));
  host_channel_->send_response(1, fail(Errc::cancelled, "enough"));
  EXPECT_EQ(host_channel_->send_request("call", Value()), 1) << "each side counts for itself";
  EXPECT_EQ(received(node_), "2 = 7; 1 = cancelled enough; ? call null; ");
}

TEST_F(HostChannelTest, an_error_keeps_its_name_and_its_detail) {
  connect();
  host_channel_->send_response(1, fail(Errc::service_not_found, "no such service", Value{{"hint", "x"}}));
  EXPECT_EQ(received(node_), "1 = service_not_found no such service; ");
  host_channel_.reset();
}

TEST_F(HostChannelTest, an_error_may_be_a_json_rpc_code_and_a_message) {
  write(R"({"id":1,"error":{"code":-32602,"message":"param: is missing"}})");
  write(R"({"id":2,"error":{"code":12345}})");
  EXPECT_EQ(received(node_),
            "1 = invalid_params param: is missing; 2 = method_failed the service gave no reason; ");
}

TEST_F(HostChannelTest, a_message_over_16_MiB_is_refused_and_the_connection_continues) {
  connect();
  const std::string large(HostChannel::max_frame_size, 'x');
  EXPECT_EQ(node_channel_->send_request("invoke", Value(large)).error().code(), Errc::too_large);
  host_channel_->send_response(5, Value(large));
  EXPECT_EQ(received(node_),
            "5 = too_large the response is over 16 MiB, the limit for a service's process; return less at "
            "once, for example as a stream; ");
  EXPECT_TRUE(node_channel_->send_request("ping", Value()));
  EXPECT_EQ(received(host_), "? ping null; ");
}

TEST_F(HostChannelTest, a_message_without_memory_for_it_ends_only_its_call) {
  connect();
  MemoryBudget::process().set_limit(100'000);
  const std::string large(300'000, 'x');
  host_channel_->send_response(5, Value(large));
  host_channel_->send_response(6, Value(1));
  const std::string both = received(node_);
  EXPECT_TRUE(both.starts_with("5 = too_large the method has run, ")) << both;
  EXPECT_TRUE(both.ends_with("; 6 = 1; ")) << both;
  EXPECT_TRUE(host_channel_->send_items(7, Value::array({large}).as_array()));
  EXPECT_TRUE(received(node_).starts_with("7 = too_large "));
  EXPECT_EQ(received(host_), R"(! $/cancel {"id":7,"reason":"caller"}; )");
  EXPECT_EQ(host_channel_->send_request("call", Value(large)), 1);
  EXPECT_TRUE(received(host_).starts_with("1 = too_large "));
  MemoryBudget::process().set_limit(std::numeric_limits<std::size_t>::max());
}

TEST_F(HostChannelTest, an_invalid_message_ends_the_connection) {
  const auto end_after = [&](std::string_view json, std::optional<std::size_t> size = {}) {
    int fds[2];
    EXPECT_EQ(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, fds), 0);
    node_channel_.emplace(loop_, UniqueFd(fds[0]), node_);
    host_end_ = UniqueFd(fds[1]);
    write(json, size);
    return received(node_).substr(0, 40);
  };
  EXPECT_EQ(end_after("{", {}), "end: it has sent an invalid message: lin");
  EXPECT_EQ(end_after("[1]"), "end: it has sent an invalid message: exp");
  EXPECT_EQ(end_after(R"({"id":1})"), "end: the service sent a message that is ");
  EXPECT_EQ(end_after(R"({"id":"a","result":1})"), "end: the service sent a message that is ");
  EXPECT_EQ(end_after("x", 0xffffffff), "end: it has sent a frame of 4294967295 b");
}

}  // namespace
}  // namespace p2p

#include "net/sockets/byte_stream.hpp"

#include <limits>
#include <optional>
#include <vector>

#include <gtest/gtest.h>
#include <malloc.h>
#include <sys/socket.h>

#include "base/memory/memory_budget.hpp"
#include "net/http_server/http_server.hpp"

namespace p2p {
namespace {

/// One end of a pair of connected sockets; it uses what comes in pieces of `unit` bytes.
class End final : public ByteStreamListener {
 public:
  End(Loop& loop, UniqueFd socket, std::string_view read = {}) {
    stream.emplace(loop, std::move(socket), read, *this);
  }

  std::size_t on_bytes(std::string_view unread) override {
    ++calls;
    const std::size_t used = unread.size() / unit * unit;
    received.append(unread.substr(0, used));
    if (!response.empty()) send(std::exchange(response, {}));
    if (while_reading) while_reading();
    if (leaves) stream.reset();
    return used;
  }
  void on_writable() override { ++room; }
  void on_closed(const std::string& why) override { end = why; }
  void send(std::string_view bytes) {
    stream->output() += bytes;
    stream->flush_soon();
  }

  std::optional<ByteStream> stream;
  std::string received, response, end;
  std::size_t unit = 1;
  std::function<void()> while_reading;
  int calls = 0, room = 0;
  bool leaves = false;
};

class ByteStreamTest : public testing::Test {
 protected:
  ByteStreamTest() {
    int fds[2];
    EXPECT_EQ(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, fds), 0);
    near_socket.reset(fds[0]);
    far_socket.reset(fds[1]);
  }
  void turn_until(const std::function<bool()>& met) {
    for (int i = 0; i < 100'000 && !met(); ++i) loop.poll();
    EXPECT_TRUE(met());
  }

  SystemClock clock;
  Loop loop{clock, nullptr};
  UniqueFd near_socket, far_socket;
};

TEST_F(ByteStreamTest, memory_of_large_contents_is_released) {
  const auto allocated = [] {  // always 0 under AddressSanitizer and ThreadSanitizer
    const auto heap = ::mallinfo2();
    return heap.uordblks + heap.hblkhd;
  };
  End near(loop, std::move(near_socket)), far(loop, std::move(far_socket));
  far.unit = 10'000'000;
  const std::size_t before = allocated();
  near.send(std::string(far.unit, 'x'));
  turn_until([&far] { return !far.received.empty(); });
  std::string().swap(far.received);
  turn_until([&near] { return near.stream->queued() == 0; });
  EXPECT_LT(allocated(), before + 1'000'000);
  near.send(std::string(far.unit, 'y'));
  turn_until([&far] { return far.received.size() == far.unit; });
}

/// Messages of a length of 8 digits, then that many bytes.
class Messages final : public ByteStreamListener {
 public:
  Messages(Loop& loop, UniqueFd socket) {
    stream.emplace(loop, std::move(socket), std::string_view(), *this);
  }

  std::size_t on_bytes(std::string_view unread) override {
    const std::size_t size = message_size(unread);
    if (size == 0 || unread.size() < size) return 0;
    received.push_back(size);
    return size + on_bytes(unread.substr(size));
  }
  [[nodiscard]] std::size_t message_size(std::string_view unread) const override {
    return unread.size() < 8 ? 0 : 8 + std::stoul(std::string(unread.substr(0, 8)));
  }
  void on_skipped(std::string_view begin, Error why) override {
    skipped.push_back(message_size(begin));
    errors.push_back(why.code());
  }
  void on_writable() override {}
  void on_closed(const std::string&) override {}

  static std::string text_of(std::size_t size) {
    const std::string digits = std::to_string(size);
    return std::string(8 - digits.size(), '0') + digits + std::string(size, 'x');
  }

  std::optional<ByteStream> stream;
  std::vector<std::size_t> received, skipped;
  std::vector<Errc> errors;
};

/// Limits what may wait in this process, until the end of a test.
struct LimitedMemory {
  explicit LimitedMemory(std::size_t limit) { MemoryBudget::process().set_limit(limit); }
  LimitedMemory(const LimitedMemory&) = delete;
  LimitedMemory& operator=(const LimitedMemory&) = delete;
  ~LimitedMemory() { MemoryBudget::process().set_limit(std::numeric_limits<std::size_t>::max()); }
};

TEST_F(ByteStreamTest, a_message_that_does_not_fit_into_memory_is_skipped_and_the_next_ones_arrive) {
  const LimitedMemory memory(1'000'000);
  Messages near(loop, std::move(near_socket));
  for (const std::size_t size : {10U, 900'000U, 3'000'000U, 20U}) {
    const std::string text = Messages::text_of(size);
    // Not through a stream: its output would count, too.
    for (std::string_view left = text; !left.empty(); loop.poll())
      if (const auto sent = ::send(far_socket.get(), left.data(), left.size(), 0); sent > 0)
        left.remove_prefix(static_cast<std::size_t>(sent));
  }
  turn_until([&near] { return near.received.size() == 3; });
  EXPECT_EQ(near.received, (std::vector<std::size_t>{18, 900'008, 28}));
  EXPECT_EQ(near.skipped, (std::vector<std::size_t>{3'000'008}));
  EXPECT_GE(MemoryBudget::process().refused(), 1U);
}

TEST_F(ByteStreamTest, a_large_message_waits_until_there_is_memory) {
  const LimitedMemory memory(1'000'000);
  MemoryBudget& budget = MemoryBudget::process();
  const std::size_t before = budget.waiting();
  budget.update(0, 900'000);
  End far(loop, std::move(far_socket));
  Messages near(loop, std::move(near_socket));
  far.send(Messages::text_of(150'000));
  for (int i = 0; i < 1000; ++i) loop.poll();
  EXPECT_TRUE(near.received.empty());
  budget.update(900'000, 0);
  turn_until([&near] { return near.received.size() == 1; });
  EXPECT_TRUE(near.skipped.empty());
  EXPECT_EQ(budget.waiting(), before);
}

TEST_F(ByteStreamTest, a_part_can_arrive_before_the_rest_is_written) {
  const UniqueFd far = std::move(far_socket);
  End near(loop, std::move(near_socket));
  const auto arrived = [&far] {
    std::string bytes(1'000'000, ' ');
    bytes.resize(
        static_cast<std::size_t>(std::max<ssize_t>(::recv(far.get(), bytes.data(), bytes.size(), 0), 0)));
    return bytes;
  };
  near.while_reading = [&] {
    near.send("first");
    EXPECT_TRUE(near.stream->send_part());
    EXPECT_EQ(arrived(), "first");
    near.send("second");
  };
  EXPECT_EQ(::send(far.get(), "go", 2, 0), 2);
  turn_until([&near] { return near.calls == 1; });
  EXPECT_EQ(arrived(), "second");

  const std::string much(4'000'000, 'm');
  near.while_reading = [&] {
    near.send(much);
    EXPECT_FALSE(near.stream->send_part()) << "the socket has no room for all";
  };
  EXPECT_EQ(::send(far.get(), "go", 2, 0), 2);
  std::string all;
  turn_until([&] {
    all += arrived();
    return all.size() >= much.size();
  });
  EXPECT_EQ(all, much);
  EXPECT_EQ(near.room, 1);
}

TEST_F(ByteStreamTest, data_sent_within_one_turn_arrives_together) {
  End a(loop, std::move(near_socket)), b(loop, std::move(far_socket));
  a.send("one ");
  a.send("two ");
  a.send("three");
  EXPECT_GT(a.stream->queued(), 0U);
  turn_until([&] { return b.received == "one two three"; });
  EXPECT_EQ(b.calls, 1);
  EXPECT_EQ(a.stream->queued(), 0U);
}

TEST_F(ByteStreamTest, the_last_words_of_the_other_side_are_read_although_it_takes_no_more) {
  End near(loop, std::move(near_socket));
  EXPECT_EQ(::send(far_socket.get(), "goodbye", 7, 0), 7);
  far_socket.reset();
  near.send("too late");
  turn_until([&] { return !near.end.empty(); });
  EXPECT_EQ(near.received, "goodbye");
  EXPECT_EQ(near.end, "the connection was closed");
}

TEST_F(ByteStreamTest, unread_data_is_passed_again_with_the_next_data) {
  End a(loop, std::move(near_socket)), b(loop, std::move(far_socket));
  b.unit = 4;
  a.send("abcdef");
  turn_until([&] { return b.received == "abcd"; });
  a.send("gh");
  turn_until([&] { return b.received == "abcdefgh"; });
}

TEST_F(ByteStreamTest, data_read_before_the_start_comes_first) {
  End a(loop, std::move(near_socket)), b(loop, std::move(far_socket), "first ");
  EXPECT_EQ(b.calls, 0) << "never inside the call";
  a.send("second");
  turn_until([&] { return b.received == "first second"; });
}

TEST_F(ByteStreamTest, data_sent_inside_a_callback_is_sent_at_once) {
  End a(loop, std::move(near_socket)), b(loop, std::move(far_socket));
  b.response = "pong";
  a.send("ping");
  turn_until([&] { return a.received == "pong"; });
}

TEST_F(ByteStreamTest, the_sender_is_notified_when_its_buffer_has_room_again) {
  End a(loop, std::move(near_socket));
  const std::string much(8 * 1024 * 1024, 'x');
  a.send(much);
  turn_until([&] { return a.stream->queued() < much.size(); });
  EXPECT_GE(a.stream->queued(), stream_buffer_limit);
  EXPECT_EQ(a.room, 0);
  End b(loop, std::move(far_socket));
  turn_until([&] { return b.received.size() == much.size(); });
  EXPECT_EQ(a.room, 1);
}

TEST_F(ByteStreamTest, the_end_is_reported_once_and_the_callback_may_destroy_the_stream) {
  End a(loop, std::move(near_socket)), b(loop, std::move(far_socket));
  b.leaves = true;
  a.send("x");
  turn_until([&] { return !a.end.empty(); });
  EXPECT_EQ(a.end, "the connection was closed");
  EXPECT_EQ(b.end, "");
}

}  // namespace
}  // namespace p2p

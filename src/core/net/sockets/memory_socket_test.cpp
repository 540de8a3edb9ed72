#include "net/sockets/memory_socket.hpp"

#include <array>
#include <random>
#include <thread>

#include <gtest/gtest.h>

#include "net/sockets/byte_stream.hpp"
#include "net/sockets/loop_socket.hpp"

namespace p2p::test {
namespace {

TEST(MemorySocket, a_writer_waits_until_the_reader_has_made_room) {
  auto [writer, reader] = memory_socket_pair();
  std::string bytes(2 * MemorySocket::capacity, 'x');
  EXPECT_EQ(writer.write(bytes), MemorySocket::capacity);
  EXPECT_EQ(writer.write("y"), -1);
  EXPECT_EQ(errno, EAGAIN);
  bool is_woken = false;
  writer.memory()->wait(MemorySocket::Event::writable, [&] { is_woken = true; });
  EXPECT_FALSE(is_woken);
  EXPECT_EQ(reader.read(bytes), MemorySocket::capacity);
  EXPECT_TRUE(is_woken);
  EXPECT_FALSE(reader.is_readable());
}

TEST(MemorySocket, each_direction_ends_by_itself_and_after_its_last_bytes) {
  auto [first, second] = memory_socket_pair();
  std::array<char, 8> room{};
  first.shut_down_output();
  EXPECT_EQ(second.read(room), 0);
  EXPECT_EQ(second.write("bye"), 3);
  second.reset();
  EXPECT_EQ(first.read(room), 3);
  EXPECT_EQ(first.read(room), 0);
}

TEST(MemorySocket, the_end_of_a_loop_closes_a_socket_that_only_its_wait_keeps) {
  auto [kept, other] = memory_socket_pair();
  {
    const SystemClock clock;
    Loop loop(clock, nullptr);
    const auto socket = std::make_shared<LoopSocket>(loop, std::move(kept));
    socket->when_readable([socket] { ADD_FAILURE(); });
    loop.poll();
  }
  EXPECT_EQ(other.write("x"), -1);
  EXPECT_EQ(errno, EPIPE);
}

/// Runs a loop until the stream ends, or until `receive` stops it.
struct MemoryPeer final : ByteStreamListener {
  explicit MemoryPeer(StreamSocket socket) : stream(loop, std::move(socket), "", *this) {
    loop.post_at(clock.now() + std::chrono::seconds(60), [this] { loop.stop(); });
  }
  std::size_t on_bytes(std::string_view unread) override {
    receive(unread);
    return unread.size();
  }
  void on_writable() override {}
  void on_closed(const std::string&) override { loop.stop(); }

  const SystemClock clock;
  Loop loop{clock, nullptr};
  ByteStream stream;
  std::function<void(std::string_view)> receive;
};

TEST(MemorySocket, bytes_return_whole_and_in_order_from_a_loop_on_another_thread) {
  for (unsigned seed = 0; seed < 12; ++seed) {
    std::mt19937 random(seed);
    std::string sent((1000 + random() % 1000) << seed, '\0'), received;
    for (char& byte : sent) byte = static_cast<char>(random());
    auto ends = memory_socket_pair();
    const std::jthread thread([&ends] {
      MemoryPeer echo(std::move(ends.second));
      echo.receive = [&echo](std::string_view bytes) { echo.stream.output() += bytes; };
      echo.loop.run();
    });
    MemoryPeer sender(std::move(ends.first));
    sender.receive = [&](std::string_view bytes) {
      if (received.append(bytes).size() >= sent.size()) sender.loop.stop();
    };
    sender.stream.output() = sent;
    sender.stream.flush_soon();
    sender.loop.run();
    ASSERT_TRUE(received == sent) << seed;
  }
}

}  // namespace
}  // namespace p2p::test

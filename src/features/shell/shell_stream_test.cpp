#include "shell/shell_stream.hpp"

#include <array>
#include <random>

#include <gtest/gtest.h>

namespace p2p {
namespace {

using Type = ChannelFrame::Type;

struct StreamEnd {
  ShellStream stream;
  std::string written, consumed, wire;  // wire: what it has sent, and the peer has not read

  void send(Instant now) {
    stream.send_due(now,
                    [this](Type type, std::string_view body) { append_channel_frame(wire, type, body); });
  }
  void read_frame_of(StreamEnd& peer) {
    const std::optional<ChannelFrame> frame = parse_channel_frame(peer.wire).value();
    if (!frame) return;
    EXPECT_TRUE(stream.take(*frame));
    peer.wire.erase(0, frame->size());
  }
  void consume(std::size_t most) {
    const std::string_view part = stream.input().substr(0, most);
    consumed += part;
    stream.consume(part.size());
  }
};

void break_connection(std::array<StreamEnd, 2>& ends) {
  for (std::size_t side = 0; side < 2; ++side) {
    ends[side].wire.clear();
    EXPECT_TRUE(ends[side].stream.rewind_output(ends[1 - side].stream.rewind_input()));
  }
}

TEST(ShellStream, every_byte_arrives_once_however_often_the_connection_breaks) {
  for (unsigned seed = 0; seed < 40; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    std::array<StreamEnd, 2> ends;
    Instant now{};
    for (int step = 0; !ends[0].stream.has_input_ended() || !ends[1].stream.has_input_ended(); ++step) {
      ASSERT_LT(step, 100'000);
      const std::size_t side = random() % 2, choice = random() % 40;
      StreamEnd& end = ends[side];
      now += std::chrono::milliseconds(random() % 100);
      if (step > 400) end.stream.finish();
      if (choice == 0) {
        break_connection(ends);
      } else if (choice < 8 && !end.stream.is_finished()) {
        const std::string bytes =
            std::to_string(step) + std::string(random() % 60'000, static_cast<char>(step));
        end.written += bytes;
        end.stream.write(bytes);
      } else if (choice < 18) {
        end.send(now);
      } else if (choice < 30) {
        end.read_frame_of(ends[1 - side]);
      } else {
        end.consume(random() % 100'000);
      }
    }
    EXPECT_TRUE(ends[0].consumed == ends[1].written);
    EXPECT_TRUE(ends[1].consumed == ends[0].written);
  }
}

TEST(ShellStream, a_position_that_cannot_have_been_reached_is_refused) {
  StreamEnd end;
  end.stream.write("abcdef");
  EXPECT_FALSE(end.stream.rewind_output(1));
  end.send({});
  ASSERT_TRUE(end.stream.take({Type::message, R"({"received": 2})"}));
  for (const Value& position : {Value(1), Value(7), Value(-1), Value("3"), Value()})
    EXPECT_FALSE(end.stream.rewind_output(position)) << position.to_json();
  EXPECT_EQ(end.stream.unconfirmed(), 4U);
}

TEST(ShellStream, a_peer_cannot_send_more_than_the_window) {
  ShellStream stream;
  EXPECT_TRUE(stream.take({Type::data, std::string(ShellStream::window, 'x')}));
  EXPECT_FALSE(stream.take({Type::data, "x"}));
}

}  // namespace
}  // namespace p2p

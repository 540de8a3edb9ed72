#include "channel/channel.hpp"

#include <future>
#include <random>

#include <gtest/gtest.h>
#include <sys/eventfd.h>

#include "channel/login_user.hpp"
#include "channel/sockets.hpp"
#include "channel/splice.hpp"
#include "channel/websocket.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;
using Type = ChannelFrame::Type;

/// Two channels with a splice between them.
struct Spliced {
  Spliced() : Spliced(socket_pair().value(), socket_pair().value()) {}
  Spliced(std::pair<UniqueFd, UniqueFd> near, std::pair<UniqueFd, UniqueFd> far)
      : client(std::in_place, std::move(near.first)),
        task(std::in_place, std::move(far.first)),
        totals(std::async(std::launch::async, &splice_sockets, SpliceEnd{std::move(near.second)},
                          SpliceEnd{std::move(far.second)}, stop.get())) {
    client->set_timeout(30s);
    task->set_timeout(30s);
  }
  ~Spliced() { (void)::eventfd_write(stop.get(), 1); }

  UniqueFd stop{::eventfd(0, EFD_CLOEXEC)};
  std::optional<Channel> client, task;
  std::future<SpliceTotals> totals;
};

std::string random_bytes(std::mt19937& random, std::size_t size) {
  std::string bytes(size, '\0');
  for (char& byte : bytes) byte = static_cast<char>(random());
  return bytes;
}

TEST(Channel, bulk_data_arrives_in_order_however_much_the_socket_accepts_at_once) {
  std::mt19937 random(34);
  Spliced ends;
  std::string sent, received;
  auto sending = std::async(std::launch::async, [&] {
    for (int count = 0; count < 20; ++count) {
      const std::string piece = random_bytes(random, random() % (ChannelFrame::max_body * 5 / 4));
      sent += piece;
      ends.client->queue_bulk(piece);
      if (count % 4 != 0) (void)ends.client->flush();
    }
    EXPECT_TRUE(ends.client->send(Type::end));
  });
  for (ChannelFrame frame; (frame = ends.task->receive().value()).type == Type::data;) received += frame.body;
  sending.get();
  EXPECT_TRUE(received == sent);
}

TEST(Channel, data_of_any_size_arrives_whole_although_its_sender_closes_at_once) {
  std::mt19937 random(33);
  const std::string sent = random_bytes(random, (3 * ChannelFrame::max_body) + 17);
  Spliced ends;
  auto sending = std::async(std::launch::async, [&] {
    EXPECT_TRUE(ends.client->send(Type::data, sent));
    EXPECT_TRUE(ends.client->send(Type::end));
    ends.client.reset();
  });
  std::string received;
  for (ChannelFrame frame; (frame = ends.task->receive().value()).type == Type::data;) received += frame.body;
  EXPECT_TRUE(received == sent);
  EXPECT_EQ(ends.task->receive().error().code(), Errc::node_unreachable);
  ends.task.reset();
  EXPECT_EQ(ends.totals.get().from_first, sent.size() + (5 * ChannelFrame::head_size));
}

TEST(Channel, a_reader_that_does_not_read_stops_the_writer) {
  Spliced ends;
  ends.client->set_timeout(200ms);
  const std::string piece(std::size_t{64} << 10, 'x');
  int accepted = 0;
  while (accepted < 1000 && ends.client->send(Type::data, piece)) ++accepted;
  EXPECT_LT(accepted, 64);
}

TEST(Channel, an_error_reaches_a_peer_that_is_still_sending) {
  Spliced ends;
  ASSERT_TRUE(ends.task->send_error(Error(Errc::forbidden, "no").with("hint", "ask")));
  ends.task.reset();
  (void)ends.client->send(Type::data, std::string(ChannelFrame::max_body, 'x'));
  const Error error = ends.client->receive_message().error();
  EXPECT_EQ(error.code(), Errc::forbidden);
  EXPECT_EQ(error.message(), "no");
  EXPECT_EQ(error.detail()["hint"], Value("ask"));
}

/// A splice whose far connection is kept. `far` is the other node's end of it.
struct KeptSplice {
  KeptSplice() : KeptSplice(socket_pair().value(), socket_pair().value()) {}
  KeptSplice(std::pair<UniqueFd, UniqueFd> first, std::pair<UniqueFd, UniqueFd> second)
      : near(std::in_place, std::move(first.first)),
        far(std::move(second.first), {}, true),
        totals(std::async(
            std::launch::async, &splice_sockets, SpliceEnd{std::move(first.second)},
            SpliceEnd{.socket = std::move(second.second),
                      .reuse = [this](StreamSocket socket, const std::string&) { kept = std::move(socket); }},
            stop.get())) {
    near->set_timeout(30s);
    far.set_timeout(30s);
  }
  ~KeptSplice() { (void)::eventfd_write(stop.get(), 1); }

  UniqueFd stop{::eventfd(0, EFD_CLOEXEC)};
  StreamSocket kept;
  std::optional<Channel> near;
  Channel far;
  std::future<SpliceTotals> totals;
};

TEST(KeptChannel, its_connection_outlives_it_and_carries_nothing_that_followed_a_close_mark) {
  KeptSplice ends;
  ends.near->queue(Type::data, "CCC");
  ends.near->queue_frames("CPOST /peer/drain HTTP/1.1\r\n\r\n");
  ASSERT_TRUE(ends.near->flush());
  EXPECT_EQ(ends.far.receive().value().body, "CCC");
  EXPECT_EQ(ends.far.receive().error().code(), Errc::node_unreachable);
  const StreamSocket released = std::move(ends.far).release(30s);
  ASSERT_TRUE(released);
  EXPECT_EQ(ends.near->receive().error().code(), Errc::node_unreachable);
  EXPECT_EQ(ends.totals.get().from_first, 3 + ChannelFrame::head_size);
  ASSERT_TRUE(ends.kept);
  EXPECT_FALSE(released.is_readable());
  EXPECT_EQ(ends.kept.write("next"), 4);
  EXPECT_TRUE(released.is_readable());
}

TEST(KeptChannel, a_sender_that_breaks_off_within_a_frame_costs_the_connection) {
  KeptSplice ends;
  ends.near->queue_frames(std::string_view("D\0\0\0\5abcd", 9));
  ASSERT_TRUE(ends.near->flush());
  ends.near.reset();
  EXPECT_EQ(ends.far.receive().error().code(), Errc::node_unreachable)
      << "a mark would have completed the frame";
  EXPECT_FALSE(std::move(ends.far).release(30s));
  ends.totals.wait();
  EXPECT_FALSE(ends.kept);
}

TEST(CloseMarkFinder, finds_the_mark_after_the_last_frame_however_the_bytes_are_cut) {
  for (unsigned seed = 0; seed < 200; ++seed) {
    std::mt19937 random(seed);
    std::string wire;
    for (auto count = random() % 6; count > 0; --count)
      append_channel_frame(wire, Type::data,
                           std::string(random() % 3 * channel_close_mark, channel_close_mark));
    const std::size_t expected = wire.size();
    wire += "CD";
    CloseMarkFinder finder;
    std::size_t found = 0;
    while (true) {
      const std::string_view piece = std::string_view(wire).substr(found, 1 + (random() % 40));
      const std::size_t count = finder.before_mark(piece);
      found += count;
      if (count < piece.size() || piece.empty()) break;
    }
    EXPECT_EQ(found, expected) << "seed " << seed;
  }
}

TEST(ChannelFrame, an_unknown_type_and_an_excessive_length_are_refused_from_the_head_alone) {
  EXPECT_FALSE(parse_channel_frame(std::string_view("Z\0\0\0\0", 5)));
  EXPECT_FALSE(parse_channel_frame(std::string_view("D\0\x10\0\1", 5)));
  EXPECT_EQ(parse_channel_frame(std::string_view("D\0\x10\0\0", 5)).value().has_value(), false);
}

std::string as_client_sends(WebSocketOpcode opcode, std::string payload) {
  const std::string mask = "\x11\x22\x33\x44";
  for (std::size_t i = 0; i < payload.size(); ++i) payload[i] = static_cast<char>(payload[i] ^ mask[i % 4]);
  std::string frame = websocket_frame(opcode, payload);
  frame[1] = static_cast<char>(frame[1] | 0x80);
  return frame.insert(frame.size() - payload.size(), mask);
}

TEST(WebSocket, the_accept_value_is_that_of_the_example_in_the_standard) {
  EXPECT_EQ(websocket_accept("dGhlIHNhbXBsZSBub25jZQ=="), "s3pPLMBiTxaQ9kYGzzhZRbK+xOo=");
}

TEST(WebSocket, the_payload_is_the_same_however_the_frames_are_cut) {
  std::mt19937 random(6455);
  std::string wire, payload, decoded;
  for (const std::size_t size : {0UZ, 1UZ, 125UZ, 126UZ, 65535UZ, 65536UZ}) {
    const std::string part = random_bytes(random, size);
    payload += part;
    wire += as_client_sends(WebSocketOpcode::binary, part) + as_client_sends(WebSocketOpcode::ping, "hi");
  }
  WebSocketDecoder decoder;
  for (std::size_t at = 0, size = 0; at < wire.size(); at += size)
    ASSERT_TRUE(decoder.feed(std::string_view(wire).substr(at, size = 1 + (random() % 9)), decoded));
  EXPECT_TRUE(decoded == payload);
  EXPECT_EQ(decoder.pong(), websocket_frame(WebSocketOpcode::pong, "hi"));
  EXPECT_FALSE(decoder.feed(as_client_sends(WebSocketOpcode::close, {}), decoded));
}

TEST(WebSocket, a_frame_without_a_mask_ends_the_stream) {
  std::string decoded;
  EXPECT_FALSE(WebSocketDecoder().feed(websocket_frame(WebSocketOpcode::binary, "unmasked"), decoded));
  EXPECT_EQ(decoded, "");
}

TEST(LoginUser, assignments_are_read_as_people_save_them) {
  std::vector<std::string> environment{"PATH=/bin", "LANG=C"};
  apply_assignments("\xEF\xBB\xBFLANG=\"de_DE.UTF-8\"\r\n# A=1\r\n  export B='x y'\r\nnot one\r\nC=a=b",
                    environment);
  EXPECT_EQ(environment, (std::vector<std::string>{"PATH=/bin", "LANG=de_DE.UTF-8", "B=x y", "C=a=b"}));
}

TEST(LoginUser, comments_are_left_out_and_continued_lines_are_joined) {
  std::vector<std::string> environment;
  apply_assignments("A=1  # one\nB=\"x # y\" # \"z\"\nC=a#b\n# c:\\\nD=a,\\\r\nb\nE= # none", environment);
  EXPECT_EQ(environment, (std::vector<std::string>{"A=1", "B=x # y", "C=a#b", "D=a,b", "E="}));
}

TEST(AccountLimits, the_most_specific_line_counts_and_then_the_last) {
  const auto files = [](std::string_view text, bool needs_own_lines = false) {
    return parse_limits(text, {"db", 1000, 50, {50, 0}, needs_own_lines}).soft[RLIMIT_NOFILE];
  };
  EXPECT_EQ(files("db - nofile 1\ndb Soft NOFILE 2 # x\r\n@root - nofile 3\ndb - nofile many"), 2U);
  EXPECT_EQ(files("@root - nofile 3\n* - nofile 4\ndb hard nofile 5"), 3U);
  for (const std::string domain : {"*", "1000:", ":1000", "9:1000", "@:0", "@40:60"})
    EXPECT_EQ(files(domain + " - nofile 7"), 7U) << domain;
  for (const std::string domain : {"web", "1001:", ":1001", "@0:1", "%root", "#db", "db -\n*"})
    EXPECT_EQ(files(domain + " - nofile 7"), 0U) << domain;
  EXPECT_EQ(files("* - nofile 4", true), 0U);
}

TEST(AccountLimits, values_are_converted_to_the_units_of_the_kernel) {
  const std::map<int, rlim_t> expected{
      {RLIMIT_CPU, 120}, {RLIMIT_STACK, 2048}, {RLIMIT_NICE, 21}, {RLIMIT_AS, RLIM_INFINITY}};
  EXPECT_EQ(parse_limits("* - cpu 2\n* - stack 2\n* - nice -1\n* - as -1", {"db"}).hard, expected);
}

}  // namespace
}  // namespace p2p

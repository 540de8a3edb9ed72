#include "tunnel/multiplexer.hpp"

#include <list>
#include <random>

#include <gtest/gtest.h>

#include "tunnel/stream_joins.hpp"

namespace p2p {
namespace {

/// Records what arrives on a stream, and consumes it only when told to.
struct StreamEnd {
  explicit StreamEnd(StreamPtr given) : stream(std::move(given)) {
    stream->listen(
        {.answered =
             [this](const Result<void>& result) { answer = result ? "ok" : result.error().message(); },
         .received = [this](std::string_view bytes) { received += bytes; },
         .ended = [this] { has_ended = true; },
         .closed = [this](bool is_complete) { closed = is_complete ? "complete" : "broken"; }});
  }
  void consume() { stream->consume(received.size() - std::exchange(consumed, received.size())); }

  StreamPtr stream;
  std::string answer, received, closed, sent;
  std::size_t consumed = 0;
  bool has_ended = false;
};

struct MultiplexerPair {
  explicit MultiplexerPair(const std::shared_ptr<StreamBudget>& budget = std::make_shared<StreamBudget>())
      : client(Multiplexer::Side::client, std::make_shared<StreamBudget>(), {[] {}}),
        server(Multiplexer::Side::server, budget,
               {[] {},
                [this](const StreamPtr& stream, std::string_view given) {
                  opened = stream;
                  path = given;
                }}) {}

  static bool pass(Multiplexer& from, Multiplexer& to, std::size_t limit, std::size_t piece) {
    std::string bytes;
    EXPECT_TRUE(from.take_output(bytes, limit));
    for (std::size_t at = 0; at < bytes.size(); at += piece)
      EXPECT_TRUE(to.receive(std::string_view(bytes).substr(at, piece)));
    return !bytes.empty();
  }
  bool step(std::size_t limit = 1 << 20, std::size_t piece = 1 << 20) {
    const bool has_sent = pass(client, server, limit, piece);
    return pass(server, client, limit, piece) || has_sent;
  }
  void settle() {
    while (step()) continue;
  }
  /// The client's end of an accepted stream; the server's is `opened`.
  StreamPtr open() {
    StreamPtr stream = client.open("/x");
    settle();
    opened->accept();
    settle();
    return stream;
  }

  StreamPtr opened;
  std::string path;
  Multiplexer client, server;
};

TEST(Multiplexer, a_refusal_reaches_the_client_as_one_printable_line) {
  MultiplexerPair pair;
  const StreamEnd end(pair.client.open("/open/web-1/k3"));
  pair.settle();
  EXPECT_EQ(pair.path, "/open/web-1/k3");
  pair.opened->refuse("no\r\nsuch \x1b node");
  end.stream->finish();
  pair.settle();
  EXPECT_EQ(end.answer, "no??such ? node");
  EXPECT_EQ(pair.client.streams() + pair.server.streams(), 0U);
}

TEST(Multiplexer, a_reader_that_stalls_gets_one_window_and_delays_no_other_stream) {
  MultiplexerPair pair;
  const StreamEnd flooding(pair.open()), stalled(pair.opened), calling(pair.open()), called(pair.opened);
  flooding.stream->send(std::string(1 << 20, 'x'));
  pair.settle();
  calling.stream->send("ping");
  pair.settle();
  EXPECT_EQ(stalled.received.size(), StreamBudget::small_window);
  EXPECT_EQ(called.received, "ping");
}

TEST(Multiplexer, a_lost_connection_breaks_its_streams_and_those_joined_to_them) {
  MultiplexerPair first, second;
  const StreamEnd caller(first.open()), node(second.open());
  join_streams(first.opened, second.opened, [](std::size_t) {});
  first.server.close_streams();
  second.settle();
  EXPECT_EQ(node.closed, "broken");
  EXPECT_FALSE(node.has_ended);
}

TEST(Multiplexer, above_the_budget_a_stream_with_a_backlog_is_reset_and_counted) {
  const auto budget = std::make_shared<StreamBudget>();
  budget->max_queued = 100'000;
  MultiplexerPair pair(budget);
  const StreamEnd stalled(pair.open()), flooding(pair.opened), quick(pair.open()), other(pair.opened);
  flooding.stream->send(std::string(300'000, 'x'));
  pair.settle();
  other.stream->send("pong");
  flooding.stream->send("more");
  pair.settle();
  EXPECT_EQ(stalled.closed, "broken");
  EXPECT_EQ(quick.received, "pong");
  EXPECT_EQ(budget->overflows, 1U);
  EXPECT_EQ(budget->queued, 0U);
}

TEST(Multiplexer, bytes_of_another_protocol_are_an_error) {
  EXPECT_FALSE(MultiplexerPair().server.receive("GET / HTTP/1.1\r\nHost: hub\r\n\r\n"));
}

TEST(Multiplexer, joined_streams_deliver_every_byte_in_order_and_hold_at_most_their_windows) {
  for (unsigned seed = 1; seed <= 10; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    const auto budget = std::make_shared<StreamBudget>();
    MultiplexerPair first(budget), second(budget);
    std::list<StreamEnd> ends;  // in pairs
    for (int i = 0; i < 3; ++i) {
      ends.emplace_back(first.open());
      ends.emplace_back(second.open());
      join_streams(first.opened, second.opened, [](std::size_t) {});
    }
    for (int turn = 0; turn < 300; ++turn) {
      StreamEnd& end = *std::next(ends.begin(), static_cast<int>(random() % ends.size()));
      const std::string bytes =
          std::to_string(turn) + std::string(random() % 100'000, static_cast<char>(turn));
      end.sent += bytes;
      end.stream->send(bytes);
      if (random() % 4 == 0) end.consume();
      if (seed % 2 == 0) first.server.set_fast(random() % 2 == 0);
      (random() % 2 == 0 ? first : second).step(1 + random() % 200'000, 100 + random() % 20'000);
      ASSERT_LE(budget->queued,
                ends.size() * (seed % 2 == 0 ? StreamBudget::widest_window : StreamBudget::wide_window));
    }
    for (const StreamEnd& end : ends) end.stream->finish();
    for (bool is_busy = true; is_busy;) {
      for (StreamEnd& end : ends) end.consume();
      is_busy = first.step();
      is_busy = second.step() || is_busy;
      is_busy = first.step() || is_busy;
    }
    for (auto end = ends.begin(); end != ends.end(); std::advance(end, 2)) {
      const StreamEnd& other = *std::next(end);
      EXPECT_TRUE(end->received == other.sent && other.received == end->sent);
      EXPECT_EQ(end->closed + ' ' + other.closed, "complete complete");
    }
    EXPECT_EQ(budget->queued + budget->widened, 0U);
  }
}

}  // namespace
}  // namespace p2p

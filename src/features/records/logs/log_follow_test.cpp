#include "records/logs/log_follow.hpp"

#include <gtest/gtest.h>

#include "testing/manual_clock.hpp"
#include "testing/manual_executor.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;

/// A client that reads as much as the test allows.
class LogClient final : public HttpExchange {
 public:
  void set_extra_headers(std::string_view) override {}
  void respond(const HttpResponse&) override { FAIL() << "a stream has begun"; }
  void begin(const HttpResponse&) override {}
  void set_listener(HttpExchangeListener* listener) override { abort = listener; }
  void send(std::string_view piece) override {
    sent.append(piece);
    waiting += reads ? 0 : piece.size();
  }
  void end() override {
    ended = true;
    writable = {};
  }
  void abort_stream() override { FAIL() << "never cut"; }
  [[nodiscard]] std::size_t queued() const override { return waiting; }
  void on_writable(Job job) override { writable = std::move(job); }
  void upgrade(std::string_view, RawConnectionHandler) override {}

  void take_all() {
    waiting = 0;
    if (writable) std::exchange(writable, {})();
  }

  HttpExchangeListener* abort = nullptr;
  std::string sent;
  bool reads = true, ended = false;
  std::size_t waiting = 0;
  Job writable;
};

class LogFollow : public testing::Test {
 protected:
  void follow(LogClient& client, std::string_view text, LogFeed::Format format = LogFeed::Format::ndjson,
              std::chrono::seconds life = 1h) {
    const auto query = Query::parse(text, LogQuery::parameters);
    Caller caller;
    caller.expires = clock.wall() + life;
    followers.follow(client, LogQuery::read(query.value(), clock.wall()).value(), format, caller);
  }
  void log_line(std::string message, LogLevel level = LogLevel::info) {
    LogLine line;
    line.time = clock.wall();
    line.level = level;
    line.logger = "Main";
    line.message = std::move(message);
    ring.add(std::move(line));
  }
  void turn() { executor.advance(LogFeed::min_poll_interval); }
  /// The messages that were sent, and anything that is not a log line.
  static std::string texts(const LogClient& client) {
    std::string all;
    for (std::size_t at = 0; at < client.sent.size();) {
      const auto end = client.sent.find('\n', at);
      const auto object = client.sent.substr(at, end - at);
      at = end + 1;
      const auto message = object.find("\"message\":\"");
      if (message == std::string::npos) {
        all += object + ' ';
      } else {
        const auto begin = message + 11;
        all += object.substr(begin, object.find('"', begin) - begin) + ' ';
      }
    }
    return all;
  }

  ManualClock clock;
  ManualExecutor executor{clock, 4};
  LogRing ring{100};
  Revocations revocations;
  FollowedStreams streams{executor, revocations};
  LogFeed followers{streams, ring, "web-1"};
};

TEST_F(LogFollow, sends_the_tail_and_continues_without_a_gap) {
  for (const char* text : {"a", "b", "c"}) log_line(text);
  LogClient client;
  follow(client, "follow=1&tail=2");
  log_line("d");
  turn();
  log_line("e");
  turn();
  EXPECT_EQ(texts(client), "b c d e ");
  EXPECT_NE(client.sent.find("\"node\":\"web-1\""), std::string::npos);
  client.abort->on_client_disconnected();
  EXPECT_TRUE(client.ended);
  EXPECT_EQ(streams.open(log_streams).size(), 0u);
  log_line("nobody is left");
  turn();
}

TEST_F(LogFollow, sends_only_matching_lines) {
  log_line("old", LogLevel::error);
  log_line("old", LogLevel::info);
  LogClient client;
  follow(client, "follow=1&tail=5&level=warn");
  log_line("quiet");
  log_line("loud", LogLevel::warn);
  turn();
  EXPECT_EQ(texts(client), "old loud ");
  client.abort->on_client_disconnected();
}

TEST_F(LogFollow, as_event_stream_each_line_is_an_event_with_its_number) {
  LogClient client;
  follow(client, "follow=1", LogFeed::Format::event_stream);
  log_line("hello");
  turn();
  EXPECT_TRUE(client.sent.starts_with("id: 1\nevent: log\ndata: {\"timestamp\"")) << client.sent;
  EXPECT_TRUE(client.sent.ends_with("}\n\n"));
  client.sent.clear();
  executor.advance(FollowedStreams::keepalive_interval);
  EXPECT_EQ(client.sent, ": ping\n\n");
  client.abort->on_client_disconnected();
}

TEST_F(LogFollow, a_slow_client_has_a_limited_buffer_and_gets_the_number_of_missed_lines) {
  LogClient client, quick;
  client.reads = false;
  follow(client, "follow=1");
  follow(quick, "follow=1");
  for (int i = 0; i < 20; ++i) {
    for (int n = 0; n < 50; ++n) log_line(std::string(1000, 'x'));
    turn();
  }
  EXPECT_LT(client.waiting, stream_buffer_limit + LogRing::batch * 1200)
      << "one batch at most beyond the room";
  const auto before = client.sent.size();
  client.reads = true;
  client.take_all();
  const std::string rest = client.sent.substr(before);
  EXPECT_TRUE(rest.starts_with("{\"dropped\":")) << rest.substr(0, 100);
  const auto lines = std::count(client.sent.begin(), client.sent.end(), '\n') - 1;
  const auto dropped = std::stoll(rest.substr(11));
  EXPECT_EQ(lines + dropped, 1000);
  EXPECT_EQ(streams.counts(log_streams).missed, static_cast<std::uint64_t>(dropped));
  EXPECT_EQ(std::count(quick.sent.begin(), quick.sent.end(), '\n'), 1000) << "others are not held up";
  log_line("on");
  turn();
  EXPECT_NE(client.sent.find("\"message\":\"on\""), std::string::npos);
  client.abort->on_client_disconnected();
  quick.abort->on_client_disconnected();
}

TEST_F(LogFollow, new_lines_are_sent_in_batches) {
  LogClient client;
  follow(client, "follow=1");
  log_line("a");
  executor.run_ready();
  EXPECT_EQ(texts(client), "a ") << "the first at once";
  log_line("b");
  executor.run_ready();
  EXPECT_EQ(texts(client), "a ");
  turn();
  EXPECT_EQ(texts(client), "a b ");
  client.abort->on_client_disconnected();
}

TEST_F(LogFollow, ends_when_the_token_expires_or_the_node_stops) {
  LogClient client, other;
  follow(client, "follow=1", LogFeed::Format::ndjson, 60s);
  follow(other, "follow=1");
  executor.advance(59s);
  EXPECT_FALSE(client.ended);
  executor.advance(1s);
  EXPECT_TRUE(client.ended);
  EXPECT_TRUE(client.sent.ends_with("{\"end\":\"token_expired\"}\n")) << client.sent;
  other.abort->on_server_stopping();
  EXPECT_TRUE(other.ended);
  EXPECT_TRUE(other.sent.ends_with("{\"end\":\"node_stops\"}\n"));
}

TEST_F(LogFollow, the_number_of_followers_is_limited) {
  std::vector<LogClient> clients(log_streams.max_streams);
  for (auto& client : clients) {
    EXPECT_TRUE(streams.admit(log_streams));
    follow(client, "follow=1&tail=0");
  }
  EXPECT_EQ(streams.admit(log_streams).error().message(),
            "256 log streams are already open, which is the limit; try again later");
  EXPECT_EQ(streams.counts(log_streams).refused, 1U);
  const StreamKind other{1, "other"}, part{1, "part", &log_streams};
  EXPECT_TRUE(streams.admit(other));
  EXPECT_FALSE(streams.admit(part));
  log_line("for all");
  turn();
  for (auto& client : clients) EXPECT_EQ(texts(client), "for all ");
  clients[7].abort->on_client_disconnected();
  EXPECT_TRUE(streams.admit(log_streams));
  for (auto& client : clients)
    if (!client.ended) client.abort->on_client_disconnected();
}

}  // namespace
}  // namespace p2p

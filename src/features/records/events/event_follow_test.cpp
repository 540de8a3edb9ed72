#include "records/events/event_follow.hpp"

#include <gtest/gtest.h>

#include "auth/access_table.hpp"
#include "testing/manual_clock.hpp"
#include "testing/manual_executor.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;

/// A client that reads as much as the test allows.
class EventClient final : public HttpExchange {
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

class EventFollow : public testing::Test {
 protected:
  static Result<EventQuery> parse_query(std::string_view text, WallTime now = {}) {
    const auto query = Query::parse(text, EventQuery::parameters);
    return query ? EventQuery::read(*query, now) : fail(query.error());
  }
  void follow(EventClient& client, std::string_view text = "", std::string_view last_id = "",
              std::chrono::seconds life = 1h) {
    Caller caller;
    caller.expires = clock.wall() + life;
    followers.follow(client, parse_query(text, clock.wall()).value(), last_id, caller);
  }
  void record_event(std::string_view what, std::string_view node = "web-1",
                    EventTopic topic = EventTopic::nodes) {
    events.publish(topic, Value{{"node_id", node}, {"change", what}},
                   {.id = std::string(node), .role = "worker", .status = "alive"}, clock.wall());
    executor.run_ready();
  }
  /// The changes that were sent, and anything that is not an event.
  static std::string received(const EventClient& client) {
    std::string all;
    for (std::size_t at = 0; (at = client.sent.find("data: ", at)) != std::string::npos;) {
      const std::string data = client.sent.substr(at + 6, client.sent.find('\n', at) - at - 6);
      at += data.size();
      const auto change = data.find("\"change\":\"");
      all += change == std::string::npos
                 ? data
                 : data.substr(change + 10, data.find('"', change + 10) - change - 10);
      all += ' ';
    }
    return all;
  }

  ManualClock clock;
  ManualExecutor executor{clock, 4};
  LiveEvents events{"run1", 5};
  std::vector<NodeLoad> loads;
  int loads_read = 0;
  TraceRing traces;
  Revocations revocations;
  FollowedStreams streams{executor, revocations};
  EventFeed followers{streams,
                      events,
                      {"web-1",
                       [this] {
                         ++loads_read;
                         return loads;
                       },
                       [this] { return TraceReader({&traces}); }}};
};

TEST_F(EventFollow, sends_new_events_with_their_ids) {
  record_event("joined");
  EventClient client;
  follow(client);
  EXPECT_EQ(client.sent, "retry: 2000\nid: run1-1\n\n") << "a client that disconnects now knows its last id";
  client.sent.clear();
  record_event("dead");
  EXPECT_TRUE(
      client.sent.starts_with("id: run1-2\nevent: node\ndata: {\"node_id\":\"web-1\",\"change\":\"dead\","
                              "\"timestamp\":\""))
      << client.sent;
  EXPECT_TRUE(client.sent.ends_with("Z\"}\n\n"));
  client.abort->on_client_disconnected();
  EXPECT_TRUE(client.ended);
  EXPECT_EQ(streams.open(event_streams).size(), 0U);
  record_event("joined");
}

TEST_F(EventFollow, continues_after_the_last_event_id) {
  for (const char* what : {"a", "b", "c"}) record_event(what);
  EventClient client;
  follow(client, "", "run1-1");
  EXPECT_EQ(received(client), "b c ");
  record_event("d");
  EXPECT_EQ(received(client), "b c d ");
  client.abort->on_client_disconnected();
}

TEST_F(EventFollow, an_unknown_or_expired_id_sends_a_reset_and_continues_with_new_events) {
  for (const char* what : {"a", "b", "c", "d", "e", "f", "g"}) record_event(what);  // two of them are gone
  for (const char* id : {"run0-3", "run1-1", "run1-8", "run1-", "run1-x", "run1-2x", "run1", "nonsense"}) {
    EventClient client;
    follow(client, "", id);
    EXPECT_TRUE(client.sent.starts_with("retry: 2000\nid: run1-7\nevent: reset\n")) << id << client.sent;
    client.abort->on_client_disconnected();
  }
  EventClient just;
  follow(just, "", "run1-2");
  EXPECT_EQ(received(just), "c d e f g ");
  EventClient late;
  follow(late, "since=1h", "run1-1");
  record_event("h");
  EXPECT_EQ(received(late), "{\"reset\":\"too_old\"} h ") << "live, not from some older place";
  late.abort->on_client_disconnected();
  just.abort->on_client_disconnected();
}

TEST_F(EventFollow, filters_by_topic_node_and_time) {
  record_event("old", "web-1");
  clock.advance(10s);
  record_event("joined", "web-1");
  record_event("loaded", "web-2", EventTopic::services);
  EventClient nodes, services, web_2, all;
  follow(nodes, "topics=nodes&since=5s");
  follow(services, "topics=services&since=5s");
  follow(web_2, "node=web-2&since=5s");
  follow(all, "since=1h");
  EXPECT_EQ(received(nodes), "joined ");
  EXPECT_EQ(received(services), "loaded ");
  EXPECT_EQ(received(web_2), "loaded ");
  EXPECT_EQ(received(all), "old joined loaded ");
  record_event("failed", "web-1", EventTopic::services);
  EXPECT_EQ(received(nodes), "joined ");
  EXPECT_EQ(received(services), "loaded failed ");
  EXPECT_EQ(received(web_2), "loaded ");
  for (EventClient* client : {&nodes, &services, &web_2, &all}) client->abort->on_client_disconnected();
}

TEST_F(EventFollow, a_slow_client_has_a_limited_buffer_and_is_disconnected_after_missing_events) {
  EventClient slow, quick;
  slow.reads = false;
  follow(slow);
  follow(quick);
  const std::string large(40'000, 'x');
  for (int i = 0; i < 2; ++i) record_event(large);
  EXPECT_LT(slow.waiting, stream_buffer_limit + large.size() + 200);
  for (const char* what : {"a", "b", "c", "d"}) record_event(what);
  const auto before = slow.sent.size();
  slow.reads = true;
  slow.take_all();
  EXPECT_NE(slow.sent.find("\"change\":\"d\"", before), std::string::npos) << "it has missed none yet";
  slow.reads = false;
  for (int i = 0; i < 8; ++i) record_event(large);
  slow.reads = true;
  slow.take_all();
  EXPECT_TRUE(slow.sent.ends_with("event: end\ndata: {\"end\":\"too_slow\"}\n\n"));
  EXPECT_TRUE(slow.ended);
  EXPECT_EQ(streams.open(event_streams).size(), 1U) << "others are not held up";
  EXPECT_FALSE(quick.ended);
  quick.abort->on_client_disconnected();
}

TEST_F(EventFollow, sends_pings_and_ends_when_the_token_expires_or_the_node_stops) {
  EventClient short_lived, stays;
  follow(short_lived, "", "", 20s);
  follow(stays);
  executor.advance(15s);
  EXPECT_TRUE(stays.sent.ends_with(": ping\n\n"));
  executor.advance(5s);
  EXPECT_TRUE(short_lived.sent.ends_with("event: end\ndata: {\"end\":\"token_expired\"}\n\n"));
  EXPECT_TRUE(short_lived.ended);
  EXPECT_FALSE(stays.ended);
  stays.abort->on_server_stopping();
  EXPECT_TRUE(stays.sent.ends_with("event: end\ndata: {\"end\":\"node_stops\"}\n\n"));
  EXPECT_TRUE(stays.ended);
}

TEST_F(EventFollow, ends_when_the_token_is_revoked) {
  EventClient of_eve, of_bob, later;
  const auto follow_as = [&](EventClient& client, const char* subject) {
    Caller caller;
    caller.subject = subject;
    caller.jti = caller.subject + "-token";
    caller.expires = clock.wall() + 1h;
    caller.credential = TokenOrigin{caller.subject, caller.jti, clock.wall()};
    followers.follow(client, parse_query("", clock.wall()).value(), "", caller);
  };
  follow_as(of_eve, "eve");
  follow_as(of_bob, "bob");
  AccessTable table;
  ASSERT_TRUE(table.revoke_subject("eve", clock.wall()));
  executor.advance(2s);
  follow_as(later, "eve");
  const auto is_revoked = [&table](const TokenOrigin& token) { return table.is_revoked(token); };
  revocations.apply({1, is_revoked});
  EXPECT_TRUE(of_eve.sent.ends_with("event: end\ndata: {\"end\":\"token_revoked\"}\n\n"));
  EXPECT_TRUE(of_eve.ended);
  EXPECT_FALSE(of_bob.ended);
  EXPECT_FALSE(later.ended) << "with a new token";
  ASSERT_TRUE(table.revoke_token("bob-token", clock.wall() + 1h));
  revocations.apply({2, is_revoked});
  EXPECT_TRUE(of_bob.ended);
  later.abort->on_client_disconnected();
}

TEST_F(EventFollow, samples_come_every_two_seconds_while_a_stream_wants_them) {
  const auto load = [](std::string_view node, int cpu) {
    return NodeLoad{{.id = std::string(node), .role = "worker", .status = "alive"},
                    Value{{"cpu_percent", cpu}}};
  };
  EventClient without, all, one;
  follow(without);
  executor.advance(10s);
  EXPECT_EQ(loads_read, 0);
  loads = {load("web-1", 1), load("web-2", 2)};
  follow(all, "topics=nodes,samples");
  EXPECT_EQ(all.sent, "retry: 2000\nid: run1-0\n\nevent: samples\ndata: {\"at\":\"" + rfc3339(clock.wall()) +
                          "\",\"nodes\":{\"web-1\":{\"cpu_percent\":1},\"web-2\":{\"cpu_percent\":2}}}\n\n");
  all.sent.clear();
  executor.advance(LoadSamples::first_interval);
  EXPECT_EQ(loads_read, 2) << "the figures of the others come";
  follow(one, "topics=samples&node=web-2");
  EXPECT_TRUE(one.sent.ends_with("\"nodes\":{\"web-2\":{\"cpu_percent\":2}}}\n\n")) << one.sent;
  executor.advance(4s);
  EXPECT_EQ(loads_read, 4) << "once for all streams";
  EXPECT_EQ(without.sent.find("samples"), std::string::npos);
  for (EventClient* client : {&all, &one}) client->abort->on_client_disconnected();
  executor.advance(10s);
  EXPECT_EQ(loads_read, 4);
  without.abort->on_client_disconnected();
}

TEST_F(EventFollow, a_slow_client_misses_samples_but_no_node_events) {
  loads = {NodeLoad{{.id = "web-1"}, Value{{"x", std::string(40'000, 'x')}}}};
  EventClient slow;
  slow.reads = false;
  follow(slow, "topics=nodes,samples");
  executor.advance(60s);
  EXPECT_LT(slow.waiting, stream_buffer_limit + 50'000);
  record_event("joined");
  slow.sent.clear();
  slow.reads = true;
  slow.take_all();
  const auto event = slow.sent.find("event: node"), sample = slow.sent.find("event: samples");
  EXPECT_LT(event, sample);
  EXPECT_NE(sample, std::string::npos);
  EXPECT_EQ(slow.sent.find("event: samples", sample + 1), std::string::npos) << "only the newest";
  slow.abort->on_client_disconnected();
}

TEST_F(EventFollow, calls_come_as_they_end_with_the_number_of_those_left_out) {
  const auto count = [](const EventClient& client, std::string_view text) {
    std::size_t found = 0;
    for (std::size_t at = 0; (at = client.sent.find(text, at)) != std::string::npos; ++at) ++found;
    return found;
  };
  const auto call = [this](int times) {
    for (int i = 0; i < times; ++i) traces.add(TracedCall());
  };
  call(1);
  EventClient client, without, slow;
  slow.reads = false;
  follow(client, "topics=calls");
  follow(slow, "topics=calls");
  follow(without, "topics=nodes");
  call(2);
  executor.advance(1s);
  EXPECT_EQ(count(client, "event: call\ndata: {\"trace_id\":"), 2U) << "not the one before: " << client.sent;
  EXPECT_EQ(count(client, "event: dropped"), 0U);
  client.sent.clear();
  call(200);
  for (int i = 0; i < 7; ++i) traces.leave_out();
  executor.advance(1s);
  EXPECT_EQ(count(client, "event: call\n"), CallEvents::max_calls);
  EXPECT_EQ(count(client, "data: {\"dropped\":157,\"topic\":\"calls\"}"), 1U);
  for (int i = 0; i < 30; ++i) {
    call(50);
    executor.advance(CallEvents::interval);
  }
  EXPECT_LT(slow.waiting, stream_buffer_limit + 1000);
  const auto before = count(slow, "event: call\n");
  slow.reads = true;
  slow.take_all();
  EXPECT_EQ(count(slow, "event: call\n") - before, CallEvents::capacity);
  EXPECT_EQ(count(slow, "event: dropped"), 2U);
  EXPECT_EQ(without.sent.find("call"), std::string::npos);
  for (EventClient* each : {&client, &slow, &without}) each->abort->on_client_disconnected();
  EXPECT_EQ(executor.timers(), 0U) << "nothing is read while nobody listens";
}

TEST_F(EventFollow, each_topic_needs_the_role_of_its_list) {
  const auto refusal = [](std::string_view text, Role role) {
    Caller caller;
    caller.role = role;
    const auto allowed = parse_query(text)->check_access(caller);
    return allowed ? "allowed" : allowed.error().message();
  };
  EXPECT_EQ(refusal("topics=nodes,services,samples,calls", Role::viewer), "allowed");
  EXPECT_EQ(refusal("topics=nodes,logs", Role::viewer),
            "topic logs: this requires the operator role, but the token has the viewer role");
  EXPECT_EQ(refusal("topics=nodes,logs", Role::operator_), "allowed");
}

TEST_F(EventFollow, an_unknown_topic_is_refused_with_the_known_ones) {
  const auto refusal = [](std::string_view text) {
    const auto query = parse_query(text);
    return query ? std::string("taken") : query.error().message();
  };
  EXPECT_EQ(refusal("topics=nodes,services,samples"), "taken");
  EXPECT_EQ(refusal("topics=nodes,audit"),
            "topics: this version does not support the topic audit; valid topics are nodes, services, "
            "samples, calls and logs");
  EXPECT_EQ(refusal("topics=node"),
            "topics: unknown topic node; valid topics are nodes, services, samples, calls and logs");
  EXPECT_EQ(refusal("topics="),
            "topics: expected one or more of nodes, services, samples, calls and logs, separated by commas");
  EXPECT_EQ(refusal("since=soon"),
            "since: expected a duration such as 5m or 1h30m, today, yesterday, a date such as 2026-11-22, "
            "or a time such as 2026-11-22T05:52:35Z");
  EXPECT_EQ(refusal("log_level=loud"),
            "log_level: expected trace, debug, info, warn or error, the lowest level to show");
  EXPECT_NE(refusal("status=happy"), "taken");
  EXPECT_NE(refusal("topic=nodes"), "taken");
}

}  // namespace
}  // namespace p2p

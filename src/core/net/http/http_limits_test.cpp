// What HttpServer does with clients that send too much, too slowly, or nothing.
#include <list>
#include <optional>
#include <vector>

#include <malloc.h>
#include <sys/resource.h>

#include "net/http_server/http_harness_test.hpp"
#include "net/http_server/http_request_reader.hpp"

namespace p2p::test {
namespace {

constexpr std::string_view head = "POST /up HTTP/1.1\r\nHost: a\r\nContent-Length: 100\r\n\r\n";

TEST(HttpLimits, a_refusal_has_a_reason_and_closes_the_connection_cleanly) {
  HttpHarness h;
  TestClient client(h);
  // Far more than the server reads before it responds: a careless close would reset the connection.
  const auto all = client.send("GET / HTTP/1.1\nHost: a\n\n" + std::string(100'000, 'x')).read_to_end();
  EXPECT_TRUE(all.starts_with("HTTP/1.1 400 Bad Request\r\n"));
  EXPECT_NE(all.find("Content-Type: application/problem+json\r\n"), std::string::npos);
  EXPECT_NE(all.find("X-Refused: yes\r\n"), std::string::npos);
  EXPECT_NE(all.find("Connection: close\r\n"), std::string::npos);
  EXPECT_NE(all.find("invalid_request: "), std::string::npos);
  EXPECT_EQ(h.handler.requests, 0);
  EXPECT_EQ(h.server.counters().rejected_framing, 1U);
}

TEST(HttpLimits, a_refusal_comes_behind_the_answers_before_it) {
  HttpHarness h;
  HttpExchange* running = nullptr;
  h.handler.on = [&](const HttpRequest&, HttpExchange& exchange) { running = &exchange; };
  TestClient client(h);
  client.get("/a").send("BAD\r\n\r\n");
  ASSERT_TRUE(h.until([&] { return h.server.counters().rejected_framing == 1; }));
  EXPECT_EQ(client.received(), "");
  running->respond({.body = "first"});
  const auto all = client.read_to_end();
  EXPECT_LT(all.find("first"), all.find("400 Bad Request"));
}

TEST(HttpLimits, changed_limits_apply_to_open_connections) {
  HttpHarness h;
  h.handler.limit = 10;
  TestClient client(h);
  HttpLimits smaller;
  smaller.body = 10;
  h.server.set_limits(smaller);
  const auto all =
      client.send("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 11\r\n\r\n01234567890").read_to_end();
  EXPECT_NE(all.find("oversized"), std::string::npos) << all;
  smaller.connections = 1;
  h.server.set_limits(smaller);
  TestClient one(h), more(h);
  EXPECT_NE(more.read_to_end().find("503"), std::string::npos);
}

TEST(HttpLimits, each_limit_has_its_status) {
  HttpHarness h;
  const auto status_of = [&](const std::string& bytes) {
    TestClient client(h);
    return client.send(bytes).read_to_end().substr(9, 3);
  };
  EXPECT_EQ(status_of("GET /" + std::string(9000, 'a')), "414");
  EXPECT_EQ(status_of("GET / HTTP/1.1\r\nA: " + std::string(9000, 'a')), "431");
  std::string many = "GET / HTTP/1.1\r\nHost: a\r\n";
  for (int i = 0; i < 100; ++i) many += "A: b\r\n";
  EXPECT_EQ(status_of(many + "\r\n"), "431");
  EXPECT_EQ(status_of("GET / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: gzip\r\n\r\n"), "400");
  EXPECT_EQ(h.server.counters().rejected_limit, 3U);
}

TEST(HttpLimits, the_handler_can_refuse_an_oversized_body_before_it_is_sent) {
  HttpHarness h;
  h.handler.on = [](const HttpRequest& request, HttpExchange& exchange) {
    EXPECT_TRUE(request.oversized);
    EXPECT_EQ(request.body, "");
    exchange.respond({.status = 413});
  };
  TestClient client(h);
  client.send("POST /up HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\nContent-Length: 1073741824\r\n\r\n");
  const auto all = client.read_to_end();
  EXPECT_TRUE(all.starts_with("HTTP/1.1 413 "));
  EXPECT_EQ(count_of(all, "100 Continue"), 0U);
  EXPECT_NE(all.find("Connection: close\r\n"), std::string::npos);
}

TEST(HttpLimits, a_method_may_take_larger_bodies) {
  HttpLimits limits;
  limits.body = 10;
  HttpHarness h(limits);
  h.handler.limit = 20;
  TestClient client(h);
  client.send("POST /a HTTP/1.1\r\nHost: a\r\nContent-Length: 20\r\n\r\n" + std::string(20, 'x'))
      .read_to("/a");
  client.send("POST /b HTTP/1.1\r\nHost: a\r\nContent-Length: 21\r\n\r\n").read_to("oversized");
}

TEST(HttpLimits, slow_headers_are_408) {
  HttpHarness h;
  TestClient client(h);
  client.send("GET / HT");
  h.turn();
  h.pass(9);
  EXPECT_EQ(client.received(), "");
  h.pass(2);
  EXPECT_TRUE(client.read_to_end().starts_with("HTTP/1.1 408 Request Timeout\r\n"));
  EXPECT_EQ(h.server.counters().rejected_timeout, 1U);
}

TEST(HttpLimits, single_bytes_do_not_extend_the_time_for_headers) {
  HttpHarness h;
  TestClient client(h);
  client.send("GET / HTTP/1.1\r\n");
  for (int i = 0; i < 12 && !client.ended(); ++i) {
    client.send("A");
    h.turn();
    h.pass(1);
  }
  EXPECT_TRUE(client.read_to_end().starts_with("HTTP/1.1 408 "));
}

TEST(HttpLimits, a_body_that_stops_coming_is_408) {
  HttpHarness h;
  TestClient client(h);
  client.send(head).send("begun");
  h.turn();
  h.pass(4);
  EXPECT_EQ(client.received(), "");
  h.pass(7);
  EXPECT_TRUE(client.read_to_end().starts_with("HTTP/1.1 408 "));
}

TEST(HttpLimits, a_slow_body_is_408) {
  HttpLimits limits;
  limits.body_rate = 5;
  HttpHarness h(limits);
  const auto dripped = [&](std::string_view each_second) {
    TestClient client(h);
    client.send(head);
    for (int i = 0; i < 12 && !client.ended(); ++i) {
      client.send(each_second);
      h.turn();
      h.pass(1);
    }
    return client.ended();
  };
  EXPECT_TRUE(dripped("abc"));
  EXPECT_FALSE(dripped("abcdefg"));
}

TEST(HttpLimits, an_idle_connection_is_closed) {
  HttpHarness h;
  TestClient client(h), silent(h);
  client.get("/a").read_to("/a");
  h.pass(50);
  client.get("/b").read_to("/b");
  h.pass(11);
  EXPECT_TRUE(h.until([&] { return silent.ended(); }));
  EXPECT_FALSE(client.ended());
  h.pass(50);
  EXPECT_TRUE(h.until([&] { return client.ended(); }));
  EXPECT_EQ(h.server.counters().rejected_timeout, 0U);
}

TEST(HttpLimits, a_running_request_is_not_subject_to_the_idle_timeout) {
  HttpHarness h;
  HttpExchange* running = nullptr;
  h.handler.on = [&](const HttpRequest&, HttpExchange& exchange) { running = &exchange; };
  TestClient client(h);
  client.get("/slow");
  ASSERT_TRUE(h.until([&] { return running != nullptr; }));
  h.pass(300);
  running->respond({.body = "at last"});
  client.read_to("at last");
  h.pass(50);
  EXPECT_FALSE(client.ended()) << "idle since the answer, not since the request";
}

TEST(HttpLimits, a_client_that_reads_no_responses_is_throttled_and_then_closed) {
  HttpLimits limits;
  limits.unsent_output = 100'000;
  HttpHarness h(limits);
  const std::string big(50'000, 'x');
  h.handler.on = [&](const HttpRequest&, HttpExchange& exchange) { exchange.respond({.body = big}); };
  TestClient client(h);
  const int small = 4096;
  ::setsockopt(client.fd(), SOL_SOCKET, SO_RCVBUF, &small, sizeof small);
  std::string bytes;
  for (int i = 0; i < 2000; ++i) bytes += "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n";
  ASSERT_GT(::send(client.fd(), bytes.data(), bytes.size(), MSG_DONTWAIT), 0);
  h.turn();
  ASSERT_TRUE(h.until([&] { return h.handler.requests > 0; }));
  for (int i = 0; i < 100; ++i) h.turn();
  EXPECT_LT(h.handler.requests, 500) << "100 MB of answers for a client that takes none";
  h.pass(11);
  EXPECT_EQ(h.server.counters().connections, 0U);
  EXPECT_EQ(h.server.counters().rejected_timeout, 1U);
}

TEST(HttpLimits, when_all_buffers_are_full_the_connection_with_the_largest_is_closed) {
  HttpLimits limits;
  limits.total_buffered = 16 << 20;
  HttpHarness h(limits);
  h.handler.on = [](const HttpRequest& request, HttpExchange& exchange) {
    exchange.begin({.body = std::string(request.path == "/much" ? 24 << 20 : 12 << 20, 'x')});
    exchange.end();
  };
  TestClient some(h), much(h);
  some.get("/some");
  ASSERT_TRUE(h.until([&] { return h.handler.requests == 1; }));
  EXPECT_EQ(h.server.counters().connections, 2U);
  much.get("/much");
  ASSERT_TRUE(h.until([&] { return h.server.counters().connections == 1; }));
  EXPECT_EQ(h.server.counters().rejected_full, 1U);
  ASSERT_TRUE(h.until([&] { return some.received().size() > 12 << 20; })) << "the other gets its answer";
}

TEST(HttpLimits, a_large_response_without_room_is_replaced_by_an_error) {
  HttpLimits limits;
  limits.total_buffered = 30 << 20;
  HttpHarness h(limits);
  h.handler.on = [](const HttpRequest& request, HttpExchange& exchange) {
    exchange.respond({.body = std::string(request.path == "/small" ? 1 << 10 : 20 << 20, 'x')});
  };
  TestClient first(h), second(h);
  first.get("/large");
  ASSERT_TRUE(h.until([&] { return h.handler.requests == 1; }));
  EXPECT_TRUE(second.get("/large").read_to("at the moment").starts_with("HTTP/1.1 503 "));
  second.get("/small").read_to(std::string(1 << 10, 'x'));
  ASSERT_TRUE(h.until([&] { return first.received().size() > 20 << 20; })) << "the first gets its response";
  EXPECT_EQ(h.server.counters().connections, 2U);
}

TEST(HttpLimits, buffered_responses_behind_an_earlier_one_count) {
  HttpLimits limits;
  limits.total_buffered = 8 << 20;
  HttpHarness h(limits);
  HttpExchange* first = nullptr;
  h.handler.on = [&](const HttpRequest& request, HttpExchange& exchange) {
    if (request.path == "/first")
      first = &exchange;
    else
      exchange.begin({.body = std::string(1 << 20, 'x')}), exchange.end();
  };
  TestClient client(h);
  client.get("/first");
  for (int i = 0; i < 20; ++i) client.get("/more");
  ASSERT_TRUE(h.until([&] { return h.server.counters().connections == 0; }));
  EXPECT_EQ(h.server.counters().rejected_full, 1U);
  first->respond({});
}

TEST(HttpLimits, incomplete_bodies_count_towards_the_total_buffer) {
  HttpLimits limits;
  limits.total_buffered = 1 << 20;
  HttpHarness h(limits);
  std::list<TestClient> clients;
  for (int i = 0; i < 8; ++i)
    clients.emplace_back(h).send("POST /up HTTP/1.1\r\nHost: a\r\nContent-Length: 500000\r\n\r\n" +
                                 std::string(400'000, 'x'));
  ASSERT_TRUE(h.until([&] { return h.server.counters().rejected_full > 0; }));
  EXPECT_LE(h.server.counters().connections, 3U);
  clients.emplace_back(h).get("/").read_to("/");
}

TEST(HttpLimits, memory_of_a_large_body_is_released) {
  const HttpLimits limits;
  HttpRequestReader reader(limits);
  const std::string start = "POST /up HTTP/1.1\r\nHost: a\r\nContent-Length: 900000\r\n\r\n";
  for (std::size_t left = start.size() + 900'000, at = 0; left > 0;) {
    const auto room = reader.prepare();
    const auto count = std::min(room.size(), left);
    for (std::size_t i = 0; i < count; ++i, ++at) room[i] = at < start.size() ? start[at] : 'x';
    reader.commit(count);
    left -= count;
    if (left > 0) {
      ASSERT_EQ(reader.next(), HttpRequestReader::Event::need_more);
    }
  }
  ASSERT_EQ(reader.next(), HttpRequestReader::Event::request);
  EXPECT_GT(reader.extra_memory(), 900'000U);
  reader.pop();
  EXPECT_EQ(reader.extra_memory(), 0U);
}

/// Bytes allocated by this process; always 0 under AddressSanitizer and ThreadSanitizer.
std::size_t allocated() {
  const auto heap = ::mallinfo2();
  return heap.uordblks + heap.hblkhd;
}

TEST(HttpLimits, memory_of_large_responses_is_released_although_their_connections_stay_open) {
  constexpr std::size_t size = 10'000'000;
  HttpHarness h;
  HttpExchange* first = nullptr;
  h.handler.on = [&](const HttpRequest& request, HttpExchange& exchange) {
    if (request.path == "/later") return void(first = &exchange);
    exchange.respond({.body = std::string(size, 'x')});
  };
  std::list<TestClient> clients;
  const auto receive_all = [&](TestClient& client) {
    static char room[65536];
    std::size_t count = 0;
    EXPECT_TRUE(h.until([&] {
      for (ssize_t more = 1; more > 0; count += static_cast<std::size_t>(std::max<ssize_t>(more, 0)))
        more = ::recv(client.fd(), room, sizeof room, MSG_DONTWAIT);
      return count > size;
    }));
  };
  clients.emplace_back(h).get("/small").read_to("200 OK");
  clients.clear();
  h.turn();
  const std::size_t before = allocated();
  for (int i = 0; i < 10; ++i) {
    TestClient& client = clients.emplace_back(h);
    receive_all(client.get("/large"));
    client.get("/later").get("/large");  // the second waits for the first
    ASSERT_TRUE(h.until([&] { return h.server.counters().running == 1 && h.handler.requests % 3 == 1; }));
    first->respond({});
    receive_all(client);
  }
  h.turn();
  EXPECT_EQ(h.server.counters().connections, 10U);
  EXPECT_LT(allocated(), before + 10 * 300'000);
}

TEST(HttpLimits, a_client_reads_the_refusal_after_it_has_sent_its_whole_body) {
  HttpHarness h;
  h.handler.on = [](const HttpRequest& request, HttpExchange& exchange) {
    exchange.respond({.status = request.oversized ? 413 : 200});
  };
  const std::string part(1 << 20, 'x');
  for (const std::string bad : {"Content-Length: 67108864\r\n\r\n", "Content-Length: x\r\n\r\n"}) {
    TestClient client(h);
    client.send("POST /up HTTP/1.1\r\nHost: a\r\n" + bad);
    for (int i = 0; i < 64; ++i) {
      client.send(part);
      if (i % 16 == 0) h.pass(1);
    }
    const std::string all = client.read_to_end();  // fails at a reset
    EXPECT_TRUE(all.starts_with(bad.ends_with("x\r\n\r\n") ? "HTTP/1.1 400 " : "HTTP/1.1 413 ")) << all;
    client.close();
    EXPECT_TRUE(h.until([&] { return h.server.counters().connections == 0; }));
  }
}

/// Sends a byte from each client, waits until the server has read them, and lets a second pass.
void pass_second_with_input(HttpHarness& h, const std::vector<TestClient*>& clients) {
  const std::uint64_t before = h.server.counters().bytes_in;
  for (TestClient* client : clients) client->send("x");
  EXPECT_TRUE(h.until([&] { return h.server.counters().bytes_in == before + clients.size(); }));
  h.pass(1);
}

TEST(HttpLimits, a_client_that_sends_without_end_is_disconnected) {
  HttpHarness h;
  TestClient much(h), long_time(h);
  much.send("BAD\r\n\r\n");
  const std::string part(1 << 20, 'x');
  for (int i = 0; i < 300 && h.server.counters().connections > 1; ++i) much.send(part);
  EXPECT_EQ(h.server.counters().connections, 1U);
  long_time.send("BAD\r\n\r\n");
  int seconds = 0;
  for (; seconds < 60 && h.server.counters().connections > 0; ++seconds)
    pass_second_with_input(h, {&long_time});
  EXPECT_GT(seconds, 20);
  EXPECT_LT(seconds, 40);
}

TEST(HttpLimits, only_some_refused_clients_may_go_on_sending_for_long) {
  HttpHarness h;
  std::list<TestClient> clients;
  for (int i = 0; i < 80; ++i) clients.emplace_back(h).send("BAD\r\n\r\n").read_to("400");
  std::vector<TestClient*> all;
  for (TestClient& client : clients) all.push_back(&client);
  pass_second_with_input(h, all);
  ASSERT_TRUE(h.until([&] { return h.server.counters().connections == 64; }));
  clients.clear();
  ASSERT_TRUE(h.until([&] { return h.server.counters().connections == 0; }));
  TestClient next(h);
  next.send("BAD\r\n\r\n").read_to("400");
  for (int i = 0; i < 3; ++i) pass_second_with_input(h, {&next});
  EXPECT_EQ(h.server.counters().connections, 1U) << "the places are free again";
}

TEST(HttpLimits, a_slow_reader_gets_everything) {
  HttpLimits limits;
  limits.unsent_output = 100'000;
  HttpHarness h(limits);
  const std::string big(100'000, 'x');
  h.handler.on = [&](const HttpRequest&, HttpExchange& exchange) { exchange.respond({.body = big}); };
  TestClient client(h);
  std::string bytes;
  for (int i = 0; i < 100; ++i) bytes += "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n";
  client.send(bytes);
  for (int i = 0; i < 50; ++i) h.turn();
  EXPECT_TRUE(h.until([&] { return count_of(client.received(), "HTTP/1.1 200") == 100; }));
  EXPECT_TRUE(h.until([&] { return client.received().size() > 100 * big.size(); }));
}

TEST(HttpLimits, a_connection_over_the_limit_gets_503) {
  HttpLimits limits;
  limits.connections = 2;
  HttpHarness h(limits);
  TestClient first(h), second(h);
  ASSERT_TRUE(h.until([&] { return h.server.counters().connections == 2; }));
  {
    TestClient third(h);
    EXPECT_TRUE(third.get("/a").read_to_end().starts_with("HTTP/1.1 503 Service Unavailable\r\n"));
  }
  EXPECT_EQ(h.server.counters().rejected_full, 1U);
  EXPECT_EQ(h.handler.requests, 0);
  first.close();
  ASSERT_TRUE(h.until([&] { return h.server.counters().connections == 1; }));
  TestClient fourth(h);
  fourth.get("/b").read_to("/b");
}

TEST(HttpLimits, a_connection_that_the_client_does_not_close_is_closed) {
  HttpHarness h;
  TestClient client(h);
  client.get("/a", "Connection: close\r\n").read_to_end();
  EXPECT_EQ(h.server.counters().connections, 1U) << "the client may still read";
  h.pass(2);
  EXPECT_EQ(h.server.counters().connections, 0U);
}

/// Puts the limit of open files down for the length of a test.
class FewDescriptors {
 public:
  explicit FewDescriptors(rlim_t most) {
    ::getrlimit(RLIMIT_NOFILE, &before_);
    auto few = before_;
    few.rlim_cur = most;
    ::setrlimit(RLIMIT_NOFILE, &few);
  }
  ~FewDescriptors() { ::setrlimit(RLIMIT_NOFILE, &before_); }

 private:
  rlimit before_{};
};

TEST(HttpLimits, accepting_pauses_while_descriptors_are_short) {
  std::optional<FewDescriptors> few(128);
  HttpHarness h;  // accepts up to descriptor 96
  few.reset();    // the clients of this test live in the same process
  std::list<TestClient> clients;
  for (int i = 0; i < 100; ++i) {
    clients.emplace_back(h);
    h.turn();
  }
  const auto open = h.server.counters().connections;
  EXPECT_GT(open, 10U);
  EXPECT_LT(open, 60U);
  h.pass(5);
  EXPECT_EQ(h.server.counters().connections, open) << "no connection is accepted while descriptors are short";
  EXPECT_EQ(h.server.counters().accept_pauses, 1U) << "reported once";
  clients.back().get("/late");
  while (clients.size() > 20) clients.pop_front();
  clients.back().read_to("/late");
}

}  // namespace
}  // namespace p2p::test

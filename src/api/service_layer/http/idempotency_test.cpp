#include "service_layer/http/idempotency.hpp"

#include <gtest/gtest.h>

#include "testing/manual_clock.hpp"

namespace p2p {
namespace {

class AnswerRecorder final : public HttpExchange {
 public:
  void set_extra_headers(std::string_view) override {}
  void respond(const HttpResponse& response) override {
    status = response.status;
    headers = response.headers;
    body = response.body;
  }
  void set_listener(HttpExchangeListener* listener) override { abort = listener; }
  void begin(const HttpResponse&) override { begun = true; }
  void send(std::string_view piece) override { body += piece; }
  void end() override { ended = true; }
  void abort_stream() override { ended = true; }
  [[nodiscard]] std::size_t queued() const override { return 7; }
  void on_writable(Job) override {}
  void upgrade(std::string_view, RawConnectionHandler) override {}

  int status = 0;
  std::string headers, body;
  HttpExchangeListener* abort = nullptr;
  bool begun = false, ended = false;
};

struct NullListener final : HttpExchangeListener {
  void on_client_disconnected() override {}
};

class IdempotencyTest : public testing::Test {
 protected:
  std::string request_once(std::string_view subject, std::string_view key, std::string_view request,
                           int status = 200, std::string body = "done") {
    AnswerRecorder exchange;
    const auto outcome = keys.begin(subject, key, sha256(request), exchange, false);
    if (outcome.recorder != nullptr) {
      outcome.recorder->respond({.status = status, .headers = "X: 1\r\n", .body = body});
      return "ran " + exchange.body;
    }
    if (outcome.replay != nullptr)
      return "again " + std::to_string(outcome.replay->status) + ' ' + std::string(outcome.replay->headers) +
             std::string(outcome.replay->body);
    return std::string(errc_name(outcome.error.code())) + ": " + outcome.error.message();
  }

  ManualClock clock;
  Idempotency keys{clock};
};

TEST_F(IdempotencyTest, a_repeated_request_gets_the_stored_response) {
  EXPECT_EQ(request_once("alice", "k", "a"), "ran done");
  EXPECT_EQ(request_once("alice", "k", "a"), "again 200 X: 1\r\nIdempotency-Replayed: true\r\ndone");
  EXPECT_EQ(request_once("alice", "k", "b"),
            "conflict: Idempotency-Key: it was already used for a different request");
  EXPECT_EQ(request_once("bob", "k", "b"), "ran done") << "a key is its subject's";
  EXPECT_EQ(request_once("alice", "l", "b", 422, "bad"), "ran bad");
  EXPECT_TRUE(request_once("alice", "l", "b").starts_with("again 422 ")) << "a failure is an answer, too";
}

TEST_F(IdempotencyTest, the_response_is_stored_uncompressed) {
  const std::string large(10'000, 'x');
  AnswerRecorder first, second;
  keys.begin("alice", "k", sha256("a"), first, true).recorder->respond({.body = large});
  EXPECT_LT(first.body.size(), 1000u);
  EXPECT_NE(first.headers.find("Content-Encoding: gzip\r\n"), first.headers.npos);
  const auto outcome = keys.begin("alice", "k", sha256("a"), second, false);
  ASSERT_NE(outcome.replay, nullptr);
  EXPECT_EQ(outcome.replay->body, large);
  EXPECT_EQ(outcome.replay->headers, "Idempotency-Replayed: true\r\n");
}

TEST_F(IdempotencyTest, responses_are_kept_for_ten_minutes) {
  EXPECT_EQ(request_once("alice", "k", "a"), "ran done");
  clock.advance(Idempotency::kept_for - std::chrono::seconds(1));
  EXPECT_TRUE(request_once("alice", "k", "a").starts_with("again"));
  clock.advance(std::chrono::seconds(1));
  EXPECT_EQ(request_once("alice", "k", "b"), "ran done");
  EXPECT_EQ(keys.size(), 1u);
}

TEST_F(IdempotencyTest, a_repeat_during_the_first_request_is_refused_with_retry_after) {
  AnswerRecorder first, second;
  const auto running = keys.begin("alice", "k", sha256("a"), first, false);
  ASSERT_NE(running.recorder, nullptr);
  clock.advance(Idempotency::kept_for * 2);
  const auto outcome = keys.begin("alice", "k", sha256("a"), second, false);
  EXPECT_EQ(outcome.error.code(), Errc::conflict);
  EXPECT_EQ(outcome.error.detail()["retry_after"], 1);
  running.recorder->respond({.body = "late"});
  EXPECT_EQ(first.body, "late");
  EXPECT_TRUE(request_once("alice", "k", "a").ends_with("late"));
}

TEST_F(IdempotencyTest, the_request_continues_if_its_client_disconnects) {
  AnswerRecorder exchange;
  const auto outcome = keys.begin("alice", "k", sha256("a"), exchange, false);
  NullListener listener;
  outcome.recorder->set_listener(&listener);
  EXPECT_EQ(exchange.abort, nullptr);
  outcome.recorder->respond({});
}

TEST_F(IdempotencyTest, a_streamed_response_is_not_stored_and_ends_with_its_client) {
  AnswerRecorder exchange;
  const auto outcome = keys.begin("alice", "k", sha256("a"), exchange, false);
  NullListener listener;
  outcome.recorder->set_listener(&listener);
  outcome.recorder->begin({});
  EXPECT_EQ(exchange.abort, &listener);
  outcome.recorder->set_listener(nullptr);
  EXPECT_EQ(exchange.abort, nullptr);
  outcome.recorder->end();
}

TEST_F(IdempotencyTest, a_request_refused_as_overloaded_can_be_repeated) {
  EXPECT_EQ(request_once("alice", "k", "a", 503, "busy"), "ran busy");
  EXPECT_EQ(request_once("alice", "k", "a", 429, "busy"), "ran busy");
  EXPECT_EQ(request_once("alice", "k", "a", 502, R"({"sent":false})"), R"(ran {"sent":false})");
  EXPECT_EQ(request_once("alice", "k", "a"), "ran done");
}

TEST_F(IdempotencyTest, a_request_that_may_have_run_is_not_run_again) {
  for (const int status : {502, 503, 504}) {
    const std::string key = std::to_string(status);
    EXPECT_EQ(request_once("alice", key, "a", status, R"({"sent":true})"), R"(ran {"sent":true})");
    EXPECT_TRUE(request_once("alice", key, "a").starts_with("again " + key));
  }
}

TEST_F(IdempotencyTest, a_request_whose_response_was_too_large_to_store_is_not_run_again) {
  EXPECT_EQ(
      request_once("alice", "k", "a", 200, std::string(Idempotency::max_response_bytes + 1, 'x')).size(),
      Idempotency::max_response_bytes + 5);
  EXPECT_TRUE(request_once("alice", "k", "a")
                  .ends_with("has run, but its response was too large to be kept; with a new key, the "
                             "request would run a second time"));
  AnswerRecorder exchange;
  const auto stream = keys.begin("alice", "s", sha256("a"), exchange, false);
  stream.recorder->begin({});
  stream.recorder->send("piece");
  EXPECT_EQ(stream.recorder->queued(), 7u);
  stream.recorder->end();
  EXPECT_TRUE(exchange.begun && exchange.ended);
  EXPECT_TRUE(request_once("alice", "s", "a")
                  .ends_with("its response was streamed, and streams are not kept; with a new key, the "
                             "request would run a second time"));
}

TEST_F(IdempotencyTest, the_keys_of_one_subject_leave_room_for_others) {
  constexpr std::size_t share = Idempotency::max_keys / Idempotency::subject_fraction;
  for (std::size_t i = 0; i < share; ++i) (void)request_once("alice", std::to_string(i), "a");
  clock.advance(std::chrono::minutes(4));
  AnswerRecorder exchange;
  const auto outcome = keys.begin("alice", "more", sha256("a"), exchange, false);
  EXPECT_EQ(outcome.error.code(), Errc::overloaded);
  EXPECT_EQ(outcome.error.detail()["retry_after"], 360) << "until the oldest goes";
  EXPECT_TRUE(request_once("alice", "0", "a").starts_with("again")) << "stored responses are still returned";
  EXPECT_EQ(request_once("bob", "more", "a"), "ran done");
  clock.advance(std::chrono::minutes(6));
  EXPECT_EQ(request_once("alice", "more", "a"), "ran done");
  EXPECT_EQ(keys.size(), 2u);
}

TEST_F(IdempotencyTest, the_total_number_of_keys_is_limited) {
  for (std::size_t i = 0; i < Idempotency::max_keys; ++i)
    (void)request_once(std::to_string(i % (2 * Idempotency::subject_fraction)), std::to_string(i), "a");
  EXPECT_TRUE(request_once("bob", "more", "a").starts_with("overloaded"));
}

TEST_F(IdempotencyTest, stored_responses_are_limited_for_each_subject_and_the_oldest_removed_first) {
  const std::string large(1'000'000, 'x');
  for (int i = 0; i < 20; ++i)
    EXPECT_EQ(request_once("alice", std::to_string(i), "a", 200, large), "ran " + large);
  EXPECT_TRUE(request_once("alice", "19", "a").starts_with("again"));
  EXPECT_EQ(request_once("alice", "0", "a"),
            "conflict: Idempotency-Key: the request with this key has run, but there was no memory left to "
            "keep its response; with a new key, the request would run a second time")
      << "it does not run twice";
  EXPECT_EQ(request_once("bob", "0", "a", 200, large), "ran " + large);
  EXPECT_TRUE(request_once("bob", "0", "a").starts_with("again"));
}

TEST_F(IdempotencyTest, keys_are_visible_ascii) {
  EXPECT_TRUE(Idempotency::is_key("a-1_~!"));
  EXPECT_TRUE(Idempotency::is_key(std::string(64, 'k')));
  for (const std::string& key :
       {std::string(), std::string(65, 'k'), std::string("a b"), std::string("\xc3\xa9")})
    EXPECT_FALSE(Idempotency::is_key(key)) << key;
}

}  // namespace
}  // namespace p2p

#include "notify/delivery_order.hpp"

#include <algorithm>
#include <random>

#include <gtest/gtest.h>

#include "base/json/json.hpp"
#include "testing/manual_clock.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;

/// A sender and its receiver. Events are numbered in the order in which they occur.
struct DeliveryRig {
  void add(const std::string& text) {
    outbox().add(std::to_string(added), "failed", text, Value{{"number", added}}, clock.wall());
    ++added;
  }
  [[nodiscard]] NotifyOutbox outbox() const { return {*ledger, "ops", MessageFormat::discord, "https://a"}; }
  void fail_over() {
    const std::string file = json::dump(ledger->changes_after(0));
    ledger = std::make_unique<NotifyLedger>(clock);
    EXPECT_TRUE(ledger->merge(json::parse(file).value()));
    order = {};
  }
  void pass(std::chrono::seconds time) {
    for (; time > 0s; time -= 5s, clock.advance(5s))
      while (order.is_due(outbox())) {
        const Value message = order.next(outbox());
        if (message.is_null()) break;
        order.finish(outbox(), receive(message));
      }
  }
  /// The message that this one stands for.
  [[nodiscard]] const Value& original(const Value& message) const {
    return bodies.at(message[message["replaces"].is_null() ? "id" : "replaces"].as_string());
  }
  DeliveryOutcome receive(const Value& message) {
    ++requests;
    EXPECT_EQ(bodies.emplace(message["id"].as_string(), message).first->second, message);
    EXPECT_LE(inert_chat_text("[ops] " + message["text"].as_string()).size(),
              message_text_limit(MessageFormat::discord));
    if (const int status = respond(message); status != 200)
      return {fail(Errc::method_failed, "failed"), status, {}, "no"};
    accepted.push_back(message);
    for (const Value& event : original(message)["events"].as_array()) {
      const std::int64_t number = event["number"].as_int();
      EXPECT_EQ(message["late"] == Value(true), !told.empty() && number < std::ranges::max(told)) << number;
      told.push_back(number);
    }
    return {};
  }

  ManualClock clock;
  std::unique_ptr<NotifyLedger> ledger = std::make_unique<NotifyLedger>(clock);
  DeliveryOrder order;
  std::function<int(const Value&)> respond = [](const Value&) { return 401; };
  std::map<std::string, Value> bodies;
  std::vector<Value> accepted;
  std::vector<std::int64_t> told;
  std::int64_t added = 0, requests = 0;
};

TEST(Deliveries, hours_with_a_wrong_token_lose_nothing_and_keep_the_order) {
  DeliveryRig rig;
  for (int hour = 0; hour < 10; ++hour) {
    rig.add("job");
    rig.pass(1h);
  }
  EXPECT_LT(rig.requests, 10 * 14 * 6);
  EXPECT_EQ(rig.outbox().backlog().waiting, 10);
  rig.respond = [](const Value&) { return 200; };
  rig.pass(6min);
  EXPECT_EQ(rig.told.size(), 10U);
  for (const Value& message : rig.accepted) EXPECT_TRUE(message["replaces"].is_null());
  EXPECT_TRUE(rig.ledger->keys("").empty());
}

TEST(Deliveries, a_receiver_that_refuses_links_is_still_told) {
  DeliveryRig rig;
  rig.respond = [](const Value& message) { return json::dump(message).contains("/ui/") ? 403 : 200; };
  rig.add("job");
  rig.pass(5s);
  EXPECT_EQ(rig.told.size(), 1U);
  EXPECT_EQ(rig.outbox().backlog().waiting, 0);
}

TEST(Deliveries, refused_messages_are_limited_in_number_and_age_and_their_loss_is_told) {
  DeliveryRig rig;
  for (int i = 0; i < 600; ++i) {
    rig.add("job");
    if (i % 50 == 0) rig.pass(20s);
  }
  EXPECT_LE(rig.outbox().backlog().waiting, 501);
  rig.clock.advance(25h);
  rig.pass(10min);
  rig.respond = [](const Value&) { return 200; };
  rig.pass(6min);
  ASSERT_EQ(rig.accepted.size(), 1U);
  EXPECT_EQ(rig.accepted[0]["dropped"], Value(600));
}

TEST(Deliveries, a_substitute_arrives_although_the_original_uses_up_the_rate_limit) {
  DeliveryRig rig;
  Instant last = Instant::min();
  rig.respond = [&](const Value& message) {
    if (std::exchange(last, rig.clock.now()) == rig.clock.now()) return 429;
    return message["text"].as_string().contains("banned") ? 403 : 200;
  };
  rig.add("banned");
  rig.pass(1min);
  EXPECT_EQ(rig.told.size(), 1U);
  EXPECT_EQ(rig.outbox().backlog().refusal, "failed; its answer: no");
}

/// Outages, failovers, and events that are too long, have a banned word, or are refused in every form.
void play_deliveries(DeliveryRig& rig, unsigned seed) {
  std::mt19937 random(seed);
  int outage = 0;
  rig.respond = [&](const Value& message) {
    const std::string& text = message["text"].as_string();
    if (outage != 0) return outage;
    if (rig.original(message)["text"].as_string().contains("never")) return 422;
    return text.size() > 500 || text.contains("banned") ? 400 : 200;
  };
  const std::array<std::string, 5> texts{"job", "banned", "never", std::string(550, 'x'),
                                         std::string(700, '@')};
  constexpr std::array outages{0, 0, 0, 401, 408, 429, 502};
  for (int step = 0; step < 25; ++step) {
    outage = outages.at(random() % outages.size());
    for (auto count = random() % 3; count > 0; --count, rig.clock.advance(1ms))
      rig.add(texts.at(random() % texts.size()));
    if (random() % 4 == 0) rig.fail_over();
    rig.pass(5s * static_cast<int>(random() % 10));
    EXPECT_EQ(std::ssize(rig.told) + rig.outbox().backlog().waiting, rig.added);
  }
  outage = 0;
  rig.pass(15min);
  rig.add("job");
  rig.pass(DeliveryOrder::longest_pause_for_news + 5s);
  EXPECT_EQ(std::ranges::count(rig.told, rig.added - 1), 1) << "it is held up";
  rig.respond = [](const Value&) { return 200; };
  rig.pass(6min);
}

TEST(Deliveries, in_random_histories_each_event_is_told_once_and_none_is_held_up) {
  std::map<std::string, int> situations{{"late: ", 0}, {"refused: ", 0}, {"It began", 0}};
  for (unsigned seed = 0; seed < 100 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    DeliveryRig rig;
    play_deliveries(rig, seed);
    for (std::int64_t number = 0; number < rig.added; ++number)
      EXPECT_EQ(std::ranges::count(rig.told, number), 1) << number;
    EXPECT_EQ(rig.outbox().backlog().error, "");
    for (const Value& message : rig.accepted)
      for (auto& [text, count] : situations) count += message["text"].as_string().contains(text) ? 1 : 0;
  }
  for (const auto& [text, count] : situations) EXPECT_GT(count, 20) << text;
}

}  // namespace
}  // namespace p2p

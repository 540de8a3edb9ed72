#include "service_store/request_keys/key_rules.hpp"

#include <random>

#include <gtest/gtest.h>

#include "base/json/json.hpp"
#include "service_store/request_keys/key_index.hpp"

namespace p2p {
namespace {

constexpr WallTime key_test_start{std::chrono::seconds(1'800'000'000)};

std::string key_id_of(int user, std::size_t key) {
  return key_share_of_user(std::to_string(user)) + key_hash(sha256(std::to_string(key)));
}

KeyOrder key_claim_of(const std::string& node, const std::string& attempt) {
  return {.id = key_id_of(0, 0),
          .attempt = attempt,
          .node = node,
          .instance = "1",
          .request = key_hash(sha256("request")),
          .rights = key_hash(sha256("rights"))};
}

KeyRow finished_key_row(std::chrono::seconds left, std::size_t bytes = 0) {
  return {KeyRecord{.until = key_test_start + left, .response = std::string(bytes, 'x')}, "v"};
}

TEST(KeyRules, a_claim_that_is_not_renewed_gets_an_unknown_outcome_and_stays_for_ten_minutes) {
  KeyOrder first = key_claim_of("a", "1");
  const KeyOrder second = key_claim_of("b", "2");
  const auto record = std::get<KeyRecord>(next_key_step(first, {}, false, key_test_start));
  const WallTime lapsed = key_test_start + key_lease;
  EXPECT_EQ(next_key_step(second, record, false, key_test_start), KeyStep(KeyRefusal::running));
  EXPECT_EQ(next_key_step(second, record, true, key_test_start), KeyStep(KeyRefusal::outcome_unknown));
  EXPECT_EQ(next_key_step(second, record, false, lapsed), KeyStep(KeyRefusal::outcome_unknown));
  EXPECT_TRUE(std::holds_alternative<KeyRecord>(
      next_key_step(second, record, false, lapsed + Idempotency::kept_for)));
  first.kind = KeyOrder::Kind::renew;
  const auto renewed = std::get<KeyRecord>(next_key_step(first, record, false, lapsed));
  EXPECT_EQ(next_key_step(second, renewed, false, lapsed), KeyStep(KeyRefusal::running));
}

TEST(KeyRules, only_the_claiming_node_ends_a_claim) {
  const auto record = std::get<KeyRecord>(next_key_step(key_claim_of("a", "1"), {}, false, key_test_start));
  for (KeyOrder order : {key_claim_of("b", "1"), key_claim_of("a", "2")})
    for (const auto kind : {KeyOrder::Kind::renew, KeyOrder::Kind::finish, KeyOrder::Kind::release}) {
      order.kind = kind;
      EXPECT_EQ(next_key_step(order, record, false, key_test_start), KeyStep(KeyAction::nothing));
    }
}

/// Nodes send claims and their ends for one key. Each order may be lost, late or repeated.
class KeyHistory {
 public:
  explicit KeyHistory(unsigned seed) : dice_(seed) {}

  void step() {
    now_ += std::chrono::seconds(dice_() % 20);
    if (sent_.empty() || dice_() % 3 == 0) {
      sent_.push_back(key_claim_of(std::to_string(dice_() % 3), std::to_string(sent_.size())));
      awaited_.insert(sent_.back().attempt);
    }
    const KeyOrder picked = sent_[sent_.size() - 1 - (dice_() % std::min<std::size_t>(sent_.size(), 6))];
    KeyOrder order = KeyOrder::read(picked.text(), picked.node).value();
    const KeyStep step = next_key_step(order, record_, dice_() % 2 == 0, now_);
    if (const auto* const next = std::get_if<KeyRecord>(&step))
      record_ = KeyRecord::read(json::parse(next->text()).value());
    if (step == KeyStep(KeyAction::remove)) record_.reset();
    if (order.kind != KeyOrder::Kind::claim || dice_() % 4 == 0 || awaited_.erase(order.attempt) == 0) return;
    replays += step == KeyStep(KeyAction::replay) ? 1 : 0;
    if (std::holds_alternative<KeyRefusal>(step) || step == KeyStep(KeyAction::replay)) return;
    order.kind = dice_() % 2 == 0 ? KeyOrder::Kind::finish : KeyOrder::Kind::release;
    sent_.push_back(order);
    if (order.kind == KeyOrder::Kind::release) return;
    EXPECT_GE(now_ - ran_at_, Idempotency::kept_for);
    ran_at_ = now_;
    ++runs;
  }

  int runs = 0, replays = 0;

 private:
  std::mt19937 dice_;
  WallTime now_ = key_test_start, ran_at_{};
  std::optional<KeyRecord> record_;
  std::vector<KeyOrder> sent_;
  std::set<std::string> awaited_;
};

TEST(KeyRules, no_history_runs_a_request_twice_within_ten_minutes) {
  int runs = 0, replays = 0;
  for (unsigned seed = 0; seed < 30; ++seed) {
    SCOPED_TRACE(seed);
    KeyHistory history(seed);
    for (int i = 0; i < 300; ++i) history.step();
    runs += history.runs;
    replays += history.replays;
  }
  EXPECT_GT(runs, 40);
  EXPECT_GT(replays, 40);
}

TEST(KeyRules, an_invalid_order_is_refused) {
  KeyOrder part = key_claim_of("a", "1");
  part.id.back() = '/';
  for (const std::string& text :
       {std::string("["), std::string("[]"), part.text(), key_claim_of("a", "").text()})
    EXPECT_FALSE(KeyOrder::read(text, "a")) << text;
}

TEST(KeyIndex, one_user_gets_a_quarter_of_the_keys) {
  constexpr std::size_t share = Idempotency::max_keys / Idempotency::subject_fraction;
  KeyIndex index;
  for (int user = 0; user < 4; ++user) {
    for (std::size_t key = 0; key < share; ++key) {
      const std::string id = key_id_of(user, key);
      ASSERT_TRUE(index.check_room(id, key_test_start));
      index.note(id, finished_key_row(std::chrono::seconds(60 + key)));
    }
    EXPECT_EQ(index.check_room(key_id_of(user, share), key_test_start).error().detail()["retry_after"], 60);
  }
  EXPECT_FALSE(index.check_room(key_id_of(4, 0), key_test_start));
  const auto expired = index.expired(key_test_start + std::chrono::seconds(60), 100);
  ASSERT_EQ(expired.size(), 4U);
  index.note(expired[0], {});
  EXPECT_TRUE(index.check_room(key_id_of(4, 0), key_test_start));
}

TEST(KeyIndex, a_response_displaces_only_those_of_its_user_and_the_large_ones_first) {
  KeyIndex index;
  index.note(key_id_of(0, 0), finished_key_row(std::chrono::seconds(1), 100));
  for (std::size_t key = 1; key <= 5; ++key)
    index.note(key_id_of(0, key), finished_key_row(std::chrono::seconds(10 - key), 1'000'000));
  EXPECT_EQ(index.displaced_by(key_id_of(0, 6), 1'000'000), std::vector{key_id_of(0, 5)});
  EXPECT_EQ(index.displaced_by(key_id_of(1, 0), 1'000'000), std::vector<std::string>());
  for (int user = 1; user <= 4; ++user)
    index.note(key_id_of(user, 0), finished_key_row(std::chrono::seconds(1), 4'500'000));
  EXPECT_FALSE(index.displaced_by(key_id_of(5, 0), 1'000'000));
}

}  // namespace
}  // namespace p2p

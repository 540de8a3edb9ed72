#include "service_store/store_round.hpp"

#include <random>
#include <set>

#include <gtest/gtest.h>

#include "base/json/json.hpp"
#include "database/store_database.hpp"
#include "service_store/store_document.hpp"

namespace p2p {
namespace {

struct StoreRounds : testing::Test {
  using Verb = StoreRequest::Verb;
  using Model = std::map<std::string, StoreRow>;

  static std::string text_of(std::size_t bytes) { return '"' + std::string(bytes - 2, 'x') + '"'; }
  static StoreRequest put(std::string key, std::size_t bytes = 2) {
    return {.verb = Verb::put, .key = std::move(key), .value = text_of(bytes), .new_version = "v"};
  }
  static Value outcome(const Result<Value>& result) {
    return result ? *result : result.error().detail()["key"];
  }
  StoreRound run(const std::vector<StoreRequest>& requests, const StoreRoom& room = {}) {
    return commit_store_round(database, requests, room).value();
  }
  Value ask(const StoreRequest& request) { return run({request}).results.at(0).value(); }
  std::string refusal(const StoreRequest& request, const StoreRoom& room = {}) {
    const Result<Value> result = run({request}, room).results.at(0);
    return result ? "" : result.error().message();
  }
  void fill(std::size_t keys, const std::string& value, const std::string& prefix = "") {
    StoreCommit commit{.number = 1, .clears = true};
    for (std::size_t i = 0; i < keys; ++i) commit.rows.push_back({prefix + std::to_string(i), "v", value});
    ASSERT_TRUE(database.apply(commit));
  }

  static Value expected_of(Model& model, const StoreRequest& request) {
    Array items;
    if (request.verb == Verb::scan) {
      for (const auto& [key, row] : model)
        if (row.exists() && key.starts_with(request.key) && key > request.after)
          items.push_back(
              Value{{"key", key}, {"value", Value::from_json(row.value)}, {"version", row.version}});
      const Value next = items.size() > request.limit ? items[request.limit - 1]["key"] : Value();
      items.resize(std::min(items.size(), request.limit));
      return Value{{"entries", items}, {"next", next}};
    }
    for (const StoreChange& change : request.changes)
      if (change.version && change.version != model[change.key].version) return change.key;
    for (const StoreChange& change : request.changes) {
      model[change.key] = {change.key, change.value.empty() ? "" : request.new_version, change.value};
      items.push_back(change.value.empty() ? Value() : Value(request.new_version));
    }
    return Value{{"versions", items}};
  }

  static StoreRequest draw(std::mt19937& random, Model& model) {
    const std::string keys[] = {"", "a", "ab", "abc", "b", "\"\\", "é", "1", "01"},
                      values[] = {"", "", "null", "1.5", R"({"a":["\u0000"]})"};
    StoreRequest request{.verb = random() % 2 == 0 ? Verb::scan : Verb::write,
                         .store = "shop",
                         .key = keys[random() % 3],
                         .after = keys[random() % 9],
                         .limit = random() % 4 + 1};
    for (const std::string& key : std::span(keys).subspan(1)) {
      const std::optional<std::string> versions[] = {{}, {},     model[key].version, model[key].version,
                                                     "", "stale"};
      if (random() % 3 == 0) request.changes.push_back({key, values[random() % 5], versions[random() % 6]});
    }
    request.new_version = std::to_string(random());
    return request;
  }

  StoreDatabase database = StoreDatabase::in_memory().value();
};

TEST_F(StoreRounds, a_write_applies_all_changes_or_none_in_a_database_and_in_a_document) {
  int conflicts = 0;
  for (unsigned seed = 0; seed < 60; ++seed) {
    std::mt19937 random(seed);
    fill(0, "");
    std::string text(empty_store);
    Model model;
    for (int round = 0; round < 20; ++round) {
      std::vector<StoreRequest> requests;
      Array expected;
      for (auto left = random() % 6 + 1; left > 0; --left) {
        const StoreRequest sent = draw(random, model);
        expected.push_back(expected_of(model, sent));
        requests.push_back(StoreRequest::read_message(sent.message()).value());
        requests.back().new_version = sent.new_version;
      }
      const StoreRound of_database = run(requests), of_document = apply_to_store(text, requests, 0);
      for (std::size_t i = 0; i < expected.size(); ++i) {
        ASSERT_EQ(outcome(of_database.results.at(i)), expected[i]) << seed;
        ASSERT_EQ(outcome(of_document.results.at(i)), expected[i]) << seed;
        conflicts += expected[i].is_string();
      }
      text = of_document.text.value_or(text);
      ASSERT_EQ(store_document_of(database).value(), text) << seed;
    }
    ASSERT_TRUE(database.check()) << seed;
  }
  EXPECT_GT(conflicts, 100);
}

TEST_F(StoreRounds, paging_during_writes_shows_each_untouched_key_once_and_in_order) {
  for (unsigned seed = 0; seed < 50; ++seed) {
    std::mt19937 random(seed);
    fill(100, "1");
    std::set<std::string> touched;
    std::vector<std::string> seen;
    for (Value after = ""; !after.is_null();) {
      StoreRequest write =
          put(!seen.empty() && random() % 3 == 0 ? seen.back() : std::to_string(random() % 200));
      if (random() % 2 == 0) write.verb = Verb::remove;
      touched.insert(write.key);
      const Value page =
          run({write, {.verb = Verb::scan, .after = after.as_string(), .limit = random() % 9 + 1}})
              .results.at(1)
              .value();
      for (const Value& entry : page["entries"].as_array()) seen.push_back(entry["key"].as_string());
      after = page["next"];
    }
    ASSERT_EQ(std::ranges::adjacent_find(seen, std::greater_equal()), seen.end()) << seed;
    for (int key = 0; key < 100; ++key)
      ASSERT_TRUE(touched.contains(std::to_string(key)) ||
                  std::ranges::binary_search(seen, std::to_string(key)))
          << seed;
  }
}

TEST_F(StoreRounds, requests_wait_when_the_commit_or_the_responses_are_full) {
  std::vector<StoreRequest> small(300);
  for (std::size_t i = 0; i < small.size(); ++i) small[i] = put(std::to_string(i));
  EXPECT_EQ(run(small).results.size(), 256U);
  EXPECT_EQ(run({put("a", 262'143), put("b", 262'143), put("c")}).results.size(), 2U);
  EXPECT_EQ(run(std::vector(100, StoreRequest{.key = "a"})).results.size(), 16U);
  EXPECT_EQ(run({put("a"), {.verb = Verb::erase}}).results.size(), 1U);
  EXPECT_EQ(run({{.verb = Verb::erase}, put("a")}).results.size(), 1U);
}

TEST_F(StoreRounds, a_page_fits_into_a_message) {
  fill(5, text_of(200'000));
  EXPECT_EQ(ask({.verb = Verb::scan, .limit = 5})["next"], Value("1"));
  EXPECT_EQ(ask({.verb = Verb::show, .limit = 5})["next"], Value("1"));
  EXPECT_EQ(ask({.verb = Verb::list, .limit = 5})["entries"].size(), 5U);
  fill(5, json::dump(Array(40'000, Value(0))));
  EXPECT_TRUE(json::parse(json::dump(ask({.verb = Verb::scan, .limit = 5}))));
}

TEST_F(StoreRounds, a_store_with_too_many_keys_can_be_read_changed_and_emptied) {
  const std::string prefix(20, 'k');
  fill(50'001, "1", prefix);
  EXPECT_TRUE(refusal(put("a")).contains("50,000"));
  EXPECT_TRUE(refusal({.verb = Verb::keys}).contains("store_scan"));
  EXPECT_TRUE(refusal({.verb = Verb::show}).contains("in pages"));
  EXPECT_EQ(ask({.verb = Verb::keys, .key = prefix + "4999"}).size(), 11U);
  EXPECT_EQ(refusal({.verb = Verb::write, .new_version = "w", .changes = {{"a", "1"}, {prefix + "0"}}}), "");
  EXPECT_EQ(ask({.verb = Verb::erase}), Value(50'001));
  EXPECT_EQ(database.state().value().size, StoreSize());
}

TEST_F(StoreRounds, the_limits_of_bytes_are_exact_and_never_prevent_shrinking) {
  fill(127, text_of(max_store_value_bytes));
  const std::size_t room = store_size_limit.bytes - database.state().value().size.bytes - 34;
  EXPECT_TRUE(refusal(put("a", room + 1)).contains("32 MiB"));
  EXPECT_EQ(refusal(put("a", room)), "");
  EXPECT_EQ(refusal(put("a"), {all_stores_size_limit}), "");
  EXPECT_TRUE(refusal(put("a", 3), {all_stores_size_limit}).contains("128 MiB"));
  EXPECT_TRUE(refusal(put("b"), {{.keys = all_stores_size_limit.keys}}).contains("200,000"));
  const StoreRoom none{.no_puts = Error(Errc::unavailable, "full")};
  EXPECT_EQ(refusal(put("a"), none), "full");
  EXPECT_EQ(refusal({.verb = Verb::remove, .key = "a"}, none), "");
}

TEST_F(StoreRounds, bad_scans_and_writes_are_refused) {
  for (const char* params :
       {R"({"limit":0})", R"({"limit":257})", R"({"limit":"1"})", R"({"after":1})", R"({"key":"a"})"})
    EXPECT_FALSE(StoreRequest::read("store_scan", Value::from_json(params))) << params;
  for (const char* changes :
       {"null", "[1]", R"([{"key":"a"}])", R"([{"op":"put","key":"a"}])", R"([{"op":"delete","key":""}])",
        R"([{"op":"delete","key":"a","value":1}])", R"([{"op":"delete","key":"a","verison":""}])",
        R"([{"op":"delete","key":"a"},{"op":"put","key":"a","value":1}])"})
    EXPECT_FALSE(StoreRequest::read("store_write", Value{{"changes", Value::from_json(changes)}})) << changes;
  const auto is_accepted = [](int count, const std::string& value) {
    StoreRequest request{.verb = Verb::write, .store = "shop"};
    for (int i = 0; i < count; ++i) request.changes.push_back({std::to_string(i), value});
    return StoreRequest::read_message(request.message()).has_value();
  };
  EXPECT_TRUE(is_accepted(256, "1"));
  EXPECT_FALSE(is_accepted(257, "1"));
  EXPECT_TRUE(is_accepted(2, text_of(262'143)));
  EXPECT_FALSE(is_accepted(2, text_of(262'144)));
  EXPECT_TRUE(is_accepted(3, json::dump(Array(80'000, Value(0)))));
}

}  // namespace
}  // namespace p2p

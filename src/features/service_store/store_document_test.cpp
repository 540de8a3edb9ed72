#include "service_store/store_document.hpp"

#include <map>
#include <random>

#include <gtest/gtest.h>

#include "base/json/json.hpp"

namespace p2p {
namespace {

using Verb = StoreRequest::Verb;

StoreRequest put_of(std::string key, std::size_t bytes) {
  return {.verb = Verb::put,
          .key = std::move(key),
          .value = json::dump(std::string(bytes, 'x')),
          .new_version = "v"};
}
StoreRound applied(std::string_view text, const StoreRequest& request, std::size_t others = 0) {
  return apply_to_store(text, std::span(&request, 1), others);
}

struct ModelStore {
  std::map<std::string, Value> entries;

  Value get(const std::string& key) const {
    return entries.contains(key) ? entries.at(key) : Value{{"value", nullptr}, {"version", ""}};
  }
  Value apply(const StoreRequest& request) {
    if (request.verb == Verb::get) return get(request.key);
    if (request.verb == Verb::keys) {
      Array keys;
      for (const auto& [key, entry] : entries)
        if (key.starts_with(request.key)) keys.emplace_back(key);
      return keys;
    }
    if (request.version && get(request.key)["version"] != Value(*request.version)) return "conflict";
    entries.erase(request.key);
    if (request.verb == Verb::remove) return {};
    entries[request.key] =
        Value{{"value", Value::from_json(request.value)}, {"version", request.new_version}};
    return request.new_version;
  }
};

TEST(StoreDocument, rounds_of_any_size_act_like_single_requests_and_uncommitted_ones_like_none) {
  const std::string keys[] = {"a", "ab", "b", "\"\\", "é"};
  const std::string values[] = {"null", "1.5", "-7", R"("\n\u0000")", R"({"a":[1,{}]})", "[]"};
  for (unsigned seed = 0; seed < 200; ++seed) {
    std::mt19937 random(seed);
    std::string text(empty_store);
    ModelStore committed;
    for (unsigned number = 1; number < 150;) {
      ModelStore model = committed;
      std::vector<StoreRequest> requests;
      Array expected;
      for (auto left = random() % 8 + 1; left > 0; --left) {
        StoreRequest sent{.verb = static_cast<Verb>(random() % 4),
                          .store = "shop",
                          .key = keys[random() % 5],
                          .value = values[random() % 6]};
        const std::optional<std::string> versions[] = {
            std::nullopt, "", model.get(sent.key)["version"].as_string(), std::to_string(random() % number)};
        if (sent.is_write()) sent.version = versions[random() % 4];
        requests.push_back(StoreRequest::read_message(sent.message()).value());
        requests.back().new_version = sent.new_version = std::to_string(number++);
        expected.push_back(model.apply(sent));
      }
      const StoreRound round = apply_to_store(text, requests, 0);
      for (std::size_t i = 0; i < expected.size(); ++i) {
        const Result<Value>& result = round.results.at(i);
        ASSERT_EQ(result ? *result : Value(errc_name(result.error().code())), expected[i]) << "seed " << seed;
      }
      ASSERT_EQ(round.text.has_value(), model.entries != committed.entries) << "seed " << seed;
      if (random() % 4 == 0) continue;
      text = round.text.value_or(text);
      committed = model;
    }
  }
}

TEST(StoreDocument, the_limits_are_exact_and_a_full_store_can_shrink) {
  const std::size_t room = max_store_bytes - applied(empty_store, put_of("a", 0)).text.value().size();
  const std::string full = applied(empty_store, put_of("a", room)).text.value();
  EXPECT_EQ(full.size(), max_store_bytes);
  EXPECT_TRUE(applied(full, put_of("a", room + 1)).results[0].error().message().contains("256 KiB"));
  EXPECT_FALSE(applied(full, put_of("b", 0)).text);
  const std::size_t others = max_bytes_of_stores - max_store_bytes;
  EXPECT_TRUE(applied(empty_store, put_of("a", room), others).text);
  EXPECT_TRUE(
      applied(empty_store, put_of("a", room), others + 1).results[0].error().message().contains("16 MiB"));
  EXPECT_TRUE(applied(full, put_of("a", 5), max_bytes_of_stores).text);
}

TEST(StoreDocument, unknown_members_are_kept_and_count_against_the_limit) {
  const std::string later = R"({"format":1,"ttl":{"a":5},"entries":{}})";
  const std::string written = applied(later, put_of("a", 0)).text.value();
  EXPECT_EQ(written, R"({"format":1,"ttl":{"a":5},"entries":{"a":["v",""]}})");
  EXPECT_TRUE(applied(later, put_of("a", max_store_bytes - written.size())).text);
  EXPECT_FALSE(applied(later, put_of("a", max_store_bytes - written.size() + 1)).text);
}

TEST(StoreDocument, a_stored_null_is_shown_but_a_list_of_keys_has_no_values) {
  const std::string text = R"({"format":1,"entries":{"a":["v",null]}})";
  EXPECT_EQ(applied(text, {.verb = Verb::show, .store = "s"}).results[0].value().to_json(),
            R"({"service":"s","entries":[{"key":"a","version":"v","bytes":4,"value":null}]})");
  EXPECT_EQ(applied(text, {.verb = Verb::list}).results[0].value()["entries"][0].find("value"), nullptr);
}

TEST(StoreDocument, a_damaged_store_refuses_all_but_emptying) {
  for (const char* text : {"", "{}", "null", R"({"format":1,"entries":{)", R"({"format":2,"entries":{}})",
                           R"({"format":1,"min_level":999,"entries":{}})",
                           R"({"format":1,"entries":{"a":1}})", R"({"format":1,"entries":{"a":["",1]}})"}) {
    EXPECT_FALSE(applied(text, {.key = "a"}).results[0]) << text;
    EXPECT_FALSE(applied(text, put_of("a", 1)).text) << text;
    EXPECT_FALSE(applied(text, {.verb = Verb::erase, .key = "a"}).text) << text;
    EXPECT_EQ(applied(text, {.verb = Verb::erase}).text, empty_store) << text;
  }
}

TEST(StoreDocument, bad_parameters_are_refused) {
  const auto is_accepted = [](const char* name, const Value& given) {
    return StoreRequest::read("store_put", Value{{"key", "a"}, {"value", 1}}.set(name, given)).has_value();
  };
  EXPECT_TRUE(is_accepted("key", std::string(256, 'k')));
  for (const Value& key : Array{"", 1, nullptr, "a\n", "\xc2\x9b", "\xff", std::string(257, 'k')})
    EXPECT_FALSE(is_accepted("key", key));
  EXPECT_FALSE(is_accepted("version", 1));
  EXPECT_FALSE(is_accepted("verison", ""));
  EXPECT_FALSE(is_accepted("value", Value::from_json(std::string(33, '[') + std::string(33, ']'))));
  EXPECT_FALSE(StoreRequest::read_message(StoreRequest{.store = "../access", .key = "a"}.message()));
}

TEST(StoreDocument, only_the_placed_copy_has_a_store) {
  EXPECT_TRUE(check_store_epoch({.epoch = 4}, 4));
  EXPECT_TRUE(check_store_epoch({.epoch = 0}, 4));
  EXPECT_FALSE(check_store_epoch({.epoch = 4}, 7));
  EXPECT_FALSE(check_store_epoch({.epoch = 0}, std::nullopt));
}

}  // namespace
}  // namespace p2p

#include "cache/memory_cache.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

using namespace std::chrono_literals;

class MemoryCacheTest : public testing::Test {
 protected:
  bool put(MemoryCache& into, const std::string& key, Value value, std::chrono::seconds ttl = 10s,
           const std::string& group = "") {
    return into.put(key, group, {std::make_shared<const Value>(std::move(value)), now}, now + ttl);
  }
  [[nodiscard]] std::string all_of(MemoryCache& from) const {
    std::string keys;
    for (const char* key : {"a", "b", "c", "d"})
      if (from.find(key, now)) keys += key;
    return keys;
  }

  SystemRandom random;
  Instant now{1h};
  MemoryCache cache{{}, random};
};

TEST_F(MemoryCacheTest, returns_an_entry_until_it_expires) {
  EXPECT_FALSE(cache.find("a", now));
  EXPECT_TRUE(put(cache, "a", Value{{"n", 1}}));
  now += 9s;
  const auto kept = cache.find("a", now);
  ASSERT_TRUE(kept);
  EXPECT_EQ(*kept->value, (Value{{"n", 1}}));
  EXPECT_EQ(now - kept->created_at, 9s);
  now += 1s;
  EXPECT_FALSE(cache.find("a", now));
  EXPECT_EQ(cache.stats().entries, 0u);
  EXPECT_EQ(cache.stats().bytes, 0u);
  EXPECT_EQ(cache.stats().evicted, 0u);
}

TEST_F(MemoryCacheTest, a_new_value_replaces_the_old_one) {
  put(cache, "a", 1);
  put(cache, "a", 2);
  EXPECT_EQ(*cache.find("a", now)->value, Value(2));
  EXPECT_EQ(cache.stats().entries, 1u);
}

TEST_F(MemoryCacheTest, a_group_is_erased_as_a_whole) {
  for (const char* key : {"a", "b", "c"}) put(cache, key, 1, 10s, "first");
  for (const char* key : {"c", "d"}) put(cache, key, 1, 10s, "second");
  cache.erase_group("none");
  EXPECT_EQ(all_of(cache), "abcd");
  cache.erase_group("first");
  EXPECT_EQ(all_of(cache), "cd");
  cache.erase_group("second");
  EXPECT_EQ(cache.stats().bytes, 0u);
}

TEST_F(MemoryCacheTest, over_the_maximum_number_the_least_recently_used_entry_is_evicted) {
  MemoryCache small({.entries = 3}, random);
  for (const char* key : {"a", "b", "c"}) put(small, key, 1);
  EXPECT_TRUE(small.find("a", now));
  put(small, "d", 1);
  EXPECT_EQ(all_of(small), "acd");
  EXPECT_EQ(small.stats().evicted, 1u);
}

TEST_F(MemoryCacheTest, over_the_maximum_size_as_many_entries_as_needed_are_evicted) {
  MemoryCache small({.bytes = 10'000, .entry = 6'000}, random);
  for (const char* key : {"a", "b", "c"}) put(small, key, std::string(2'000, 'x'));
  EXPECT_EQ(all_of(small), "abc");
  EXPECT_TRUE(put(small, "d", std::string(5'000, 'x')));
  EXPECT_EQ(all_of(small), "cd");
  EXPECT_LE(small.stats().bytes, 10'000u);
  EXPECT_FALSE(put(small, "a", std::string(7'000, 'x'))) << "one may not push all others out";
  EXPECT_EQ(all_of(small), "cd");
  MemoryCache none({.bytes = 0}, random);
  EXPECT_FALSE(put(none, "a", 1));
}

TEST_F(MemoryCacheTest, a_sweep_removes_expired_entries) {
  for (int i = 0; i < 100; ++i) put(cache, "k" + std::to_string(i), i, i % 2 == 0 ? 1s : 100s);
  now += 2s;
  cache.sweep(now, 30);
  EXPECT_EQ(cache.stats().entries, 85u);
  (void)cache.find("k99", now);  // moves what the sweep may stand at
  for (int i = 0; i < 4; ++i) cache.sweep(now, 30);
  EXPECT_EQ(cache.stats().entries, 50u);
  now += 100s;
  cache.sweep(now, 1'000);
  EXPECT_EQ(cache.stats().bytes, 0u);
}

TEST(MemoryOf, grows_with_what_a_document_holds) {
  const auto more = [](const Value& big, const Value& small) { return memory_of(big) > memory_of(small); };
  EXPECT_TRUE(more(std::string(1'000, 'x'), "x"));
  EXPECT_TRUE(more(Value::array({1, 2, 3}), Value::array({1})));
  EXPECT_TRUE(more(Value{{"a", Value{{"b", "a text that is longer than a short one"}}}}, Value{{"a", 1}}));
  EXPECT_GE(memory_of(std::string(100'000, 'x')), 100'000u);
}

}  // namespace
}  // namespace p2p

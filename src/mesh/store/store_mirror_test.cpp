#include "store/store_mirror.hpp"

#include <algorithm>
#include <array>
#include <random>

#include <gtest/gtest.h>
#include <p2p/detail/base64.hpp>

namespace p2p {
namespace {

/// The keys of etcd, so that responses can be delayed and reordered at will. tests/network has the real one.
class KeySpace {
 public:
  Value run(const Array& operations) {
    if (std::ranges::any_of(operations, [](const Value& each) { return each["request_range"].is_null(); }))
      ++revision_;
    Value responses = Value::array();
    for (const Value& each : operations) {
      if (const Value& put = each["request_put"]; !put.is_null())
        keys[etcd_bytes(put["key"])] = {etcd_bytes(put["value"]), revision_};
      if (const Value& removal = each["request_delete_range"]; !removal.is_null())
        keys.erase(etcd_bytes(removal["key"]));
      responses.push_back(Value{{"response_range", Value{{"kvs", range(each["request_range"])}}}});
    }
    return {{"header", Value{{"revision", std::to_string(revision_)}}}, {"responses", std::move(responses)}};
  }

  StoredDocuments keys;

 private:
  [[nodiscard]] Value range(const Value& query) const {
    Value rows = Value::array();
    for (const auto& [key, value] : keys)
      if (key >= etcd_bytes(query["key"]) && key < etcd_bytes(query["range_end"]) &&
          value.revision >= etcd_number(query["min_mod_revision"]))
        rows.push_back(Value{{"key", detail::to_base64(key)},
                             {"value", detail::to_base64(value.text)},
                             {"mod_revision", std::to_string(value.revision)}});
    return rows;
  }

  std::uint64_t revision_ = 1;
};

std::string noise(std::mt19937& chance, std::size_t size) {
  std::string text(size, ' ');
  for (char& each : text) each = static_cast<char>('a' + chance() % 26);
  return text;
}

std::size_t write(StoreMirror& mirror, KeySpace& etcd, const std::string& name,
                  const std::optional<std::string>& text) {
  Array operations;
  mirror.add_writing(name, text, operations);
  mirror.written(name, text, etcd.run(operations));
  return operations.size();
}

TEST(StoreMirror, a_small_edit_of_a_large_document_writes_few_chunks) {
  std::mt19937 chance(1);
  KeySpace etcd;
  StoreMirror mirror;
  std::string text = noise(chance, 1'000'000);
  EXPECT_GT(write(mirror, etcd, "table", text), 100U);
  EXPECT_LT(write(mirror, etcd, "table", text.insert(500'000, "a new user")), 8U);
  write(mirror, etcd, "table", std::nullopt);
  EXPECT_TRUE(etcd.keys.empty());
}

TEST(StoreMirror, readers_get_each_document_whatever_the_order_of_responses) {
  for (unsigned seed = 0; seed < 10; ++seed) {
    std::mt19937 chance(seed);
    KeySpace etcd;
    std::array<StoreMirror, 3> mirrors;
    std::map<std::string, std::string> expected;
    std::vector<std::pair<StoreMirror*, Value>> delayed;
    for (int step = 0; step < 100; ++step) {
      StoreMirror& mirror = mirrors.at(chance() % mirrors.size());
      delayed.emplace_back(&mirror, etcd.run(mirror.reading()));
      std::swap(delayed.back(), delayed.at(chance() % delayed.size()));
      if (chance() % 3 == 0) continue;
      ASSERT_TRUE(delayed.back().first->take(delayed.back().second)) << "seed " << seed;
      delayed.pop_back();

      ASSERT_TRUE(mirror.take(etcd.run(mirror.reading()))) << "seed " << seed;
      std::map<std::string, std::string> found;
      for (const auto& [name, document] : mirror.documents()) found[name] = document.text;
      ASSERT_EQ(found, expected) << "seed " << seed;
      const std::string name = "document " + std::to_string(chance() % 3);
      std::string& text = expected[name];
      text.replace(chance() % (text.size() + 1), chance() % 3000, noise(chance, chance() % 6000));
      const bool is_removed = chance() % 10 == 0;
      write(mirror, etcd, name, is_removed ? std::nullopt : std::optional(text));
      if (is_removed) expected.erase(name);
    }
  }
}

TEST(StoreMirror, a_document_without_one_of_its_chunks_is_an_error) {
  std::mt19937 chance(1);
  KeySpace etcd;
  StoreMirror writer, reader;
  write(writer, etcd, "table", noise(chance, 20'000));
  etcd.keys.erase(etcd.keys.begin());
  EXPECT_FALSE(reader.take(etcd.run(reader.reading())));
  EXPECT_TRUE(reader.documents().empty());
}

}  // namespace
}  // namespace p2p

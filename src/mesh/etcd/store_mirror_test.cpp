#include "etcd/store_mirror.hpp"

#include <algorithm>
#include <array>
#include <random>

#include <gtest/gtest.h>
#include <p2p/detail/base64.hpp>

namespace p2p {
namespace {

/// The keys of etcd, so that responses can be delayed at will. tests/network has the real one.
class KeySpace {
 public:
  Value run(const Array& operations) {
    if (std::ranges::any_of(operations, [](const Value& each) { return each["request_range"].is_null(); }))
      history_[revision_++] = keys;
    Value responses = Value::array();
    for (const Value& each : operations) {
      if (const Value& put = each["request_put"]; !put.is_null())
        keys[etcd_bytes(put["key"])] = {etcd_bytes(put["value"]), revision_};
      if (const Value& removal = each["request_delete_range"]; !removal.is_null())
        keys.erase(etcd_bytes(removal["key"]));
      responses.push_back(Value{{"response_range", range(each["request_range"])}});
    }
    return {{"header", Value{{"revision", std::to_string(revision_)}}}, {"responses", std::move(responses)}};
  }

  StoredDocuments keys;

 private:
  [[nodiscard]] Value range(const Value& query) const {
    Value rows = Value::array();
    const auto old = history_.find(etcd_number(query["revision"]));
    const StoredDocuments& all = old == history_.end() ? keys : old->second;
    const std::string first = etcd_bytes(query["key"]);
    const std::string end = query["range_end"].is_null() ? first + '\0' : etcd_bytes(query["range_end"]);
    for (auto each = all.lower_bound(first); each != all.end() && each->first < end; ++each) {
      if (query["limit"] == Value(std::to_string(rows.size()))) return {{"kvs", rows}, {"more", true}};
      rows.push_back(Value{{"key", detail::to_base64(each->first)},
                           {"value", detail::to_base64(each->second.text)},
                           {"mod_revision", std::to_string(each->second.revision)}});
    }
    return {{"kvs", rows}};
  }

  std::map<std::uint64_t, StoredDocuments> history_;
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

/// Continues a reading from this response to its end. Returns the number of further pages.
Result<int> read_rest(StoreMirror& mirror, KeySpace& etcd, Value response) {
  for (int pages = 0;; ++pages) {
    const Result<Array> next = mirror.take_page(response);
    if (!next) return fail(next.error());
    if (next->empty()) return pages;
    response = etcd.run(*next);
  }
}

Result<int> read_all(StoreMirror& mirror, KeySpace& etcd) {
  return read_rest(mirror, etcd, etcd.run(mirror.first_page()));
}

TEST(StoreChunks, an_edited_document_is_cut_as_a_new_one_would_be) {
  std::mt19937 random(1);
  StoreMirror mirror;
  std::string text;
  for (int revision = 1; revision <= 200; ++revision) {
    std::string piece(random() % (revision % 20 == 1 ? 70'000 : 300), 'x');
    if (random() % 3 > 0) std::ranges::generate(piece, [&] { return static_cast<char>(random()); });
    const std::size_t at = random() % 4 == 0 ? text.size() : random() % (text.size() + 1);
    text.replace(at, random() % 3000, piece);
    Array edited, fresh;
    mirror.add_writing("job", text, edited);
    StoreMirror().add_writing("job", text, fresh);
    ASSERT_EQ(edited.back(), fresh.back()) << revision;
    mirror.written("job", text, Value{{"header", Value{{"revision", std::to_string(revision)}}}});
  }
}

TEST(StoreMirror, only_a_changed_or_removed_document_needs_a_reading) {
  KeySpace etcd;
  StoreMirror mirror;
  write(mirror, etcd, "a", "1");
  write(mirror, etcd, "b", "2");
  ASSERT_TRUE(read_all(mirror, etcd));
  const auto counted = [](const char* count) {
    return Value{{"header", Value{{"revision", "90"}}}, {"count", count}};
  };
  EXPECT_FALSE(mirror.advance_if_unchanged(counted("1")));
  EXPECT_FALSE(mirror.advance_if_unchanged(counted("2").set("kvs", Array(1, Value::object()))));
  write(mirror, etcd, "b", std::nullopt);
  EXPECT_FALSE(mirror.advance_if_unchanged(counted("1")));
  ASSERT_TRUE(read_all(mirror, etcd));
  EXPECT_TRUE(mirror.advance_if_unchanged(counted("1")));
  EXPECT_EQ(mirror.revision(), 90U);
}

TEST(StoreMirror, all_pages_of_a_large_store_are_of_one_revision) {
  KeySpace etcd;
  StoreMirror writer, reader;
  Array operations;
  for (int i = 1000; i < 1600; ++i) writer.add_writing(std::to_string(i), "old", operations);
  etcd.run(operations);
  ASSERT_TRUE(read_all(writer, etcd));
  const Value first = etcd.run(reader.first_page());
  write(writer, etcd, "1599", "new");
  EXPECT_EQ(read_rest(reader, etcd, first).value(), 6);
  EXPECT_EQ(reader.documents().size(), 600U);
  EXPECT_EQ(reader.documents().at("1599").text, "old");
  EXPECT_EQ(read_all(reader, etcd).value(), 2);
  EXPECT_EQ(reader.documents().at("1599").text, "new");
}

TEST(StoreMirror, an_interrupted_reading_shows_nothing_and_keeps_its_chunks) {
  std::mt19937 chance(1);
  KeySpace etcd;
  StoreMirror writer, reader;
  const std::string text = noise(chance, 1'000'000);
  write(writer, etcd, "table", text);
  const Array chunks = reader.take_page(etcd.run(reader.first_page())).value();
  ASSERT_TRUE(reader.take_page(etcd.run(chunks)));
  EXPECT_TRUE(reader.documents().empty());
  EXPECT_EQ(read_all(reader, etcd).value(), 1);
  EXPECT_EQ(reader.documents().at("table").text, text);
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

TEST(StoreMirror, readers_get_each_document_although_writes_overtake_their_readings) {
  for (unsigned seed = 0; seed < 10; ++seed) {
    std::mt19937 chance(seed);
    KeySpace etcd;
    std::array<StoreMirror, 3> mirrors;
    std::map<std::string, std::string> expected;
    std::map<StoreMirror*, Value> delayed;
    for (int step = 0; step < 100; ++step) {
      StoreMirror& mirror = mirrors.at(chance() % mirrors.size());
      if (const auto late = delayed.extract(&mirror)) {
        ASSERT_TRUE(read_rest(mirror, etcd, late.mapped())) << "seed " << seed;
      }
      if (chance() % 3 == 0) {
        delayed[&mirror] = etcd.run(mirror.first_page());
        continue;
      }
      ASSERT_TRUE(read_all(mirror, etcd)) << "seed " << seed;
      std::map<std::string, std::string> found;
      for (const auto& [name, document] : mirror.documents()) found[name] = document.text;
      ASSERT_EQ(found, expected) << "seed " << seed;
      const std::string name = "document " + std::to_string(chance() % 3);
      std::string& text = expected[name];
      text.replace(chance() % (text.size() + 1), chance() % 3000, noise(chance, chance() % 6000));
      const bool is_removed = chance() % 10 == 0;
      etcd.run(Array(1, etcd_put("other", "key")));
      const Value overtaken = etcd.run(mirror.first_page());
      write(mirror, etcd, name, is_removed ? std::nullopt : std::optional(text));
      ASSERT_TRUE(read_rest(mirror, etcd, overtaken));
      ASSERT_EQ(mirror.documents().contains(name), !is_removed);
      ASSERT_TRUE(is_removed || mirror.documents().at(name).text == text);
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
  EXPECT_FALSE(read_all(reader, etcd));
  EXPECT_TRUE(reader.documents().empty());
}

}  // namespace
}  // namespace p2p

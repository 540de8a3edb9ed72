// Copying and merging converted stores.
#include "service_store/store_image.hpp"

#include <random>

#include <gtest/gtest.h>

#include "base/json/json.hpp"
#include "service_store/database_lineage.hpp"
#include "state/state_test_kit.hpp"
#include "state/superseded.hpp"

namespace p2p {
namespace {

using KeyVersions = std::map<std::string, std::string>;

KeyVersions versions_in(const StoreImage& image) {
  KeyVersions all;
  for (const StoreRow& row : image.rows)
    if (row.exists()) all[row.key] = row.version;
  return all;
}

struct ImagedStore {
  StoreDatabase database = StoreDatabase::in_memory().value();

  ImagedStore() = default;
  explicit ImagedStore(const StoreImage& image) {
    StoreCommit commit{
        .number = image.state.number, .head = image.state.head, .rows = image.rows, .notes = image.notes};
    commit.forgotten = image.state.forgotten;
    EXPECT_TRUE(database.apply(commit));
  }
  StoreImage image() { return StoreImage::read(database).value(); }

  /// One commit of `run`, which is also its generation. An empty version deletes.
  ImagedStore& write(std::uint64_t run, const KeyVersions& changes, const std::string& value = "1") {
    EXPECT_TRUE(begin_store_run(database, "shop", {run, run}));
    StoreCommit commit{.number = database.state()->number + 1, .clears = changes.empty()};
    commit.head = std::to_string(run) + '.' + std::to_string(commit.number);
    for (const auto& [key, version] : changes) commit.rows.push_back({key, version, value});
    EXPECT_TRUE(database.apply(commit));
    return *this;
  }
};

KeyVersions drawn_changes(std::mt19937& random) {
  KeyVersions changes;
  for (auto left = 1 + random() % 4; left > 0; --left)
    changes[std::to_string(random() % 16)] = random() % 3 == 0 ? "" : std::to_string(random());
  return changes;
}

KeyVersions numbered_keys(int count, const std::string& version) {
  KeyVersions keys;
  for (int i = 0; i < count; ++i) keys["n" + std::to_string(i)] = version;
  return keys;
}

MergedStore merged_by(std::uint64_t generation, const StoreImage& own, const StoreImage& other,
                      StoreSize room = store_size_limit) {
  return merge_store_images("shop", own, other, generation, room, "merged");
}

class StoreImages : public testing::Test {
 protected:
  StoreImage saved() { return StoreImage::read(*folder.open("shop", IfMissing::empty).value()).value(); }

  test_state::TempFolder temporary;
  StateDir state = StateDir::open(temporary.path() / "state").value();
  SystemClock clock;
  StoreFolder folder{state, clock};
};

TEST_F(StoreImages, a_follower_is_always_at_a_commit_of_the_writer) {
  const std::string large = '"' + std::string(100'000, 'x') + '"';
  std::map<std::string, int> seen;
  for (unsigned seed = 0; seed < 3; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    ImagedStore writer;
    std::map<std::string, KeyVersions> history;
    const auto write = [&] {
      const KeyVersions changes = random() % 20 == 0 ? KeyVersions() : drawn_changes(random);
      const StoreImage image = writer.write(2, changes, large).image();
      history[image.state.head] = versions_in(image);
    };
    write();
    ASSERT_TRUE(writer.image().save(folder, "shop"));
    for (int pass = 0; pass < 12; ++pass) {
      for (auto left = random() % 6; left > 0; --left) write();
      const StoreState base = saved().state;
      const StoreImage sent = StoreImage::read(writer.database, base.number).value();
      StorePages pages;
      while (!pages.add(json::parse(json::dump(sent.page(pages.image.rows.size()))).value()).value()) {
        write();
        ++seen["a commit between pages"];
      }
      ++seen[sent.is_whole ? "whole" : "changes"];
      EXPECT_EQ(compare_lineages(pages.image, saved()), LineageOrder::includes);
      ASSERT_TRUE(std::move(pages.image).save(folder, "shop", base.head));
      EXPECT_EQ(saved().state, sent.state);
      EXPECT_EQ(versions_in(saved()), history.at(sent.state.head));
    }
  }
  EXPECT_EQ(seen.size(), 3U);
}

TEST_F(StoreImages, forgotten_deletions_give_a_whole_image) {
  ImagedStore writer;
  ASSERT_TRUE(writer.write(2, numbered_keys(1100, "v")).image().save(folder, "shop"));
  writer.write(2, numbered_keys(1100, ""));
  EXPECT_FALSE(StoreImage::read(writer.database, 1)->is_whole);
  writer.database.set_time(WallTime() + 2 * StoreDatabase::time_marked);
  writer.write(2, {{"a", "v"}});
  ASSERT_TRUE(StoreImage::read(writer.database, 1).value().save(folder, "shop", "2.1"));
  EXPECT_EQ(versions_in(saved()), (KeyVersions{{"a", "v"}}));
}

TEST_F(StoreImages, changes_that_do_not_fit_the_copy_change_nothing) {
  ImagedStore writer;
  ASSERT_TRUE(writer.write(2, {{"a", "v"}}).image().save(folder, "shop"));
  writer.write(2, {{"b", "v"}}).write(2, {{"c", "v"}});
  EXPECT_FALSE(StoreImage::read(writer.database, 1).value().save(folder, "shop", "another head"));
  EXPECT_FALSE(StoreImage::read(writer.database, 2).value().save(folder, "shop", "2.1"));
  StoreImage truncated = writer.image();
  truncated.rows.pop_back();
  EXPECT_FALSE(std::move(truncated).save(folder, "shop"));
  EXPECT_EQ(versions_in(saved()), (KeyVersions{{"a", "v"}}));
}

TEST(StorePages, pages_that_are_malformed_repeated_or_of_another_commit_are_refused) {
  ImagedStore writer;
  const StoreImage first = writer.write(2, numbered_keys(4100, "v")).image();
  StorePages pages;
  EXPECT_EQ(pages.add(first.page(0)), false);
  EXPECT_FALSE(pages.add(first.page(0)));
  EXPECT_FALSE(pages.add(writer.write(2, {{"n1", "w"}}).image().page(4096)));
  const Value last = first.page(4096);
  for (const auto& [member, value] : last.as_object())
    EXPECT_FALSE(pages.add(Value(last).set(member, nullptr))) << member;
  EXPECT_FALSE(pages.add(Value(last).set("rows", json::parse(R"([["k", "v", "{", 1]])").value())));
  EXPECT_EQ(pages.add(last), true);
}

TEST(StoreMerging, the_result_is_the_standbys_commits_and_then_the_writers_and_each_loss_is_kept) {
  std::size_t losses = 0, clean = 0;
  for (unsigned seed = 0; seed < 100; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    std::uint64_t run = 2;
    const auto write_some = [&](ImagedStore& store) {
      KeyVersions all;
      for (auto left = random() % 5; left > 0; --left) {
        const KeyVersions changes = drawn_changes(random);
        store.write(run += random() % 2, changes);
        for (const auto& [key, version] : changes) all[key] = version;
      }
      return all;
    };
    ImagedStore standby;
    write_some(standby);
    ImagedStore writer(standby.image());
    const KeyVersions theirs = write_some(standby);
    ++run;
    const KeyVersions own = write_some(writer);
    EXPECT_EQ(compare_lineages(writer.image(), standby.image()) == LineageOrder::includes, theirs.empty());

    const MergedStore merged = merged_by(run, writer.image(), standby.image());
    EXPECT_EQ(compare_lineages(merged.image, standby.image()), LineageOrder::includes);
    const MergedStore again = merged_by(run, merged.image, standby.image());
    EXPECT_EQ(versions_in(again.image), versions_in(merged.image));
    EXPECT_TRUE(again.superseded.empty());
    if (!own.empty()) standby.write(run, own);
    EXPECT_EQ(versions_in(merged.image), versions_in(standby.image()));
    Object lost;
    for (const auto& [key, version] : theirs)
      if (own.contains(key) && own.at(key) != version)
        lost.push_back({"store shop key " + key, version.empty() ? Value() : Value::array({version, 1})});
    EXPECT_EQ(json::dump(merged.superseded), json::dump(lost));
    ++(lost.empty() ? clean : losses);
  }
  EXPECT_GT(std::min(losses, clean), 10U);
}

TEST(StoreMerging, any_number_of_changes_returns_unless_the_writer_has_emptied_the_store_or_lacks_room) {
  ImagedStore standby;
  const StoreImage backup = standby.write(2, {{"gone", "v"}}).image();
  const StoreImage newer = standby.write(2, {{"gone", ""}}).write(3, numbered_keys(1500, "w")).image();
  EXPECT_EQ(versions_in(merged_by(4, backup, newer).image), versions_in(newer));
  EXPECT_TRUE(merged_by(4, backup, newer).superseded.empty());
  const MergedStore full = merged_by(4, backup, newer, {1499, store_size_limit.bytes});
  EXPECT_EQ(versions_in(full.image), versions_in(backup));
  EXPECT_EQ(full.superseded.size(), 1501U);
  const MergedStore emptied = merged_by(4, ImagedStore(backup).write(4, {}).image(), newer);
  EXPECT_EQ(emptied.image.state.size.keys, 0U);
  EXPECT_EQ(emptied.superseded.size(), 1500U);
}

TEST(StoreMerging, a_document_and_its_conversion_have_one_lineage) {
  StoreReplica document(R"({"format":1,"entries":{"a":["v",1],"b":["v",1]}})");
  ImagedStore converted;
  ASSERT_TRUE(inherit_store_lineage(converted.write(2, {{"a", "v"}, {"b", "v"}}).database, document));
  const StoreImage newer = converted.write(3, {{"a", ""}, {"c", "w"}}).image();
  EXPECT_EQ(compare_lineages(newer, image_of_document("shop", document).value()), LineageOrder::includes);
  document.mark_as_restored();
  const MergedStore merged = merged_by(4, image_of_document("shop", document).value(), newer);
  EXPECT_EQ(versions_in(merged.image), versions_in(newer));
  EXPECT_TRUE(merged.superseded.empty());

  StoreReplica older(R"({"format":1,"entries":{"b":["old",1]}})");
  EXPECT_EQ(merged_by(4, image_of_document("shop", older).value(), newer).superseded.size(), 2U);
  older.mark_as_restored();
  const MergedStore presumed = merged_by(4, image_of_document("shop", older).value(), newer);
  EXPECT_EQ(versions_in(presumed.image), versions_in(newer));
  EXPECT_EQ(json::dump(presumed.superseded), R"({"store shop key b":["old",1]})");
}

TEST_F(StoreImages, many_superseded_values_are_kept_in_files_that_can_be_read) {
  Object lost;
  for (int i = 0; i < 70; ++i) lost.push_back({std::to_string(i), std::string(250'000, 'x')});
  ASSERT_TRUE(keep_superseded_rows(state, "shop", lost));
  const auto files = state.names_in(superseded_folder).value();
  std::size_t kept = 0;
  for (const std::string& file : files)
    kept += json::parse(state.read(file).value().reveal()).value()["entries"].size();
  EXPECT_EQ(kept, lost.size());
}

}  // namespace
}  // namespace p2p

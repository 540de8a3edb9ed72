#include "fleet/table_document.hpp"

#include <gtest/gtest.h>

#include "fleet/table_replica.hpp"
#include "model/documents/fields.hpp"

namespace p2p {
namespace {

struct Memo {
  std::string name{};
  UnknownMembers unknown{};
  static const DocumentType document;
};
constexpr std::array memo_fields{field<&Memo::name>("name").required()};
constinit const DocumentType Memo::document = document_type<Memo>(memo_fields);

struct MemoTable {
  std::uint64_t version = 0;
  RowList<Memo> memos{};
  UnknownMembers unknown{};
  std::vector<std::string> written{};
  static std::vector<TableRows> rows() { return {{"memos", "memo", &name_member}}; }
  static const DocumentType document;
};
constexpr std::array memo_table_fields{field<&MemoTable::version>("version").required(),
                                       field<&MemoTable::memos>("memos").required()};
constinit const DocumentType MemoTable::document = document_type<MemoTable>(memo_table_fields);

using Memos = TableReplica<MemoTable>;

/// The first version that the writer `run` makes.
Memos memos_written_by(std::uint64_t run, std::string_view text) {
  Memos copy{parse_table<MemoTable>(text).value()};
  copy.record({.run = run, .version = 1}, {});
  return copy;
}

constexpr std::string_view later_memos =
    R"({"version":1,"new":1,"memos":[{"name":"a","tint":2},{"name":"b","min_level":999},{"name":5},7,)"
    R"({"name":"a","min_level":999}]})";

TEST(TableDocument, a_table_of_a_later_release_is_written_back_unchanged_with_one_lineage) {
  const std::string text = memos_written_by(1, later_memos).text();
  const Memos read = Memos::parse(text).value();
  EXPECT_EQ(read.text(), text);
  EXPECT_EQ(serialise_table(read.table), later_memos);
  EXPECT_EQ(read.table.memos.size(), 1U);
}

TEST(TableDocument, each_skipped_row_can_be_removed_by_the_name_in_its_report) {
  MemoTable table = parse_table<MemoTable>(later_memos).value();
  EXPECT_TRUE(skipped_entries(table).at(0).text().starts_with("memo b: this release cannot read it"));
  for (const SkippedEntry& entry : skipped_entries(table)) EXPECT_TRUE(remove_skipped(table, entry.title()));
  EXPECT_EQ(serialise_table(table), R"({"version":1,"new":1,"memos":[{"name":"a","tint":2}]})");
}

TEST(TableDocument, a_merge_keeps_skipped_rows_and_unknown_members_of_the_other_copy) {
  Memos own = memos_written_by(2, R"({"version":1,"memos":[{"name":"c"}]})");
  EXPECT_TRUE(own.merge(memos_written_by(1, later_memos), 0, [](const Memos&) { return true; }).empty());
  ASSERT_EQ(own.table.memos.size(), 2U);
  EXPECT_EQ(own.table.memos[0].unknown.size(), 1U);
  EXPECT_EQ(own.table.memos.skipped.size(), 4U);
  EXPECT_EQ(own.table.unknown.size(), 1U);
}

TEST(TableDocument, only_a_row_that_a_user_has_set_replaces_a_skipped_one) {
  const Memos before = memos_written_by(1, later_memos);
  Memos next = before;
  next.table.memos.push_back({"c"});
  EXPECT_TRUE(next.settle_skipped(before));
  next.table.memos.push_back({"b"});
  EXPECT_EQ(next.settle_skipped(before).error().code(), Errc::conflict);
  next.table.written = {"memo b"};
  EXPECT_TRUE(next.settle_skipped(before));
  EXPECT_EQ(next.table.memos.skipped.size(), 3U);
}

}  // namespace
}  // namespace p2p

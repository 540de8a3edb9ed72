#include "cli/commands/calls/broadcast_results.hpp"

#include <gtest/gtest.h>

#include "base/json/json.hpp"

namespace p2p {
namespace {

Value read(std::string_view text) { return *json::parse(text); }

BroadcastResults begun(std::initializer_list<const char*> nodes) {
  Value names = Value::array();
  for (const char* node : nodes) names.push_back(node);
  BroadcastResults board;
  (void)board.apply(
      Value{{"start", {{"broadcast_id", "bc-1"}, {"total_count", names.size()}, {"nodes", names}}}});
  return board;
}

const char* const ok_row =
    R"({"node_id":"web-1","success":true,"outcome":"ok","result":{"up":true},"duration_ms":12})";
const char* const late_row = R"({"node_id":"db-1","success":false,"outcome":"timeout","duration_ms":30000,
  "error":{"code":-32005,"message":"no answer in 30 s","data":{"code":"timeout"}}})";

TEST(BroadcastResults, has_a_row_for_each_node_from_the_start_and_none_moves) {
  BroadcastResults board = begun({"web-1", "db-1"});
  EXPECT_EQ(board.text({}, 100), "web-1  waiting\ndb-1   waiting\n0 of 2 ok, 2 waiting\n");
  EXPECT_EQ(board.apply(read(late_row)), 1U);
  EXPECT_EQ(board.apply(read(R"({"waiting":{"done":1,"total_count":2,"nodes":["web-1"]}})")), std::nullopt);
  EXPECT_EQ(board.apply(read(ok_row)), 0U);
  EXPECT_EQ(board.text({}, 100),
            "web-1  ok                12 ms  {\"up\":true}\n"
            "db-1   timeout          30.0 s  no answer in 30 s\n"
            "1 of 2 ok, 1 timeout\n");
  EXPECT_EQ(board.hint(), "p2p_admin nodes db-1");
}

TEST(BroadcastResults, with_many_nodes_it_shows_a_bar_and_the_failures) {
  Value nodes = Value::array();
  for (int i = 0; i < 40; ++i) nodes.push_back("n" + std::to_string(i));
  BroadcastResults board;
  (void)board.apply(Value{{"start", {{"nodes", nodes}}}});
  for (int i = 0; i < 20; ++i)
    (void)board.apply(Value{{"node_id", "n" + std::to_string(i)}, {"outcome", i < 2 ? "dead" : "ok"}});
  EXPECT_EQ(
      board.text({}, 100),
      "[###############...............] 20 of 40\nn0   dead\nn1   dead\n18 of 40 ok, 2 dead, 20 waiting\n");
  EXPECT_EQ(board.text({}, 4),
            "[###############...............] 20 of 40\n"
            "n0   dead\n"
            "and 1 more that is not ok\n"
            "18 of 40 ok, 2 dead, 20 waiting\n");
}

TEST(BroadcastResults, at_the_end_nodes_with_the_same_result_are_shown_together) {
  Value nodes = Value::array();
  for (int i = 0; i < 40; ++i) nodes.push_back("machine-" + std::to_string(i));
  BroadcastResults board;
  (void)board.apply(Value{{"start", {{"nodes", nodes}}}});
  for (int i = 0; i < 40; ++i)
    (void)board.apply(i == 7 ? Value{{"node_id", "machine-7"}, {"outcome", "dead"}}
                             : Value{{"node_id", "machine-" + std::to_string(i)},
                                     {"outcome", "ok"},
                                     {"result", i == 9 ? "6.2" : "6.1"}});
  EXPECT_EQ(board.final_text({}, 100),
            "machine-7   dead\n"
            "38 nodes    ok                       \"6.1\"\n"
            "  machine-0, machine-1, machine-2 and 35 more\n"
            "machine-9   ok                       \"6.2\"\n"
            "39 of 40 ok, 1 dead\n");
  EXPECT_EQ(board.final_text({}, 5),
            "machine-7   dead\n"
            "machine-9   ok                       \"6.2\"\n"
            "and 38 more that are ok; use -o wide or a pipe to see all results\n"
            "39 of 40 ok, 1 dead\n");
}

TEST(BroadcastResults, at_the_end_a_wide_list_and_that_of_a_dry_run_name_all_nodes) {
  Value nodes = Value::array();
  for (int i = 0; i < 40; ++i) nodes.push_back("machine-" + std::to_string(i));
  BroadcastResults board;
  (void)board.apply(Value{{"start", {{"nodes", nodes}}}});
  for (const Value& node : nodes.as_array())
    (void)board.apply(Value{{"node_id", node}, {"outcome", "planned"}});
  (void)board.apply(Value{{"summary", {{"dry_run", true}}}});
  const std::string text = board.final_text({}, 20);
  EXPECT_TRUE(text.starts_with("40 nodes    planned\n  machine-0, machine-1, ")) << text;
  EXPECT_NE(text.find(", machine-39\n"), text.npos) << text;
  EXPECT_NE(board.final_text({.wide = true}, 20).find("\nmachine-39  planned\n"), text.npos);
}

TEST(BroadcastResults, truncates_texts_of_nodes_and_escapes_control_characters) {
  BroadcastResults board = begun({"a"});
  const std::string text = "\x1b[2J" + std::string(200, 'x');
  (void)board.apply(Value{{"node_id", "a"}, {"outcome", "method_failed"}, {"error", {{"message", text}}}});
  const std::string row = board.row_text(0, {});
  EXPECT_EQ(row.find('\x1b'), std::string::npos);
  EXPECT_LE(text_width(row), 110U);
  EXPECT_TRUE(row.ends_with("...")) << row;
}

TEST(BroadcastResults, fill_the_terminal_and_are_whole_in_a_pipe) {
  BroadcastResults board = begun({"a"});
  const std::string text(2000, 'x');
  (void)board.apply(Value{{"node_id", "a"}, {"outcome", "ok"}, {"result", text}});
  EXPECT_EQ(text_width(board.row_text(0, {.columns = 200})), 199U);
  EXPECT_TRUE(board.row_text(0, {.columns = uncut_columns}).ends_with('"' + text + '"'));
}

TEST(BroadcastResults, returns_the_document_of_the_api) {
  const char* const document =
      R"({"broadcast_id":"bc-1","results":[{"node_id":"b","outcome":"ok"},{"node_id":"a","outcome":"ok"}],)"
      R"("success_count":2,"total_count":2,"outcomes":{"ok":2}})";
  BroadcastResults board;
  board.apply_document(read(document));
  EXPECT_EQ(json::dump(board.document()), document);
  EXPECT_EQ(board.count_text(), "2 of 2 ok");
}

TEST(BroadcastResults, nodes_without_a_row_at_the_end_are_counted) {
  BroadcastResults board = begun({"web-1", "db-1"});
  (void)board.apply(read(ok_row));
  EXPECT_EQ(board.mark_unfinished("cancelled", Error(Errc::cancelled, "interrupted")),
            std::vector<std::size_t>{1});
  EXPECT_EQ(board.count_text(), "1 of 2 ok, 1 cancelled");
  const Value document = board.document();
  EXPECT_EQ(document["results"].size(), 2U);
  EXPECT_EQ(document["results"][1]["error"]["code"], Value(-32010));
  EXPECT_EQ(document["success_count"], Value(1));
}

TEST(BroadcastResults, says_when_no_node_was_chosen_or_called) {
  EXPECT_EQ(begun({}).count_text(), "no node matches");
  BroadcastResults board;
  board.apply_document(read(R"({"broadcast_id":null,"dry_run":true,"total_count":2,"results":[
    {"node_id":"a","outcome":"planned","success":null},{"node_id":"b","outcome":"dead","success":null}]})"));
  EXPECT_EQ(board.text({}, 100), "a  planned\nb  dead\ndry run, nothing was called: 1 planned, 1 dead\n");
}

}  // namespace
}  // namespace p2p

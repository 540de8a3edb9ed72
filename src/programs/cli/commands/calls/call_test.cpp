#include "cli/commands/calls/call.hpp"

#include "cli/golden_test.hpp"

namespace p2p {
namespace {

const Value items = Value::array({"a", Value{{"b", 1}}, 2});

TEST(ResultPrinter, items_give_the_same_text_as_the_whole_array) {
  for (const OutputFormat output : {OutputFormat::table, OutputFormat::ndjson, OutputFormat::name})
    for (const bool on_terminal : {false, true}) {
      test::KeptTerminal whole({.out_is_terminal = on_terminal}), parts({.out_is_terminal = on_terminal});
      ResultPrinter(whole, output).print(items);
      ResultPrinter printer(parts, output);
      ASSERT_TRUE(printer.prints_items());
      for (const Value& item : items.as_array()) printer.add_item(item);
      printer.end_items(true);
      EXPECT_EQ(parts.out_text, whole.out_text);
    }
}

TEST(ResultPrinter, an_item_is_shown_before_the_next_one_arrives) {
  test::KeptTerminal terminal;
  ResultPrinter printer(terminal, OutputFormat::table);
  printer.add_item("a");
  EXPECT_EQ(terminal.out_text, R"(["a")");
  printer.end_items(false);
  EXPECT_EQ(terminal.out_text, "[\"a\"]\n") << "what came before an error is still JSON";
}

TEST(ResultPrinter, an_empty_stream_is_an_empty_array) {
  test::KeptTerminal whole, failed;
  ResultPrinter(whole, OutputFormat::table).end_items(true);
  EXPECT_EQ(whole.out_text, "[]\n");
  ResultPrinter(failed, OutputFormat::table).end_items(false);
  EXPECT_EQ(failed.out_text, "");
}

}  // namespace
}  // namespace p2p

#include "service_layer/mcp/result_size.hpp"

#include <gtest/gtest.h>

#include "base/json/json.hpp"
#include "base/text/utf8.hpp"
#include "service_layer/mcp/kept_results.hpp"
#include "service_layer/mcp/output_page.hpp"
#include "testing/manual_executor.hpp"

namespace p2p::mcp {
namespace {

std::string long_awkward_text() {
  std::string text;
  for (int i = 0; i < 9000; ++i) text += "\x01\"\\я€😀" + std::to_string(i);
  return text;
}

Value output_response(Array rows) { return Value{{"output", std::move(rows)}, {"next", 99}}; }

TEST(McpResultSize, any_shape_of_result_fits_and_names_what_was_cut) {
  const std::string text = long_awkward_text();
  Value wide = Value::object(), deep = text;
  for (int i = 0; i < 3000; ++i) wide.set("a-machine-" + std::to_string(i), 1.0 / 3);
  for (int i = 0; i < 10; ++i) deep = Value{{"in", Value::array({deep, 1})}};
  const Value output = Value::array({std::string(max_page_bytes - 4, 'x')});
  for (const Value& large :
       {Value(text), wide, deep, Value{{text, 1}}, Value(Array(9000, Value{{"id", "a"}}))}) {
    const Value whole{{"summary", "Done."}, {"nodes", large}, {"output", output}, {"job_id", "j"}};
    const std::string shortened = shortened_object(json::dump(whole), "r1");
    EXPECT_LE(shortened.size(), max_result_bytes);
    const Value result = json::parse(shortened).value();
    EXPECT_EQ(result["truncated"], (Value{{"id", "r1"}, {"members", Value::array({"nodes"})}}));
    EXPECT_TRUE(result["summary"].as_string().starts_with("Done. This result is truncated."));
    EXPECT_EQ(result["job_id"], Value("j"));
    EXPECT_EQ(result["output"], output);
  }
  EXPECT_LE(shortened_object(json::dump(Value{{"summary", text}, {"output", text}}), "r1").size(),
            max_result_bytes);
  EXPECT_LE(json::dump(shortened_text(std::string(max_result_bytes, '\xff'), "r1")).size(), max_result_bytes);
}

TEST(McpResultSize, a_long_line_is_split_between_characters_without_loss) {
  const std::string line = long_awkward_text();
  const Value response = output_response(Array(1, Value{{"position", 7}, {"text", line}}));
  std::string joined;
  for (Value cursor; cursor != Value(99) && joined.size() <= line.size();) {
    OutputPage page(cursor);
    EXPECT_LT(page.after().as_int(), 7);
    const bool is_last = page.add(response);
    EXPECT_LE(json::dump(page.rows()).size(), max_page_bytes);
    const Value& row = page.rows().at(0);
    EXPECT_EQ(row["continues"].is_null(), is_last);
    EXPECT_TRUE(is_utf8(row["text"].as_string()));
    joined += row["text"].as_string();
    cursor = page.next();
  }
  EXPECT_EQ(joined, line);
}

TEST(McpResultSize, the_notice_that_replaces_a_split_line_is_returned_whole) {
  const Array gap(1, Value{{"position", 7}, {"text", "output is missing"}, {"dropped", 1}});
  OutputPage page("7:3");
  EXPECT_TRUE(page.add(output_response(gap)));
  EXPECT_EQ(page.rows(), gap);
}

TEST(McpResultSize, a_result_is_kept_for_its_caller_until_time_or_space_runs_out) {
  ManualClock clock;
  ManualExecutor loop(clock);
  KeptResults kept(loop);
  Caller caller, other;
  other.subject = "other";
  const Value first{{"id", kept.keep(caller, "я")}}, second{{"id", kept.keep(caller, "ab")}};
  EXPECT_EQ(kept.read(caller, first).value()["text"], Value("я"));
  EXPECT_FALSE(kept.read(other, first));
  for (const int offset : {-1, 1, 3}) EXPECT_FALSE(kept.read(caller, Value(first).set("offset", offset)));
  (void)kept.keep(caller, std::string(KeptResults::max_bytes - 2, 'x'));
  EXPECT_FALSE(kept.read(caller, second));
  EXPECT_TRUE(kept.read(caller, first));
  loop.advance(KeptResults::lifetime);
  EXPECT_FALSE(kept.read(caller, first));
}

}  // namespace
}  // namespace p2p::mcp

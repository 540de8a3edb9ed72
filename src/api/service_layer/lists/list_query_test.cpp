#include "service_layer/lists/list_query.hpp"

#include <gtest/gtest.h>
#include <p2p/convert.hpp>

#include "base/json/json.hpp"
#include "service_layer/lists/node_filter.hpp"

namespace p2p {
namespace {

constexpr std::string_view known[] = {"limit", "cursor", "sort", "fields",  "q",
                                      "node",  "role",   "tag",  "service", "status"};
constexpr std::string_view thing_columns[] = {"name", "size", "note"};
constexpr std::string_view texts[] = {"name", "note"};
constexpr std::string_view fleeting[] = {"note"};
constexpr ListShape shape{"things", "name", thing_columns, texts, 2, fleeting};

Query query_of(std::string_view text) {
  Result<Query> query = Query::parse(text, known);
  EXPECT_TRUE(query) << text;
  return query ? *std::move(query) : Query{};
}

Value rows() {
  return Value::array({Value{{"name", "a"}, {"size", 3}, {"note", "First"}},
                       Value{{"name", "b"}, {"size", 1}}, Value{{"name", "c"}, {"size", 3}, {"note", "last"}},
                       Value{{"name", "d"}, {"size", 2}}});
}

Result<Value> page(std::string_view text, Value of = rows()) {
  const Result<ListQuery> list = ListQuery::read(query_of(text), shape);
  if (!list) return fail(list.error());
  return list->page(std::move(of));
}

std::string names(const Value& result) {
  std::string all;
  for (const Value& row : result["things"].as_array()) all += row["name"].as_string();
  return all;
}

std::string refused_list(std::string_view text) {
  const Result<Value> result = page(text);
  EXPECT_FALSE(result) << text << " was taken";
  if (result) return "";
  EXPECT_EQ(result.error().code(), Errc::invalid_request);
  return result.error().message() + '|' + result.error().detail()["hint"].get<std::string>();
}

TEST(ListQuery, returns_pages_until_the_end) {
  const Value first = page("").value();
  EXPECT_EQ(names(first), "ab");
  EXPECT_EQ(first["total"], 4);
  const std::string cursor = first["next_cursor"].as_string();
  const Value second = page("cursor=" + cursor).value();
  EXPECT_EQ(names(second), "cd");
  EXPECT_TRUE(second["next_cursor"].is_null());
  EXPECT_EQ(names(page("limit=1&cursor=" + cursor).value()), "c") << "the size of a page may change";
  EXPECT_EQ(names(page("limit=1000").value()), "abcd");
}

TEST(ListQuery, a_page_continues_after_its_cursor_despite_inserted_rows) {
  const std::string cursor = page("").value()["next_cursor"].as_string();
  Value more = rows();
  more.make_array().insert(more.make_array().begin(), Value{{"name", "0"}});
  EXPECT_EQ(names(page("cursor=" + cursor, more).value()), "cd");
}

TEST(ListQuery, an_invalid_cursor_is_refused_with_a_hint_to_start_again) {
  const std::string cursor = page("").value()["next_cursor"].as_string();
  const std::string hint = "|omit cursor to start from the first page";
  EXPECT_EQ(refused_list("sort=size&cursor=" + cursor),
            "cursor: belongs to another query; keep filters and sort unchanged between pages" + hint);
  EXPECT_EQ(refused_list("cursor=!!"), "cursor: not valid for this list" + hint);
  EXPECT_EQ(refused_list("cursor=YQ"), "cursor: not valid for this list" + hint);
  EXPECT_EQ(refused_list("cursor="), "cursor: not valid for this list" + hint);
  EXPECT_EQ(refused_list("cursor=" + std::string(9000, 'Y')), "cursor: not valid for this list" + hint);
  Value fewer = rows();
  std::erase_if(fewer.make_array(), [](const Value& row) { return row["name"] == "b"; });
  EXPECT_EQ(page("cursor=" + cursor, fewer).error().message(),
            "cursor: expired, because the last row of the previous page no longer exists");
}

TEST(ListQuery, builds_only_the_rows_of_the_page_unless_it_searches_or_sorts) {
  std::size_t built = 0;
  const auto lazy = [&](std::string_view text) {
    const ListQuery::Keys keys{"a", "b", "c", "d"};
    return ListQuery::read(query_of(text), shape)->page(keys, [&](const ListQuery::Keys* chosen) {
      Value some = rows();
      if (chosen != nullptr)
        std::erase_if(some.make_array(),
                      [&](const Value& row) { return !chosen->contains(row["name"].as_string()); });
      built = some.size();
      return some;
    });
  };
  std::string cursor;
  for (const std::size_t expected : {2U, 2U}) {
    const std::string text = cursor.empty() ? "" : "cursor=" + cursor;
    const Value one = lazy(text).value();
    EXPECT_EQ(one, page(text).value());
    EXPECT_EQ(built, expected);
    if (one["next_cursor"].is_string()) cursor = one["next_cursor"].as_string();
  }
  for (const char* text : {"sort=size", "q=first", "limit=1000", "fields=size"})
    EXPECT_EQ(lazy(text).value(), page(text).value()) << text;
}

TEST(ListQuery, sorts_by_several_columns_in_both_directions) {
  EXPECT_EQ(names(page("limit=9&sort=size").value()), "bdac") << "equal ones stay in their order";
  EXPECT_EQ(names(page("limit=9&sort=-size,-name").value()), "cadb");
  EXPECT_EQ(names(page("limit=9&sort=note").value()), "bdac") << "what has no value comes first";
  const Value first = page("sort=-name").value();
  EXPECT_EQ(names(first), "dc");
  EXPECT_EQ(names(page("sort=-name&cursor=" + first["next_cursor"].as_string()).value()), "ba");
}

TEST(ListQuery, selects_columns_and_names_an_unknown_one) {
  EXPECT_EQ(json::dump(page("limit=1&fields=size,name").value()["things"]), R"([{"size":3,"name":"a"}])");
  EXPECT_EQ(refused_list("fields=nam"), "fields: things have no column nam|did you mean name?");
  EXPECT_EQ(refused_list("sort=-siz"), "sort: things have no column siz|did you mean size?");
}

TEST(ListQuery, search_ignores_case) {
  const Value found = page("q=fIRST").value();
  EXPECT_EQ(names(found), "a");
  EXPECT_EQ(found["total"], 1);
  EXPECT_EQ(names(page("q=nowhere").value()), "");
}

TEST(ListQuery, the_page_size_is_limited) {
  for (const char* text : {"limit=0", "limit=1001", "limit=x", "limit=-1", "limit="})
    EXPECT_TRUE(refused_list(text).starts_with("limit: expected a number from 1 to 1000")) << text;
}

TEST(ListQuery, the_etag_ignores_volatile_columns) {
  const Value result = page("").value();
  const std::string etag = list_etag(result, shape);
  EXPECT_TRUE(etag.starts_with("W/\"")) << etag;
  Value other = rows();
  other.make_array()[0].set("note", "Changed");
  EXPECT_EQ(list_etag(page("", other).value(), shape), etag) << "a fleeting column";
  other.make_array()[0].set("size", 4);
  EXPECT_NE(list_etag(page("", other).value(), shape), etag);
  EXPECT_TRUE(etag_matches(etag, etag));
  EXPECT_TRUE(etag_matches("\"x\", " + etag.substr(2), etag)) << "one of several, and the comparison is weak";
  EXPECT_TRUE(etag_matches("*", etag));
  EXPECT_FALSE(etag_matches("", etag));
  EXPECT_FALSE(etag_matches("W/\"0000000000000000\"", etag));
}

TEST(NodeFilter, every_criterion_must_match_and_one_value_of_each_is_enough) {
  const NodeRow node{.id = "web-1",
                     .role = "worker",
                     .status = "alive",
                     .state = "draining",
                     .tags = {{"zone", "a1"}, {"canary", ""}},
                     .services = {"system", "shop"}};
  const auto fits = [&](std::string_view text) {
    const Query query = query_of(text);
    const Result<NodeFilter> filter = NodeFilter::read(query, query.all("status"));
    EXPECT_TRUE(filter) << text;
    return filter && filter->matches(node);
  };
  EXPECT_TRUE(fits(""));
  EXPECT_TRUE(fits("node=web-*"));
  EXPECT_TRUE(fits("node=db-*&node=web-?"));
  EXPECT_TRUE(fits("node=db-1,web-1"));
  EXPECT_TRUE(fits("node=web-%5B1,2%5D,db-1"));
  EXPECT_FALSE(fits("node=web-*,!web-1"));
  EXPECT_FALSE(Query::parse("node=,", known));
  EXPECT_FALSE(Query::parse("node=", known));
  EXPECT_FALSE(fits("node=db-*"));
  EXPECT_FALSE(fits("node=web-*&role=coordinator"));
  EXPECT_TRUE(fits("role=coordinator&role=worker"));
  EXPECT_TRUE(fits("tag=zone%3Da*&tag=canary"));
  EXPECT_FALSE(fits("tag=zone%3Da*&tag=blue")) << "repeated tags must all hold";
  EXPECT_FALSE(fits("tag=zone%3Db"));
  EXPECT_TRUE(fits("service=sh*"));
  EXPECT_FALSE(fits("service=mail"));
  EXPECT_TRUE(fits("status=alive"));
  EXPECT_TRUE(fits("status=draining"));
  EXPECT_FALSE(fits("status=dead"));
}

TEST(NodeFilter, an_unknown_role_or_status_is_refused) {
  for (const char* text : {"role=boss", "status=alife"}) {
    const Query query = query_of(text);
    EXPECT_FALSE(NodeFilter::read(query, query.all("status"))) << text;
  }
}

}  // namespace
}  // namespace p2p

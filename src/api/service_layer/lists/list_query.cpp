#include "service_layer/lists/list_query.hpp"

#include <algorithm>

#include <p2p/detail/nearest.hpp>

#include "base/json/json.hpp"
#include "base/secrets/digest.hpp"
#include "base/text/lower_case.hpp"
#include "base/text/text_search.hpp"

namespace p2p {
namespace {

constexpr std::string_view paging_parameters[] = {"limit", "cursor", "fields"};
constexpr std::size_t digest_size = 8;
constexpr std::size_t max_cursor = 8 * 1024;  // as long as a line of a request's head

Result<void> check_column(const char* parameter, std::string_view column, const ListShape& shape) {
  if (std::ranges::find(shape.columns, column) != shape.columns.end()) return {};
  Error error(Errc::invalid_request, std::string(parameter) + ": " + std::string(shape.name) +
                                         " have no column " + std::string(column.substr(0, 64)));
  if (const std::string close = nearest(column, shape.columns); !close.empty())
    error.with("hint", "did you mean " + close + "?");
  return fail(std::move(error));
}

bool value_contains_text(const Value& value, std::string_view lowercase_text) {
  if (value.is_string()) return contains_text(value.as_string(), lowercase_text);
  if (value.is_array())
    return std::ranges::any_of(value.as_array(),
                               [&](const Value& item) { return value_contains_text(item, lowercase_text); });
  return false;
}

Error expired_cursor() {
  return bad_cursor("expired, because the last row of the previous page no longer exists");
}

}  // namespace

bool contains_text(std::string_view text, std::string_view lowercase_text) {
  return contains_ignoring_case(text, lowercase_text);
}

Error bad_cursor(std::string_view why) {
  return {Errc::invalid_request, "cursor: " + std::string(why),
          Value{{"hint", "omit cursor to start from the first page"}}};
}

std::string digest_of_query(const Query& query, std::string_view list) {
  const Digest digest = sha256(std::string(list) + '?' + query.canonical_text(paging_parameters));
  return std::string(as_text(digest).substr(0, digest_size));
}

std::string make_cursor(std::string_view query_digest, std::string_view position) {
  return base64url(std::string(query_digest).append(position));
}

Result<std::string> read_cursor(std::string_view query_digest, std::string_view cursor) {
  const auto text = cursor.size() > max_cursor ? std::nullopt : from_base64url(cursor);
  if (!text || text->size() <= digest_size) return fail(bad_cursor("not valid for this list"));
  if (text->substr(0, digest_size) != query_digest)
    return fail(bad_cursor("belongs to another query; keep filters and sort unchanged between pages"));
  return text->substr(digest_size);
}

Result<std::vector<std::string>> read_fields(const Query& query, const ListShape& shape) {
  std::vector<std::string> fields;
  for (const std::string_view column : split_at_commas(query.get("fields"))) {
    if (auto known = check_column("fields", column, shape); !known) return fail(known.error());
    fields.emplace_back(column);
  }
  return fields;
}

Result<RowOrder> read_order(const Query& query, const ListShape& shape) {
  RowOrder order(query.get("sort"));
  for (const RowOrder::Column& column : order.columns())
    if (auto known = check_column("sort", column.name, shape); !known) return fail(known.error());
  if (query.has("sort") && order.columns().empty())
    return fail(Errc::invalid_request, "sort: expected column names, separated by commas");
  return order;
}

Result<ListQuery> ListQuery::read(const Query& query, const ListShape& shape) {
  ListQuery list;
  list.shape_ = &shape;
  const Result<std::size_t> limit = query.count("limit", shape.default_limit, max_limit);
  if (!limit) return fail(limit.error());
  list.limit_ = *limit;
  list.search_text_ = lower_case(query.get("q"));
  Result<RowOrder> order = read_order(query, shape);
  if (!order) return fail(order.error());
  list.order_ = *std::move(order);
  Result<std::vector<std::string>> fields = read_fields(query, shape);
  if (!fields) return fail(fields.error());
  list.fields_ = *std::move(fields);
  list.query_digest_ = digest_of_query(query, shape.name);
  if (!query.has("cursor")) return list;
  Result<std::string> after = read_cursor(list.query_digest_, query.get("cursor"));
  if (!after) return fail(after.error());
  list.after_ = *std::move(after);
  return list;
}

bool ListQuery::matches_text(const Value& row) const {
  return search_text_.empty() || std::ranges::any_of(shape_->searched_columns, [&](std::string_view column) {
           return value_contains_text(row[column], search_text_);
         });
}

Result<std::size_t> ListQuery::first_row(const Array& rows) const {
  if (after_.empty()) return 0;
  const auto last =
      std::ranges::find_if(rows, [&](const Value& row) { return row[shape_->key].as_string() == after_; });
  if (last == rows.end()) return fail(expired_cursor());
  return static_cast<std::size_t>(last - rows.begin()) + 1;
}

Value ListQuery::projected(Value row) const {
  if (fields_.empty()) return row;
  Value chosen = Value::object();
  for (const std::string& field : fields_)
    if (const Value* value = row.find(field)) chosen.set(field, *value);
  return chosen;
}

void ListQuery::select_and_sort(Array& rows) const {
  std::erase_if(rows, [&](const Value& row) { return !matches_text(row); });
  if (!order_.columns().empty()) order_.sort(rows);
}

std::vector<std::string> ListQuery::keys_in_order(Value rows) const {
  select_and_sort(rows.make_array());
  std::vector<std::string> keys;
  for (const Value& row : rows.as_array()) keys.push_back(row[shape_->key].as_string());
  return keys;
}

Result<Value> ListQuery::page_of_keys(std::span<const std::string> keys,
                                      const std::function<Value(const std::string& key)>& build) const {
  auto next = keys.begin();
  if (!is_first_page()) {
    next = std::ranges::find(keys, after_);
    if (next == keys.end()) return fail(expired_cursor());
    ++next;
  }
  Array rows;
  for (; next != keys.end() && rows.size() < limit_; ++next)
    if (Value row = build(*next); !row.is_null()) rows.push_back(projected(std::move(row)));
  Value cursor;
  if (next != keys.end() && !rows.empty()) cursor = make_cursor(query_digest_, *std::prev(next));
  return document(std::move(rows), keys.size(), std::move(cursor));
}

Result<Value> ListQuery::page(Value result) const {
  Array& rows = result.make_array();
  select_and_sort(rows);
  const Result<std::size_t> begin = first_row(rows);
  if (!begin) return fail(begin.error());
  const std::size_t end = std::min(rows.size(), *begin + limit_);
  Value next;
  if (end < rows.size()) next = make_cursor(query_digest_, rows[end - 1][shape_->key].as_string());
  Value chosen = Value::array();
  for (std::size_t i = *begin; i < end; ++i) chosen.push_back(projected(std::move(rows[i])));
  return document(std::move(chosen), rows.size(), std::move(next));
}

Value ListQuery::document(Value rows, std::size_t total, Value next_cursor) const {
  Value document = Value::object();
  document.set(shape_->name, std::move(rows));
  document.set("total", total);
  document.set("next_cursor", std::move(next_cursor));
  return document;
}

Result<Value> ListQuery::page(const Keys& keys, const std::function<Value(const Keys* chosen)>& build) const {
  if (searches_or_sorts()) return page(build(nullptr));
  auto next = keys.begin();
  if (!after_.empty()) {
    next = keys.find(after_);
    if (next == keys.end()) return fail(expired_cursor());
    ++next;
  }
  Keys chosen;
  for (; next != keys.end() && chosen.size() < limit_; ++next) chosen.insert(chosen.end(), *next);
  Value rows = build(&chosen), cursor;
  for (Value& row : rows.make_array()) row = projected(std::move(row));
  if (next != keys.end() && !chosen.empty()) cursor = make_cursor(query_digest_, *chosen.rbegin());
  return document(std::move(rows), keys.size(), std::move(cursor));
}

std::string list_etag(const Value& list, const ListShape& shape) {
  Value lasting = list;
  if (!shape.volatile_columns.empty()) {
    for (Member& member : lasting.make_object()) {
      if (member.first != shape.name) continue;
      for (Value& row : member.second.make_array())
        std::erase_if(row.make_object(), [&](const Member& column) {
          return std::ranges::find(shape.volatile_columns, column.first) != shape.volatile_columns.end();
        });
    }
  }
  return text_etag(json::dump(lasting));
}

std::string text_etag(std::string_view body) {
  return "W/\"" + hex(as_text(sha256(body)).substr(0, 8)) + '"';
}

bool etag_matches(std::string_view if_none_match, std::string_view etag) {
  if (if_none_match == "*") return true;
  if (etag.starts_with("W/")) etag.remove_prefix(2);  // the comparison is weak (RFC 9110, section 13.1.2)
  return !if_none_match.empty() && if_none_match.find(etag) != if_none_match.npos;
}

}  // namespace p2p

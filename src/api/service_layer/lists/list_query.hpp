// ListQuery: the query parameters that every list understands: limit=, cursor=, sort=-a,b, fields=, q=.
//
// A cursor names the last row of its page, so the next page starts after that row even when rows were added
// since. It is valid only with the same filters and order. When these have changed or the row is gone, the
// client is told to start again without a cursor. Pure.
#pragma once

#include <functional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "service_layer/http/query.hpp"
#include "service_layer/lists/row_order.hpp"

namespace p2p {

/// The description of a list.
struct ListShape {
  std::string_view name;                      ///< "services": the member of the document that holds the rows
  std::string_view key;                       ///< the column that identifies a row
  std::span<const std::string_view> columns;  ///< the columns that sort= and fields= may name
  std::span<const std::string_view> searched_columns;  ///< the columns that q= searches
  std::size_t default_limit = 100;                     ///< rows per page without limit=
  /// columns that differ on each request: ignored for the ETag
  std::span<const std::string_view> volatile_columns{};
};

class ListQuery {
 public:
  static constexpr std::size_t max_limit = 1000;

  /// invalid_request for a parameter that is not valid.
  [[nodiscard]] static Result<ListQuery> read(const Query& query, const ListShape& shape);

  /// The requested page of `rows`, which come in the list's own order: {"<name>": rows, "total",
  /// "next_cursor"}.
  [[nodiscard]] Result<Value> page(Value rows) const;

  using Keys = std::set<std::string, std::less<>>;
  /// The same for a list whose rows are costly. `keys` are those of all rows, in the list's own order; `build` makes the
  /// rows with the given keys, or all (null) if the query searches or sorts them.
  [[nodiscard]] Result<Value> page(const Keys& keys,
                                   const std::function<Value(const Keys* chosen)>& build) const;

  /// For a list that remembers its order between pages: the keys of the rows that the query selects, in its order.
  [[nodiscard]] std::vector<std::string> keys_in_order(Value rows) const;
  /// The requested page of such keys. `build` makes one row, or null if that is gone.
  [[nodiscard]] Result<Value> page_of_keys(std::span<const std::string> keys,
                                           const std::function<Value(const std::string& key)>& build) const;

  [[nodiscard]] bool is_first_page() const noexcept { return after_.empty(); }
  [[nodiscard]] bool searches_or_sorts() const { return !search_text_.empty() || !order_.columns().empty(); }
  /// The same for all pages of one query.
  [[nodiscard]] const std::string& digest() const noexcept { return query_digest_; }

 private:
  [[nodiscard]] bool matches_text(const Value& row) const;
  void select_and_sort(Array& rows) const;
  [[nodiscard]] Result<std::size_t> first_row(const Array& rows) const;
  [[nodiscard]] Value projected(Value row) const;
  [[nodiscard]] Value document(Value rows, std::size_t total, Value next_cursor) const;

  const ListShape* shape_ = nullptr;
  std::size_t limit_ = 0;
  std::string after_;         // the key of the last row of the previous page
  std::string query_digest_;  // of filters and order: a cursor is valid only with the same ones
  RowOrder order_;
  std::vector<std::string> fields_;
  std::string search_text_;  // lower case
};

/// The columns that fields= names; invalid_request for an unknown one.
[[nodiscard]] Result<std::vector<std::string>> read_fields(const Query& query, const ListShape& shape);

/// The order that sort= names; invalid_request for an unknown column.
[[nodiscard]] Result<RowOrder> read_order(const Query& query, const ListShape& shape);

/// A cursor is `query_digest` and `position` in one word. read_cursor gives the position back;
/// invalid_request when it is not a cursor, or one of another query.
[[nodiscard]] std::string make_cursor(std::string_view query_digest, std::string_view position);
[[nodiscard]] Result<std::string> read_cursor(std::string_view query_digest, std::string_view cursor);
/// invalid_request with the hint to start again without a cursor.
[[nodiscard]] Error bad_cursor(std::string_view why);
/// A digest of the query without the parameters for paging.
[[nodiscard]] std::string digest_of_query(const Query& query, std::string_view list);

/// Whether `text` contains `lowercase_text`, ignoring case.
[[nodiscard]] bool contains_text(std::string_view text, std::string_view lowercase_text);

/// The weak ETag of a document of ListQuery::page.
[[nodiscard]] std::string list_etag(const Value& list, const ListShape& shape);
[[nodiscard]] std::string text_etag(std::string_view body);
/// Whether an If-None-Match header contains the ETag.
[[nodiscard]] bool etag_matches(std::string_view if_none_match, std::string_view etag);

}  // namespace p2p

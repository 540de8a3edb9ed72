#include "records/paging/cluster_cursor.hpp"

#include "base/json/json.hpp"
#include "base/secrets/digest.hpp"
#include "service_layer/lists/list_query.hpp"

namespace p2p {
namespace {

// Two of 1,000 nodes have the same hash in one of 9,000 clusters; one of them has to fail as well for it to matter.
constexpr std::size_t hashed_bytes = 4, hash_size = 6;

std::string hash_of_node(std::string_view node) {
  return base64url(as_text(sha256(node)).substr(0, hashed_bytes));
}

/// The one that is further down the list; an empty one is its beginning.
const std::string& later_end(const RowOrder& order, const std::string& a, const std::string& b) {
  const Result<PageEnd> end_a = PageEnd::read(a), end_b = PageEnd::read(b);
  if (!end_a || !end_b) return end_a ? a : b;
  return end_a->compare(order, end_b->key, end_b->node) >= 0 ? b : a;
}

}  // namespace

Result<PageEnd> PageEnd::read(std::string_view text) {
  Result<Value> parts = json::parse(text);
  if (!parts || !parts->is_array() || parts->size() != 3)
    return fail(Errc::invalid_params,
                "before: invalid cursor (the value that marks where the previous page of results ended); "
                "omit `before` to get the first page");
  Array& items = parts->make_array();
  if (!items[0].is_object() || !items[1].is_string() || !items[2].is_string())
    return fail(Errc::invalid_params,
                "before: invalid cursor (the value that marks where the previous page of results ended); "
                "omit `before` to get the first page");
  return PageEnd{.key = std::move(items[0]), .node = items[1].as_string(), .position = items[2].as_string()};
}

std::string PageEnd::text() const { return json::dump(Value::array({key, node, position})); }

/// ["<end>", "<end>", "<hash><hash>...", ...]: the end of the page, then other ends and the nodes that are there.
Result<ClusterCursor> ClusterCursor::read(std::string_view text) {
  ClusterCursor cursor;
  if (text.empty()) return cursor;
  const Result<Value> parts = json::parse(text);
  if (parts && parts->is_object())
    return fail(bad_cursor("comes from an earlier version of p2p_admin and is no longer supported"));
  const Error invalid = bad_cursor("not valid for this list");
  if (!parts || !parts->is_array() || parts->size() % 2 != 1) return fail(invalid);
  const Array& items = parts->as_array();
  for (const Value& item : items)
    if (!item.is_string()) return fail(invalid);
  cursor.end_ = items[0].as_string();
  if (!PageEnd::read(cursor.end_)) return fail(invalid);
  for (std::size_t i = 1; i < items.size(); i += 2) {
    const std::string& end = items[i].as_string();
    if (!end.empty() && !PageEnd::read(end)) return fail(invalid);
    const std::string& hashes = items[i + 1].as_string();
    for (std::size_t at = 0; at < hashes.size(); at += hash_size)
      cursor.missed_.emplace(hashes.substr(at, hash_size), end);
  }
  return cursor;
}

std::string ClusterCursor::text() const {
  std::map<std::string_view, std::string> by_end;
  std::size_t size = json::dump(Value(end_)).size() + 2;
  for (const auto& [hash, end] : missed_) {
    const bool is_known = by_end.contains(end);
    const std::size_t more = hash_size + (is_known ? 0 : json::dump(Value(end)).size() + 4);
    if (size + more > max_text) continue;
    size += more;
    by_end[end] += hash;
  }
  Value parts = Value::array({end_});
  for (auto& [end, hashes] : by_end) {
    parts.push_back(end);
    parts.push_back(std::move(hashes));
  }
  return json::dump(parts);
}

Value ClusterCursor::before(const std::vector<std::string>& nodes) const {
  Value before{{"*", end_}};
  if (missed_.empty()) return before;
  for (const std::string& node : nodes)
    if (const auto missed = missed_.find(hash_of_node(node)); missed != missed_.end())
      before.set(node, missed->second);
  return before;
}

void ClusterCursor::advance(const RowOrder& order, const PageEnd& end,
                            const std::vector<std::string>& responded,
                            const std::vector<std::string>& missed) {
  for (const std::string& node : missed) missed_.try_emplace(hash_of_node(node), end_);
  const std::string text = end.text();
  if (!missed_.empty())
    for (const std::string& node : responded)
      if (const auto late = missed_.find(hash_of_node(node)); late != missed_.end())
        late->second = later_end(order, late->second, text);
  end_ = later_end(order, end_, text);
  std::erase_if(missed_, [&](const auto& one) { return one.second == end_; });
}

}  // namespace p2p

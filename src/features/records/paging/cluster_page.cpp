#include "records/paging/cluster_page.hpp"

#include <algorithm>
#include <map>

#include "records/paging/merged_rows.hpp"

namespace p2p {
namespace {

constexpr std::string_view read_log = "read_log";

/// The rows of one page, while the nodes respond.
struct PageRows {
  PageRows(ClusterPage wanted, ClusterCursor from)
      : page(std::move(wanted)), cursor(std::move(from)), rows(page.order, page.limit) {}

  void add(FanOutRow& row) {
    const bool has_rows = row.ok() && row.result.is_array();
    (has_rows ? responded : missed).push_back(row.node);
    if (!has_rows) return;
    Array& found = row.result.make_array();
    if (page.note_of) take_notes(row.node, found);
    if (page.method == read_log) std::ranges::reverse(found);
    const bool has_more = page.method == "read_journal" && take_remarks(row.node, found);
    rows.add(row.node, std::move(found), has_more);
  }

  void take_notes(const std::string& node, Array& found) {
    std::erase_if(found, [&](const Value& row) {
      const std::string note = page.note_of(row);
      if (!note.empty()) remarks[node].set("note", note);
      return !note.empty();
    });
  }

  /// Removes the rows that are no entries (see JournalLines). Returns whether the node has more entries than it sent.
  bool take_remarks(const std::string& node, Array& found) {
    bool has_more = false;
    for (const Value& row : found) {
      has_more = has_more || row["more"] == Value(true);
      if (row["reason"].is_string()) remarks[node].set("warning", row["reason"]);
      if (row["note"].is_string()) remarks[node].set("note", row["note"]);
    }
    std::erase_if(found, [](const Value& row) { return !row["timestamp"].is_string(); });
    return has_more;
  }

  [[nodiscard]] Value document(Array accounts) {
    for (Value& account : accounts)
      if (const auto found = remarks.find(account["node_id"].as_string()); found != remarks.end())
        for (const auto& [name, text] : found->second.as_object()) account.set(name, text);
    Value next;
    if (const std::optional<PageEnd> end = rows.end()) {
      cursor.advance(page.order, *end, responded, missed);
      next = make_cursor(page.query_digest, cursor.text());
    }
    Array shown = rows.take();
    if (page.reversed) std::ranges::reverse(shown);
    for (Value& row : shown) row = projected(std::move(row));
    Value all{{std::string(page.name), Value(std::move(shown))},
              {"nodes", Value(std::move(accounts))},
              {"next_cursor", std::move(next)}};
    for (const auto& [name, value] : page.further_members.as_object()) all.set(name, value);
    if (page.amend) page.amend(all);
    return all;
  }

  [[nodiscard]] Value projected(Value row) const {
    if (page.fields.empty()) return row;
    Value chosen = Value::object();
    for (const std::string& field : page.fields)
      if (const Value* value = row.find(field)) chosen.set(field, *value);
    return chosen;
  }

  const ClusterPage page;
  ClusterCursor cursor;
  MergedRows rows;
  std::vector<std::string> responded, missed;
  std::map<std::string, Value> remarks;  // by node
};

}  // namespace

Result<ClusterPage> ClusterPage::read(const Query& query, const ListShape& shape, std::string_view list) {
  ClusterPage page;
  const Result<std::size_t> limit = query.count("limit", page.limit, ListQuery::max_limit);
  if (!limit) return fail(limit.error());
  page.limit = *limit;
  Result<std::vector<std::string>> fields = read_fields(query, shape);
  if (!fields) return fail(fields.error());
  page.fields = *std::move(fields);
  page.query_digest = digest_of_query(query, list);
  if (!query.has("cursor")) return page;
  Result<std::string> position = read_cursor(page.query_digest, query.get("cursor"));
  if (!position) return fail(position.error());
  page.position = *std::move(position);
  return page;
}

void respond_cluster_page(ApiContext& api, const Request& request, HttpExchange& exchange,
                          const NodeFilter& nodes, ClusterPage page) {
  Result<ClusterCursor> cursor = ClusterCursor::read(page.position);
  if (!cursor) return respond_error(api, request, exchange, cursor.error());
  std::vector<std::string> chosen = nodes.choose(api.node.known_nodes());
  Value params = page.params;
  params.set(page.limit_parameter, page.limit).set("before", cursor->before(chosen));
  const auto rows = std::make_shared<PageRows>(std::move(page), *std::move(cursor));
  read_nodes(
      api, request, rows->page.method, std::move(params), std::move(chosen),
      [rows](FanOutRow& row) { rows->add(row); },
      [rows, respond = responder(api, request, exchange)](Array accounts) {
        respond(rows->document(std::move(accounts)));
      },
      rows->page.timeout);
}

}  // namespace p2p

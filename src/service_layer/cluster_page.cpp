#include "service_layer/cluster_page.hpp"

#include <algorithm>

#include "bridge/broadcast.hpp"
#include "service_layer/lists/merged_rows.hpp"

namespace p2p {
namespace {

constexpr std::string_view read_log = "read_log";

/// Collects the rows; deletes itself when it has responded.
class ClusterPageRun final : public BroadcastListener {
 public:
  ClusterPageRun(ApiContext& api, const Request& request, HttpExchange& exchange, ClusterPage page,
                 ClusterCursor cursor)
      : api_(api),
        request_(copy_request(request)),
        exchange_(exchange),
        page_(std::move(page)),
        cursor_(std::move(cursor)),
        rows_(page_.order, page_.limit) {}

  void start(const Request& request, std::vector<std::string> nodes) {
    Value params = page_.params;
    params.set(page_.method == read_log ? "tail" : "limit", page_.limit);
    params.set("before", cursor_.before(nodes));
    accounts_.resize(nodes.size());
    read_nodes(api_, request, page_.method, std::move(params), std::move(nodes), *this);
  }

 private:
  std::string_view on_row(BroadcastRow row) override {
    accounts_[row.index] = account_of(row.node, row.outcome, row.error ? &*row.error : nullptr);
    const bool has_rows = row.ok() && row.result.is_array();
    (has_rows ? responded_ : missed_).push_back(row.node);
    if (!has_rows) return row.outcome;
    Array rows = std::move(row.result.make_array());
    if (page_.method == read_log) std::ranges::reverse(rows);
    rows_.add(row.node, std::move(rows));
    return row.outcome;
  }

  void on_broadcast_ended() override {
    const std::unique_ptr<ClusterPageRun> self(this);
    Value next;
    if (const std::optional<PageEnd> end = rows_.end()) {
      cursor_.advance(page_.order, *end, responded_, missed_);
      next = make_cursor(page_.query_digest, cursor_.text());
    }
    Array rows = rows_.take();
    if (page_.reversed) std::ranges::reverse(rows);
    Value shown = Value::array();
    for (Value& row : rows) shown.push_back(projected(std::move(row)));
    Value document = Value::object();
    document.set(page_.name, std::move(shown));
    Value accounts = Value::array();
    for (Value& account : accounts_) accounts.push_back(std::move(account));
    document.set("nodes", std::move(accounts));
    document.set("next_cursor", std::move(next));
    respond_json(api_, **request_, exchange_, document);
  }

  [[nodiscard]] Value projected(Value row) const {
    if (page_.fields.empty()) return row;
    Value chosen = Value::object();
    for (const std::string& field : page_.fields)
      if (const Value* value = row.find(field)) chosen.set(field, *value);
    return chosen;
  }

  ApiContext& api_;
  const std::shared_ptr<RequestCopy> request_;
  HttpExchange& exchange_;
  const ClusterPage page_;
  ClusterCursor cursor_;
  MergedRows rows_;
  std::vector<std::string> responded_, missed_;
  std::vector<Value> accounts_;
};

}  // namespace

CallerPtr cluster_reader(const Request& request, std::string_view method) {
  if (request.caller->scopes.empty()) return request.caller;
  auto reader = std::make_shared<Caller>(*request.caller);
  reader->scopes = {Scope{"rpc:system/" + std::string(method)}};
  return reader;
}

CallOptions cluster_read_options(const Request& request) {
  CallOptions options = request.call_options();
  options.trace = {};
  options.idempotent = true;
  return options;
}

void read_nodes(ApiContext& api, const Request& request, std::string_view method, Value params,
                std::vector<std::string> nodes, BroadcastListener& listener) {
  BroadcastOptions options;
  options.method = "system/" + std::string(method);
  options.params = std::move(params);
  options.node_timeout = cluster_read_timeout;
  std::make_shared<Broadcast>(
      std::move(options), std::move(nodes),
      BroadcastOrigin{cluster_reader(request, method), request.http.client_name().text(),
                      cluster_read_options(request)},
      api.rpc, api.runner.executor(), listener)
      ->start();
}

Value account_of(const std::string& node, std::string_view outcome, const Error* error) {
  Value account{{"node_id", node}, {"outcome", outcome}};
  if (error == nullptr) return account;
  BroadcastRow row{.node = node, .outcome = outcome, .result = {}, .error = *error};
  account.set("error", row.take_value()["error"]);
  return account;
}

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
  auto* run = new ClusterPageRun(api, request, exchange, std::move(page), *std::move(cursor));
  run->start(request, nodes.choose(api.node.known_nodes()));
}

}  // namespace p2p

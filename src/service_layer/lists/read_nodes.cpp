#include "service_layer/lists/read_nodes.hpp"

#include "fleet/broadcast.hpp"

namespace p2p {
namespace {

/// Deletes itself after the last row.
struct NodeReading final : BroadcastListener {
  std::string_view on_row(BroadcastRow row) override {
    Value& account = accounts[row.index];
    account = Value{{"node_id", row.node}, {"outcome", row.outcome}};
    if (row.error) account.set("error", row.take_value()["error"]);
    take(row);
    return row.outcome;
  }
  void on_broadcast_ended() override {
    const std::unique_ptr<NodeReading> self(this);
    done(std::move(accounts));
  }

  Array accounts;
  std::function<void(BroadcastRow&)> take;
  std::function<void(Array)> done;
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
                std::vector<std::string> nodes, std::function<void(BroadcastRow& row)> on_row,
                std::function<void(Array accounts)> done) {
  auto reading = std::make_unique<NodeReading>();
  reading->accounts.resize(nodes.size());
  reading->take = std::move(on_row);
  reading->done = std::move(done);
  BroadcastOptions options;
  options.method = "system/" + std::string(method);
  options.params = std::move(params);
  options.node_timeout = cluster_read_timeout;
  std::make_shared<Broadcast>(
      std::move(options), std::move(nodes),
      BroadcastOrigin{cluster_reader(request, method), request.http.client_name().text(),
                      cluster_read_options(request)},
      api.rpc, api.runner.executor(), *reading.release())
      ->start();
}

}  // namespace p2p

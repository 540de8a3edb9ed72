#include "service_layer/lists/read_nodes.hpp"

#include "model/rights.hpp"

namespace p2p {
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
                std::vector<std::string> nodes, std::function<void(FanOutRow& row)> on_row,
                std::function<void(Array accounts)> done, std::chrono::milliseconds timeout) {
  read_nodes(api.node.peers(), cluster_read_origin(request, method), method, std::move(params),
             std::move(nodes), std::move(on_row), std::move(done), timeout);
}

BroadcastOrigin cluster_read_origin(const Request& request, std::string_view method) {
  return {cluster_reader(request, method), request.http.client_name().text(), cluster_read_options(request)};
}

void read_nodes(const Peers& peers, BroadcastOrigin origin, std::string_view method, Value params,
                std::vector<std::string> nodes, std::function<void(FanOutRow& row)> on_row,
                std::function<void(Array accounts)> done, std::chrono::milliseconds timeout) {
  BroadcastOptions options;
  options.method = "system/" + std::string(method);
  options.params = std::move(params);
  options.node_timeout = timeout;
  const auto accounts = std::make_shared<Array>(nodes.size());
  peers.call_all(
      std::move(options), std::move(nodes), std::move(origin),
      [accounts, on_row = std::move(on_row)](FanOutRow& row) {
        Value& account = (*accounts)[row.index];
        account = Value{{"node_id", row.node}, {"outcome", row.outcome}};
        if (row.error) account.set("error", row.take_value()["error"]);
        on_row(row);
      },
      [accounts, done = std::move(done)] { done(std::move(*accounts)); });
}

Result<CallerPtr> admit_reader(const ApiContext& api, const Request& request, std::string_view method,
                               const Value& params, NodeFilter& nodes) {
  const Role needed = request.route->policy.min_role;
  if (covers(request.caller->role, needed)) return request.caller;
  const auto admit = [&](const Rights::Nodes& ids) {
    return api.runner.rights().admit_call(request.caller, {"system", method}, params, needed, ids);
  };
  Rights::Nodes ids = nodes.choose(api.node.known_nodes());
  if (nodes.selector().empty()) {
    Rights::Nodes allowed = ids;
    std::erase_if(allowed, [&admit](const std::string& id) { return !admit({id}); });
    if (!allowed.empty()) {
      ids = std::move(allowed);
      nodes.narrow_to(ids);
    }
  }
  return admit(ids);
}

}  // namespace p2p

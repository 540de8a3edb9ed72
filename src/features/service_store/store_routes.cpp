// The routes of /stores, for administrators. The audit log gets keys, but no values.
#include "model/method_path.hpp"
#include "service_layer/dry_run.hpp"
#include "service_store/store_follower.hpp"
#include "service_store/store_responses.hpp"
#include "service_store/store_writer.hpp"

namespace p2p {
namespace {

constexpr RoutePolicy manage_stores{.min_role = Role::admin, .scope = "admin:services"};

void list_stores(StoreWriter& writer, ApiContext& api, const Request& request, HttpExchange& exchange) {
  if (parse_query(api, request, exchange)) writer.list(responder(api, request, exchange));
}

void show_store_lag(StoreFollower& follower, ApiContext& api, const Request& request,
                    HttpExchange& exchange) {
  if (parse_query(api, request, exchange)) follower.report_lag(responder(api, request, exchange));
}

Result<void> check_store_and_key(const Request& request, const Query& query) {
  if (!is_service_name(request.path_params[0]))
    return fail(Errc::invalid_params, "store: not a valid name of a service");
  if (query.has("key") && !is_store_key(query.get("key")))
    return fail(Errc::invalid_params, "key: expected 1 to 256 bytes without control characters");
  return {};
}

std::string audited_store_key(const Request& request, const Query& query) {
  const std::string store(request.path_params[0]);
  if (!query.get("after").empty()) return store + " (keys after " + std::string(query.get("after")) + ')';
  return query.has("key") ? store + ' ' + std::string(query.get("key")) : store;
}

Result<StoreRequest> read_store_query(StoreRequest::Verb verb, const Request& request, const Query& query) {
  if (auto valid = check_store_and_key(request, query); !valid) return fail(valid.error());
  const std::string_view after = query.get("after");
  if (!after.empty() && !is_store_key(after))
    return fail(Errc::invalid_params, "after: expected a key, such as `next` of the previous page");
  if (query.has("key") && (query.has("after") || query.has("limit")))
    return fail(Errc::invalid_params, "key: cannot be combined with after or limit");
  const Result<std::size_t> limit =
      query.count("limit", query.has("after") ? store_commit_limit.keys : 0, store_commit_limit.keys);
  if (!limit) return fail(limit.error());
  return StoreRequest{.verb = verb,
                      .store = std::string(request.path_params[0]),
                      .key = std::string(query.get(verb == StoreRequest::Verb::list ? "prefix" : "key")),
                      .after = std::string(after),
                      .limit = *limit};
}

template <StoreRequest::Verb verb>
void ask_store(StoreWriter& writer, ApiContext& api, const Request& request, HttpExchange& exchange) {
  const auto query = parse_query(api, request, exchange);
  if (!query) return;
  const Result<StoreRequest> asked = read_store_query(verb, request, *query);
  if (!asked) return respond_error(api, request, exchange, asked.error());
  if (verb == StoreRequest::Verb::list) return writer.submit(*asked, responder(api, request, exchange));
  writer.submit(*asked,
                [&api, event = make_audit_event(request, "store.read", audited_store_key(request, *query)),
                 respond = responder(api, request, exchange)](Result<Value> result) {
                  api.node.audit().record_outcome(event, std::move(result), respond);
                });
}

Result<void> prepare_store_removal(NoBody&, ChangeCall& call) {
  call.event.object = audited_store_key(call.request, call.query);
  return check_store_and_key(call.request, call.query);
}

/// Values may be secrets, and reading them is audited, so only versions and sizes are shown.
void preview_key_removal(StoreWriter& writer, const RouteChange<NoBody, StoreRemoval>& change) {
  const std::string key(change.call().query.get("key"));
  writer.submit({.verb = StoreRequest::Verb::show, .store = change.name(), .key = key},
                [change, key](const Result<Value>& found) {
                  if (!found) return change.done(fail(found.error()));
                  const Value& entry = (*found)["entries"][0];
                  const Preview preview = preview_of(change.call());
                  const std::string object = "key " + key + " in the store of " + change.name();
                  preview->compare(object, Value{{"version", entry["version"]}, {"bytes", entry["bytes"]}},
                                   Value());
                  preview->add_secret(object, "value", true, false, Differences::Action::remove);
                  finishing(change, preview)(StoreRemoval{change.name(), 1});
                });
}

void preview_store_removal(StoreWriter& writer, const RouteChange<NoBody, StoreRemoval>& change) {
  writer.list([change](const Result<Value>& all) {
    if (!all) return change.done(fail(all.error()));
    const Preview preview = preview_of(change.call());
    StoreRemoval removal{change.name()};
    for (const Value& store : (*all)["stores"].as_array()) {
      if (store["service"] != Value(removal.service)) continue;
      preview->add("store of " + removal.service, "keys", store["keys"], 0);
      if (!store["keys"].is_null()) removal.removed = store["keys"].as_int();
    }
    finishing(change, preview)(removal);
  });
}

void remove_store_keys(StoreWriter& writer, const RouteChange<NoBody, StoreRemoval>& change) {
  if (change.call().is_dry_run && change.call().query.has("key")) return preview_key_removal(writer, change);
  if (change.call().is_dry_run) return preview_store_removal(writer, change);
  const StoreRequest asked{.verb = StoreRequest::Verb::erase,
                           .store = change.name(),
                           .key = std::string(change.call().query.get("key"))};
  writer.submit(asked, [change](const Result<Value>& count) {
    if (!count) return change.done(fail(count.error()));
    change.done(StoreRemoval{change.name(), count->as_int()});
  });
}

}  // namespace

std::vector<Route> store_routes(StoreWriter& writer, StoreFollower& follower) {
  using enum StoreRequest::Verb;
  // clang-format off
  return {
      {.verb = "GET", .pattern = "/cluster/store-lag", .handler = bound(&show_store_lag, follower), .policy = manage_stores,
       .doc = {.id = "getStoreLag", .tag = "Administration", .summary = "Show how far this coordinator's stores lag", .response_type = &StoreLag::document}},
      {.verb = "GET", .pattern = "/stores", .handler = bound(&list_stores, writer), .policy = manage_stores, .needs_writer = true,
       .doc = {.id = "listStores", .tag = "Administration", .summary = "List the stores of services", .response_type = &StoreList::document}},
      {.verb = "GET", .pattern = "/stores/{store_name}", .handler = bound(&ask_store<list>, writer), .policy = manage_stores,
       .query = {"prefix", "after", "limit"}, .needs_writer = true,
       .doc = {.id = "listStoreKeys", .tag = "Administration", .summary = "List the keys of a service's store",
               .parameters = {{"prefix", "store_prefix"}, {"after", "store_after"}, {"limit", "store_limit"}},
               .response_type = &StoreKeyList::document, .errors = {Errc::invalid_params, Errc::not_found}}},
      {.verb = "GET", .pattern = "/stores/{store_name}/values", .handler = bound(&ask_store<show>, writer), .policy = manage_stores,
       .query = {"key", "after", "limit"}, .needs_writer = true,
       .doc = {.id = "getStoreValues", .tag = "Administration", .summary = "Read a key of a service's store, or all keys",
               .parameters = {{"key", "store_key"}, {"after", "store_after"}, {"limit", "store_limit"}}, .response_type = &StoreKeyList::document,
               .errors = {Errc::invalid_params, Errc::not_found, Errc::audit_unavailable}}},
      change_route<NoBody, StoreRemoval>(
          {.verb = "DELETE", .pattern = "/stores/{store_name}", .policy = manage_stores, .query = {"key", "dry_run"}, .needs_writer = true,
           .doc = {.id = "removeStoreKeys", .tag = "Administration", .summary = "Remove a key of a service's store, or all keys",
                   .parameters = {{"key", "store_key"}}, .errors = {Errc::invalid_params, Errc::not_found}}},
          "store.remove", std::bind_front(&remove_store_keys, std::ref(writer)), &prepare_store_removal),
  };
  // clang-format on
}

}  // namespace p2p

// The routes of /stores, for administrators. The audit log gets keys, but no values.
#include "model/method_path.hpp"
#include "service_layer/audit_start.hpp"
#include "service_store/store_writer.hpp"

namespace p2p {
namespace {

constexpr RoutePolicy manage_stores{.min_role = Role::admin, .scope = "admin:services"};

void list_stores(StoreWriter& writer, ApiContext& api, const Request& request, HttpExchange& exchange) {
  if (parse_query(api, request, exchange)) writer.list(responder(api, request, exchange));
}

template <StoreRequest::Verb verb>
void ask_store(StoreWriter& writer, ApiContext& api, const Request& request, HttpExchange& exchange) {
  const auto query = parse_query(api, request, exchange);
  if (!query) return;
  const bool is_listing = verb == StoreRequest::Verb::list;
  const StoreRequest asked{.verb = verb,
                           .store = std::string(request.path_params[0]),
                           .key = std::string(query->get(is_listing ? "prefix" : "key"))};
  if (!is_service_name(asked.store))
    return respond_error(api, request, exchange,
                         Error(Errc::invalid_params, "store: not a valid name of a service"));
  if (query->has("key") && !StoreRequest::read("store_get", Value{{"key", asked.key}}))
    return respond_error(
        api, request, exchange,
        Error(Errc::invalid_params, "key: expected 1 to 256 bytes without control characters"));
  const char* const action = asked.is_write() ? "store.remove" : "store.read";
  const std::string object = asked.key.empty() ? asked.store : asked.store + ' ' + asked.key;
  if (asked.is_write() && !is_start_recorded(api, request, exchange, action, object)) return;
  writer.submit(asked, [&api, asked, event = make_audit_event(request, action, object),
                        respond = responder(api, request, exchange)](Result<Value> result) mutable {
    if (result) result = Value{{"service", asked.store}, {asked.is_write() ? "removed" : "entries", *result}};
    is_listing ? respond(result) : api.node.audit().record_outcome(event, std::move(result), respond);
  });
}

}  // namespace

std::vector<Route> store_routes(StoreWriter& writer) {
  using enum StoreRequest::Verb;
  // clang-format off
  return {
      {.verb = "GET", .pattern = "/stores", .handler = bound(&list_stores, writer), .policy = manage_stores, .needs_writer = true,
       .doc = {.id = "listStores", .tag = "Administration", .summary = "List the stores of services", .response = "Stores"}},
      {.verb = "GET", .pattern = "/stores/{store_name}", .handler = bound(&ask_store<list>, writer), .policy = manage_stores,
       .query = {"prefix"}, .needs_writer = true,
       .doc = {.id = "listStoreKeys", .tag = "Administration", .summary = "List the keys of a service's store",
               .parameters = {{"prefix", "store_prefix"}}, .response = "StoreEntries", .errors = {Errc::invalid_params, Errc::not_found}}},
      {.verb = "GET", .pattern = "/stores/{store_name}/values", .handler = bound(&ask_store<show>, writer), .policy = manage_stores,
       .query = {"key"}, .needs_writer = true,
       .doc = {.id = "getStoreValues", .tag = "Administration", .summary = "Read a key of a service's store, or all keys",
               .parameters = {{"key", "store_key"}}, .response = "StoreEntries",
               .errors = {Errc::invalid_params, Errc::not_found, Errc::audit_unavailable}}},
      {.verb = "DELETE", .pattern = "/stores/{store_name}", .handler = bound(&ask_store<erase>, writer), .policy = manage_stores,
       .query = {"key"}, .needs_writer = true,
       .doc = {.id = "removeStoreKeys", .tag = "Administration", .summary = "Remove a key of a service's store, or all keys",
               .parameters = {{"key", "store_key"}}, .response = "StoreRemoval",
               .errors = {Errc::invalid_params, Errc::not_found, Errc::audit_unavailable}}},
  };
  // clang-format on
}

}  // namespace p2p

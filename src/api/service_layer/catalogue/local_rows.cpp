#include "service_layer/catalogue/local_rows.hpp"

#include <algorithm>

#include "service_layer/api_context.hpp"
#include "service_layer/catalogue/offered_rows.hpp"

namespace p2p {

std::vector<const ServiceEntry*> sorted_services(const RegistrySnapshot& snapshot) {
  std::vector<const ServiceEntry*> services;
  for (const auto& [name, entry] : snapshot.services) services.push_back(entry.get());
  std::sort(services.begin(), services.end(), [](auto* a, auto* b) { return a->name < b->name; });
  return services;
}

std::vector<const MethodEntry*> public_methods(const ServiceEntry& service) {
  std::vector<const MethodEntry*> methods;
  if (service.offered_generation() == nullptr) return methods;
  for (const MethodEntry* method : service.offered_generation()->methods())
    if (method->is_public) methods.push_back(method);
  std::sort(methods.begin(), methods.end(), [](auto* a, auto* b) { return a->name < b->name; });
  return methods;
}

Value method_row(ApiContext& api, const ServiceEntry& service, const MethodEntry& method) {
  Value parameters = Value::array();
  for (const std::string& name : method.parameters) parameters.push_back(name);
  Value row{{"method", method.path},
            {"service", service.name},
            {"name", method.name},
            {"description", method.description},
            {"role", role_name(method.role)},
            {"parameters", std::move(parameters)},
            {"timeout_ms", api.runner.timeout_of(method) / 1'000'000},
            {"cache_ttl_ms", method.cache_ttl_ns / 1'000'000},
            {"idempotent", method.idempotent},
            {"stream", method.stream},
            {"broadcastable", method.broadcastable},
            {"nodes", Value::array({api.settings.self.node_id})}};
  if (method.max_concurrency > 0) row.set("max_concurrency", method.max_concurrency);
  if (method.cache_ttl_ns > 0 && method.cache_scope != "node") row.set("cache_scope", method.cache_scope);
  if (method.cache_ttl_ns > 0 && !method.cache_tags.empty()) row.set("cache_tags", method.cache_tags);
  if (!method.failed_if.empty()) row.set("failed_if", method.failed_if);
  if (!method.overridden_options.empty()) {
    Value options = Value::array();
    for (const std::string& option : method.overridden_options) options.push_back(option);
    row.set("overridden", std::move(options));
  }
  return row;
}

Value method_document(ApiContext& api, const ServiceEntry& service, const MethodEntry& method,
                      const CatalogueView& view) {
  Value document = method_row(api, service, method);
  if (const auto offers = view.methods().find(std::string_view(method.path)); offers != view.methods().end())
    add_offers(document, offers->second, nullptr);
  document.set("params_schema", method.params_schema);
  document.set("result_schema", method.result_schema);
  return document;
}

}  // namespace p2p

// GET /openapi.json: a description of the HTTP API for programs, with every method of the cluster.
#include <algorithm>

#include "service_layer/api_context.hpp"
#include "service_layer/catalogue/local_rows.hpp"
#include "service_layer/catalogue/offered_rows.hpp"
#include "service_layer/openapi/openapi_document.hpp"
#include "service_layer/openapi/openapi_documents.hpp"

namespace p2p {
namespace {

/// Paths of all public methods, or of those of `service`.
std::set<std::string> callable_paths(ApiContext& api, const CatalogueView& view, std::string_view service) {
  std::set<std::string> paths;
  for (const ServiceEntry* local : sorted_services(api.runner.snapshot()))
    if (service.empty() || local->name == service)
      for (const MethodEntry* method : public_methods(*local)) paths.insert(method->path);
  for (const auto& [path, offers] : view.methods()) {
    if (!service.empty() && offers.front().definition->service != service) continue;
    if (has_remote_node(view.nodes_offering(path))) paths.emplace(path);
  }
  return paths;
}

Value describe_path(ApiContext& api, const CatalogueView& view, std::string_view path) {
  const Result<MethodPath> names = MethodPath::parse(path);
  if (!names) return {};
  const ServiceEntry* local = api.runner.snapshot().find(names->service);
  const GenerationPtr generation = local == nullptr ? nullptr : local->offered_generation();
  const MethodEntry* method = generation == nullptr ? nullptr : generation->find(names->method);
  if (method != nullptr && method->is_public) return method_document(api, *local, *method, view);
  const OfferedMethod* offered = view.describe(path);
  return offered == nullptr ? Value() : offered_document(view, *offered);
}

void openapi(ApiContext& api, const Request& request, HttpExchange& exchange) {
  const auto query = parse_query(api, request, exchange);
  if (!query) return;
  const std::string_view service = query->get("service");
  const RegistrySnapshot& snapshot = api.runner.snapshot();
  const CatalogueViewPtr view = api.node.catalogue();
  const auto is_offered = [&] { return !callable_paths(api, *view, service).empty(); };
  if (!service.empty() && !is_offered())
    return respond_error(api, request, exchange, no_such_service(snapshot, service));
  const OpenApiDocuments::Document& document = api.openapi->get({snapshot.version, view}, service, [&] {
    return write_openapi(
        {.version = api.node.health()["version"].get<std::string>(),
         .port = api.settings.port,
         .is_loopback = api.settings.loopback,
         .routes = service.empty() ? api.routes : std::span<const Route>(),
         .methods = callable_paths(api, *view, service),
         .describe = [&](std::string_view path) { return describe_path(api, *view, path); }});
  });
  respond_with_etag(api, request, exchange, document.text, document.etag);
}

}  // namespace

bool operator==(const OpenApiDocuments::Source& a, const OpenApiDocuments::Source& b) noexcept {
  const auto offers_the_same = [](const CatalogueView::Node& one, const CatalogueView::Node& other) {
    return one.id == other.id && one.document == other.document;
  };
  return a.version == b.version &&
         (a.view == b.view || std::ranges::equal(a.view->nodes(), b.view->nodes(), offers_the_same));
}

const OpenApiDocuments::Document& OpenApiDocuments::get(const Source& source, std::string_view name,
                                                        const std::function<std::string()>& build) {
  if (source != source_ || kept_.size() >= max_kept) kept_.clear();
  source_ = source;
  if (const auto kept = kept_.find(name); kept != kept_.end()) return kept->second;
  std::string text = build();
  std::string etag = text_etag(text);
  return kept_.emplace(name, Document{std::move(text), std::move(etag)}).first->second;
}

std::vector<Route> openapi_routes() {
  // clang-format off
  return {
      {.verb = "GET", .pattern = "/openapi.json", .handler = &openapi, .policy = policies::read_cluster,
       .query = {"service"},
       .doc = {.id = "getOpenApi", .tag = "Services", .summary = "Get this OpenAPI document",
               .parameters = {{"service", "described_service"}},
               .response = R"({"type": "object", "additionalProperties": true, "description": "An OpenAPI 3.1 document"})",
               .errors = {Errc::service_not_found}}},
  };
  // clang-format on
}

}  // namespace p2p

// GET /ui/services/{name}/: the page that a service brings, from this node or one that runs the service.
//
// The node's own page shows it in a frame. Whoever writes a service must not get the rights of those who look at its
// page, so the frame is a sandbox with an origin of its own: no cookie, no request to the node. It calls methods through
// the page around it (web/p2p.js).
#include "base/digest.hpp"
#include "model/page_path.hpp"
#include "service_layer/pages/page_files.hpp"

namespace p2p {
namespace {

constexpr std::string_view sandbox_headers =
    "Content-Security-Policy: default-src 'self'; img-src 'self' data:; connect-src 'none'; frame-ancestors "
    "'self'; "
    "base-uri 'none'; form-action 'none'; sandbox allow-scripts\r\n"
    "Cross-Origin-Resource-Policy: cross-origin\r\n";

std::string_view page_file_name(std::string_view path) {
  const std::string_view name = path.substr(path.rfind('/') + 1);
  return name.empty() ? "index.html" : name;
}

void respond_service_page(ApiContext& api, const Request& request, HttpExchange& exchange, bool only_here) {
  const std::string_view service = request.path_params[0], path = request.path_params[1];
  api.node.read_page(service, path, only_here,
                     [&api, &exchange, request_copy = copy_request(request),
                      name = std::string(page_file_name(path))](const Result<std::string>& file) {
                       if (!file) return respond_error(api, **request_copy, exchange, file.error());
                       const std::string etag = '"' + hex(as_text(sha256(*file)).substr(0, 8)) + '"';
                       respond_file(api, **request_copy, exchange,
                                    {.name = name, .etag = etag, .gzipped = {}, .text = *file},
                                    sandbox_headers);
                     });
}

void service_page(ApiContext& api, const Request& request, HttpExchange& exchange) {
  respond_service_page(api, request, exchange, false);
}
/// For another node, which has no such service.
void service_page_for_peer(ApiContext& api, const Request& request, HttpExchange& exchange) {
  respond_service_page(api, request, exchange, true);
}
void to_service_folder(ApiContext& api, const Request& request, HttpExchange& exchange) {
  const std::string_view service = request.path_params[0];
  if (!is_page_name(service))
    return respond_error(api, request, exchange, Error(Errc::not_found, "no service has this name"));
  redirect(api, request, exchange, std::string(service) + '/');
}

}  // namespace

std::vector<Route> service_page_routes() {
  // clang-format off
  return {
      {.verb = "GET", .pattern = "/ui/services/{name}", .handler = &to_service_folder,
       .policy = policies::everyone},
      {.verb = "GET", .pattern = "/ui/services/{name}/{path...}", .handler = &service_page,
       .policy = policies::everyone},
      {.verb = "GET", .pattern = "/peer/pages/{name}/{path...}", .handler = &service_page_for_peer,
       .policy = policies::peer},
  };
  // clang-format on
}

}  // namespace p2p

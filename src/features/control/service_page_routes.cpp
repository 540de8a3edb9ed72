// GET /ui/services/{name}/: the page that a service brings, from this node or one that runs the service.
//
// The node's own page shows it in a frame. Whoever writes a service must not get the rights of those who look at its
// page, so the frame is a sandbox with an origin of its own: no cookie, no request to the node. It calls methods through
// the page around it (web/p2p.js). A form gets its `submit` event, but `form-action` lets it send nothing.
#include <fmt/format.h>

#include "base/secrets/digest.hpp"
#include "base/threads/pool_job.hpp"
#include "bridge/deployed_services.hpp"
#include "control/control.hpp"
#include "framework/service_registry.hpp"
#include "hosting/services_folder.hpp"
#include "model/page_path.hpp"
#include "service_layer/pages/page_files.hpp"

namespace p2p {
namespace {

constexpr std::string_view sandbox_headers =
    "Content-Security-Policy: default-src 'self'; img-src 'self' data:; connect-src 'none'; frame-ancestors "
    "'self'; "
    "base-uri 'none'; form-action 'none'; sandbox allow-scripts allow-forms allow-downloads\r\n"
    "Cross-Origin-Resource-Policy: cross-origin\r\n";

std::string_view page_file_name(std::string_view path) {
  const std::string_view name = path.substr(path.rfind('/') + 1);
  return name.empty() ? "index.html" : name;
}

/// With `?download` or `?download=NAME`, the browser saves the file. It ignores the attribute `download` of a link, because
/// the page's files are of another origin than the page. Any other query is the page's own, such as `?v=2`.
std::string page_file_headers(std::string_view query) {
  constexpr std::string_view with_name = "download=";
  std::string headers(sandbox_headers);
  if (query != "download" && !query.starts_with(with_name)) return headers;
  headers += "Content-Disposition: attachment";
  if (query.size() <= with_name.size()) return headers + "\r\n";
  headers += "; filename*=UTF-8''";
  for (const char c : query.substr(0, query.find('&')).substr(with_name.size())) {
    const bool is_plain = c == '%' || c == '.' || is_page_name({&c, 1});
    headers += is_plain ? std::string(1, c) : fmt::format("%{:02X}", static_cast<unsigned char>(c));
  }
  return headers + "\r\n";
}

/// Reads a file from this node's services folder or, unless `only_here`, from a node that runs the service. Nothing is kept.
void read_page(ServicePages& pages, std::string_view service, std::string_view path, bool only_here,
               PageFetches::Done done) {
  NodeContext& node = pages.node;
  auto or_later = [&node, name = std::string(service), only_here,
                   done = std::move(done)](Result<std::string> file) mutable {
    const CatalogueViewPtr view = node.view.catalogue();
    const bool is_known = node.services.find(name) != nullptr || view->services().contains(name);
    if (!file && !is_known && !node.services_folder.first_scan_done())
      file = fail(not_scanned(name));
    else if (!file && !is_known && !only_here)
      file = fail(or_awaited(std::move(file.error()), view->awaited, name, node.clock.now()));
    done(std::move(file));
  };
  if (!is_page_path(path))
    return or_later(
        fail(Errc::not_found, "invalid file name for a service page: " + std::string(path.substr(0, 128))));
  const ServiceSlot* slot = node.services.find(service);
  if (slot == nullptr) slot = node.services.find_folder(service);
  if (slot != nullptr && slot->has_page) {
    auto read = [folder = node.config.services_dir, name = slot->folder, path = std::string(path)] {
      return read_page_file(folder, name, path);
    };
    return run_on_pool(node.loop, pages.alive, std::move(read), std::move(or_later));
  }
  if (!only_here) return pages.fetches.fetch(service, path, std::move(or_later));
  or_later(fail(Errc::not_found,
                "the service " + std::string(service.substr(0, 64)) + " has no web page on this node"));
}

/// A deployed service may have a page, even while no copy runs.
Error missing_page_error(ApiContext& api, std::string_view service, const Error& error) {
  const RemoteRouter* const router = api.runner.remote_router();
  if (error.code() != Errc::not_found || router == nullptr ||
      api.node.catalogue()->services().contains(service))
    return error;
  const Error missing = router->correct_missing_name({Errc::service_not_found, ""}, {service, {}});
  return is_no_copy_error(missing) ? missing : error;
}

void service_page(ServicePages& pages, ApiContext& api, const Request& request, HttpExchange& exchange) {
  const std::string_view path = request.path_params[1];
  read_page(pages, request.path_params[0], path, false,
            [&api, &exchange, copy = copy_request(request), service = std::string(request.path_params[0]),
             name = std::string(page_file_name(path)),
             headers = page_file_headers(request.http.query)](const Result<std::string>& file) {
              if (!file)
                return respond_error(api, **copy, exchange, missing_page_error(api, service, file.error()));
              const std::string etag = '"' + hex(as_text(sha256(*file)).substr(0, 8)) + '"';
              respond_file(api, **copy, exchange, {.name = name, .etag = etag, .gzipped = {}, .text = *file},
                           headers);
            });
}

void to_service_folder(ApiContext& api, const Request& request, HttpExchange& exchange) {
  const std::string_view service = request.path_params[0];
  if (!is_page_name(service))
    return respond_error(api, request, exchange, Error(Errc::not_found, "no service has this name"));
  redirect(api, request, exchange, std::string(service) + '/');
}

}  // namespace

void add_service_page_routes(ServicePages& pages) {
  pages.node.peers.handle(page_route, [&pages](const PeerCall& call, NodeDone reply) {
    read_page(pages, call.path_params[0], call.path_params[1], true, std::move(reply));
  });
  // clang-format off
  pages.node.add_routes({
      {.verb = "GET", .pattern = "/ui/services/{name}", .handler = &to_service_folder,
       .policy = policies::everyone},
      {.verb = "GET", .pattern = "/ui/services/{name}/{path...}", .handler = bound(&service_page, pages),
       .policy = policies::everyone, .query = {"download"}},
  });
  // clang-format on
}

}  // namespace p2p

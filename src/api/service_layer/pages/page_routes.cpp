// GET /ui/: the page of the node. Its files are open: they are the same on every node of a version, and what they
// show needs a login.
#include <p2p/value.hpp>

#include "base/files/read_text.hpp"
#include "base/secrets/digest.hpp"
#include "model/page_path.hpp"
#include "service_layer/pages/page_files.hpp"

namespace p2p {
namespace {

constexpr std::string_view page_headers =
    "Content-Security-Policy: default-src 'self'; img-src 'self' data:; frame-ancestors 'none'; base-uri "
    "'none'; "
    "form-action 'self'\r\n"
    "Cross-Origin-Opener-Policy: same-origin\r\nCross-Origin-Resource-Policy: same-origin\r\n";

/// The pages of services load it, which have an origin of their own.
constexpr std::string_view service_client = "p2p.js";
constexpr std::string_view service_client_headers =
    "Content-Security-Policy: default-src 'none'\r\nCross-Origin-Resource-Policy: cross-origin\r\n";

std::string_view headers_of(std::string_view name) {
  return name == service_client ? service_client_headers : page_headers;
}

void respond_no_file(ApiContext& api, const Request& request, HttpExchange& exchange) {
  respond_error(api, request, exchange,
                Error(Errc::not_found, "no file " + std::string(request.http.path.substr(0, 128)),
                      Value{{"hint", "the page is at /ui/"}}));
}

/// From the folder that the setting ui.dir names: for those who develop the page.
bool respond_from_folder(ApiContext& api, const Request& request, HttpExchange& exchange,
                         std::string_view name) {
  const std::filesystem::path path = std::filesystem::path(api.settings.ui_dir) / name;
  std::error_code ignored;
  if (!std::filesystem::is_regular_file(path, ignored)) return false;
  const std::string text = read_text(path);
  const std::string etag = '"' + hex(as_text(sha256(text)).substr(0, 8)) + '"';
  respond_file(api, request, exchange, {.name = name, .etag = etag, .gzipped = {}, .text = text},
               headers_of(name));
  return true;
}

void respond_page(ApiContext& api, const Request& request, HttpExchange& exchange, std::string_view name) {
  if (!is_page_name(name)) return respond_no_file(api, request, exchange);
  if (!api.settings.ui_dir.empty() && respond_from_folder(api, request, exchange, name)) return;
  const EmbeddedFile* file = find_embedded_page(name);
  if (file == nullptr) return respond_no_file(api, request, exchange);
  respond_file(api, request, exchange,
               {.name = name, .etag = file->etag, .gzipped = {file->begin, file->end}, .text = {}},
               headers_of(name));
}

void page(ApiContext& api, const Request& request, HttpExchange& exchange) {
  respond_page(api, request, exchange, "index.html");
}
void page_file(ApiContext& api, const Request& request, HttpExchange& exchange) {
  respond_page(api, request, exchange, request.path_params[0]);
}
/// It never parses the query: the page reads that, and identity providers add parameters of their own.
void callback_page(ApiContext& api, const Request& request, HttpExchange& exchange) {
  respond_page(api, request, exchange, "callback.html");
}
void to_page(ApiContext& api, const Request& request, HttpExchange& exchange) {
  redirect(api, request, exchange, "ui/");
}
void to_api_page(ApiContext& api, const Request& request, HttpExchange& exchange) {
  redirect(api, request, exchange, "ui/#/api");
}

/// Browsers say that they take HTML; other clients get what they always got here.
void root(ApiContext& api, const Request& request, HttpExchange& exchange) {
  if (request.headers.accept.contains("text/html")) return redirect(api, request, exchange, "ui/");
  respond_json(api, request, exchange, Value{{"message", "P2P Admin System"}, {"status", "running"}});
}

}  // namespace

std::vector<Route> page_routes() {
  // clang-format off
  return {
      {.verb = "GET", .pattern = "/", .handler = &root, .policy = policies::everyone,
       .doc = {.id = "getRoot", .tag = "Health", .summary = "Get the name and status of the program",
               .response = R"({"type": "object", "required": ["message", "status"],
                 "properties": {"message": {"type": "string"}, "status": {"type": "string"}}})"}},
      {.verb = "GET", .pattern = "/ui", .handler = &to_page, .policy = policies::everyone},
      {.verb = "GET", .pattern = "/ui/", .handler = &page, .policy = policies::everyone},
      {.verb = "GET", .pattern = "/ui/callback.html", .handler = &callback_page, .policy = policies::everyone,
       .query = {"state", "code", "iss", "error", "error_description"}},
      {.verb = "GET", .pattern = "/ui/{file}", .handler = &page_file, .policy = policies::everyone},
      {.verb = "GET", .pattern = "/docs", .handler = &to_api_page, .policy = policies::everyone},
  };
  // clang-format on
}

}  // namespace p2p

// PUT /packages/{hash}: takes in a package, piece by piece; GET says how much of it is here. A complete upload is recorded
// in the audit log.
//
// GET /peer/packages/{hash}/{offset}: a piece for another node to which the package is deployed.
#include <array>
#include <charconv>
#include <optional>

#include "service_layer/api_context.hpp"
#include "service_layer/packages_view.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_piece = 4 * 1024 * 1024;  // bytes of a body, which is in memory

std::optional<std::uint64_t> read_number(std::string_view text) {
  std::uint64_t number = 0;
  if (text.empty()) return 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  return error == std::errc() && end == text.data() + text.size() ? std::optional(number) : std::nullopt;
}

Error no_number(std::string_view name) {
  return {Errc::invalid_request, std::string(name) + ": expected a number of bytes"};
}

void describe_package(ApiContext& api, const Request& request, HttpExchange& exchange) {
  api.node.packages().describe(
      request.path_params[0],
      [&api, &exchange, request_copy = copy_request(request)](const Result<Value>& found) {
        found ? respond_json(api, **request_copy, exchange, *found)
              : respond_error(api, **request_copy, exchange, found.error());
      });
}

void add_to_package(ApiContext& api, const Request& request, HttpExchange& exchange) {
  const std::optional<Query> query = parse_query(api, request, exchange);
  if (!query) return;
  const auto offset = read_number(query->get("offset")), size = read_number(query->get("size"));
  if (!offset || !size) return respond_error(api, request, exchange, no_number(offset ? "size" : "offset"));
  if (!api.node.can_record())
    return respond_error(api, request, exchange, cannot_record(api, "nothing was stored"));
  api.node.packages().add(
      request.path_params[0], *offset, *size, std::string(request.http.body),
      [&api, &exchange, request_copy = copy_request(request),
       event = make_audit_event(request, "package.upload",
                                std::string(request.path_params[0].substr(0, 64)))](Result<Value> added) {
        if (!added) return respond_error(api, **request_copy, exchange, added.error());
        if (!(*added)["complete"].as_bool()) return respond_json(api, **request_copy, exchange, *added);
        respond_when_recorded(api, request_copy, exchange, event, std::move(added));
      });
}

void send_piece(ApiContext& api, const Request& request, HttpExchange& exchange) {
  const auto offset = read_number(request.path_params[1]);
  if (!offset) return respond_error(api, request, exchange, no_number("offset"));
  api.node.packages().read(
      request.caller->subject, request.path_params[0], *offset,
      [&api, &exchange, request_copy = copy_request(request)](const Result<std::string>& piece) {
        piece ? respond_text(api, **request_copy, exchange, *piece, "application/octet-stream")
              : respond_error(api, **request_copy, exchange, piece.error());
      });
}

}  // namespace

std::vector<Route> package_routes() {
  // clang-format off
  return {
      {.verb = "GET", .pattern = "/packages/{hash}", .handler = &describe_package,
       .policy = {.min_role = Role::operator_, .scope = "admin:services"},
       .doc = {.id = "getPackage", .tag = "Administration",
               .summary = "How much of a service's package this node has", .response = "Package",
               .errors = {Errc::not_found}}},
      {.verb = "PUT", .pattern = "/packages/{hash}", .handler = &add_to_package, .policy = policies::deploy,
       .query = {"offset", "size"}, .max_bytes = max_piece,
       .doc = {.id = "putPackage", .tag = "Administration",
               .summary = "Upload a service's package, or a piece of it",
               .description = "A tar archive of the service's folder, not compressed. `received` of the "
                              "response says where to go on.",
               .body = R"({"type": "string", "format": "binary", "maxLength": 4194304})",
               .body_media = "application/octet-stream", .response = "Package",
               .errors = {Errc::conflict, Errc::too_large, Errc::overloaded, Errc::unavailable,
                          Errc::audit_unavailable}}},
      {.verb = "GET", .pattern = "/peer/packages/{hash}/{offset}", .handler = &send_piece,
       .policy = policies::peer},
  };
  // clang-format on
}

}  // namespace p2p

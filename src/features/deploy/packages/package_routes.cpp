// The routes of docs/protocol/packages.md. A client uploads a package whole or in chunks, and a complete upload is recorded in
// the audit log. POST /packages/{hash}/share offers it to all nodes, which is how `upgrade` delivers its files. On the routes
// under /peer, a node reads a package that is deployed to it.
#include <algorithm>
#include <array>
#include <charconv>
#include <optional>

#include <fmt/format.h>

#include "deploy/deploy.hpp"
#include "model/rights.hpp"
#include "service_layer/api_context.hpp"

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

void describe_package(PackageAccess& packages, ApiContext& api, const Request& request,
                      HttpExchange& exchange) {
  packages.describe(request.path_params[0], responder(api, request, exchange));
}

/// Records the upload when the response says that it is complete.
PackageAccess::Done upload_responder(ApiContext& api, const Request& request, HttpExchange& exchange) {
  return [&api, respond = responder(api, request, exchange),
          event = make_audit_event(request, "package.upload",
                                   std::string(request.path_params[0].substr(0, 64)))](Result<Value> added) {
    if (!added || !(*added)["complete"].as_bool()) return respond(added);
    api.node.audit().record_outcome(event, std::move(added), respond);
  };
}

/// Responds if not.
bool may_store(ApiContext& api, const Request& request, HttpExchange& exchange) {
  if (api.node.audit().writable()) return true;
  respond_error(api, request, exchange, api.node.audit().cannot_record("nothing was stored"));
  return false;
}

void add_to_package(PackageAccess& packages, ApiContext& api, const Request& request,
                    HttpExchange& exchange) {
  const std::optional<Query> query = parse_query(api, request, exchange);
  if (!query) return;
  const auto offset = read_number(query->get("offset")), size = read_number(query->get("size"));
  if (!offset || !size) return respond_error(api, request, exchange, no_number(offset ? "size" : "offset"));
  if (!may_store(api, request, exchange)) return;
  packages.add(*request.caller, request.path_params[0], *offset, *size, std::string(request.http.body),
               upload_responder(api, request, exchange));
}

void assemble_package(PackageAccess& packages, ApiContext& api, const Request& request,
                      HttpExchange& exchange) {
  if (!parse_query(api, request, exchange) || !may_store(api, request, exchange)) return;
  packages.assemble(*request.caller, request.path_params[0], std::string(request.http.body),
                    upload_responder(api, request, exchange));
}

void add_package_chunks(PackageAccess& packages, ApiContext& api, const Request& request,
                        HttpExchange& exchange) {
  if (!parse_query(api, request, exchange) || !may_store(api, request, exchange)) return;
  packages.add_chunks(*request.caller, std::string(request.http.body), responder(api, request, exchange));
}

void share_package(PackageAccess& packages, ApiContext& api, const Request& request, HttpExchange& exchange) {
  constexpr std::uint64_t max_seconds = 91 * 24 * 3600;
  const std::optional<Query> query = parse_query(api, request, exchange);
  if (!query) return;
  const std::uint64_t seconds = read_number(query->get("seconds")).value_or(0);
  if (seconds == 0 || seconds > max_seconds)
    return respond_error(api, request, exchange,
                         {Errc::invalid_request, "seconds: expected a time of up to 91 days"});
  if (!api.node.audit().writable())
    return respond_error(api, request, exchange, api.node.audit().cannot_record("nothing was shared"));
  packages.share(
      request.path_params[0], std::chrono::seconds(seconds),
      [&api, respond = responder(api, request, exchange),
       event = make_audit_event(request, "package.share", std::string(request.path_params[0].substr(0, 64)))](
          Result<Value> shared) { api.node.audit().record_outcome(event, std::move(shared), respond); });
}

void send_piece(PackageAccess& packages, const PeerCall& call, NodeDone reply) {
  const auto offset = read_number(call.path_params[1]);
  if (!offset) return reply(fail(no_number("offset")));
  packages.read(call.from, call.path_params[0], *offset, std::move(reply));
}

void send_index(PackageAccess& packages, const PeerCall& call, NodeDone reply) {
  packages.read_index(call.from, call.path_params[0], std::move(reply));
}

void send_chunks(PackageAccess& packages, const PeerCall& call, NodeDone reply) {
  const Value &index = call.body["index"], &numbers = call.body["chunks"];
  const auto is_number = [](const Value& each) {
    return each.kind() == Value::Kind::integer && each.as_int() >= 0;
  };
  if (!index.is_string() || !numbers.is_array() || numbers.size() == 0 || numbers.size() > max_batch_chunks ||
      !std::ranges::all_of(numbers.as_array(), is_number))
    return reply(fail(Errc::invalid_request,
                      fmt::format("chunks: expected an index and 1 to {} numbers", max_batch_chunks)));
  ChunkRequest request{std::string(index.as_string()), {}};
  for (const Value& number : numbers.as_array())
    request.numbers.push_back(static_cast<std::size_t>(number.as_int()));
  packages.read_chunks(call.from, call.path_params[0], std::move(request), std::move(reply));
}

}  // namespace

void add_package_routes(ClusterContext& node, PackageAccess& packages) {
  node.peers.handle(piece_route, std::bind_front(&send_piece, std::ref(packages)));
  node.peers.handle(index_route, std::bind_front(&send_index, std::ref(packages)));
  node.peers.handle(chunks_route, std::bind_front(&send_chunks, std::ref(packages)));
  // clang-format off
  node.add_routes({
      {.verb = "GET", .pattern = "/packages/{hash}", .handler = bound(&describe_package, packages),
       .policy = {.min_role = Role::operator_, .scope = "admin:services", .rules = actions_of(Action::deploy, Action::review)},
       .doc = {.id = "getPackage", .tag = "Administration",
               .summary = "Check how much of a service's package this node has received",
               .response = "Package",
               .errors = {Errc::not_found}}},
      {.verb = "PUT", .pattern = "/packages/{hash}", .handler = bound(&add_to_package, packages),
       .policy = policies::deploy,
       .query = {"offset", "size"}, .max_bytes = max_piece,
       .doc = {.id = "putPackage", .tag = "Administration",
               .summary = "Upload a service's whole package, or its next piece",
               .description = "A package is an uncompressed tar archive of the service's folder. "
                              "`received` in the response is the offset at which to resume.",
               .body = R"({"type": "string", "format": "binary", "maxLength": 4194304})",
               .body_media = "application/octet-stream", .response = "Package",
               .errors = {Errc::conflict, Errc::too_large, Errc::overloaded, Errc::unavailable,
                          Errc::audit_unavailable}}},
      {.verb = "PUT", .pattern = "/packages/{hash}/index", .handler = bound(&assemble_package, packages),
       .policy = policies::deploy, .max_bytes = max_index_bytes,
       .doc = {.id = "putPackageIndex", .tag = "Administration",
               .summary = "Complete a package from its chunks, or find out which are missing",
               .description = "The body has 20 bytes for each chunk: its size as a big-endian integer of 4 bytes, "
                              "and the first half of its SHA-256. Send the missing chunks, and repeat the request.",
               .body = R"({"type": "string", "format": "binary"})",
               .body_media = "application/octet-stream", .response = "Package",
               .errors = {Errc::invalid_params, Errc::too_large, Errc::overloaded, Errc::unavailable,
                          Errc::audit_unavailable}}},
      {.verb = "PUT", .pattern = "/package-chunks", .handler = bound(&add_package_chunks, packages),
       .policy = policies::deploy, .max_bytes = max_piece,
       .doc = {.id = "putPackageChunks", .tag = "Administration",
               .summary = "Upload up to 256 chunks of a package",
               .description = "Each chunk is the letter `p` (plain) or `z` (a zstd frame), its length as a big-endian "
                              "integer of 4 bytes, and those bytes.",
               .body = R"({"type": "string", "format": "binary", "maxLength": 4194304})",
               .body_media = "application/octet-stream", .response = "StoredChunks",
               .errors = {Errc::too_large, Errc::overloaded, Errc::unavailable, Errc::audit_unavailable}}},
      {.verb = "POST", .pattern = "/packages/{hash}/share", .handler = bound(&share_package, packages),
       .policy = policies::manage_nodes, .query = {"seconds"},
       .doc = {.id = "sharePackage", .tag = "Administration",
               .summary = "Keep a package for some seconds, and let all nodes fetch it",
               .description = "A node that lacks the package first fetches it from one that shares it.",
               .response = "Package",
               .errors = {Errc::not_found, Errc::unavailable, Errc::audit_unavailable}}},
  });
  // clang-format on
}

}  // namespace p2p

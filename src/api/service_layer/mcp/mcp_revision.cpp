#include "service_layer/mcp/mcp_revision.hpp"

#include <algorithm>
#include <string>

#include <p2p/detail/base64.hpp>

namespace p2p::mcp {
namespace {

constexpr const char* revision_key = "io.modelcontextprotocol/protocolVersion";
constexpr const char* capabilities_key = "io.modelcontextprotocol/clientCapabilities";
constexpr int header_mismatch = -32020, unsupported_revision = -32022, invalid_params = -32602;

/// Text that a header cannot hold is sent as =?base64?...?=
std::string decoded_header(std::string_view value) {
  constexpr std::string_view prefix = "=?base64?", suffix = "?=";
  if (!value.starts_with(prefix) || !value.substr(prefix.size()).ends_with(suffix)) return std::string(value);
  std::string text;
  value = value.substr(prefix.size(), value.size() - prefix.size() - suffix.size());
  return detail::append_from_base64(value, text) ? text : std::string();
}

Value error(int code, std::string message) { return Value{{"code", code}, {"message", std::move(message)}}; }

Value mismatch(std::string_view header, std::string_view member) {
  return error(header_mismatch, "the header " + std::string(header) + " is missing, or differs from " +
                                    std::string(member) + " in the body");
}

}  // namespace

bool is_negotiated(std::string_view revision) {
  return std::ranges::find(negotiated_revisions, revision) != negotiated_revisions.end();
}

Value supported_revisions() {
  Value revisions = Value::array({stateless_revision});
  for (const std::string_view revision : negotiated_revisions) revisions.push_back(revision);
  return revisions;
}

bool is_stateless(const HttpRequest& http, const Value& params) {
  const Value& revision = params["_meta"][revision_key];
  return http.header("mcp-protocol-version") == stateless_revision ||
         (revision.is_string() && !is_negotiated(revision.as_string()));
}

std::optional<Value> stateless_refusal(const HttpRequest& http, std::string_view method,
                                       const Value& params) {
  const Value& revision = params["_meta"][revision_key];
  if (!revision.is_string())
    return error(invalid_params, std::string("_meta: expected the member ") + revision_key);
  if (http.header("mcp-protocol-version") != revision.as_string())
    return mismatch("MCP-Protocol-Version", revision_key);
  if (revision.as_string() != stateless_revision)
    return error(unsupported_revision, "Unsupported protocol version")
        .set("data", Value{{"supported", supported_revisions()}, {"requested", revision}});
  if (!params["_meta"][capabilities_key].is_object())
    return error(invalid_params, std::string("_meta: expected the member ") + capabilities_key);
  if (http.header("mcp-method") != method) return mismatch("Mcp-Method", "method");
  if (const Value& name = params["name"]; method == "tools/call" && name.is_string() &&
                                          decoded_header(http.header("mcp-name")) != name.as_string())
    return mismatch("Mcp-Name", "params.name");
  return std::nullopt;
}

}  // namespace p2p::mcp

#include "records/traces/otlp_document.hpp"

#include <iterator>

#include <fmt/format.h>
#include <p2p/error.hpp>

#include "base/json/json.hpp"
#include "model/error_table.hpp"

namespace p2p {
namespace {

constexpr std::string_view system_name = "p2p_admin";
// Enums are numbers in OTLP's JSON, and 64-bit integers are texts.
constexpr int kind_server = 2, status_error = 2;
constexpr unsigned has_is_remote = 0x100, is_remote = 0x200;  // of the parent span

std::string attribute(std::string_view key, std::string_view text) {
  std::string out = R"({"key":)";
  json::write_string(key, out);
  out += R"(,"value":{"stringValue":)";
  json::write_string(text, out);
  return out += "}}";
}

std::int64_t nanoseconds_since_1970(WallTime time) {
  return std::chrono::duration_cast<std::chrono::nanoseconds>(time.time_since_epoch()).count();
}

void append_ids(const TracedCall& call, std::string& out) {
  fmt::format_to(std::back_inserter(out), R"("traceId":"{:016x}{:016x}","spanId":"{:016x}")", call.trace[0],
                 call.trace[1], call.span);
  unsigned flags = call.trace_flags;
  if (call.parent != 0) {
    fmt::format_to(std::back_inserter(out), R"(,"parentSpanId":"{:016x}")", call.parent);
    flags |= has_is_remote | is_remote;
  }
  fmt::format_to(std::back_inserter(out), R"(,"flags":{})", flags);
  if (call.trace_state == nullptr) return;
  out += R"(,"traceState":)";
  json::write_string(*call.trace_state, out);
}

/// Clients choose the names of methods that do not exist: these must not become names of spans.
bool is_unknown(const TracedCall& call) {
  return call.error == static_cast<int>(Errc::method_not_found) ||
         call.error == static_cast<int>(Errc::service_not_found);
}

/// Only what is not the caller's fault counts as an error of a server.
bool is_server_error(const TracedCall& call) {
  return call.error >= 0 && error_entry(static_cast<Errc>(call.error)).http_status >= 500;
}

std::string attributes_of(const TracedCall& call) {
  std::string out = attribute("rpc.system.name", system_name);
  const auto add = [&out](std::string_view key, std::string_view text) {
    if (!text.empty()) out += ',' + attribute(key, text);
  };
  add("rpc.method", is_unknown(call) ? "_OTHER" : call.path);
  add("rpc.method_original", is_unknown(call) ? call.path : "");
  add("http.request.method", call.http_route.empty() ? "" : "POST");
  add("http.route", call.http_route);
  add("p2p.from_node", call.from_node);
  add("p2p.to_node", call.to_node == unknown_node ? "" : call.to_node);
  if (call.error < 0) return out;
  const std::string_view error = errc_name(static_cast<Errc>(call.error));
  add("rpc.status_code", error);
  add("error.type", is_server_error(call) ? error : "");
  return out;
}

void append_span(const TracedCall& call, std::string& out) {
  out += '{';
  append_ids(call, out);
  out += R"(,"name":)";
  json::write_string(is_unknown(call) ? system_name : std::string_view(call.path), out);
  const std::int64_t start = nanoseconds_since_1970(call.started);
  fmt::format_to(std::back_inserter(out),
                 R"(,"kind":{},"startTimeUnixNano":"{}","endTimeUnixNano":"{}","attributes":[{}])",
                 kind_server, start, start + call.duration_ns, attributes_of(call));
  if (is_server_error(call))
    fmt::format_to(std::back_inserter(out), R"(,"status":{{"code":{}}})", status_error);
  out += '}';
}

}  // namespace

OtlpDocument::OtlpDocument(const std::vector<std::pair<std::string, std::string>>& resource,
                           const std::string& version) {
  begin_ = R"({"resourceSpans":[{"resource":{"attributes":[)";
  for (const auto& [key, value] : resource) {
    if (!begin_.ends_with('[')) begin_ += ',';
    begin_ += attribute(key, value);
  }
  begin_ += R"(]},"scopeSpans":[{"scope":{"name":"p2p_admin","version":)";
  json::write_string(version, begin_);
  begin_ += R"(},"spans":[)";
}

std::string OtlpDocument::text(std::span<const TracedCall> calls) const {
  std::string out = begin_;
  for (const TracedCall& call : calls) {
    if (&call != calls.data()) out += ',';
    append_span(call, out);
  }
  return out += "]}]}]}";
}

}  // namespace p2p

#include "cli/commands/access/ui_headers.hpp"

#include <algorithm>
#include <initializer_list>

#include "base/json/json.hpp"
#include "base/text/lower_case.hpp"
#include "model/error_table.hpp"

namespace p2p {
namespace {

bool is_header_among(std::string_view name, std::initializer_list<std::string_view> names) {
  return std::ranges::find(names, name) != names.end();
}

/// Each of the two connections has its own.
bool is_connection_header(std::string_view name) {
  return is_header_among(name, {"connection", "keep-alive", "content-length", "transfer-encoding", "te",
                                "trailer", "upgrade", "expect", "host", "date"});
}

}  // namespace

std::string headers_for_node(const HttpRequest& request) {
  std::string lines;
  for (const HttpField& field : request.fields) {
    const std::string name = lower_case(field.name);
    if (!is_connection_header(name) && !name.starts_with("sec-fetch-") &&
        !is_header_among(name, {"cookie", "authorization", "proxy-authorization", "origin", "referer"}))
      lines.append(name).append(": ").append(field.value).append("\r\n");
  }
  return lines;
}

std::string headers_for_browser(std::string_view fields) {
  std::string lines;
  for (std::size_t end = 0; (end = fields.find("\r\n")) != std::string_view::npos;
       fields.remove_prefix(end + 2)) {
    const std::string_view name = fields.substr(0, fields.find(':'));
    if (!is_connection_header(name) && !is_header_among(name, {"content-type", "set-cookie"}))
      lines.append(fields.substr(0, end + 2));
  }
  return lines;
}

std::string ui_problem(const Error& error) {
  const ErrorEntry& entry = error_entry(error.code());
  return json::dump(Value{{"type", "/errors/" + std::string(entry.name)},
                          {"title", entry.title},
                          {"status", entry.http_status},
                          {"detail", error.message()},
                          {"code", entry.name}});
}

void respond_ui_error(HttpExchange& exchange, const Error& error) {
  exchange.respond({.status = error_entry(error.code()).http_status,
                    .content_type = "application/problem+json",
                    .body = ui_problem(error)});
}

}  // namespace p2p

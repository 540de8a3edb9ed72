// Which headers `p2p_admin ui` passes between the browser and the node, and its own error responses. No I/O.
#pragma once

#include <string>
#include <string_view>

#include "net/http_server/http_server.hpp"

namespace p2p {

/// Header lines. The browser's cookies, which may be those of other servers, never reach the node.
[[nodiscard]] std::string headers_for_node(const HttpRequest& request);
/// From HttpResponseHead::fields; without the type of the content, and without cookies.
[[nodiscard]] std::string headers_for_browser(std::string_view fields);

/// A problem document, as a node would send it.
[[nodiscard]] std::string ui_problem(const Error& error);
void respond_ui_error(HttpExchange& exchange, const Error& error);

}  // namespace p2p

// HttpRequestHead: the parsed head of one request, as views into the bytes it was read from.
//
// Lifetime: that of those bytes; call `rebase` when their buffer moves.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "net/http/known_header.hpp"

namespace p2p {

struct HttpField {
  std::string_view name, value;  ///< the value without surrounding white space
  KnownHeader known = known_header(name);
};

/// Why a request is rejected. Both texts are constants.
struct HttpRefusal {
  Errc code = Errc::invalid_request;
  std::string_view detail;
};

struct HttpRequestHead {
  std::string_view method, target;
  std::string_view path, query;  ///< parts of the target: "/a?b=c" is "/a" and "b=c"
  std::vector<HttpField> fields;
  std::size_t size = 0;  ///< bytes, with the blank line
  std::optional<std::uint64_t> content_length;
  bool chunked = false;
  bool http_1_0 = false;
  bool keep_alive = true;         ///< by HTTP version and the Connection header
  bool expects_continue = false;  ///< the client waits for 100 Continue before sending the body

  /// Resets everything but keeps the memory of `fields`.
  void clear();
  /// Updates the views after the bytes have moved from `from` to `to`.
  void rebase(const char* from, const char* to);
};

/// Compares ignoring the case of ASCII letters.
[[nodiscard]] bool same_ignoring_case(std::string_view a, std::string_view b) noexcept;

}  // namespace p2p

// The rules for the head of a request: RFC 9112, applied strictly, so that a request can be read in one way
// only (no request smuggling). No I/O and no clock.
//
//   HttpHeadScanner  finds the end of a head that arrives in pieces; checks line lengths, their number, CRLF
//   read_head        parses a complete head; checks grammar, Content-Length, Transfer-Encoding, Host, target
//   read_usual_head  does the work of both in one pass, for a head that is short, valid and has arrived whole
#pragma once

#include <cstddef>
#include <optional>
#include <string_view>

#include "net/http/http_head.hpp"
#include "net/http/http_limits.hpp"

namespace p2p {

class HttpHeadScanner {
 public:
  enum class State { more, complete, refused };

  explicit HttpHeadScanner(const HttpLimits& limits) : limits_(&limits) {}

  /// `bytes` begins with the request; each call passes the bytes of the previous one and more. Each byte is
  /// examined once.
  State scan(std::string_view bytes);
  /// The size of the head with its blank line; valid once `complete`.
  [[nodiscard]] std::size_t size() const noexcept { return line_begin_; }
  [[nodiscard]] bool has_begun() const noexcept { return searched_ != 0; }
  [[nodiscard]] const HttpRefusal& refusal() const noexcept { return refusal_; }
  void reset() noexcept { *this = HttpHeadScanner(*limits_); }

 private:
  State refuse(Errc code, std::string_view detail);
  std::optional<State> check_length(std::size_t size);
  State need_more(std::string_view bytes);
  std::optional<State> check_line(std::string_view text);

  const HttpLimits* limits_;
  std::size_t line_begin_ = 0;     // offset of the current line
  std::size_t searched_ = 0;       // there is no further line end before this offset
  std::size_t headers_begin_ = 0;  // offset of the first header line
  std::size_t header_count_ = 0;
  HttpRefusal refusal_;
};

/// Parses a complete head into `head`. Returns nullopt when it is valid.
[[nodiscard]] std::optional<HttpRefusal> read_head(std::string_view bytes, HttpRequestHead& head);
/// True when `bytes` begin with a valid head that is too short to break a limit. Otherwise the two above decide.
[[nodiscard]] bool read_usual_head(std::string_view bytes, const HttpLimits& limits, HttpRequestHead& head);

}  // namespace p2p

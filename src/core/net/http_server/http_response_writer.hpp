// HttpResponseWriter: writes an HttpResponse as the bytes of an HTTP/1.1 response. The Date header and the
// headers common to all responses are kept as one string, rebuilt once a second.
#pragma once

#include <string>
#include <string_view>

#include "base/time/clock.hpp"

namespace p2p {

struct HttpResponse;

class HttpResponseWriter {
 public:
  /// `constant_headers`: header lines of every response, each ending with \r\n.
  HttpResponseWriter(std::string constant_headers, WallTime now);

  void set_date(WallTime now);

  enum class Body { send, omit };  ///< omit: for HEAD; Content-Length is still sent
  enum class After { keep_open, close };
  /// Appends the response. `extra_headers`: further header lines that belong to the request (such as its
  /// trace id).
  void write(std::string& out, const HttpResponse& response, Body body, After after,
             std::string_view extra_headers = {}) const;

  enum class Coding { chunked, until_close };
  /// Appends the head of a response whose length is not yet known.
  void write_head(std::string& out, const HttpResponse& response, Coding coding, After after,
                  std::string_view extra_headers = {}) const;

 private:
  void begin_head(std::string& out, const HttpResponse& response, After after,
                  std::string_view extra_headers) const;

  std::string constant_headers_;
  std::string common_headers_;  // Date and the constant headers
  std::size_t date_size_ = 0;
};

/// Appends one chunk (RFC 9112, section 7.1). An empty `piece` appends nothing: an empty chunk would end the
/// body.
void append_chunk(std::string& out, std::string_view piece);
inline constexpr std::string_view last_chunk = "0\r\n\r\n";

/// "Sun, 06 Nov 1994 08:49:37 GMT"
[[nodiscard]] std::string http_date(WallTime time);

}  // namespace p2p

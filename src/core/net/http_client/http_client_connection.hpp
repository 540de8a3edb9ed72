// HttpClientConnection: an HTTP client's connection to one server, for one request after another. It connects
// when necessary, keeps the connection as long as the server does, and passes the response on as it arrives.
// No redirects or pipelining. Limits of size and time are the caller's: it closes the connection.
//
// Threads:  the loop's own.
// Lifetime: the loop and the listener outlive it, or close it before.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "base/result.hpp"
#include "net/loop/loop.hpp"
#include "net/sockets/connect.hpp"

namespace p2p {

struct HttpClientRequest {
  std::string_view method = "GET";  ///< empty: only connects, and then reports the end
  std::string_view target = "/";
  std::string_view host{};  ///< for the header Host; empty: the server's address
  /// Further header lines, each ending with \r\n; Host and Content-Length are added.
  std::string_view headers{};
  std::string_view body{};
};

/// The head of a response; valid only during the callback.
struct HttpResponseHead {
  int status = 0;
  std::string_view fields;  ///< "name: value\r\n" for each header, names in lower case

  /// The value of a header, given in lower case; empty when absent.
  [[nodiscard]] std::string_view field(std::string_view name) const;
};

/// Receives a response. A callback may close the connection; on_response_end may send the next request.
class HttpResponseListener {
 public:
  virtual void on_response_head(const HttpResponseHead& head) = 0;
  virtual void on_response_body(std::string_view piece) = 0;
  /// Once for each request, unless the connection was closed: success, or why the response is incomplete:
  /// node_unreachable with `reason` ("connection refused"), or parse_error when it is not valid HTTP.
  virtual void on_response_end(Result<void> end) = 0;

 protected:
  ~HttpResponseListener() = default;
};

class HttpClientConnection {
 public:
  HttpClientConnection(Loop& loop, ServerAddress server);
  HttpClientConnection(const HttpClientConnection&) = delete;
  HttpClientConnection& operator=(const HttpClientConnection&) = delete;
  ~HttpClientConnection();

  /// Sends a request; only when none is running. Copies what it needs.
  void send(const HttpClientRequest& request, HttpResponseListener& listener);
  /// Reads no more of the response until `resume`; what has been read already is still passed on. For a listener
  /// whose own reader is slow. The next request is not paused.
  void pause();
  void resume();
  /// Closes the connection without further callbacks. The next request connects again.
  void close();
  /// Gives up the connection between two requests; empty if there is none. The next request connects again.
  [[nodiscard]] StreamSocket release();

 private:
  struct Impl;
  std::shared_ptr<Impl> impl_;  // shared with the pending operation
};

}  // namespace p2p

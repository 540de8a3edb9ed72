// http_fetch: sends one HTTP request from an event loop on a connection of its own, as nodes do among each
// other (cluster/PeerHttpClient). No redirects; for a series of requests to one server use
// HttpClientConnection. With `upgrade` the connection changes to another protocol.
//
// Threads: the loop's own.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <string>

#include "base/result.hpp"
#include "net/loop/loop.hpp"
#include "net/sockets/connect.hpp"

namespace p2p {

struct HttpFetchResponse {
  int status = 0;
  std::string body;       ///< of a 101: bytes received after the response head
  std::string fields{};   ///< the headers, in the format of HttpResponseHead::fields
  StreamSocket socket{};  ///< the connection: of a 101, of a successful CONNECT, and if it may be used again
};

using HttpFetchCallback = std::move_only_function<void(Result<HttpFetchResponse>)>;

struct HttpFetchRequest {
  std::string target;                    ///< "/path?x=1"
  std::string bearer{};                  ///< bearer token; empty: none
  std::string json{};                    ///< request body; makes the request a POST
  std::string upgrade{};                 ///< protocol of the Upgrade header: "p2p-rpc/1"
  std::string headers{};                 ///< further header lines, each ending with \r\n
  std::size_t body_limit = 1024 * 1024;  ///< bytes of the response body
  std::chrono::milliseconds timeout{5000};
  std::string method{};  ///< empty: GET, or POST with a body
  /// If set, connecting may take only so long, and its errors have the detail `sent`, which is false.
  std::chrono::milliseconds connect_timeout{0};
  /// Asks the server to leave the connection open for another request; with `upgrade`, by `keep_connection_header`.
  bool keeps_connection = false;
};

/// Handle of a running request. Copies refer to the same request; once it has ended, cancel() does nothing.
class HttpFetch {
 public:
  class Operation;
  HttpFetch() = default;
  explicit HttpFetch(std::weak_ptr<Operation> get) : operation_(std::move(get)) {}
  /// Cancels the request: `done` will not run, and its captures are destroyed soon.
  void cancel();

 private:
  std::weak_ptr<Operation> operation_;
};

/// Sends a GET or POST to `server`. `done` runs once, in a later turn of the loop: with the response,
/// whatever its status; node_unreachable with the cause ("connection refused"); `timeout` when the response
/// is not complete in time; too_large when the body exceeds its limit; or parse_error when the response is
/// not valid HTTP.
///
/// `kept`: the connection of an earlier response. If it ends without a response, the request is sent once more on a new
/// connection, so pass it only with requests that may safely arrive twice.
HttpFetch http_fetch(Loop& loop, const ServerAddress& server, HttpFetchRequest request,
                     HttpFetchCallback done, StreamSocket kept = {});

}  // namespace p2p

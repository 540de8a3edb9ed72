// Copies of a request and of a response that outlive the buffers of the originals.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "net/http_server/http_server.hpp"

namespace p2p {

class HttpRequestCopy {
 public:
  explicit HttpRequestCopy(const HttpRequest& request);
  HttpRequestCopy(const HttpRequestCopy&) = delete;
  HttpRequestCopy& operator=(const HttpRequestCopy&) = delete;

  /// The copied request; its views point into this object.
  [[nodiscard]] const HttpRequest& request() const noexcept { return request_; }
  [[nodiscard]] std::size_t size() const noexcept { return text_.size(); }

 private:
  [[nodiscard]] std::string_view keep(std::string_view text);

  std::string text_;  // all texts, one after another; never reallocated once filled
  std::vector<HttpField> fields_;
  Endpoint client_, server_;
  LocalPeer local_peer_;
  std::optional<TlsPeer> tls_;
  HttpRequest request_;
};

struct HttpResponseCopy {
  explicit HttpResponseCopy(const HttpResponse& response)
      : status(response.status),
        content_type(response.content_type),
        headers(response.headers),
        body(response.body),
        close(response.close),
        has_all_headers(response.has_all_headers) {}
  [[nodiscard]] HttpResponse view() const {
    return {.status = status,
            .content_type = content_type,
            .headers = headers,
            .body = body,
            .close = close,
            .has_all_headers = has_all_headers};
  }

  int status;
  std::string content_type, headers, body;
  bool close, has_all_headers;
};

}  // namespace p2p

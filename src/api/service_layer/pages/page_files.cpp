#include "service_layer/pages/page_files.hpp"

#include <algorithm>
#include <array>

#include "service_layer/http/gzip.hpp"

namespace p2p {

extern const EmbeddedFile embedded_page[];

namespace {

struct MediaType {
  std::string_view ending, type;
};
constexpr std::array media_types = std::to_array<MediaType>({{".html", "text/html; charset=utf-8"},
                                                             {".js", "text/javascript; charset=utf-8"},
                                                             {".mjs", "text/javascript; charset=utf-8"},
                                                             {".css", "text/css; charset=utf-8"},
                                                             {".txt", "text/plain; charset=utf-8"},
                                                             {".ts", "text/plain; charset=utf-8"},
                                                             {".json", "application/json"},
                                                             {".svg", "image/svg+xml"},
                                                             {".png", "image/png"},
                                                             {".jpg", "image/jpeg"},
                                                             {".jpeg", "image/jpeg"},
                                                             {".gif", "image/gif"},
                                                             {".webp", "image/webp"},
                                                             {".ico", "image/x-icon"},
                                                             {".woff2", "font/woff2"},
                                                             {".wasm", "application/wasm"}});

}  // namespace

const EmbeddedFile* find_embedded_page(std::string_view name) noexcept {
  for (const EmbeddedFile* file = embedded_page; file->name != nullptr; ++file)
    if (file->name == name) return file;
  return nullptr;
}

std::string_view media_type_of(std::string_view file_name) noexcept {
  const auto fits = [&](const MediaType& type) { return file_name.ends_with(type.ending); };
  const auto found = std::ranges::find_if(media_types, fits);
  return found == media_types.end() ? "application/octet-stream" : found->type;
}

namespace {

void record_page(ApiContext& api, const Request& request, int status) {
  record_response(api, request.route, status, request.trace, request.http.path, request.started);
}

}  // namespace

void respond_file(ApiContext& api, const Request& request, HttpExchange& exchange, const PageFile& file,
                  std::string_view security_headers) {
  const bool is_known = etag_matches(request.headers.if_none_match, file.etag);
  const bool compressed = !file.gzipped.empty() && accepts_gzip(request.headers.accept_encoding);
  record_page(api, request, is_known ? 304 : 200);
  std::string headers =
      "X-P2P-Api: 1\r\nCache-Control: no-cache\r\nX-Content-Type-Options: nosniff\r\n"
      "Referrer-Policy: no-referrer\r\nVary: Accept-Encoding\r\n";
  headers.append("ETag: ").append(file.etag).append("\r\n").append(security_headers);
  append_trace_header(request.trace, headers);
  HttpResponse response{.headers = headers, .has_all_headers = true};
  std::string text;
  if (is_known) {
    response.status = 304;
    response.content_type = {};
  } else {
    response.content_type = media_type_of(file.name);
    if (compressed) headers += "Content-Encoding: gzip\r\n";
    response.headers = headers;
    if (!compressed && !file.gzipped.empty()) text = gunzip(file.gzipped);
    response.body = compressed ? file.gzipped : file.gzipped.empty() ? file.text : text;
  }
  exchange.respond(response);
}

void redirect(ApiContext& api, const Request& request, HttpExchange& exchange, std::string_view location) {
  record_page(api, request, 302);
  std::string headers = "Location: " + std::string(location) + "\r\nVary: Accept\r\n";
  append_trace_header(request.trace, headers);
  exchange.respond({.status = 302, .content_type = {}, .headers = headers});
}

}  // namespace p2p

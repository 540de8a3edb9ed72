// The files of the page at /ui/, which are part of the program, and how files are sent to browsers.
#pragma once

#include <string>
#include <string_view>

#include "service_layer/api_context.hpp"

namespace p2p {

/// A row of the table that cmake/EmbedAssets.cmake writes. The bytes are compressed with gzip.
struct EmbeddedFile {
  const char* name = nullptr;  ///< "app.js"; null in the last row
  const char* etag = nullptr;  ///< with its quotes
  const char* begin = nullptr;
  const char* end = nullptr;
};

/// The embedded file of this name; null when there is none.
[[nodiscard]] const EmbeddedFile* find_embedded_page(std::string_view name) noexcept;

/// "text/html; charset=utf-8" for "index.html"; application/octet-stream for endings that browsers need not know.
[[nodiscard]] std::string_view media_type_of(std::string_view file_name) noexcept;

/// A file on its way to a browser. One of `gzipped` and `text` is set, except for an empty file.
struct PageFile {
  std::string_view name;
  std::string_view etag;  ///< with its quotes
  std::string_view gzipped, text;
};

/// Sends the file, or 304 when the client has it. `security_headers` depend on whose file it is.
void respond_file(ApiContext& api, const Request& request, HttpExchange& exchange, const PageFile& file,
                  std::string_view security_headers);

/// Sends the browser to another address, which is relative to that of the request: so it is right behind a proxy that
/// serves the node below a path of its own.
void redirect(ApiContext& api, const Request& request, HttpExchange& exchange, std::string_view location);

}  // namespace p2p

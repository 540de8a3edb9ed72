// Compresses responses for clients that accept gzip (RFC 9110, section 12.5.3).
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "net/http_server/http_server.hpp"

namespace p2p {

/// Sizes of bodies that are compressed, in bytes. Smaller ones gain nothing; larger ones would block the loop
/// for too long (1 MiB takes about 8 ms).
inline constexpr std::size_t min_gzip_bytes = 4 * 1024, max_gzip_bytes = 1024 * 1024;

/// Whether an Accept-Encoding header allows gzip.
[[nodiscard]] bool accepts_gzip(std::string_view accept_encoding) noexcept;

/// `body` compressed; empty when that fails or does not make it smaller.
[[nodiscard]] std::string gzip(std::string_view body);

/// The text that gzip made `compressed` of; empty when it is damaged.
[[nodiscard]] std::string gunzip(std::string_view compressed);

/// Sends the response, compressed if the client accepts it (`accepted`) and it makes the body smaller.
void respond_maybe_gzipped(HttpExchange& exchange, bool accepted, HttpResponse response);

}  // namespace p2p

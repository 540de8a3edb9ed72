// KnownHeader: the headers that every request is searched for. A name is compared once, when its line is read; the
// readers of a request then switch on the result.
#pragma once

#include <cstdint>
#include <string_view>

namespace p2p {

enum class KnownHeader : std::uint8_t {
  other,
  accept,
  accept_encoding,
  authorization,
  cache_control,
  connection,
  content_encoding,
  content_length,
  content_type,
  cookie,
  expect,
  host,
  idempotency_key,
  if_none_match,
  origin,
  sec_fetch_site,
  traceparent,
  tracestate,
  transfer_encoding,
  x_p2p_csrf,
  x_p2p_target,
  x_p2p_timeout,
};

/// `name` is a token (RFC 9110, section 5.6.2), in any case.
[[nodiscard]] KnownHeader known_header(std::string_view name) noexcept;

}  // namespace p2p

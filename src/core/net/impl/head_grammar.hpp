// The grammar of a request's head (RFC 9112, sections 3 and 5), strict: exactly one space where one is
// required, valid tokens, no control characters. Internal to net; use http_head_rules.hpp.
//
// Written by hand for speed, since it runs for every request: it reads each byte once, sixteen at a time. Tests and the
// fuzzer compare it with Beast's parser: what this one accepts, Beast accepts with the same result.
#pragma once

#include <optional>
#include <string_view>

#include "net/http/http_head.hpp"

namespace p2p {

/// Fills method, target, version, fields, size and keep_alive from the head at the beginning of `bytes`. A head that is
/// incomplete or has a line without CRLF is refused too, but only HttpHeadScanner gives the right reason for that.
[[nodiscard]] std::optional<HttpRefusal> parse_head_grammar(std::string_view bytes, HttpRequestHead& head);

/// Whether `c` may stand in a token (RFC 9110, section 5.6.2), such as a method or a header's name.
[[nodiscard]] bool is_token_character(char c) noexcept;

}  // namespace p2p

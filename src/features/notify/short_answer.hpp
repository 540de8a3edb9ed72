// What an admin is shown of a receiver's response. Error pages repeat the URL, which is a secret.
//
// Pure. Threads: any.
#pragma once

#include <span>

#include "net/http_client/outside_http.hpp"

namespace p2p {

inline constexpr std::size_t max_short_answer = 200;

/// One line of UTF-8 without HTML or control characters; "..." follows `max_short_answer` bytes. `***` replaces each part of the
/// `secrets`, also if it is escaped for a URL, JSON or HTML, and whatever else looks like a token.
[[nodiscard]] std::string short_answer(const OutsideResponse& response, std::span<const std::string> secrets);

}  // namespace p2p

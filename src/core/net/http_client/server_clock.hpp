// Compares the clock of an HTTP server with that of this machine. A certificate that is "not yet valid" or "expired"
// usually means that one of them is wrong.
//
// Threads: any.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "base/time/clock.hpp"
#include "net/http_client/http_fetch.hpp"

namespace p2p {

/// A date as servers send it: "Sun, 06 Nov 1994 08:49:37 GMT". Nothing for other texts.
[[nodiscard]] std::optional<WallTime> parse_http_date(std::string_view text);

/// "; its clock is 5 min ahead of that of this machine: correct the wrong one (timedatectl set-ntp true)". Empty when
/// they differ by less than a minute, or the response has no header Date. `fields`: as in HttpResponseHead.
[[nodiscard]] std::string clock_remark(std::string_view fields, WallTime now);

/// Whether a node could not be reached because of the dates in its certificate (see connect_to).
[[nodiscard]] bool is_date_error(const Error& error);

/// Adds clock_remark to such an error. The node is requested without TLS to tell its time, which it does when it refuses
/// that; nothing is sent but GET /. Not authenticated, so it is for the message only. For nodes: other servers may
/// not speak HTTP. `done` runs once, in a later turn of the loop, unless the request is cancelled.
[[nodiscard]] HttpFetch add_clock_remark(Loop& loop, const ServerAddress& node, Error error,
                                         std::move_only_function<void(Error)> done);

}  // namespace p2p

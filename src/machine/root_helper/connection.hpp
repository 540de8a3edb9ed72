// The Unix socket between p2p_as_root and the helper. All calls block. request.hpp describes the bytes.
#pragma once

#include <array>
#include <optional>
#include <string>

#include "base/files/unique_fd.hpp"
#include "root_helper/request.hpp"

namespace p2p::root_helper {

/// The caller's stdin, stdout and stderr, each at its number, and its working directory.
using Descriptors = std::array<UniqueFd, 4>;
inline constexpr std::size_t folder_descriptor = 3;

/// "SUBJECT: " and the text of errno.
[[nodiscard]] std::unexpected<std::string> errno_failure(std::string_view subject);

[[nodiscard]] Outcome<UniqueFd> connect_to_helper(const std::string& path);
/// Sends this process's standard streams too. A failure shows in the response, or in its absence.
void send_request(int connection, const Request& request, int folder);
/// Nothing when the helper has ended without one.
[[nodiscard]] std::optional<Response> receive_response(int connection);

/// Returns "uid 104, pid 812", as the kernel reports them. Fails unless the caller is root, the owner of the socket file
/// or a member of its group, whatever the mode of that file is.
[[nodiscard]] Outcome<std::string> check_caller(int connection);
[[nodiscard]] Outcome<Request> receive_request(int connection, Descriptors& descriptors);
void send_response(int connection, const Response& response);

}  // namespace p2p::root_helper

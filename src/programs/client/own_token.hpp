// What a client learns from its own access token. Nothing here checks a signature.
#pragma once

#include <optional>
#include <string_view>

#include "base/result.hpp"
#include "base/time/clock.hpp"
#include "client/open_channel.hpp"

namespace p2p {

/// Null for a text that is no token.
[[nodiscard]] Value unverified_claims(std::string_view token);

/// Whether a promotion could give the holder a token with a higher role.
[[nodiscard]] bool is_below_admin(std::string_view token);
[[nodiscard]] bool have_same_role(std::string_view token, std::string_view other);

/// When the single sign-on ends from which the token comes; nothing for other tokens.
[[nodiscard]] std::optional<WallTime> login_end_of(std::string_view token);
[[nodiscard]] bool is_ended_login(const Error& error);
/// Puts the address into the command with which a node says how to log in again.
[[nodiscard]] Error with_login_address(Error error, std::string_view address);

/// After a stream or channel has closed: asks the node whether the user's single sign-on has ended, and returns its
/// refusal if so. It sends no request for other users. Threads: any.
[[nodiscard]] std::optional<Error> find_ended_login(const ChannelAccess& access);

}  // namespace p2p

// What POST /auth/token and POST /auth/session share: who requests a token, and its way to the client.
#pragma once

#include <functional>
#include <optional>

#include "access/users/access_control.hpp"
#include "auth/token_endpoint.hpp"
#include "service_layer/api_context.hpp"

namespace p2p {

/// Whether the request meets the conditions of local trust (auth/local_trust.hpp).
[[nodiscard]] Result<void> check_local_trust(ApiContext& api, const Request& request);

/// The person behind a request with local trust (net/addresses/local_login.hpp). `body`: of the request, which may name who has
/// logged in.
[[nodiscard]] std::string name_local_user(const Request& request, const Value& body);

/// The caller with this token, or with a key of a user (only in network mode, where `access` is not null).
[[nodiscard]] Result<CallerPtr> authenticate_login(AccessControl* access, ApiContext& api,
                                                   std::string_view credential);
/// The same for the header Authorization.
[[nodiscard]] Result<CallerPtr> authenticate_header(AccessControl* access, ApiContext& api,
                                                    const Request& request);

/// The body as an object; empty without one.
[[nodiscard]] Result<Value> read_login(const ApiContext& api, const Request& request);

using TokenResponse =
    std::function<void(ApiContext&, const Request&, HttpExchange&, const TokenGrant&, const IssuedToken&)>;

/// Issues the token, and calls `respond` when its audit record is on disk; at once when it needs none.
void issue_token(ApiContext& api, const Request& request, HttpExchange& exchange, const TokenGrant& grant,
                 const TokenResponse& respond, bool is_recorded = true);

}  // namespace p2p

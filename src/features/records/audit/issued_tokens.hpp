// Access tokens, as the audit log has recorded their issue. No node stores the tokens themselves.
#pragma once

#include <optional>

#include "service_layer/api_context.hpp"

namespace p2p {

/// A row of GET /admin/tokens. Nothing if the record is not of a token's issue, or the token has expired.
[[nodiscard]] std::optional<Value> issued_token_row(const ApiContext& api, const Value& record);

}  // namespace p2p

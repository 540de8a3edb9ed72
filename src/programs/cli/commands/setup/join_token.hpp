// What `token join` and `setup worker --ssh` both need to create a join token.
#pragma once

#include <string>

#include "cli/command_line/invocation.hpp"
#include "client/p2p_client.hpp"
#include "model/labels.hpp"

namespace p2p {

/// Of the option --label.
[[nodiscard]] Result<Labels> labels_of_token(const Invocation& args);
/// Fails if the coordinator has ignored a member of the request.
[[nodiscard]] Result<Value> create_join_token(P2PClient& client, const Value& request);
/// The value of --coord for a machine that joins.
[[nodiscard]] std::string join_addresses(P2PClient& client);

}  // namespace p2p

// Says where a service does not run as it was deployed, in the lists of `services` and `deploy ls`.
#pragma once

#include "client/p2p_client.hpp"

namespace p2p {

/// Adds the member `deployment` to such rows: "web-17 runs 2b90d14 instead of 7f3a91c". Nothing when this user may not read
/// the deployments, or the node has none.
void mark_deployments(P2PClient& client, Value& services);

/// The same for one deployment; empty when all its nodes run what is wanted.
[[nodiscard]] std::string different_versions(const Value& deployment);

/// The lines below `deploy ls`: the canaries, and every node that is off, has failed, or has edited files.
[[nodiscard]] std::string deployment_notes(const Value& deployment);

/// The row of `deploy ls`, with the members that its columns show.
[[nodiscard]] Value deployment_list_row(Value deployment);

}  // namespace p2p

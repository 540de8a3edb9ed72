// What a machine takes over when it joins the cluster of another one.
//
//   if (const auto idle = keep_nodes_out(state); !idle) ...   // before a join token is spent, unless the machine
//                                                             // is in this cluster already
//   JoinedCluster joined = ...;                               // from the coordinator, which was authenticated
//   if (auto adopted = adopt_cluster(state, all_cluster_files(), joined, random); !adopted) ...
//   auto running = RunningNode::enter(state);                 // and not earlier
#pragma once

#include <string>
#include <vector>

#include "base/result.hpp"
#include "base/secrets/random.hpp"
#include "base/secrets/secret.hpp"
#include "state/cluster_file.hpp"
#include "state/state_dir.hpp"

namespace p2p {

struct JoinedCluster {
  std::string cluster_id;
  Secret cluster_key;
  std::vector<Secret> gossip_keys;
  std::string ca_certificate;
  Secret access_table;     ///< as the coordinator has signed it
  Secret ca_key{};         ///< empty unless the machine joins as a coordinator
  bool uses_etcd = false;  ///< it is one of three or more
  bool permits_databases =
      false;  ///< false: the cluster may still be rolled back, so this machine must allow that too
};

/// Replaces the directory's own cluster by `joined`: all of it or, when it is interrupted early, nothing
/// (StateDir::write_together). What belonged to the own one goes to earlier/<cluster id>/, to be used again by
/// hand. The seed that signs tokens is made anew, so it signs for this machine only.
///
/// The same cluster again: what has changed is refreshed, and the certificates of nodes stay. Then nodes may run: they
/// get new keys by themselves. The stores of a removed coordinator go to earlier/ too.
///
/// conflict, with port and process, when a node is running here, since its keys must not change; also on the
/// machine of the cluster's coordinator. invalid_params when a key has a wrong length.
[[nodiscard]] Result<void> adopt_cluster(const StateDir& state, ClusterFiles declared,
                                         const JoinedCluster& joined, Random& random);

/// For a coordinator that was removed from its cluster: deletes the keys of the CA, the join and claim tokens, the files of
/// etcd and those that hold secrets, and replaces the seed with which it has signed tokens for the whole cluster.
[[nodiscard]] Result<void> give_up_ca(const StateDir& state, ClusterFiles declared, Random& random);

}  // namespace p2p

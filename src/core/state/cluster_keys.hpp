// The id and keys of a cluster, created at the first start and never replaced.
//
//   cluster.json       {"cluster_id": 32 hexadecimal digits, "format": 1, 2 on a coordinator that has had a second one,
//                       3 on one of three or more, or 4 or 5 as described below}
//   cluster.key        32 bytes; the keys for links between nodes are derived from it
//   gossip.keys        1 to 3 keys of 32 bytes: AES-256, the first one encrypts
//   jwt/ed25519.seed   32 bytes; signs tokens
//
// A damaged or unreadable file is an error that names it; creating a new one would separate the node from its
// cluster.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "base/secrets/random.hpp"
#include "base/secrets/secret.hpp"
#include "state/state_dir.hpp"

namespace p2p {

struct ClusterKeys {
  std::string cluster_id;
  Secret cluster_key;
  std::vector<Secret> gossip_keys;  ///< at least one
  Secret jwt_seed;
};

/// Nodes that start at the same time get the same keys.
[[nodiscard]] Result<ClusterKeys> load_cluster_keys(const StateDir& state, Random& random);

/// The id in cluster.json; empty when there is no such file.
[[nodiscard]] Result<std::string> read_cluster_id(const StateDir& state);

inline constexpr std::int64_t copies_format = 4, databases_format = 5;
/// The format in cluster.json; 0 if that cannot be read.
[[nodiscard]] std::int64_t state_format(const StateDir& state);
[[nodiscard]] FileChange format_file(const std::string& cluster_id, std::int64_t version);

/// cluster.json with format 2 or 3. Earlier releases refuse it, because they would change the cluster's tables alone.
[[nodiscard]] FileChange format_with_several_coordinators(const std::string& cluster_id, bool uses_etcd);
/// Writes it, unless the format is 4 or higher.
[[nodiscard]] Result<void> set_format_for_coordinators(const StateDir& state, bool uses_etcd);
/// Raises the format to 4 for good. Earlier releases refuse it, because they would forget numbers of copies and stores.
[[nodiscard]] Result<void> raise_format_for_copies(const StateDir& state);

/// Exists if no rollback to release 1.2.0 has to remain possible: a later release has created the directory, or
/// `upgrade finish` has run.
inline constexpr std::string_view format_permit_file = "format-4.allowed";
/// Whether files may be written that release 1.2.0 cannot read. If so, it raises the format to 4 for good, so ask only when
/// that pays.
[[nodiscard]] bool allow_journals(const StateDir& state);

/// The same as `format_permit_file`, for releases that cannot read format 5.
inline constexpr std::string_view databases_permit_file = "format-5.allowed";
/// Whether this machine has that file, or that format. `check_format_5` answers for the cluster.
[[nodiscard]] bool permits_databases(const StateDir& state);
/// Raises the format to 5 for good. Call it, on any thread, before saving a converted store, a short lease or single sign-on.
[[nodiscard]] Result<void> raise_format_for_databases(const StateDir& state);

/// The files that hold `keys`, for StateDir::write_together. invalid_params when `load_cluster_keys` would not
/// accept them.
[[nodiscard]] Result<std::vector<FileChange>> files_of_keys(const ClusterKeys& keys);

/// A new key: 32 random bytes.
[[nodiscard]] Secret random_key(Random& random);

/// Replaces the seed that signs tokens. invalid_params unless it has 32 bytes.
[[nodiscard]] Result<void> write_jwt_seed(const StateDir& state, const Secret& seed);

[[nodiscard]] Result<Secret> read_jwt_seed(const StateDir& state);
/// A new seed, for StateDir::write_together.
[[nodiscard]] FileChange new_jwt_seed_file(Random& random);

/// Reads the gossip keys only and creates nothing: not_found where no node has run.
[[nodiscard]] Result<std::vector<Secret>> read_gossip_keys(const StateDir& state);

/// The file that holds them, for StateDir::write_together. invalid_params unless they are 1 to 3 keys of 32 bytes.
[[nodiscard]] Result<FileChange> gossip_keys_file(const std::vector<Secret>& keys);
/// Replaces the gossip keys after the cluster has changed them. invalid_params unless they are 1 to 3 keys of
/// 32 bytes.
[[nodiscard]] Result<void> write_gossip_keys(const StateDir& state, const std::vector<Secret>& keys);

}  // namespace p2p

// ClusterFile: a feature's table, or another of its files that belongs to the cluster rather than to the machine. It is a
// constant, because `join`, `backup` and `restore` run without a node. node/cluster_files.cpp lists them all.
//
// When the machine joins another cluster, every such file moves to earlier/<cluster id>/.
#pragma once

#include <span>
#include <string>
#include <string_view>

namespace p2p {

struct ClusterFile {
  std::string_view name;  ///< without ".json"; also the table's name in the shared store
  /// Or anything else that a removed coordinator must not keep. It deletes the file together with the CA's key.
  bool holds_secrets;
  /// A removed coordinator first sends this table to a remaining one, since it may have the only copy of a change.
  bool is_handed_over;
  bool is_backed_up = true;
  bool is_per_node = false;  ///< in nodes/PORT/ instead of the top of the state directory

  [[nodiscard]] std::string file_name() const { return std::string(name) + ".json"; }
};

using ClusterFiles = std::span<const ClusterFile>;

}  // namespace p2p

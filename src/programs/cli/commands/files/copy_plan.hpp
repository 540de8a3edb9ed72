// CopyPlan: what the arguments of cp ask for. A path on the nodes is written :PATH, or NODE:PATH for one node.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cli/command_line/invocation.hpp"
#include "client/open_channel.hpp"
#include "files/copy_request.hpp"
#include "files/source_tree.hpp"
#include "files/tree_writer.hpp"

namespace p2p {

struct CopyPlan {
  enum class Direction { to_nodes, from_nodes, to_stdout };

  Direction direction = Direction::to_nodes;
  std::string node{};                 ///< of NODE:PATH; empty: the selectors apply
  CopyRequest request{};              ///< for each node
  std::vector<CopySource> sources{};  ///< to_nodes
  ReceiveOptions local{};             ///< from_nodes
  bool has_node_folders = false;      ///< from_nodes: each node's files go into a folder with its id
  bool is_dry_run = false;
  std::size_t batch = 0;  ///< nodes; 0: no batches
  /// The node that relays the channels, and when it has confirmed that it does.
  struct Relay {
    ChannelAccess access;
    Instant checked_at;
  };
  std::optional<Relay> relay{};
  /// For one node: the session's connection becomes the channel, and the relay is checked only if it refuses.
  bool opens_at_once = false;

  [[nodiscard]] bool reads_stdin() const { return !sources.empty() && sources[0].input >= 0; }
};

/// Also checks that the local sources exist.
[[nodiscard]] Result<CopyPlan> read_copy_plan(const Invocation& args);

}  // namespace p2p

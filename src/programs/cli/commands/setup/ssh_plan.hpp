// What `setup worker --ssh` is to do, from its command line and the cluster's records.
#pragma once

#include <string>
#include <vector>

#include "cli/commands/setup/remote_setup.hpp"
#include "cli/commands/setup/replacements.hpp"
#include "cli/connection/node_session.hpp"
#include "model/labels.hpp"

namespace p2p {

/// For one machine, and so the lifetime of its token.
inline constexpr std::chrono::minutes enrolment_time{30};

struct EnrolmentPlan {
  std::vector<SshHost> hosts;
  std::vector<std::string> replaced_names;
  RemotePackage package;
  RemoteOrder order;  ///< what all hosts have in common
  Labels labels;      ///< of --label
  bool dials_out = false, forbids_calls = false;
  Array nodes;  ///< the rows of GET /cluster/nodes before the command
  Replacements replacements;

  /// The part that needs no connection.
  [[nodiscard]] static Result<EnrolmentPlan> read(const Invocation& args);
  /// Adds the rest, and warns of what the cluster loses with replaced machines. Changes nothing.
  [[nodiscard]] Result<void> complete(const Invocation& args, CliContext& cli, NodeSession& session);

  /// The row of that node; null if there is none.
  [[nodiscard]] const Value* find_node(const std::string& id) const;
  [[nodiscard]] const Value* replaced_by(const SshHost& host) const;
  [[nodiscard]] RemoteOrder order_for(const SshHost& host) const;
  /// The body of POST /admin/join-tokens. A replacement gets the labels of its predecessor, unless --label has their keys.
  [[nodiscard]] Value token_request_for(const SshHost& host) const;
};

}  // namespace p2p

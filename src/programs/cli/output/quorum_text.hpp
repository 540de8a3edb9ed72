// The state of three or more coordinators in one line, for `coordinators`, `status` and `doctor`.
#pragma once

#include <string>

#include <fmt/format.h>
#include <p2p/value.hpp>

#include "cli/output/cells.hpp"

namespace p2p {

/// `quorum`: that member of GET /cluster/coordinators.
[[nodiscard]] inline bool is_full_quorum(const Value& quorum) {
  return quorum["state"] == Value("ok") && quorum["voters"] == quorum["members"] &&
         quorum["alarms"].size() == 0;
}

/// "3 of 3; one may fail"
[[nodiscard]] inline std::string quorum_text(const Value& quorum) {
  const std::string count =
      fmt::format("{} of {}; ", cell_text(quorum["voters"]), cell_text(quorum["members"]));
  if (quorum["alarms"].size() > 0)
    return count + fmt::format("etcd has raised the alarm {}, so changes are refused",
                               cell_text(quorum["alarms"][0]));
  if (quorum["state"] == Value("starting"))
    return count + "etcd is starting, and until all vote, no other coordinator takes over by itself";
  if (quorum["state"] != Value("ok")) return count + "no majority, so changes are refused";
  return count + (quorum["may_fail"] == Value(0)   ? "none may fail"
                  : quorum["may_fail"] == Value(1) ? "one may fail"
                                                   : "two may fail");
}

/// Whether these rows of GET /cluster/nodes have enough coordinators for a quorum.
[[nodiscard]] inline bool may_have_quorum(const Value& nodes) {
  std::size_t coordinators = 0;
  for (std::size_t i = 0; i < nodes.size(); ++i)
    coordinators += nodes[i]["role"] == Value("coordinator") ? 1U : 0U;
  return coordinators > 2;
}

}  // namespace p2p

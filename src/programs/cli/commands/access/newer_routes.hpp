// Routes for teams, which nodes of earlier releases lack.
#pragma once

#include <string>

#include "base/result.hpp"

namespace p2p {

[[nodiscard]] inline Error needs_newer_release(const std::string& what) {
  return {Errc::conflict,
          what + ": the node or the writer runs an earlier release, which lacks it; nothing was changed",
          Value{{"hint", "upgrade the coordinators and this node"}}};
}

/// Earlier releases have no code for an unknown path, and their texts no longer change.
[[nodiscard]] inline bool is_unknown_route(const Error& error) {
  return error.code() == Errc::method_not_allowed ||
         (error.code() == Errc::not_found && error.message().starts_with("unknown path"));
}

[[nodiscard]] inline Result<Value> from_newer_route(const std::string& what, Result<Value> response) {
  if (!response && is_unknown_route(response.error())) return fail(needs_newer_release(what));
  return response;
}

}  // namespace p2p

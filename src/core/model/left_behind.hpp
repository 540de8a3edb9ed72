// LeftBehind: something that a user has set up, and that keeps working after the user is removed.
//
// Pure. Threads: any.
#pragma once

#include <string>
#include <string_view>

namespace p2p {

struct DocumentType;

struct LeftBehind {
  std::string kind{};     ///< "API key", "deployment"
  std::string name{};     ///< with what else a person needs to recognise it: "68927d54909f of deploy-bot"
  std::string removal{};  ///< the command that ends it
  static const DocumentType document;
};

/// Whether `actor`, as a table has recorded it, is this user. On a node's own machine, the actor is "bob via sudo".
[[nodiscard]] bool is_actor(std::string_view actor, std::string_view user) noexcept;

}  // namespace p2p

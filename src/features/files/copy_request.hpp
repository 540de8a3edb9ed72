// CopyRequest: the `params` of a channel of the kind `files`. docs/protocol/channels.md defines them. No I/O.
#pragma once

#include <string>
#include <vector>

#include "files/target_folder.hpp"

namespace p2p {

struct CopyRequest {
  std::vector<std::string> from{};  ///< the node sends these; empty: it receives
  std::string to{};
  CopyTarget::Kind kind = CopyTarget::Kind::any;
  std::string owner{}, mode{};
  bool is_dry_run = false, wants_diff = false;
  std::string source{};  ///< the id of a node that has received the same copy, and is to serve its pieces
  bool follows_links = false, is_literal = false, is_in_place = false, keeps_backup = false;
  std::string validate{};

  [[nodiscard]] Value to_value() const;
  /// invalid_params for an unknown member or a wrong value.
  [[nodiscard]] static Result<CopyRequest> parse(const Value& params);
};

}  // namespace p2p

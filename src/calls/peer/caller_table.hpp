// Callers on a link between two nodes: a caller is sent once and then identified by a number, so that a call
// carries two bytes instead of a JSON document for its user.
//
// CallerEncoder assigns the numbers, CallerDecoder resolves them. There are 256; when all are used, the
// oldest is reassigned, and its new caller sent before the first use.
//
// Sent are subject, role, scopes, jti, authentication method, expiry, credential, and the node at which the caller
// entered the cluster; never the token itself.
//
// No I/O. Threads: one.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.hpp"
#include "model/caller.hpp"

namespace p2p {

inline constexpr std::size_t caller_table_size = 256;

class CallerEncoder {
 public:
  /// `node`: this node, sent as the entry of callers that have no other.
  explicit CallerEncoder(std::string node) : node_(std::move(node)) {}

  /// The caller's number. If the other node does not know it yet, appends a `caller` frame that defines it.
  [[nodiscard]] std::uint16_t encode(const CallerPtr& caller, std::string& out);

 private:
  std::string node_;
  std::array<CallerPtr, caller_table_size> sent_callers_;
  std::size_t next_number_ = 0, last_used_ = 0;
};

class CallerDecoder {
 public:
  /// `node`: the other node. Callers with a higher role than `max_role` get that one.
  explicit CallerDecoder(std::string node = {}, Role max_role = Role::admin)
      : node_(std::move(node)), max_role_(max_role) {}
  [[nodiscard]] Role max_role() const noexcept { return max_role_; }

  /// Handles a `caller` frame. forbidden for a caller that no node may act for.
  [[nodiscard]] Result<void> define(std::uint32_t number, std::string_view json);
  /// Null for an undefined number.
  [[nodiscard]] const CallerPtr& find(std::uint16_t number) const;

 private:
  std::string node_;
  Role max_role_;
  std::array<CallerPtr, caller_table_size> callers_;
  CallerPtr no_caller_;
};

}  // namespace p2p

// Promotion: marks a call that has a service's identity only because the method that started the work has returned
// (host/late_calls.hpp). The calls that it causes on this node inherit the mark. Each of them is reported here, and is
// audited if the original caller could not have made it.
//
// Threads: the home loop.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "registry/call_audit.hpp"

namespace p2p {

struct Promotion {
  CallerPtr caller;    ///< of the method; without a role if their access has been revoked
  std::string method;  ///< "shop/sell"
  TraceId trace{};
  CallAudit* audit = nullptr;       ///< may be null
  std::function<void()> on_needed;  ///< called for each call that only the promotion allows

  /// `identity` is about to run `called` on this node.
  void note_local_call(const Context::Identity& identity, const MethodEntry& called) const;
  /// After `note_local_call`. The node does not see which of its own methods such a process calls.
  void note_call_into_cpp_process(const Context::Identity& identity, const MethodEntry& called) const;
  /// `identity` sends a call to `node`, or to any other node if that is empty. `needed` is the role that it requires
  /// there, if that is known.
  void note_remote_call(const Context::Identity& identity, const MethodPath& path, std::string_view node,
                        std::optional<Role> needed) const;

 private:
  void record(const Context::Identity& identity, std::string path) const;
};

}  // namespace p2p

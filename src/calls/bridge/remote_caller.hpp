// RemoteCaller: calls a method on another node. Implemented by PeerLinks (src/calls/peer), over its connection to
// that node.
//
// Threads: the home loop.
#pragma once

#include <cstdint>
#include <string_view>

#include <p2p/context.hpp>

#include "base/result.hpp"
#include "model/call.hpp"

namespace p2p {

/// A call as it is sent. The views must be valid only during `send`.
struct RemoteCall {
  std::string_view path;    ///< "service/method"
  std::string_view params;  ///< JSON; empty: no parameters
  CallerPtr caller;         ///< the user whose rights apply on the other node
  CallOptions options;
  std::int64_t deadline_ns = 0;  ///< steady clock; the time left is sent as the timeout
};

/// Receives the events of a remote call until `remote_ended`, or until the call is cancelled.
class RemoteListener {
 public:
  /// Errors of the connection have `sent` in their detail; false means that the method has certainly not run.
  /// `age_ns`: the age of a result that the other node had cached; -1: the method ran for this call.
  virtual void remote_ended(Result<Value> result, std::int64_t age_ns) = 0;
  virtual void remote_item(Value item) = 0;
  virtual void remote_progress(double value, std::string_view text) = 0;

 protected:
  ~RemoteListener() = default;
};

class RemoteCaller {
 public:
  /// Never calls `listener` inside. Returns the number of the call for `cancel` and `grant_items`.
  virtual std::uint64_t send(std::string_view node, const RemoteCall& call, RemoteListener& listener) = 0;
  /// Stops notifying the listener, and asks the method to stop.
  virtual void cancel(std::uint64_t call, Stop why) = 0;
  /// Flow control: the reader has taken this many items, so as many more may be sent.
  virtual void grant_items(std::uint64_t call, std::uint32_t items) = 0;

  /// Items that may be sent before the reader takes the first one.
  static constexpr std::uint32_t initial_credit = 64;

 protected:
  ~RemoteCaller() = default;
};

}  // namespace p2p

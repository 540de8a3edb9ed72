// IncomingCalls: the calls that the node at the other end of a link sends to this one. They run like requests
// from outside (RPCMethods): only public methods are visible, and the role and scopes of the user are checked
// here, not those of the node.
//
// Threads:  the home loop's.
// Lifetime: the link's. Calls still running when it is destroyed are cancelled.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>

#include "peer/caller_table.hpp"
#include "peer/frame.hpp"
#include "registry/rpc_methods.hpp"

namespace p2p {

/// The link, where results are written.
class LinkOutput {
 public:
  /// What is appended is sent soon.
  [[nodiscard]] virtual std::string& output() = 0;
  /// Bytes not yet sent.
  [[nodiscard]] virtual std::size_t queued() const noexcept = 0;
  /// Something that only an administrator can repair, for the log.
  virtual void warn(const std::string& text) = 0;

 protected:
  ~LinkOutput() = default;
};

class IncomingCalls {
 public:
  static constexpr std::size_t max_running = 4096;  ///< at once on one link
  /// Bytes of unsent output; above it results are replaced by errors.
  static constexpr std::size_t max_queued_bytes = 256 * 1024 * 1024;

  /// `node`: the other node, which may call for users with at most `max_role`. `output` and `rpc` outlive
  /// this.
  IncomingCalls(std::string node, Role max_role, RPCMethods& rpc, Executor& loop, LinkOutput& output);
  IncomingCalls(const IncomingCalls&) = delete;
  IncomingCalls& operator=(const IncomingCalls&) = delete;
  ~IncomingCalls();

  /// Handles a frame that belongs to an incoming call. After an error the link must be closed.
  [[nodiscard]] Result<void> handle_frame(const Frame& frame);
  /// Refuses a call that the link could not read.
  void refuse_unread(std::uint32_t id, Error why);
  /// Called when the output has drained: streams that waited for it continue.
  void resume_streams();
  [[nodiscard]] std::size_t running() const noexcept { return running_.size(); }

 private:
  class IncomingCall;
  Result<void> start_call(const Frame& frame);
  void refuse_expired(std::uint32_t call, const Caller& caller, WallTime now);
  /// Returns the size of the item; an error when it is too large or there is no memory for it.
  [[nodiscard]] Result<std::size_t> send_item(std::uint32_t id, const Value& item);
  void send_result(std::uint32_t id, const Result<Value>& result, std::int64_t age_ns = -1,
                   std::int64_t took_ns = 0);
  [[nodiscard]] std::optional<Error> write_result(std::uint32_t id, const Result<Value>& result,
                                                  std::int64_t age_ns, std::int64_t took_ns);

  const std::string node_;
  RPCMethods& rpc_;
  Executor& loop_;
  LinkOutput& output_;
  CallerDecoder callers_;
  TraceIds span_ids_;
  boost::unordered_flat_map<std::uint32_t, IncomingCall*> running_;
  std::vector<std::unique_ptr<IncomingCall>> call_pool_;
  std::vector<IncomingCall*> free_calls_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace p2p

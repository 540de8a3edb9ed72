// PeerLink: one open connection between this node and another. Both ends send calls and serve them, many at
// once; the output of one turn of the loop is sent together, in parts of 4 KiB if there is much.
//
// It handles frames, serves incoming calls (IncomingCalls) and passes on the results of outgoing ones. If
// this node waits for a result and receives nothing for `ping_after`, it sends a ping; without any response
// the link is closed.
//
// Threads:  the home loop's.
// Lifetime: its owner's. A callback may destroy it, except on_result, on_item and on_progress.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "bridge/remote_caller.hpp"
#include "net/sockets/byte_stream.hpp"
#include "peer/incoming_calls.hpp"

namespace p2p {

class PeerLink;

/// The owner of the link, which sends calls on it.
class PeerLinkListener {
 public:
  /// `age_ns`: as in RemoteListener.
  virtual void on_result(PeerLink& link, std::uint32_t call, Result<Value> result, std::int64_t age_ns) = 0;
  /// An error when the item exceeds the granted number: the link is then closed.
  [[nodiscard]] virtual Result<void> on_item(PeerLink& link, std::uint32_t call, Value item) = 0;
  /// There was no memory for an item: the call is to be cancelled, and ends with `why`.
  virtual void on_item_lost(PeerLink& link, std::uint32_t call, const Error& why) = 0;
  virtual void on_progress(PeerLink& link, std::uint32_t call, double value, std::string_view text) = 0;
  /// The other node accepts no new calls.
  virtual void on_go_away(PeerLink& link) = 0;
  /// Something about an incoming call that only an administrator can repair.
  virtual void on_warning(const std::string& text) = 0;
  /// The link has ended; the last callback, in a turn of the loop of its own.
  virtual void on_link_closed(PeerLink& link, const std::string& why) = 0;

 protected:
  ~PeerLinkListener() = default;
};

/// A connection to a node whose identity has been verified.
struct PeerConnection {
  StreamSocket socket;
  std::string instance;  ///< identifies one start of the node
  std::string read{};    ///< bytes already received
  /// The highest role of the users for whom the other node may call. A worker of another machine gets operator:
  /// if it is stolen, it cannot speak for administrators.
  Role max_role = Role::admin;
};

class PeerLink final : private ByteStreamListener, private LinkOutput {
 public:
  static constexpr std::chrono::seconds ping_after{5};

  struct Identity {
    std::string id, version;
  };
  PeerLink(Loop& loop, const Identity& identity, std::string node, PeerConnection connection, RPCMethods& rpc,
           PeerLinkListener& listener);
  PeerLink(const PeerLink&) = delete;
  PeerLink& operator=(const PeerLink&) = delete;
  ~PeerLink();

  [[nodiscard]] const std::string& node() const noexcept { return node_; }
  [[nodiscard]] const std::string& instance() const noexcept { return instance_; }

  void send_call(std::uint32_t id, const RemoteCall& call);
  void cancel(std::uint32_t id, Stop why);
  void grant(std::uint32_t id, std::uint32_t items);
  /// Tells the other node that new calls will be refused.
  void send_go_away();

  /// Called once a second. `expects_response`: a call to the other node is pending. Returns why the link must
  /// be closed, or an empty text.
  [[nodiscard]] std::string_view check_liveness(bool expects_response);

  [[nodiscard]] std::size_t running_incoming_calls() const noexcept { return incoming_calls_.running(); }
  /// Bytes not yet sent.
  [[nodiscard]] std::size_t queued() const noexcept override {
    return stream_ == nullptr ? 0 : stream_->queued();
  }
  [[nodiscard]] std::uint64_t bytes_in() const noexcept { return bytes_in_; }
  [[nodiscard]] std::uint64_t bytes_out() const noexcept { return stream_ == nullptr ? 0 : stream_->sent(); }

 private:
  [[nodiscard]] std::string& output() override;
  void warn(const std::string& text) override { listener_.on_warning(text); }
  std::size_t on_bytes(std::string_view unread) override;
  [[nodiscard]] std::size_t message_size(std::string_view unread) const override;
  void on_skipped(std::string_view begin, Error why) override;
  void on_writable() override { incoming_calls_.resume_streams(); }
  void on_closed(const std::string& why) override;
  [[nodiscard]] Result<void> handle_frame(const Frame& frame);
  [[nodiscard]] Result<void> handle_response(const Frame& frame);
  void fail_link(std::string why);

  Loop& loop_;
  PeerLinkListener& listener_;
  const std::string node_, instance_;
  std::unique_ptr<ByteStream> stream_;  // null once the connection has ended
  std::string discarded_output_;        // output() after that; never sent
  CallerEncoder callers_;
  IncomingCalls incoming_calls_;
  std::uint64_t bytes_in_ = 0, sent_at_last_check_ = 0;
  Instant last_accepted_;  // when output was last accepted, or there was none
  Instant last_received_;
  Instant ping_sent_{};  // zero: no response to a ping is due
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace p2p

// StreamTransport: gossip over TCP. Each connection carries one encrypted message and at most one response,
// then it is closed (docs/protocol/gossip.md, section 5). It finds the message boundaries; the content is the
// caller's.
//
// Threads:  the gossip loop's own.
// Lifetime: the listener outlives it, and gets no callback after its destruction.
// Limits:   an incoming connection is unauthenticated until its message was decrypted with a key of the
//           cluster. Of these there are at most 64, 16 from one remote address, with 64 MiB of data together;
//           the oldest is closed for a new one, so that open connections cannot keep others out. 2 s for the
//           header of a message, 10 s and 4 MiB for a message. At most 16 authenticated ones; further ones
//           are closed, and the sender retries.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "base/endpoint.hpp"
#include "base/files/unique_fd.hpp"
#include "base/result.hpp"
#include "gossip/action.hpp"
#include "net/loop/loop.hpp"

namespace p2p {

class StreamListener {
 public:
  /// A whole message: the response on a connection opened here, or the first message of an incoming one.
  virtual void on_frame(gossip::StreamId id, std::string frame) = 0;
  /// An outgoing connection failed: node_unreachable with the cause, timeout or parse_error. Not called for
  /// incoming ones.
  virtual void on_stream_failed(gossip::StreamId id, const Error& why) = 0;

 protected:
  ~StreamListener() = default;
};

class StreamTransport {
 public:
  static constexpr std::size_t max_authenticated = 16;
  static constexpr std::size_t max_unauthenticated = 64;
  /// For remote addresses: many nodes may share a host. On loopback one address may use the whole limit.
  static constexpr std::size_t max_unauthenticated_per_address = 16;
  /// Received from all unauthenticated connections.
  static constexpr std::size_t max_unauthenticated_bytes = 64 << 20;

  StreamTransport(Loop& loop, StreamListener& listener);
  StreamTransport(const StreamTransport&) = delete;
  StreamTransport& operator=(const StreamTransport&) = delete;
  ~StreamTransport();

  /// Connects, sends `frame` and waits for a response. Ends with on_frame or on_stream_failed, in a later
  /// turn of the loop.
  void open(gossip::StreamId id, const Endpoint& to, std::string frame, Instant deadline);
  /// Accepts an incoming connection; `read`: the bytes already received.
  void accept(UniqueFd socket, const Endpoint& from, std::string read);
  /// The message of this connection was decrypted. False when there are too many authenticated connections;
  /// this one is then closed.
  [[nodiscard]] bool mark_authenticated(gossip::StreamId id);
  /// Sends the response on an incoming connection, then closes it. Unknown ids are ignored.
  void reply(gossip::StreamId id, std::string frame);
  void close(gossip::StreamId id);
  /// The address of the other end; all zeros for an unknown id.
  [[nodiscard]] Endpoint peer(gossip::StreamId id) const;

  [[nodiscard]] std::size_t incoming() const noexcept { return incoming_; }
  [[nodiscard]] std::size_t unauthenticated() const noexcept { return unauthenticated_.size(); }
  /// How many connections were closed for exceeding the limits, and the address of the last one.
  [[nodiscard]] std::uint64_t rejected() const noexcept { return rejected_; }
  [[nodiscard]] const Endpoint& last_rejected() const noexcept { return last_rejected_; }

 private:
  class Stream;
  void ended(gossip::StreamId id);
  void evict_if_full(const Endpoint& from);
  void count_unauthenticated_bytes(std::size_t more);
  void reject(gossip::StreamId id);

  Loop& loop_;
  StreamListener& listener_;
  std::map<gossip::StreamId, std::shared_ptr<Stream>> streams_;
  gossip::StreamId last_incoming_ = gossip::incoming_stream;
  std::size_t incoming_ = 0;                    // incoming connections, authenticated or not
  std::set<gossip::StreamId> unauthenticated_;  // the oldest first
  std::size_t unauthenticated_bytes_ = 0;
  Endpoint last_rejected_;
  std::uint64_t rejected_ = 0;
};

}  // namespace p2p

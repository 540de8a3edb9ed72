// GossipProbe: checks whether members can be reached by gossip from this machine, over UDP and over TCP, with
// an encrypted ping that names the member. It uses ports of its own, since a firewall that remembers connections
// lets packets of the node's own port pass for a while. It changes nothing in the cluster.
//
// Threads:  the loop's own.
// Lifetime: the loop outlives it. `done` does not run after its destruction, and may destroy it.
// Limits:   one run at a time, limited by `timeout`.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/secrets/random.hpp"
#include "base/secrets/secret.hpp"
#include "cluster/stream_transport.hpp"
#include "gossip/keyring.hpp"
#include "net/loop/loop.hpp"
#include "net/sockets/udp_socket.hpp"

namespace p2p {

class GossipProbe final : private StreamListener {
 public:
  struct Member {
    std::string id;
    Endpoint at;
    bool udp_ok = false, tcp_ok = false;  ///< it has responded
    std::string tcp_error{};              ///< why TCP failed
  };

  /// `keys`: the cluster's gossip keys, at least one.
  [[nodiscard]] static Result<std::unique_ptr<GossipProbe>> make(Loop& loop, std::vector<Secret> keys,
                                                                 Random& random);

  using Done = std::move_only_function<void(std::vector<Member>)>;
  /// Calls `done` in a later turn of the loop: when every member has responded over both or refused, or after
  /// `timeout`.
  void start(std::vector<Member> members, std::chrono::milliseconds timeout, Done done);
  GossipProbe(const GossipProbe&) = delete;
  GossipProbe& operator=(const GossipProbe&) = delete;
  ~GossipProbe() { cancel_timers(); }

 private:
  GossipProbe(Loop& loop, gossip::Keyring keys)
      : loop_(loop), keys_(std::move(keys)), streams_(loop, *this) {}

  void on_frame(gossip::StreamId id, std::string frame) override;
  void on_stream_failed(gossip::StreamId id, const Error& why) override;
  void on_datagram(const Endpoint& from, std::string_view sealed);
  void open_udp_socket(bool v6);
  void send_pings();
  void end_when_done();
  void end();
  void cancel_timers();
  [[nodiscard]] gossip::Message ping(std::size_t index) const;
  [[nodiscard]] Member* find_member(std::uint64_t number);

  Loop& loop_;
  gossip::Keyring keys_;
  std::unique_ptr<UdpSocket> udp_sockets_[2];  // IPv4, IPv6
  std::vector<Member> members_;
  Done done_;
  std::vector<Executor::TimerId> timers_;
  std::uint32_t first_seq_ = 1;  // sequence number of the first member's ping, and the id of its stream
  StreamTransport streams_;      // destroyed first: it calls on_stream_failed
};

}  // namespace p2p

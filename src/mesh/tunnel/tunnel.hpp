// Tunnel: one end of the connection between a node and a hub. Its first stream carries messages, the others carry
// connections between nodes. It pings the other end, and closes when that is silent.
//
// Threads:  the loop's. Its owner calls `tick` once a second.
// Lifetime: the owner calls `close` or `abandon` before it lets go.
#pragma once

#include <array>
#include <chrono>
#include <memory>
#include <optional>
#include <string>

#include "net/sockets/loop_socket.hpp"
#include "tunnel/multiplexer.hpp"
#include "tunnel/tunnel_message.hpp"

namespace p2p {

/// What the tunnels of one loop share.
struct TunnelResources {
  /// Tunnels with large buffers, which move more with each system call. Each takes 768 KiB.
  static constexpr std::size_t max_bulk = 32;

  std::shared_ptr<StreamBudget> budget = std::make_shared<StreamBudget>();
  std::size_t bulk = 0;
  std::array<char, std::size_t{256} * 1024> input{};
};

class Tunnel : public std::enable_shared_from_this<Tunnel> {
 public:
  static constexpr std::chrono::seconds ping_interval{10}, longest_silence{30};
  static constexpr std::string_view control_path = "/control";

  struct Events {
    std::function<void(const Value& message)> message;
    std::function<void(const std::string& why)>
        closed;  ///< in a turn of its own, after all streams have closed
    std::function<void(const StreamPtr&, std::string_view path)> opened{};  ///< on the hub
  };

  /// `socket` has completed its TLS handshake. The node is the client.
  [[nodiscard]] static std::shared_ptr<Tunnel> start(Loop& loop, std::shared_ptr<TunnelResources> resources,
                                                     StreamSocket socket, Multiplexer::Side side,
                                                     Events events);
  Tunnel(Loop& loop, std::shared_ptr<TunnelResources> resources, StreamSocket socket, Multiplexer::Side side,
         Events events);
  Tunnel(const Tunnel&) = delete;
  Tunnel& operator=(const Tunnel&) = delete;
  ~Tunnel();

  void send(const Value& message) { send_encoded(encode_tunnel_message(message)); }
  void send_encoded(std::string_view message);
  /// Bytes of messages that the other end has not taken yet.
  [[nodiscard]] std::size_t backlog() const { return control_ == nullptr ? 0 : control_->queued(); }
  [[nodiscard]] StreamPtr open(const std::string& path) { return multiplexer_.open(path); }
  /// Without the one for messages.
  [[nodiscard]] std::size_t streams() const {
    return multiplexer_.streams() - (control_ != nullptr && is_open() ? 1 : 0);
  }

  void tick();
  /// Pings now. With a `timeout`, the tunnel closes unless something arrives within it.
  void probe(std::optional<std::chrono::milliseconds> timeout = {});
  [[nodiscard]] Instant heard_at() const noexcept { return heard_at_; }
  /// The time that the last ping has taken, or that the current one has been unanswered if that is longer.
  [[nodiscard]] std::chrono::microseconds delay() const;
  [[nodiscard]] const Endpoint& local_address() const noexcept { return local_address_; }

  [[nodiscard]] bool is_open() const noexcept { return socket_.is_open(); }
  /// What the socket takes at once is still sent.
  void close(const std::string& why);
  /// Closes without any further event.
  void abandon();

 private:
  void use_control(const StreamPtr& stream);
  void on_opened(const StreamPtr& stream, std::string_view path);
  void on_control_bytes(std::string_view bytes);
  void wait_for_input();
  void read();
  void flush_soon();
  void flush();
  void count_traffic(std::size_t bytes);
  void set_fast(bool is_fast);

  Loop& loop_;
  const std::shared_ptr<TunnelResources> resources_;
  LoopSocket socket_;
  const Endpoint local_address_;
  Events events_;
  Multiplexer multiplexer_;
  StreamPtr control_;
  TunnelMessageReader messages_;
  std::string output_;
  std::size_t written_ = 0, traffic_ = 0;  // of `output_`; bytes since the last tick
  Instant heard_at_, pinged_at_, ticked_at_, deadline_;
  std::optional<Instant> unanswered_since_;
  std::chrono::microseconds round_trip_{0};
  bool is_flush_due_ = false, is_bulk_ = false, is_fast_ = false, is_abandoned_ = false;
};

using TunnelPtr = std::shared_ptr<Tunnel>;

}  // namespace p2p

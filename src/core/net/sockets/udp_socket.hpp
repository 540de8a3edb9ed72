// UdpSocket: sends and receives datagrams on one port. Sending never waits: a datagram that the kernel cannot
// queue is dropped.
//
// Threads:  the loop's own.
// Lifetime: the handler is not called after `stop`, and may call it.
#pragma once

#include <array>
#include <functional>
#include <memory>
#include <string_view>

#include "base/endpoint.hpp"
#include "base/files/unique_fd.hpp"
#include "base/result.hpp"
#include "net/loop/fd_watch.hpp"

namespace p2p {

class UdpSocket {
 public:
  using DatagramHandler = std::function<void(const Endpoint& from, std::string_view datagram)>;

  /// `conflict` when the port is in use. Datagrams received before `receive` is called wait in the kernel
  /// (about 1 MiB).
  [[nodiscard]] static Result<std::unique_ptr<UdpSocket>> bind(const Endpoint& at);
  explicit UdpSocket(UniqueFd socket) : socket_(std::move(socket)) {}

  /// Calls `handler` for each datagram, at most 64 in a turn of the loop, so that a flooded port does not
  /// block it.
  void receive(Loop& loop, DatagramHandler handler);
  void stop() { watch_.reset(); }
  /// Reads the datagrams that have already arrived, without waiting for the loop.
  void read_now() {
    if (watch_ != nullptr) read_some();
  }
  /// False when the kernel does not accept it: no route, a full queue, or longer than 65,507 bytes.
  bool send(const Endpoint& to, std::string_view datagram);
  /// The bound address.
  [[nodiscard]] Endpoint local() const;

 private:
  void read_some();

  UniqueFd socket_;
  DatagramHandler handler_;
  std::unique_ptr<std::array<char, 65536>> buffer_ = std::make_unique<std::array<char, 65536>>();
  std::unique_ptr<FdWatch> watch_;
};

/// False if the kernel says that `at` is not, or not yet, an address of this machine.
[[nodiscard]] bool has_address(const Endpoint& at);

}  // namespace p2p

// TrafficWatch: notices who still sends new work to a program that proxies should have dropped.
//
// It samples the kernel's connections, so it can miss a short one that was reset, or that a client on another machine
// closed first. Work that began earlier, such as an upload, does not count.
//
// Lifetime: until the loop has stopped.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "runner/program_output.hpp"
#include "runner/tcp_connections.hpp"

namespace p2p {

class TrafficWatch {
 public:
  /// Gets "new connections from 10.0.0.5" at the end of a watch that has seen any.
  using Report = std::function<void(const std::string& traffic)>;

  TrafficWatch(Loop& loop, ProgramOutput& output, Report report)
      : loop_(loop), output_(output), report_(std::move(report)) {}

  /// For HTTP, further requests on an open connection count too, since proxies reuse their connections.
  void start(std::uint16_t port, bool is_http, std::chrono::milliseconds time);
  /// Ends it early. Does nothing unless it runs.
  void finish();

  /// Connections that appear between these two may be those of the runner's own check, and do not count.
  void begin_check();
  void end_check();

 private:
  struct Known {
    std::uint64_t received = 0, sent = 0;
    bool has_request = false;
    int responses = 0;
  };
  using Client = std::pair<decltype(Endpoint::address), std::uint16_t>;

  void sample_often(std::uint64_t watch);
  void sample_both_ends(bool counts_new);
  void sample_server_end(bool counts_new);
  void follow(Known& known, const TcpConnection& connection);
  [[nodiscard]] std::vector<TcpConnection> connections(std::uint16_t local_port, std::uint16_t remote_port);

  Loop& loop_;
  ProgramOutput& output_;
  const Report report_;
  std::uint16_t port_ = 0;  // 0: no watch runs
  bool is_http_ = false;
  Instant end_{};
  std::uint64_t watches_ = 0;
  int running_checks_ = 0;
  std::map<Client, Known> known_;
  std::set<std::string> connecting_, reusing_;  // addresses
};

}  // namespace p2p

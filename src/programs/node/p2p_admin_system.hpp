// P2PAdminSystem: one node. It creates all parts, connects them, and starts and stops them in order.
//
//   start   state directory, keys, port, audit log, call path, services; from here on connections are queued
//   run     handles requests until a signal; then it accepts no new connections, lets running calls finish
//           (drain_timeout) and stops the services
//
// Threads: the thread that calls `run` becomes the main loop.
#pragma once

#include <functional>
#include <memory>
#include <span>
#include <string>

#include "base/result.hpp"
#include "config/live_config.hpp"

namespace p2p {

class Feature;
struct ManagedStore;
struct NodeContext;
struct Route;

class P2PAdminSystem {
 public:
  using InstallFeature = Result<std::unique_ptr<Feature>> (*)(NodeContext& node);

  /// `read` reads the configuration again on SIGHUP; without it the configuration cannot change.
  explicit P2PAdminSystem(Config config, ReadConfig read = {}, ManagedStore* managed = nullptr);
  P2PAdminSystem(const P2PAdminSystem&) = delete;
  P2PAdminSystem& operator=(const P2PAdminSystem&) = delete;
  ~P2PAdminSystem();

  /// `conflict` when the port is in use. Other errors need a change of configuration, secrets or file
  /// permissions (exit code 78); the message says which. With `extra`, a test installs one more feature.
  [[nodiscard]] Result<void> start(InstallFeature extra = nullptr);

  /// Checks what can be checked without the state directory.
  [[nodiscard]] static Result<void> check(const Config& config);

  /// After the first start in network mode: how other machines join. Contains a secret: for the terminal, not the
  /// log. Call it once.
  [[nodiscard]] std::string introduction();
  /// All routes of the HTTP API, after `start`.
  [[nodiscard]] std::span<const Route> routes() const;

  /// Prints warnings about the network on the terminal too, when the log is a file. Call it before `run`.
  void print_warnings(std::function<void(const std::string& line)> print);

  /// Returns the exit code: 0 after SIGTERM or SIGINT, 130 after a second one, 1 when a loop was still
  /// blocked at the end, 3 when no coordinator responded within join.timeout.
  int run();

 private:
  struct Parts;
  Config config_;  // until `start` gives it to LiveConfig
  ReadConfig read_;
  ManagedStore* managed_;
  std::unique_ptr<Parts> parts_;
};

}  // namespace p2p

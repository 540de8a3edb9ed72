// SideLoop: an additional event loop (--threads). It has its own thread, accepts a share of the connections,
// and can run threadsafe methods by itself, for which it has its own API handler, authenticator and call
// runner. What it shares with other loops is immutable, counted per loop, or reached by posting.
//
// Threads:  created, started and stopped by the main thread; between `start` and `stop` its parts belong to
//           its own thread.
// Lifetime: everything in `Shared` outlives it.
#pragma once

#include <memory>

#include "audit/node_audit.hpp"
#include "auth/authenticator.hpp"
#include "net/http_server/http_relay.hpp"
#include "net/loop/loop_thread.hpp"
#include "node/loop_pulse.hpp"
#include "node/request_gate.hpp"
#include "registry/rpc_methods.hpp"
#include "service_layer/http/side_loop_handler.hpp"

namespace p2p {

/// The settings of a loop that may change while the node runs.
struct LoopLimits {
  HttpLimits http;
  RPCMethods::Limits calls;
  std::chrono::milliseconds call_timeout;
  json::Limits json;
  std::size_t body;
};
void apply_limits(const LoopLimits& limits, HttpServer& server, RPCMethods& rpc, CallRunner& runner,
                  P2PServiceLayer& layer);

class SideLoop {
 public:
  /// The parts of the node that it uses.
  struct Shared {
    const Clock& clock;
    Random& random;
    Log& log;
    BlockingPool& pool;
    Loop& main;
    HttpHandler& main_handler;
    CallRunner& home;
    MethodRegistry& methods;
    CallStatsTable& calls;
    NodeAudit& audit;
    NodeView& node;
    const ApiSettings& api;
  };

  /// `number` counts from 1 and identifies the loop in pins and statistics. `authenticator` is used only by
  /// this loop.
  SideLoop(unsigned number, const Shared& shared, std::unique_ptr<Authenticator> authenticator);
  SideLoop(const SideLoop&) = delete;
  SideLoop& operator=(const SideLoop&) = delete;
  ~SideLoop();

  [[nodiscard]] Result<void> listen_beside(HttpServer& first) { return server_.listen_on_same_port(first); }
  /// Takes effect on the loop's next turn.
  void set_limits(const LoopLimits& limits);
  /// As Authenticator::use and CallRunner::end_revoked. Takes effect on the loop's next turn.
  void use_access_table(const AccessTablePtr& table, const RevocationRule& rule);
  /// As RequestGate::hold; true only before `start`.
  void hold_requests(bool is_held);
  void replace_keys(KeyRing keys);
  /// Starts the thread, which handles connections that were accepted before.
  void start();
  /// Waits for the current turn to finish.
  void stop() { thread_.stop(); }

  [[nodiscard]] unsigned number() const noexcept { return number_; }
  [[nodiscard]] Loop& loop() noexcept { return thread_.loop(); }
  [[nodiscard]] CallRunner& runner() noexcept { return runner_; }
  [[nodiscard]] RPCMethods& rpc() noexcept { return rpc_; }
  [[nodiscard]] HttpServer& server() noexcept { return server_; }
  [[nodiscard]] const P2PServiceLayer& layer() const noexcept { return layer_; }
  [[nodiscard]] const LoopPulse& pulse() const noexcept { return pulse_; }

 private:
  const unsigned number_;
  LoopThread thread_;
  LoopPulse pulse_;
  LoopAudit audit_;
  std::unique_ptr<Authenticator> authenticator_;
  CallRunner runner_;
  RPCMethods rpc_;
  P2PServiceLayer layer_;
  HttpRelay relay_;
  SideLoopHandler handler_;
  RequestGate gate_{handler_};
  HttpServer server_;
};

}  // namespace p2p

#include "node/side_loop.hpp"

#include <string>

namespace p2p {

SideLoop::SideLoop(unsigned number, const Shared& shared, std::unique_ptr<Authenticator> authenticator)
    : number_(number),
      thread_(shared.clock, &shared.pool, "p2p-loop-" + std::to_string(number)),
      pulse_(thread_.loop()),
      audit_(shared.audit, thread_.loop()),
      authenticator_(std::move(authenticator)),
      runner_(shared.methods, thread_.loop(), shared.calls.loop(number), &audit_, shared.home.node_id(),
              number),
      rpc_(runner_, &audit_, {}),
      layer_(shared.api, rpc_, runner_, *authenticator_, shared.node, shared.log, shared.clock,
             shared.random),
      relay_(thread_.loop(), shared.main, shared.main_handler),
      handler_(layer_, rpc_, runner_, relay_),
      server_(thread_.loop(), gate_, shared.log, HttpLimits{}, P2PServiceLayer::constant_headers()) {
  runner_.set_home(shared.home);
}

SideLoop::~SideLoop() { stop(); }

void apply_limits(const LoopLimits& limits, HttpServer& server, RPCMethods& rpc, CallRunner& runner,
                  P2PServiceLayer& layer) {
  server.set_limits(limits.http);
  rpc.set_limits(limits.calls);
  runner.set_default_timeout(limits.call_timeout);
  layer.set_limits(limits.json, limits.body);
}

void SideLoop::set_limits(const LoopLimits& limits) {
  loop().post([this, limits] { apply_limits(limits, server_, rpc_, runner_, layer_); });
}

void SideLoop::start() {
  pulse_.start();
  thread_.start();
}

void SideLoop::hold_requests(bool is_held) {
  if (is_held) return gate_.hold(true);
  loop().post([this] { gate_.hold(false); });
}

void SideLoop::replace_keys(KeyRing keys) {
  loop().post(
      [this, keys = std::move(keys)]() mutable { (void)authenticator_->replace_keys(std::move(keys)); });
}

void SideLoop::use_access_table(const AccessTablePtr& table, const RevocationRule& rule) {
  loop().post([this, table, rule] {
    (void)authenticator_->use(table);  // the main loop has reported an invalid one
    runner_.end_revoked(rule);
  });
}

}  // namespace p2p

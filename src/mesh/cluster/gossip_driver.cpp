#include "cluster/gossip_driver.hpp"

#include <utility>

#include "cluster/impl/gossip_loop.hpp"
#include "net/loop/loop_thread.hpp"

namespace p2p {

class GossipDriver::Impl {
 public:
  Impl(GossipDependencies dependencies, BlockingPool& pool, GossipSettings settings, gossip::Keyring keys,
       std::unique_ptr<UdpSocket> udp)
      : thread_(dependencies.clock, &pool, "gossip"),
        gossip_(std::make_unique<GossipLoop>(dependencies, thread_.loop(), std::move(settings),
                                             std::move(keys), std::move(udp))) {}

  void start() {
    post([](GossipLoop& gossip) { gossip.start(); });
    thread_.start();
  }
  void stop() { thread_.stop(); }
  /// Jobs that have not run are destroyed with the loop, after `gossip_`: their destructors must not use it.
  template <class Act>
  void post(Act&& act) {
    thread_.loop().post([this, act = std::forward<Act>(act)]() mutable { act(*gossip_); });
  }

 private:
  LoopThread thread_;
  std::unique_ptr<GossipLoop> gossip_;
};

Result<std::unique_ptr<GossipDriver>> GossipDriver::make(GossipSettings settings, Executor& main,
                                                         GossipListener& listener, const Clock& clock,
                                                         Random& random, BlockingPool& pool, Log& log) {
  if (auto fits = gossip::encode_tags(with_node_tags(settings.tags, {}, false)); !fits)
    return fail(fits.error());
  if (settings.keys.empty()) return fail(Errc::invalid_params, "gossip: no key is configured");
  Result<gossip::Keyring> keys = gossip::Keyring::make(std::move(settings.keys.front()), random);
  if (!keys) return fail(keys.error());
  for (std::size_t i = 1; i < settings.keys.size(); ++i)
    if (auto added = keys->add(std::move(settings.keys[i])); !added) return fail(added.error());
  Result<std::unique_ptr<UdpSocket>> udp = std::move(settings.udp);
  if (*udp == nullptr) udp = UdpSocket::bind(settings.listen);
  if (!udp) return fail(udp.error());
  std::unique_ptr<GossipDriver> driver(new GossipDriver);
  driver->impl_ = std::make_unique<Impl>(
      GossipDependencies{main, listener, clock, random, log, driver->view_, driver->counters_, driver->left_},
      pool, std::move(settings), *std::move(keys), *std::move(udp));
  return driver;
}

GossipDriver::~GossipDriver() { stop(); }

void GossipDriver::start() {
  started_.store(true, std::memory_order_release);
  impl_->start();
}

void GossipDriver::stop() { impl_->stop(); }

void GossipDriver::accept_stream(UniqueFd socket, const Endpoint& from, std::string read) {
  impl_->post([socket = std::move(socket), from, read = std::move(read)](GossipLoop& gossip) mutable {
    gossip.accept_stream(std::move(socket), from, std::move(read));
  });
}

Result<void> GossipDriver::set_tags(gossip::Tags tags) {
  if (auto fits = gossip::encode_tags(with_node_tags(tags, {}, false)); !fits) return fail(fits.error());
  impl_->post([tags = std::move(tags)](GossipLoop& gossip) mutable { gossip.set_tags(std::move(tags)); });
  return {};
}

void GossipDriver::set_keys(std::vector<Secret> keys) {
  impl_->post([keys = std::move(keys)](GossipLoop& gossip) { gossip.set_keys(keys); });
}

void GossipDriver::set_draining(bool draining) {
  impl_->post([draining](GossipLoop& gossip) { gossip.set_draining(draining); });
}

void GossipDriver::set_advertised(const Endpoint& at) {
  impl_->post([at](GossipLoop& gossip) { gossip.set_advertised(at); });
}

void GossipDriver::set_degraded_reasons(std::string reasons) {
  impl_->post([reasons = std::move(reasons)](GossipLoop& gossip) mutable {
    gossip.set_degraded_reasons(std::move(reasons));
  });
}

void GossipDriver::join(const Endpoint& at) {
  impl_->post([at](GossipLoop& gossip) { gossip.join(at); });
}

void GossipDriver::withdraw() {
  impl_->post([](GossipLoop& gossip) { gossip.set_withdrawn(true); });
}

void GossipDriver::probe_soon(std::string node) {
  impl_->post([node = std::move(node)](GossipLoop& gossip) { gossip.probe_soon(node); });
}

void GossipDriver::forget_node(std::string node, std::move_only_function<void(Result<void>)> done) {
  impl_->post([node = std::move(node), done = std::move(done)](GossipLoop& gossip) mutable {
    gossip.forget(node, std::move(done));
  });
}

void GossipDriver::user_event(std::string name, std::string payload) {
  impl_->post([name = std::move(name), payload = std::move(payload)](GossipLoop& gossip) mutable {
    gossip.user_event(std::move(name), std::move(payload));
  });
}

void GossipDriver::leave() {
  impl_->post([](GossipLoop& gossip) { gossip.leave(); });
}

}  // namespace p2p

#include "tunnel/tunnels.hpp"

#include "net/loop/blocking_pool.hpp"
#include "net/loop/loop_thread.hpp"

namespace p2p {

/// It resolves names on a pool of its own, since lookups hang for seconds while a machine is offline.
struct Tunnels::Thread {
  static constexpr std::size_t lookup_threads = 3;

  explicit Thread(Tunnels& owner)
      : pool(std::make_unique<BlockingPool>(lookup_threads)),
        thread(owner.outputs_.main.clock(), pool.get(), "tunnels"),
        tunnels(thread.loop(), owner.log_, owner.random_, owner.outputs_, owner.self_, owner.proxy_) {}
  Thread(const Thread&) = delete;
  Thread& operator=(const Thread&) = delete;
  ~Thread() {
    thread.stop();
    pool.reset();  // its jobs post to the loop
  }

  std::unique_ptr<BlockingPool> pool;
  LoopThread thread;
  TunnelLoop tunnels;
};

Tunnels::Tunnels(Executor& main, Log& log, Random& random, ClusterMember self, ProxyRules proxy,
                 TunnelListener listener)
    : log_(log),
      random_(random),
      self_(std::move(self)),
      proxy_(std::move(proxy)),
      outputs_{main, std::move(listener)},
      row_{self_.tags.all(), self_.endpoint} {
  if (!self_.dials_out()) return;
  auto alone = std::make_shared<ClusterView>(std::vector{self_});
  alone->is_joining = true;
  outputs_.view.set(std::move(alone));
  make_thread();
}

Tunnels::~Tunnels() = default;

void Tunnels::make_thread() {
  thread_ = std::make_unique<Thread>(*this);
  thread_->thread.start();
}

void Tunnels::post(std::move_only_function<void(TunnelLoop&)> job) {
  if (thread_ != nullptr)
    thread_->thread.loop().post(
        [&tunnels = thread_->tunnels, job = std::move(job)]() mutable { job(tunnels); });
}

void Tunnels::start() {
  is_started_ = true;
  post(&TunnelLoop::start);
}

void Tunnels::stop() {
  if (thread_ != nullptr) thread_->thread.stop();
}

void Tunnels::use_plan(TunnelPlan plan) {
  const bool is_first = thread_ == nullptr && !plan.hubs.empty();
  if (is_first) make_thread();
  is_hub_ = plan.own_hub.has_value();
  gossip_changed(gossip_, {});
  post([plan = std::move(plan)](TunnelLoop& tunnels) mutable { tunnels.use_plan(std::move(plan)); });
  if (is_first && is_started_) start();
}

void Tunnels::gossip_changed(const ClusterViewPtr& view, const std::vector<gossip::MemberEvent>& events) {
  gossip_ = view;
  if (!is_hub_) return;
  std::vector<TunnelEvent> passed;
  for (const gossip::MemberEvent& event : events)
    if (event.kind == gossip::MemberEventKind::user_event) passed.push_back({event.name, event.payload});
  post([view, passed = std::move(passed)](TunnelLoop& tunnels) { tunnels.gossip_changed(view, passed); });
}

void Tunnels::route(const ClusterMember& member, ServerAddress& address) {
  if (!self_.dials_out() && !member.dials_out()) return;
  address.name = member.id;
  address.dial = [this, member](Loop& loop, SocketKind kind, DialCallback done) {
    DialCallback on_callers_loop = [&loop, done = std::move(done)](Result<StreamSocket> socket) mutable {
      loop.post([done = std::move(done), socket = std::move(socket)]() mutable { done(std::move(socket)); });
    };
    if (thread_ == nullptr)
      return on_callers_loop(fail(unreachable(member.id, "it dials out, and the cluster has no hub")));
    post([member, kind, dialled = std::move(on_callers_loop)](TunnelLoop& tunnels) mutable {
      tunnels.dial(member, kind, std::move(dialled));
    });
  };
}

void Tunnels::probe() { post(&TunnelLoop::probe); }

void Tunnels::leave(Job done) {
  if (thread_ == nullptr) return done();
  post([done = std::move(done)](TunnelLoop& tunnels) mutable { tunnels.leave(std::move(done)); });
}

void Tunnels::current_status(std::move_only_function<void(const TunnelStatus&)> done) {
  if (thread_ == nullptr) return done({});
  post([this, done = std::move(done)](TunnelLoop& tunnels) mutable {
    tunnels.publish_status();
    outputs_.main.post([current = status(), done = std::move(done)]() mutable { done(*current); });
  });
}

// ---------------------------------------------------------------- this node's row

void Tunnels::change_row(const std::function<void(OwnRow&)>& change) {
  const std::lock_guard lock(row_mutex_);  // also keeps the rows in their order
  change(row_);
  gossip::Tags tags = row_.tags;
  if (!row_.degraded_reasons.empty()) tags["deg"] = row_.degraded_reasons;
  if (row_.is_draining) tags["drain"] = "1";
  post([tags = std::move(tags), address = row_.address](TunnelLoop& tunnels) {
    tunnels.set_row(tags, address);
  });
}

void Tunnels::set_tags(gossip::Tags tags) {
  for (const auto& [key, value] : self_.tags)
    if (key.starts_with('@')) tags[key] = value;
  change_row([&tags](OwnRow& row) { row.tags = std::move(tags); });
}

void Tunnels::set_address(const Endpoint& address) {
  change_row([&address](OwnRow& row) { row.address = address; });
}

void Tunnels::set_draining(bool draining) {
  change_row([draining](OwnRow& row) { row.is_draining = draining; });
}

void Tunnels::set_degraded_reasons(std::string reasons) {
  change_row([&reasons](OwnRow& row) { row.degraded_reasons = std::move(reasons); });
}

void Tunnels::send_event(TunnelEvent event) {
  post([event = std::move(event)](TunnelLoop& tunnels) { tunnels.send_event(event); });
}

}  // namespace p2p

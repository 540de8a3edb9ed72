#include "service_layer/deployment_follow.hpp"

#include <algorithm>
#include <utility>

#include "base/json.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds deployment_interval{1};

}  // namespace

class DeploymentFollowers::Follower final : public FollowedStream {
 public:
  Follower(DeploymentFollowers& all, HttpExchange& exchange, std::string service, Format format)
      : FollowedStream(all.api_.runner.executor(), exchange, format),
        all_(all),
        service_(std::move(service)) {}
  ~Follower() {
    *alive_ = false;
    all_.api_.runner.executor().cancel(timer_);
  }

  void look() {
    timer_ = 0;
    all_.api_.node.deployments()->read(service_, [this, alive = alive_](const Result<Value>& read) {
      if (*alive) take(read);
    });
  }

 private:
  void take(const Result<Value>& read) {
    const Value rollout = read ? (*read)["rollout"] : Value();
    if (read && !read->is_null()) {
      std::string text = json::dump(*read);
      if (text != last_) waiting_ = last_ = std::move(text);
    }
    is_over_ = rollout["status"] != Value("running");
    schedule();
    send_pending();  // may destroy this object
  }
  void schedule() {
    Executor& loop = all_.api_.runner.executor();
    if (is_over_) return;
    const Instant now = loop.clock().now();
    if (now - sent_at_ > keepalive_interval) {
      send_keepalive();
      sent_at_ = now;
    }
    timer_ = loop.post_at(now + deployment_interval, [this] { look(); });
  }

  Next next(std::string& text) override {
    if (!waiting_.empty()) {
      add_object("deployment", std::exchange(waiting_, {}), {}, text);
      sent_at_ = all_.api_.clock.now();
      return Next::piece;
    }
    if (!is_over_) return Next::nothing;
    end("rollout_ended");
    return Next::ended;
  }
  void on_ended() override { all_.remove(*this); }

  DeploymentFollowers& all_;
  const std::string service_;
  std::string waiting_, last_;
  Instant sent_at_{};
  bool is_over_ = false;
  Executor::TimerId timer_ = 0;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

DeploymentFollowers::DeploymentFollowers(ApiContext& api) : api_(api) {}
DeploymentFollowers::~DeploymentFollowers() = default;

void DeploymentFollowers::follow(HttpExchange& exchange, std::string service, FollowedStream::Format format,
                                 const Caller& caller) {
  followers_.push_back(std::make_unique<Follower>(*this, exchange, std::move(service), format));
  Follower& follower = *followers_.back();
  follower.end_with_token(caller, api_.runner.revocations());
  api_.runner.executor().post([this, &follower] {
    if (std::ranges::any_of(followers_, [&](const auto& each) { return each.get() == &follower; }))
      follower.look();
  });
  exchange.set_listener(&follower);  // may destroy the follower
}

void DeploymentFollowers::remove(const Follower& follower) {
  std::erase_if(followers_, [&](const auto& each) { return each.get() == &follower; });
}

}  // namespace p2p

#include "service_layer/cluster_follow.hpp"

#include <algorithm>

namespace p2p {

class ClusterFollowers::Follower final : public FollowedStream {
 public:
  Follower(ClusterFollowers& all, HttpExchange& exchange, ClusterLog::Query query, Format format)
      : FollowedStream(all.api_.runner.executor(), exchange, format),
        all_(all),
        log_(all.api_, std::move(query), [this] { send_pending(); }) {}

 private:
  Next next(std::string& text) override {
    const std::optional<ClusterLog::Row> row = log_.next();
    if (!row) return Next::nothing;
    constexpr std::string_view events[] = {"log", "dropped", "node"};  // by Row::Kind
    add_object(events[static_cast<std::size_t>(row->kind)], row->json, {}, text);
    return Next::piece;
  }
  void on_ended() override { all_.remove(*this); }

  ClusterFollowers& all_;
  ClusterLog log_;
};

ClusterFollowers::ClusterFollowers(ApiContext& api) : api_(api) {}

ClusterFollowers::~ClusterFollowers() { api_.runner.executor().cancel(keepalive_timer_); }

void ClusterFollowers::follow(HttpExchange& exchange, ClusterLog::Query query, FollowedStream::Format format,
                              const Caller& caller) {
  followers_.push_back(std::make_unique<Follower>(*this, exchange, std::move(query), format));
  if (followers_.size() == 1) schedule_keepalives();
  Follower& follower = *followers_.back();
  follower.end_with_token(caller, api_.runner.revocations());
  exchange.set_listener(&follower);  // may destroy the follower
}

void ClusterFollowers::remove(const Follower& follower) {
  std::erase_if(followers_, [&](const auto& each) { return each.get() == &follower; });
  if (followers_.empty()) api_.runner.executor().cancel(std::exchange(keepalive_timer_, 0));
}

void ClusterFollowers::schedule_keepalives() {
  keepalive_timer_ =
      api_.runner.executor().post_at(api_.clock.now() + FollowedStream::keepalive_interval, [this] {
        for (const auto& follower : followers_) follower->send_keepalive();
        schedule_keepalives();
      });
}

}  // namespace p2p

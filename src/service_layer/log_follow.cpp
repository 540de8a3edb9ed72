#include "service_layer/log_follow.hpp"

#include <algorithm>

#include <fmt/format.h>

namespace p2p {

class LogFollowers::Follower final : public FollowedStream {
 public:
  Follower(LogFollowers& all, HttpExchange& exchange, LogQuery query, Format format)
      : FollowedStream(all.executor_, exchange, format), all_(all), query_(std::move(query)) {}

  /// Finds the last `tail` matching lines; the stream starts there and continues with new lines.
  void begin() {
    last_seen_ = all_.ring_.newest();
    std::vector<LogRing::Line> found;
    for (auto before = last_seen_ + 1; found.size() < query_.tail;) {
      const auto lines = all_.ring_.read_before(before);
      if (lines.empty()) break;
      before = lines.back()->sequence;
      for (const auto& line : lines)
        if (found.size() < query_.tail && query_.matches(*line)) found.push_back(line);
    }
    if (!found.empty()) {
      last_seen_ = found.back()->sequence - 1;  // they are sent at the client's pace, like new ones
    }
    send_pending();
  }

 private:
  /// Appends the lines since the last call.
  Next next(std::string& text) override {
    const auto lines = all_.ring_.read_after(last_seen_);
    for (const auto& line : lines) add(*line, text);
    return lines.empty() ? Next::nothing : Next::piece;
  }
  void add(const LogLine& line, std::string& text) {
    if (const auto gap = line.sequence - last_seen_ - 1; gap > 0) {
      all_.missed_lines_ += gap;
      add_object("dropped", fmt::format("{{\"dropped\":{}}}", gap), {}, text);
    }
    last_seen_ = line.sequence;
    if (!query_.matches(line)) return;
    object_.clear();
    line.append_json(all_.node_, object_);
    add_object("log", object_, format() == Format::ndjson ? std::string() : std::to_string(line.sequence),
               text);
  }
  void on_ended() override { all_.remove(*this); }

  LogFollowers& all_;
  const LogQuery query_;
  std::uint64_t last_seen_ = 0;
  std::string object_;
};

LogFollowers::LogFollowers(LogRing& ring, Executor& executor, Revocations& revocations, std::string node)
    : ring_(ring),
      executor_(executor),
      revocations_(revocations),
      node_(std::move(node)),
      self_(std::make_shared<LogFollowers*>(this)) {}

LogFollowers::~LogFollowers() {
  ring_.notify_after(this, 0, {});
  executor_.cancel(poll_timer_);
  executor_.cancel(keepalive_timer_);
  *self_ = nullptr;
}

void LogFollowers::follow(HttpExchange& exchange, LogQuery query, Format format, const Caller& caller) {
  followers_.push_back(std::make_unique<Follower>(*this, exchange, std::move(query), format));
  Follower& follower = *followers_.back();
  if (followers_.size() == 1) {
    wait_for_line_after(ring_.newest());
    keepalive_timer_ =
        executor_.post_at(executor_.clock().now() + keepalive_interval, [this] { send_keepalives(); });
  }
  follower.end_with_token(caller, revocations_);
  follower.begin();
  exchange.set_listener(&follower);  // may destroy the follower
}

void LogFollowers::remove(const Follower& follower) {
  std::erase_if(followers_, [&](const auto& each) { return each.get() == &follower; });
  if (!followers_.empty()) return;
  ring_.notify_after(this, 0, {});
  executor_.cancel(std::exchange(poll_timer_, 0));
  executor_.cancel(std::exchange(keepalive_timer_, 0));
}

/// Calls send_new_lines when there is a line after number `after`.
void LogFollowers::wait_for_line_after(std::uint64_t after) {
  ring_.notify_after(this, after, [&executor = executor_, self = self_] {
    executor.post([self] {
      if (*self != nullptr) (*self)->send_new_lines();
    });
  });
}

void LogFollowers::send_new_lines() {
  if (followers_.empty()) return;
  const auto newest = ring_.newest();  // read first: later lines are found by the next call
  for (const auto& follower : followers_) follower->send_pending();
  executor_.cancel(poll_timer_);
  poll_timer_ = executor_.post_at(executor_.clock().now() + min_poll_interval,
                                  [this, newest] { wait_for_line_after(newest); });
}

void LogFollowers::send_keepalives() {
  for (const auto& follower : followers_) follower->send_keepalive();
  keepalive_timer_ =
      executor_.post_at(executor_.clock().now() + keepalive_interval, [this] { send_keepalives(); });
}

}  // namespace p2p

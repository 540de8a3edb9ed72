#include "records/logs/log_follow.hpp"

#include <algorithm>

#include <fmt/format.h>

namespace p2p {

class LogFeed::Follower final : public FollowedStream {
 public:
  Follower(LogFeed& all, HttpExchange& exchange, LogQuery query, Format format)
      : FollowedStream(all.streams_, log_streams, exchange, format), all_(all), query_(std::move(query)) {}

 private:
  /// Finds the last `tail` matching lines; the stream starts there and continues with new lines.
  void on_added() override {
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

  /// Appends the lines since the last call.
  Next next(std::string& text) override {
    const auto lines = all_.ring_.read_after(last_seen_);
    for (const auto& line : lines) add(*line, text);
    return lines.empty() ? Next::nothing : Next::piece;
  }
  void add(const LogLine& line, std::string& text) {
    if (const auto gap = line.sequence - last_seen_ - 1; gap > 0) {
      all_.streams_.count_missed(log_streams, gap);
      add_object("dropped", fmt::format("{{\"dropped\":{}}}", gap), {}, text);
    }
    last_seen_ = line.sequence;
    if (!query_.matches(line)) return;
    object_.clear();
    line.append_json(all_.node_, object_);
    add_object("log", object_, format() == Format::ndjson ? std::string() : std::to_string(line.sequence),
               text);
  }
  void on_removed() override { all_.stop_if_unused(); }

  LogFeed& all_;
  const LogQuery query_;
  std::uint64_t last_seen_ = 0;
  std::string object_;
};

LogFeed::LogFeed(FollowedStreams& streams, LogRing& ring, std::string node)
    : streams_(streams),
      ring_(ring),
      executor_(streams.executor()),
      node_(std::move(node)),
      self_(std::make_shared<LogFeed*>(this)) {}

LogFeed::~LogFeed() {
  ring_.notify_after(this, 0, {});
  executor_.cancel(poll_timer_);
  *self_ = nullptr;
}

void LogFeed::follow(HttpExchange& exchange, LogQuery query, Format format, const Caller& caller) {
  if (streams_.open(log_streams).empty()) wait_for_line_after(ring_.newest());
  streams_.add(std::make_unique<Follower>(*this, exchange, std::move(query), format), caller);
}

void LogFeed::stop_if_unused() {
  if (!streams_.open(log_streams).empty()) return;
  ring_.notify_after(this, 0, {});
  executor_.cancel(std::exchange(poll_timer_, 0));
}

/// Calls send_new_lines when there is a line after number `after`.
void LogFeed::wait_for_line_after(std::uint64_t after) {
  ring_.notify_after(this, after, [&executor = executor_, self = self_] {
    executor.post([self] {
      if (*self != nullptr) (*self)->send_new_lines();
    });
  });
}

void LogFeed::send_new_lines() {
  const auto followers = streams_.open(log_streams);
  if (followers.empty()) return;
  const auto newest = ring_.newest();  // read first: later lines are found by the next call
  for (FollowedStream* follower : followers) follower->send_pending();
  executor_.cancel(poll_timer_);
  poll_timer_ = executor_.post_at(executor_.clock().now() + min_poll_interval,
                                  [this, newest] { wait_for_line_after(newest); });
}

}  // namespace p2p

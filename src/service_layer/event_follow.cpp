#include "service_layer/event_follow.hpp"

#include <algorithm>

#include <fmt/format.h>

namespace p2p {

class EventFollowers::Follower final : public FollowedStream {
 public:
  Follower(EventFollowers& all, HttpExchange& exchange, EventQuery query, const OpenLog& open_log)
      : FollowedStream(all.executor_, exchange, Format::event_stream), all_(all), query_(std::move(query)) {
    if (query_.logs) log_ = open_log([&all] { all.send_new_events(); });
  }

  /// Sends where the stream starts, so that a client that is disconnected before the first event can continue
  /// from there.
  void begin(std::string_view last_id) {
    const LiveEvents& events = all_.events_;
    const auto position = events.find(last_id);
    last_seen_ = position.value_or(events.newest());
    const bool looks_back = !position && last_id.empty() && query_.since;
    if (looks_back) last_seen_ = events.before_oldest();
    std::string text = "retry: 2000\n";
    if (position || last_id.empty())
      text += "id: " + events.id_of(last_seen_) + "\n\n";
    else
      text += fmt::format("id: {}\nevent: reset\ndata: {{\"reset\":\"{}\"}}\n\n", events.id_of(last_seen_),
                          events.is_of_this_run(last_id) ? "too_old" : "other_run");
    query_.since = looks_back ? query_.since : std::nullopt;
    send(text);
    send_pending();
  }

  [[nodiscard]] const EventQuery& query() const noexcept { return query_; }

 private:
  Next next(std::string& text) override {
    if (!all_.events_.has_all_after(last_seen_)) {
      end("too_slow");
      return Next::ended;
    }
    const auto event = all_.events_.after(last_seen_);
    if (event == nullptr) return next_without_id(text) ? Next::piece : Next::nothing;
    last_seen_ = event->sequence;
    if (query_.matches(*event)) text += event->text;
    return Next::piece;
  }
  /// Of the topics that a slow client may miss.
  bool next_without_id(std::string& text) {
    if (query_.samples && last_sample_ != all_.samples_.number()) {
      last_sample_ = all_.samples_.number();
      all_.samples_.append(query_.filter, text);
      return true;
    }
    if (query_.calls && all_.calls_.append_next(last_call_, text)) return true;
    const auto row = log_ == nullptr ? std::nullopt : log_->next();
    if (row) append_log_row(*row, text);
    return row.has_value();
  }
  void append_log_row(const ClusterLog::Row& row, std::string& text) const {
    switch (row.kind) {
      case ClusterLog::Row::Kind::line: return add_object("log", row.json, {}, text);
      case ClusterLog::Row::Kind::node: return add_object("log_node", row.json, {}, text);
      case ClusterLog::Row::Kind::dropped:
        return add_object("dropped", R"({"topic":"logs",)" + row.json.substr(1), {}, text);
    }
  }
  void on_ended() override { all_.remove(*this); }

  EventFollowers& all_;
  EventQuery query_;
  std::uint64_t last_seen_ = 0, last_sample_ = 0, last_call_ = all_.calls_.newest();
  std::unique_ptr<ClusterLog> log_;  // only with the topic `logs`
};

EventFollowers::EventFollowers(LiveEvents& events, Executor& executor, Revocations& revocations,
                               Sources sources)
    : events_(events),
      executor_(executor),
      revocations_(revocations),
      samples_(executor, std::move(sources.loads), [this] { send_new_events(); }),
      calls_(executor, std::move(sources.node), std::move(sources.calls), [this] { send_new_events(); }),
      self_(std::make_shared<EventFollowers*>(this)) {}

EventFollowers::~EventFollowers() {
  if (!followers_.empty()) events_.on_event({});
  executor_.cancel(keepalive_timer_);
  *self_ = nullptr;
}

void EventFollowers::follow(HttpExchange& exchange, EventQuery query, std::string_view last_id,
                            const Caller& caller, const OpenLog& open_log) {
  followers_.push_back(std::make_unique<Follower>(*this, exchange, std::move(query), open_log));
  Follower& follower = *followers_.back();
  if (followers_.size() == 1) {
    events_.on_event([this] { send_new_events(); });
    keepalive_timer_ = executor_.post_at(executor_.clock().now() + FollowedStream::keepalive_interval,
                                         [this] { send_keepalives(); });
  }
  update_wanted();
  follower.end_with_token(caller, revocations_);
  follower.begin(last_id);
  exchange.set_listener(&follower);  // may destroy the follower
}

bool EventFollowers::full_with_logs() const noexcept {
  return std::ranges::count_if(followers_, [](const auto& each) { return each->query().logs; }) >=
         static_cast<std::ptrdiff_t>(max_log_streams);
}

void EventFollowers::remove(const Follower& follower) {
  std::erase_if(followers_, [&](const auto& each) { return each.get() == &follower; });
  update_wanted();
  if (!followers_.empty()) return;
  events_.on_event({});
  executor_.cancel(std::exchange(keepalive_timer_, 0));
}

void EventFollowers::update_wanted() {
  const auto wants = [this](bool EventQuery::* topic) {
    return std::ranges::any_of(followers_, [topic](const auto& each) { return each->query().*topic; });
  };
  samples_.set_wanted(wants(&EventQuery::samples));
  calls_.set_wanted(wants(&EventQuery::calls));
}

/// Runs later and once for all events of a loop turn: the publisher is still in the middle of its work.
void EventFollowers::send_new_events() {
  if (std::exchange(send_scheduled_, true)) return;
  executor_.post([self = self_] {
    if (*self == nullptr) return;
    (*self)->send_scheduled_ = false;
    std::vector<Follower*> now;  // a copy: a follower that has missed events ends here
    for (const auto& follower : (*self)->followers_) now.push_back(follower.get());
    for (Follower* follower : now) follower->send_pending();
  });
}

void EventFollowers::send_keepalives() {
  for (const auto& follower : followers_) follower->send_keepalive();
  keepalive_timer_ = executor_.post_at(executor_.clock().now() + FollowedStream::keepalive_interval,
                                       [this] { send_keepalives(); });
}

}  // namespace p2p

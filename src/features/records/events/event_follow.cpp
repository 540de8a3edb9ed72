#include "records/events/event_follow.hpp"

#include <algorithm>

#include <fmt/format.h>

namespace p2p {

class EventFeed::Follower final : public FollowedStream {
 public:
  Follower(EventFeed& all, HttpExchange& exchange, EventQuery query, std::string_view last_id,
           const OpenLog& open_log)
      : FollowedStream(all.streams_, stream_kind_of(query), exchange, Format::event_stream),
        all_(all),
        query_(std::move(query)),
        last_id_(last_id) {
    if (query_.logs) log_ = open_log([&all] { all.send_new_events(); });
  }

  [[nodiscard]] const EventQuery& query() const noexcept { return query_; }

 private:
  /// Sends where the stream starts, so that a client that is disconnected before the first event can continue
  /// from there.
  void on_added() override {
    all_.update_wanted();
    const LiveEvents& events = all_.events_;
    const auto position = events.find(last_id_);
    last_seen_ = position.value_or(events.newest());
    const bool looks_back = !position && last_id_.empty() && query_.since;
    if (looks_back) last_seen_ = events.before_oldest();
    std::string text = "retry: 2000\n";
    if (position || last_id_.empty())
      text += "id: " + events.id_of(last_seen_) + "\n\n";
    else
      text += fmt::format("id: {}\nevent: reset\ndata: {{\"reset\":\"{}\"}}\n\n", events.id_of(last_seen_),
                          events.is_of_this_run(last_id_) ? "too_old" : "other_run");
    query_.since = looks_back ? query_.since : std::nullopt;
    send(text);
    send_pending();
  }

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
      case ClusterLog::Row::Kind::notice: return;  // only journals have them
      case ClusterLog::Row::Kind::dropped:
        return add_object("dropped", R"({"topic":"logs",)" + row.json.substr(1), {}, text);
    }
  }
  void on_removed() override { all_.update_wanted(); }

  EventFeed& all_;
  EventQuery query_;
  const std::string last_id_;
  std::uint64_t last_seen_ = 0, last_sample_ = 0, last_call_ = all_.calls_.newest();
  std::unique_ptr<ClusterLog> log_;  // only with the topic `logs`
};

EventFeed::EventFeed(FollowedStreams& streams, LiveEvents& events, Sources sources)
    : streams_(streams),
      events_(events),
      executor_(streams.executor()),
      samples_(executor_, std::move(sources.loads), [this] { send_new_events(); }),
      calls_(executor_, std::move(sources.node), std::move(sources.calls), [this] { send_new_events(); }),
      self_(std::make_shared<EventFeed*>(this)) {}

EventFeed::~EventFeed() {
  if (is_listening_) events_.on_event({});
  *self_ = nullptr;
}

void EventFeed::follow(HttpExchange& exchange, EventQuery query, std::string_view last_id,
                       const Caller& caller, const OpenLog& open_log) {
  streams_.add(std::make_unique<Follower>(*this, exchange, std::move(query), last_id, open_log), caller);
}

/// Listens only to the sources that an open stream needs.
void EventFeed::update_wanted() {
  const auto followers = streams_.open(event_streams);
  is_listening_ = !followers.empty();
  events_.on_event(is_listening_ ? [this] { send_new_events(); } : std::function<void()>());
  const auto wants = [&](bool EventQuery::* topic) {
    return std::ranges::any_of(followers,
                               [topic](auto* each) { return static_cast<Follower*>(each)->query().*topic; });
  };
  samples_.set_wanted(wants(&EventQuery::samples));
  calls_.set_wanted(wants(&EventQuery::calls));
}

/// Runs later and once for all events of a loop turn: the publisher is still in the middle of its work.
void EventFeed::send_new_events() {
  if (std::exchange(send_scheduled_, true)) return;
  executor_.post([self = self_] {
    if (*self == nullptr) return;
    (*self)->send_scheduled_ = false;
    for (FollowedStream* follower : (*self)->streams_.open(event_streams)) follower->send_pending();
  });
}

}  // namespace p2p

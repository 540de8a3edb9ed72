#include "tunnel/member_dial.hpp"

#include <algorithm>

#include "tunnel/stream_joins.hpp"

namespace p2p {
namespace {

constexpr std::chrono::milliseconds least_head_start{250}, longest_head_start{2000};
constexpr std::chrono::seconds site_connect_time{3};
constexpr int head_start_round_trips = 4;  // to the hub, to the member, and some slack

/// Kept alive by its pending streams and timers.
class MemberDial : public std::enable_shared_from_this<MemberDial> {
 public:
  MemberDial(Loop& loop, const ClusterMember& member, std::vector<HubRoute> routes, SocketKind kind,
             DialCallback done)
      : loop_(loop),
        id_(member.id),
        path_("/open/" + id_ + '/' + std::string(member.tag("inst"))),
        routes_(std::move(routes)),
        kind_(kind),
        done_(std::move(done)) {}

  void try_address(const Endpoint& address) {
    begin_attempt(least_head_start);
    connect_to(loop_, address, site_connect_time, [self = shared_from_this()](Result<StreamSocket> socket) {
      if (!socket) return self->on_failure(socket.error().message());
      if (self->done_) self->finish(socket->release());
    });
  }

  void try_next_hub() {
    if (!done_) return;
    if (next_ == routes_.size()) {
      if (pending_ == 0)
        finish(
            fail(unreachable(id_, causes_ + (routes_.empty() ? "the caller has no tunnel to a hub" : ""))));
      return;
    }
    const HubRoute& route = routes_[next_++];
    begin_attempt(std::chrono::duration_cast<std::chrono::milliseconds>(head_start_round_trips *
                                                                        route.tunnel->delay()));
    const StreamPtr stream = route.tunnel->open(path_);
    const std::string at = "at the hub " + route.hub + ", ";
    if (stream == nullptr) return on_failure(at + "no further connection can be opened");
    waiting_.push_back(stream);
    const auto self = shared_from_this();
    stream->listen({.answered = [self, stream,
                                 at](const Result<void>& accepted) { self->on_answer(stream, accepted, at); },
                    .closed = [self, at](bool) { self->on_failure(at + "the tunnel was lost"); }});
  }

 private:
  void begin_attempt(std::chrono::milliseconds head_start) {
    ++pending_;
    loop_.cancel(timer_);
    timer_ = loop_.post_at(loop_.clock().now() + std::clamp(head_start, least_head_start, longest_head_start),
                           [self = shared_from_this()] { self->try_next_hub(); });
  }

  void on_answer(const StreamPtr& stream, const Result<void>& accepted, const std::string& at) {
    std::erase(waiting_, stream);
    stream->listen({});
    if (accepted && kind_ == SocketKind::any) return finish(memory_socket_for(loop_, stream));
    if (accepted) return finish(socket_for(loop_, stream));
    stream->finish();
    on_failure(at + accepted.error().message());
  }

  void on_failure(const std::string& cause) {
    causes_ += cause + (--pending_ > 0 || next_ < routes_.size() || routes_.empty() ? "; " : "");
    try_next_hub();
  }

  void finish(Result<StreamSocket> socket) {
    loop_.cancel(timer_);
    for (const StreamPtr& stream : std::exchange(waiting_, {})) {
      stream->listen({});
      stream->finish();
    }
    std::exchange(done_, {})(std::move(socket));
  }

  Loop& loop_;
  const std::string id_, path_;
  const std::vector<HubRoute> routes_;
  const SocketKind kind_;
  DialCallback done_;
  std::vector<StreamPtr> waiting_;
  std::size_t next_ = 0, pending_ = 0;
  std::string causes_;
  Executor::TimerId timer_ = 0;
};

}  // namespace

void dial_member(Loop& loop, const ClusterMember& member, std::vector<HubRoute> routes, bool tries_address,
                 SocketKind kind, DialCallback done) {
  std::vector<std::pair<std::pair<bool, std::chrono::microseconds>, HubRoute>> ranked;
  for (HubRoute& route : routes) {
    const bool lacks_member = member.dials_out() && std::ranges::count(member.via, route.hub) == 0;
    ranked.emplace_back(std::pair(lacks_member, route.tunnel->delay()), std::move(route));
  }
  std::ranges::sort(ranked, {}, [](const auto& entry) { return entry.first; });
  routes.clear();
  for (auto& [rank, route] : ranked) routes.push_back(std::move(route));
  const auto dial = std::make_shared<MemberDial>(loop, member, std::move(routes), kind, std::move(done));
  tries_address ? dial->try_address(member.endpoint) : dial->try_next_hub();
}

}  // namespace p2p

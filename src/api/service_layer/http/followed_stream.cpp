#include "service_layer/http/followed_stream.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

namespace p2p {

FollowedStream::~FollowedStream() { streams_.executor_.cancel(expiry_); }

void FollowedStream::end_with_token(const Caller& caller) {
  const Clock& clock = streams_.executor_.clock();
  revocation_ = streams_.revocations_.watch(caller.credential, [this] { end("token_revoked"); });
  const auto lifetime = caller.expires - clock.wall();
  if (lifetime >= std::chrono::hours(24 * 365)) return;
  expiry_ = streams_.executor_.post_at(clock.now() + lifetime, [this] {
    expiry_ = 0;
    end("token_expired");
  });
}

void FollowedStream::send_pending() {
  if (blocked_) return;
  while (exchange_.queued() < stream_buffer_limit) {
    buffer_.clear();
    if (next(buffer_) != Next::piece) return;
    exchange_.send(buffer_);
  }
  blocked_ = true;
  exchange_.on_writable([this] {
    blocked_ = false;
    send_pending();
  });
}

void FollowedStream::add_object(std::string_view event, std::string_view object, std::string_view id,
                                std::string& text) const {
  if (format_ == Format::ndjson) {
    text.append(object).append("\n");
    return;
  }
  if (!id.empty()) text.append("id: ").append(id).append("\n");
  text.append("event: ").append(event).append("\ndata: ").append(object).append("\n\n");
}

void FollowedStream::end(std::string_view why) {
  std::string text;
  add_object("end", fmt::format("{{\"end\":\"{}\"}}", why), {}, text);
  exchange_.send(text);
  finish();
}

void FollowedStream::finish() {
  exchange_.end();
  streams_.remove(*this);  // destroys this object
}

Result<void> FollowedStreams::admit(const StreamKind& kind) {
  for (const StreamKind* limit : {kind.part_of, &kind}) {
    if (limit == nullptr || open(*limit).size() < limit->max_streams) continue;
    ++counts_[limit].refused;
    return fail(Errc::overloaded,
                fmt::format(fmt::runtime(limit->refusal), limit->max_streams) + "; try again later",
                Value{{"retry_after", 10}});
  }
  return {};
}

void FollowedStreams::add(std::unique_ptr<FollowedStream> stream, const Caller& caller) {
  FollowedStream& added = *streams_.emplace_back(std::move(stream));
  if (streams_.size() == 1) schedule_keepalives();
  added.end_with_token(caller);
  added.on_added();
  added.exchange_.set_listener(&added);  // may destroy the stream
}

std::vector<FollowedStream*> FollowedStreams::open(const StreamKind& kind) const {
  std::vector<FollowedStream*> found;
  for (const auto& stream : streams_)
    if (stream->is_of(kind)) found.push_back(stream.get());
  return found;
}

FollowedStreams::Counts FollowedStreams::counts(const StreamKind& kind) const {
  const auto found = counts_.find(&kind);
  return found == counts_.end() ? Counts{} : found->second;
}

void FollowedStreams::remove(FollowedStream& stream) {
  const auto place = std::ranges::find_if(streams_, [&](const auto& each) { return each.get() == &stream; });
  const std::unique_ptr<FollowedStream> removed = std::move(*place);
  streams_.erase(place);
  if (streams_.empty()) executor_.cancel(std::exchange(keepalive_timer_, 0));
  removed->on_removed();
}

void FollowedStreams::schedule_keepalives() {
  keepalive_timer_ = executor_.post_at(executor_.clock().now() + keepalive_interval, [this] {
    for (const auto& stream : streams_)
      stream->exchange_.send(stream->format_ == FollowedStream::Format::event_stream ? ": ping\n\n" : "\n");
    schedule_keepalives();
  });
}

}  // namespace p2p

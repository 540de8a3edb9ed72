#include "service_layer/followed_stream.hpp"

#include <fmt/format.h>

namespace p2p {

void FollowedStream::end_with_token(const Caller& caller, Revocations& revocations) {
  const Clock& clock = executor_.clock();
  revocation_ = revocations.watch(caller.credential, [this] { end("token_revoked"); });
  const auto lifetime = caller.expires - clock.wall();
  if (lifetime >= std::chrono::hours(24 * 365)) return;
  expiry_ = executor_.post_at(clock.now() + lifetime, [this] {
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
  on_ended();  // destroys this object
}

}  // namespace p2p

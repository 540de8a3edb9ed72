// HttpConnection: the end of a connection whose client may still be sending.
//
// Many clients read the response only after they have sent their whole body. To close a socket with unread input resets
// the connection: such a client would report a broken pipe, not the 413 that says why. So the server ends only its own
// side, discards what still arrives, and closes when the client does or a limit below is reached.
#include "net/impl/http_connection.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_unread_input =
    4 * 1024 * 1024;  // bytes discarded while the last response is not yet sent

// Any client gets this.
constexpr std::chrono::seconds short_linger{1};
constexpr std::size_t short_input = 4 * 1024 * 1024;
// Only a client that is still sending gets this, and only so many at once on one server: each costs as much network as
// it likes. A larger body ends with a reset.
constexpr std::chrono::seconds long_linger{30};
constexpr std::chrono::seconds longest_pause{5};
constexpr std::size_t long_input = 256 * 1024 * 1024;  // 16 times the largest body that a method may accept
constexpr std::size_t max_long_lingers = 64;

}  // namespace

void HttpConnection::linger() {
  if (lingering_) return;
  lingering_ = true;
  discarded_ = 0;
  since_ = last_read_ = context_->loop.clock().coarse_now();
  socket_.shut_down_output();
  socket_.drop_tls();  // what is discarded need not be decrypted
}

bool HttpConnection::may_linger(Instant now) {
  if (now - since_ < short_linger && discarded_ <= short_input) return true;
  const bool is_sending = discarded_ > 0 && now - last_read_ < longest_pause;
  if (!is_sending || context_->draining || now - since_ >= long_linger || discarded_ > long_input)
    return false;
  if (!lingers_long_ && context_->long_lingers < max_long_lingers) {
    lingers_long_ = true;
    ++context_->long_lingers;
  }
  return lingers_long_;
}

bool HttpConnection::may_discard() const { return lingering_ || discarded_ <= max_unread_input; }

void HttpConnection::discard(std::size_t count) {
  discarded_ += count;
  if (lingering_ && !may_linger(last_read_)) return close();
  watch();
}

}  // namespace p2p

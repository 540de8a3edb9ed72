#include "channel/splice.hpp"

#include <array>
#include <cerrno>
#include <memory>
#include <optional>

#include <poll.h>

#include "channel/channel_frame.hpp"
#include "channel/tcp_state.hpp"
#include "channel/websocket.hpp"

namespace p2p {
namespace {

constexpr std::size_t splice_buffer_size = std::size_t{256} << 10;
/// After one side has closed, the other may stay silent for so long. Closing a socket that still receives data would
/// reset it, and its peer could lose the last bytes, which often explain an error.
constexpr int linger_ms = 10'000;
/// How much of such data is discarded before the socket is closed anyway.
constexpr std::uint64_t max_discarded = std::uint64_t{64} << 20;
constexpr int loss_check_ms = 2'000;

bool would_block() { return errno == EAGAIN || errno == EINTR; }

class SpliceDirection {
 public:
  SpliceDirection(SpliceEnd& from, SpliceEnd& to) : from_(from), to_(to) { take(from.read); }

  /// Moves what can be moved without waiting, up to one buffer. False when nothing has moved.
  bool step(SpliceDirection& opposite) {
    bool has_moved = false;
    if (wants_input()) has_moved = read();
    if (unsent_.empty() && !opposite.decoder_.pong().empty())
      unsent_ = converted_ = std::exchange(opposite.decoder_.pong(), {});
    if (!unsent_.empty()) has_moved |= write();
    if (has_input_ended_ && unsent_.empty() && state_ == State::open) end_output();
    if (unsent_.empty() && state_ == State::marking)
      state_ = is_output_broken_ ? State::closed : State::marked;
    return has_moved;
  }

  [[nodiscard]] bool wants_input() const { return unsent_.empty() && !has_input_ended_; }
  [[nodiscard]] bool wants_output() const { return !unsent_.empty(); }
  [[nodiscard]] bool is_done() const { return state_ == State::marked || state_ == State::closed; }
  [[nodiscard]] std::uint64_t total() const { return total_; }

  /// Gives away the socket that this direction reads, if the channel has ended on it with both marks.
  void release_source(const SpliceDirection& opposite) {
    if (!from_.reuse || !after_mark_ || opposite.state_ != State::marked) return;
    from_.socket.end_bulk();
    from_.reuse(std::move(from_.socket), *std::move(after_mark_));
  }

 private:
  /// Of the output.
  enum class State : std::uint8_t { open, marking, marked, closed };

  bool read() {
    std::size_t filled = 0;
    do {  // TLS returns one record at a time
      const std::ptrdiff_t got = from_.socket.read({buffer_.get() + filled, splice_buffer_size - filled});
      if (got < 0 && would_block()) break;
      has_input_ended_ = got <= 0;
      if (got > 0) filled += static_cast<std::size_t>(got);
    } while (!has_input_ended_ && filled < splice_buffer_size && from_.socket.has_buffered_input());
    if (filled > 0 && from_.on_input) from_.on_input();
    take({buffer_.get(), filled});
    return filled > 0;
  }

  void take(std::string_view bytes) {
    if (from_.is_websocket) {
      converted_.clear();
      if (!decoder_.feed(bytes, converted_)) has_input_ended_ = true;
      bytes = converted_;
    }
    if (from_.reuse || to_.reuse) bytes = cut_at_mark(bytes);
    total_ += bytes.size();
    if (is_output_broken_) {
      discarded_ += bytes.size();
      if (discarded_ > max_discarded) has_input_ended_ = true;
      return;
    }
    if (to_.is_websocket && !bytes.empty())
      bytes = converted_ = websocket_frame(WebSocketOpcode::binary, bytes);
    unsent_ = bytes;
  }

  /// Also if the sender's connection is not kept: the receiver would take what follows for this node's own HTTP request.
  std::string_view cut_at_mark(std::string_view bytes) {
    const std::size_t count = frames_.before_mark(bytes);
    if (count < bytes.size()) {
      after_mark_ = bytes.substr(count + 1);
      has_input_ended_ = true;
    }
    return bytes.substr(0, count);
  }

  bool write() {
    const std::size_t before = unsent_.size();
    while (!unsent_.empty()) {
      const std::ptrdiff_t written = to_.socket.write(unsent_);
      if (written < 0 && would_block()) break;
      is_output_broken_ = written < 0;
      unsent_.remove_prefix(is_output_broken_ ? unsent_.size() : static_cast<std::size_t>(written));
    }
    return unsent_.size() < before;
  }

  void end_output() {
    if (to_.reuse && frames_.is_between_frames() && !is_output_broken_) {
      state_ = State::marking;
      unsent_ = {&channel_close_mark, 1};
      return;
    }
    state_ = State::closed;
    if (to_.is_websocket) (void)to_.socket.write(websocket_frame(WebSocketOpcode::close, {}));
    to_.socket.shut_down_output();
  }

  SpliceEnd &from_, &to_;
  const std::unique_ptr<char[]> buffer_ = std::make_unique_for_overwrite<char[]>(splice_buffer_size);
  WebSocketDecoder decoder_;
  std::string converted_;
  std::string_view unsent_;
  CloseMarkFinder frames_;
  std::optional<std::string> after_mark_;  // set when the mark has been read
  std::uint64_t total_ = 0, discarded_ = 0;
  bool has_input_ended_ = false, is_output_broken_ = false;
  State state_ = State::open;
};

/// A socket for which nothing is wanted is left out, because poll would report its hang-up again and again.
pollfd watch_socket(const SpliceEnd& end, const SpliceDirection& from_it, const SpliceDirection& to_it) {
  const auto events =
      static_cast<short>((from_it.wants_input() ? POLLIN : 0) | (to_it.wants_output() ? POLLOUT : 0));
  return {events == 0 ? -1 : end.socket.fd(), events, 0};
}

void abandon_if_lost(const SpliceEnd& end) {
  if (const auto state = read_tcp_state(end.socket.fd()); state && state->is_lost())
    abandon_connection(end.socket.fd());
}

}  // namespace

SpliceTotals splice_sockets(SpliceEnd first, SpliceEnd second, int stop) {
  first.socket.expect_bulk();
  second.socket.expect_bulk();
  SpliceDirection forth(first, second), back(second, first);
  while (true) {
    const bool has_moved_forth = forth.step(back), has_moved_back = back.step(forth);
    if (forth.is_done() && back.is_done()) {
      forth.release_source(back);
      back.release_source(forth);
      break;
    }
    std::array<pollfd, 3> watched{
        {watch_socket(first, forth, back), watch_socket(second, back, forth), {stop, POLLIN, 0}}};
    const bool has_moved = has_moved_forth || has_moved_back;
    const bool is_closing = forth.is_done() || back.is_done();
    if (!has_moved) {
      abandon_if_lost(first);
      abandon_if_lost(second);
    }
    const int idle_limit = is_closing ? linger_ms : loss_check_ms;
    const int ready = ::poll(watched.data(), watched.size(), has_moved ? 0 : idle_limit);
    if (watched[2].revents != 0 || (ready == 0 && !has_moved && is_closing)) break;
  }
  return {forth.total(), back.total()};
}

}  // namespace p2p

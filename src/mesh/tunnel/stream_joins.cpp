#include "tunnel/stream_joins.hpp"

#include <array>
#include <cerrno>

#include "net/sockets/loop_socket.hpp"
#include "net/sockets/memory_socket.hpp"

namespace p2p {
namespace {

/// A socket that was closed may still be sent the end of a TLS session. More than this means that a transfer was abandoned.
constexpr std::size_t max_discarded = 1024;
/// For the last bytes of a stream that has closed, when the socket does not take them.
constexpr std::chrono::seconds last_bytes_time{60};

class SocketJoin : public std::enable_shared_from_this<SocketJoin> {
 public:
  SocketJoin(Loop& loop, StreamPtr stream, StreamSocket socket, std::shared_ptr<const void> token)
      : loop_(loop), stream_(std::move(stream)), socket_(loop, std::move(socket)), token_(std::move(token)) {}

  void start() {
    const auto self = shared_from_this();
    stream_->listen({.received = [self](std::string_view bytes) { self->on_received(bytes); },
                     .ended =
                         [self] {
                           self->has_stream_ended_ = true;
                           self->write();
                         },
                     .sent = [self](std::size_t) { self->wait_for_input(); },
                     .closed = [self](bool is_complete) { self->on_closed(is_complete); }});
    wait_for_input();
  }

 private:
  void wait_for_input() {
    if (has_input_ended_ || stream_->room() == 0 || std::exchange(is_reading_, true)) return;
    socket_.when_readable([self = shared_from_this()] { self->read(); });
  }

  void read() {
    is_reading_ = false;
    std::array<char, StreamBudget::wide_window> bytes;  // NOLINT(*-member-init): the kernel fills it
    const std::size_t room = stream_->room();
    if (room == 0) return;
    const std::ptrdiff_t count = socket_.socket().read(std::span(bytes).first(room));
    has_input_ended_ = count == 0 || (count < 0 && errno != EAGAIN && errno != EINTR);
    if (has_input_ended_) return stream_->finish();
    if (count > 0) stream_->send({bytes.data(), static_cast<std::size_t>(count)});
    wait_for_input();
  }

  /// The pieces that one read of the tunnel has brought are written together.
  void on_received(std::string_view bytes) {
    backlog_ += bytes;
    if (std::exchange(is_write_due_, true)) return;
    loop_.post([self = shared_from_this()] { self->resume_writing(); });
  }

  void resume_writing() {
    is_write_due_ = false;
    write();
  }

  void write() {
    if (is_write_due_ || !socket_.is_open()) return;
    if (!backlog_.empty()) {
      const std::string_view unwritten = std::string_view(backlog_).substr(written_);
      const std::ptrdiff_t count = socket_.socket().write(unwritten);
      const bool is_broken = count < 0 && errno != EAGAIN && errno != EINTR;
      if (is_broken && (discarded_ += unwritten.size()) > max_discarded) return abandon();
      const std::size_t taken =
          is_broken ? unwritten.size() : static_cast<std::size_t>(std::max<std::ptrdiff_t>(count, 0));
      if ((written_ += taken) > backlog_.size() / 2) backlog_.erase(0, std::exchange(written_, 0));
      stream_->consume(taken);
    }
    if (!backlog_.empty()) {
      is_write_due_ = true;
      return socket_.when_writable([self = shared_from_this()] { self->resume_writing(); });
    }
    if (!has_stream_ended_ || std::exchange(has_output_ended_, true)) return;
    socket_.socket().shut_down_output();
    if (token_ == nullptr) return;
    // A stranger that never closes its side must not keep its place.
    loop_.post_at(loop_.clock().now() + last_bytes_time, [weak = weak_from_this()] {
      if (const auto self = weak.lock()) self->stream_->reset();
    });
  }

  /// What the socket has sent before it closed, such as a refusal, is still delivered.
  void abandon() {
    backlog_.clear();
    written_ = 0;
    if (has_input_ended_ && stream_->queued() == 0) return stream_->reset();
    if (std::exchange(is_abandoned_, true)) return;
    loop_.post_at(loop_.clock().now() + std::chrono::seconds(1), [stream = stream_] { stream->reset(); });
  }

  void on_closed(bool is_complete) {
    if (!is_complete) {
      resume_writing();
      return socket_.close();
    }
    if (backlog_.empty()) return;
    loop_.post_at(loop_.clock().now() + last_bytes_time, [weak = weak_from_this()] {
      if (const auto self = weak.lock()) self->socket_.close();
    });
  }

  Loop& loop_;
  const StreamPtr stream_;
  LoopSocket socket_;
  const std::shared_ptr<const void> token_;
  std::string backlog_;  // what is unwritten is at most the stream's window
  std::size_t written_ = 0, discarded_ = 0;
  bool is_reading_ = false, has_input_ended_ = false, has_output_ended_ = false;
  bool is_write_due_ = false, has_stream_ended_ = false, is_abandoned_ = false;
};

/// What one of two joined streams does to the other.
Multiplexer::Stream::Events passing_to(const StreamPtr& other, const std::function<void(std::size_t)>& count,
                                       const std::shared_ptr<const void>& token) {
  return {.received =
              [other, count](std::string_view bytes) {
                count(bytes.size());
                other->send(bytes);
              },
          .ended = [other] { other->finish(); },
          .sent = [other](std::size_t size) { other->consume(size); },
          .closed =
              [other, token](bool is_complete) {
                if (!is_complete) other->reset();
              }};
}

}  // namespace

void join_socket(Loop& loop, const StreamPtr& stream, StreamSocket socket,
                 std::shared_ptr<const void> token) {
  std::make_shared<SocketJoin>(loop, stream, std::move(socket), std::move(token))->start();
}

Result<UniqueFd> socket_for(Loop& loop, const StreamPtr& stream) {
  Result<std::pair<UniqueFd, UniqueFd>> ends = nonblocking_socket_pair();
  if (!ends) {
    stream->reset();
    return fail(std::move(ends.error()));
  }
  join_socket(loop, stream, std::move(ends->first));
  return std::move(ends->second);
}

StreamSocket memory_socket_for(Loop& loop, const StreamPtr& stream) {
  std::pair<StreamSocket, StreamSocket> ends = memory_socket_pair();
  join_socket(loop, stream, std::move(ends.first));
  return std::move(ends.second);
}

void join_streams(const StreamPtr& first, const StreamPtr& second,
                  const std::function<void(std::size_t)>& count, const std::shared_ptr<const void>& token) {
  first->listen(passing_to(second, count, token));
  second->listen(passing_to(first, count, token));
}

}  // namespace p2p

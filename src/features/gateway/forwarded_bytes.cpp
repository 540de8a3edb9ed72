#include "gateway/forwarded_bytes.hpp"

#include <array>
#include <cerrno>

#include <poll.h>
#include <unistd.h>

#include "base/files/file_io.hpp"
#include "base/interrupted.hpp"

namespace p2p {
namespace {

class Forwarder {
 public:
  Forwarder(Channel& channel, const ForwardedStreams& streams) : channel_(channel), streams_(streams) {}

  Result<void> run() {
    while (true) {
      if (auto received = receive(); !received) return received;
      if (auto sent = send(); !sent) return sent;
      const bool is_input_done = (has_input_ended_ && channel_.queued() == 0) || !streams_.waits_for_input;
      if (has_output_ended_ && is_input_done) return {};
      if (auto waited = wait(); !waited) return waited;
    }
  }

 private:
  /// After `end` the channel is still read, because an error or a lost connection may follow.
  Result<void> receive() {
    if (unwritten_.empty() && !(has_output_ended_ && has_input_ended_)) {
      const auto frame = channel_.try_receive();
      if (!frame) return fail(frame.error());
      may_have_frames_ = frame->has_value();
      if (const std::optional<ChannelFrame>& whole = *frame)
        if (auto taken = take(*whole); !taken) return taken;
    }
    if (unwritten_.empty()) return {};
    const ssize_t written = ::write(streams_.out, unwritten_.data(), unwritten_.size());
    if (written >= 0) unwritten_.remove_prefix(static_cast<std::size_t>(written));
    if (written < 0 && errno != EAGAIN && errno != EINTR)
      return system_failure("forwarded connection", "writing");
    return {};
  }

  Result<void> take(const ChannelFrame& frame) {
    if (frame.type == Channel::Type::error) return fail(frame.message().error());
    if (frame.type == Channel::Type::data) unwritten_ = frame.body;
    if (frame.type == Channel::Type::end && !std::exchange(has_output_ended_, true)) streams_.end_output();
    return {};
  }

  Result<void> send() {
    if (wants_input()) {
      const ssize_t got = ::read(streams_.in, buffer_.data(), buffer_.size());
      if (got < 0 && errno != EAGAIN && errno != EINTR)
        return system_failure("forwarded connection", "reading");
      has_input_ended_ = got == 0;
      if (got >= 0)
        channel_.queue(got == 0 ? Channel::Type::end : Channel::Type::data,
                       {buffer_.data(), static_cast<std::size_t>(got)});
    }
    return channel_.flush_some();
  }

  [[nodiscard]] bool wants_input() const { return !has_input_ended_ && channel_.queued() == 0; }

  Result<void> wait() {
    const bool wants_frames = unwritten_.empty() && !(has_output_ended_ && has_input_ended_);
    const auto events =
        static_cast<short>((wants_frames ? POLLIN : 0) | (channel_.queued() > 0 ? POLLOUT : 0));
    std::array<pollfd, 4> watched{{{streams_.interrupt, POLLIN, 0},
                                   {events == 0 ? -1 : channel_.fd(), events, 0},
                                   {wants_input() ? streams_.in : -1, POLLIN, 0},
                                   {unwritten_.empty() ? -1 : streams_.out, POLLOUT, 0}}};
    (void)::poll(watched.data(), watched.size(), wants_frames && may_have_frames_ ? 0 : -1);
    if (watched[0].revents != 0) return fail(interrupted_error());
    return {};
  }

  Channel& channel_;
  const ForwardedStreams& streams_;
  std::string buffer_ = std::string(std::size_t{128} << 10, '\0');
  std::string_view unwritten_;  // of the last frame
  bool has_input_ended_ = false, has_output_ended_ = false, may_have_frames_ = false;
};

}  // namespace

Result<void> forward_bytes(Channel& channel, const ForwardedStreams& streams) {
  return Forwarder(channel, streams).run();
}

Result<void> forward_socket(Channel& channel, StreamSocket socket, int interrupt) {
  Result<void> done = forward_bytes(channel, {.in = socket.fd(),
                                              .out = socket.fd(),
                                              .end_output = [&] { socket.shut_down_output(); },
                                              .interrupt = interrupt});
  if (!done) socket.break_at_close();
  return done;
}

}  // namespace p2p

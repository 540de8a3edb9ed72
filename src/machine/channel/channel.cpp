#include "channel/channel.hpp"

#include <array>
#include <cerrno>
#include <cstring>

#include <fmt/format.h>
#include <poll.h>

#include "base/interrupted.hpp"
#include "base/json/json.hpp"

namespace p2p {
namespace {

constexpr std::size_t channel_read_size = std::size_t{128} << 10;

std::unexpected<Error> closed_by_other_end() {
  return fail(Errc::node_unreachable, "the connection was closed by the other end");
}

}  // namespace

Channel::Channel(StreamSocket socket, std::string read, bool is_kept)
    : socket_(std::move(socket)), input_(std::move(read)), input_end_(input_.size()), is_kept_(is_kept) {
  socket_.expect_bulk();
}

void Channel::queue(Type type, std::string_view body) {
  if (sent_ >= queued()) output_.erase(0, std::exchange(sent_, 0));
  append_channel_frame(output_, type, body);
}

void Channel::queue(const Value& message) { queue(Type::message, json::dump(message)); }

void Channel::queue_bulk(std::string_view data) {
  constexpr std::size_t first_part = (16 << 10) - ChannelFrame::head_size;  // fills one TLS record
  if (queued() > 0 || data.size() < 4 * first_part || data.size() > ChannelFrame::max_body)
    return queue(Type::data, data);
  output_.clear();
  sent_ = 0;
  append_channel_head(output_, Type::data, data.size());
  output_ += data.substr(0, first_part);
  data.remove_prefix(first_part);
  if (flush_some() && queued() == 0)
    while (!data.empty()) {
      const std::ptrdiff_t written = socket_.write(data);
      if (written < 0) break;
      data.remove_prefix(static_cast<std::size_t>(written));
    }
  output_ += data;
}

Result<void> Channel::send(Type type, std::string_view body) {
  queue(type, body);
  return flush();
}

Result<void> Channel::send(const Value& message) { return send(Type::message, json::dump(message)); }

Result<void> Channel::send_error(const Error& error) { return send(Type::error, channel_error_body(error)); }

Result<void> Channel::flush_some() {
  while (queued() > 0) {
    const std::ptrdiff_t written = socket_.write(std::string_view(output_).substr(sent_));
    if (written < 0 && (errno == EAGAIN || errno == EINTR)) break;
    if (written < 0) return fail(Errc::node_unreachable, "the connection was lost: " + socket_.error_text());
    sent_ += static_cast<std::size_t>(written);
  }
  return {};
}

Result<void> Channel::flush() {
  while (true) {
    if (auto flushed = flush_some(); !flushed || queued() == 0) return flushed;
    if (auto ready = wait_for(POLLOUT); !ready) return ready;
  }
}

Result<bool> Channel::read_some() {
  if (input_begin_ > 0) {
    std::memmove(input_.data(), input_.data() + input_begin_, input_end_ - input_begin_);
    input_end_ -= std::exchange(input_begin_, 0);
  }
  if (input_.size() < input_end_ + channel_read_size) input_.resize(input_end_ + channel_read_size);
  const std::ptrdiff_t got = socket_.read(std::span(input_).subspan(input_end_));
  if (got < 0 && (errno == EAGAIN || errno == EINTR)) return false;
  if (got < 0) return fail(Errc::node_unreachable, "the connection was lost: " + socket_.error_text());
  if (got == 0) return closed_by_other_end();
  input_end_ += static_cast<std::size_t>(got);
  return true;
}

Result<std::optional<ChannelFrame>> Channel::try_receive() {
  while (true) {
    if (is_kept_ && unread().starts_with(channel_close_mark)) return closed_by_other_end();
    auto frame = parse_channel_frame(unread());
    if (!frame) return frame;
    if (const std::optional<ChannelFrame>& whole = *frame) {
      input_begin_ += whole->size();
      return frame;
    }
    const Result<bool> has_read = read_some();
    if (!has_read) return fail(has_read.error());
    if (!*has_read) return std::nullopt;
  }
}

Result<ChannelFrame> Channel::receive() {
  while (true) {
    const auto frame = try_receive();
    if (!frame) return fail(frame.error());
    if (const std::optional<ChannelFrame>& whole = *frame) return *whole;
    if (auto ready = wait_for(POLLIN); !ready) return fail(ready.error());
  }
}

Result<Value> Channel::receive_message() {
  const Result<ChannelFrame> frame = receive();
  return frame ? frame->message() : fail(frame.error());
}

StreamSocket Channel::release(std::chrono::milliseconds timeout) && {
  if (!is_kept_) return {};
  timeout_ = timeout;
  output_ += channel_close_mark;
  if (!flush() || receive() || unread() != std::string_view(&channel_close_mark, 1)) return {};
  return std::move(socket_);
}

Result<void> Channel::wait_for(short events) const {
  std::array<pollfd, 2> watched{{{socket_.fd(), events, 0}, {interrupt_, POLLIN, 0}}};
  const int limit = timeout_.count() > 0 ? static_cast<int>(timeout_.count()) : -1;
  if (::poll(watched.data(), watched.size(), limit) == 0)
    return fail(
        Errc::timeout,
        fmt::format("the connection timed out: the other end did not respond within {} s", limit / 1000));
  if (watched[1].revents != 0) return fail(interrupted_error());
  return {};
}

}  // namespace p2p

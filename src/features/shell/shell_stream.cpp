#include "shell/shell_stream.hpp"

#include <algorithm>

#include "base/json/json.hpp"

namespace p2p {

std::optional<std::uint64_t> read_count(const Value& number) {
  if (number.kind() != Value::Kind::integer || number.as_int() < 0) return std::nullopt;
  return static_cast<std::uint64_t>(number.as_int());
}

void ShellStream::consume(std::size_t bytes) {
  input_.erase(0, bytes);
  received_ += bytes;
}

std::uint64_t ShellStream::rewind_input() {
  input_.clear();
  has_end_arrived_ = false;
  return reported_ = received_;
}

Result<void> ShellStream::rewind_output(const Value& received_by_peer) {
  if (auto confirmed = confirm(received_by_peer); !confirmed) return confirmed;
  sent_ = 0;
  is_end_sent_ = false;
  return {};
}

Result<void> ShellStream::confirm(const Value& position) {
  const std::optional<std::uint64_t> received = read_count(position);
  if (!received || *received < confirmed_ || *received - confirmed_ > sent_)
    return fail(Errc::parse_error,
                "shell: disconnected by a protocol error between the client and the node (data was confirmed "
                "that was never sent); to resume, use --attach within 10 minutes");
  const std::size_t bytes = *received - std::exchange(confirmed_, *received);
  unconfirmed_.erase(0, bytes);
  sent_ -= bytes;
  return {};
}

Result<Value> ShellStream::take(const ChannelFrame& frame) {
  if (frame.type == ChannelFrame::Type::end) {
    has_end_arrived_ = true;
    return Value();
  }
  if (frame.type == ChannelFrame::Type::data) {
    if (input_.size() + frame.body.size() > window)
      return fail(Errc::parse_error,
                  "shell: disconnected by a protocol error between the client and the node (more than 256 "
                  "KiB of unconfirmed data); to resume, use --attach within 10 minutes");
    input_ += frame.body;
    return Value();
  }
  Result<Value> message = frame.message();
  if (message && message->find("received") != nullptr)
    if (auto confirmed = confirm((*message)["received"]); !confirmed) return fail(confirmed.error());
  return message;
}

void ShellStream::send_due(Instant now, const Send& send) {
  if (const std::size_t allowed = std::min(unconfirmed_.size(), window); allowed > sent_) {
    send(ChannelFrame::Type::data, std::string_view(unconfirmed_).substr(sent_, allowed - sent_));
    sent_ = allowed;
  }
  if (is_finished_ && sent_ == unconfirmed_.size() && !std::exchange(is_end_sent_, true))
    send(ChannelFrame::Type::end, {});
  if (received_ - reported_ >= window / 4 || now >= reported_at_ + heartbeat) {
    send(ChannelFrame::Type::message, json::dump(Value{{"received", received_}}));
    reported_ = received_;
    reported_at_ = now;
  }
}

}  // namespace p2p

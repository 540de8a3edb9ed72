#include "channel/channel_frame.hpp"

#include <algorithm>

#include "base/json/json.hpp"
#include "model/error_table.hpp"

namespace p2p {
namespace {

Error error_in_frame(const Value& document) {
  const Value &name = document["code"], &text = document["message"], &detail = document["detail"];
  const std::optional<Errc> code = name.is_string() ? errc_of_name(name.as_string()) : std::nullopt;
  return {code.value_or(Errc::method_failed),
          text.is_string() ? text.as_string()
                           : "the shell, copy or forwarded connection failed on the other machine, which "
                             "gave no reason; check the log of that machine's node",
          detail.is_object() ? detail : Value()};
}

}  // namespace

Result<Value> ChannelFrame::message() const {
  if (type != Type::message && type != Type::error)
    return fail(Errc::parse_error,
                "the shell, copy or forwarded connection was interrupted by a protocol error (expected a "
                "message, but received data); try again");
  Result<Value> document = json::parse(body);
  if (!document || !document->is_object())
    return fail(Errc::parse_error,
                "the shell, copy or forwarded connection was interrupted by a protocol error (received a "
                "message that is not a JSON object); try again");
  if (type == Type::error) return fail(error_in_frame(*document));
  return document;
}

std::size_t CloseMarkFinder::before_mark(std::string_view bytes) noexcept {
  std::size_t at = 0;
  while (at < bytes.size() && !(is_between_frames() && bytes[at] == channel_close_mark)) {
    if (head_bytes_ == ChannelFrame::head_size) {
      const std::size_t skipped = std::min(body_left_, bytes.size() - at);
      body_left_ -= skipped;
      at += skipped;
    } else {
      if (head_bytes_++ > 0) body_left_ = (body_left_ << 8U) | static_cast<unsigned char>(bytes[at]);
      ++at;
    }
    if (head_bytes_ == ChannelFrame::head_size && body_left_ == 0) head_bytes_ = 0;
  }
  return at;
}

void append_channel_head(std::string& out, ChannelFrame::Type type, std::size_t body_size) {
  out += static_cast<char>(type);
  for (int shift = 24; shift >= 0; shift -= 8) out += static_cast<char>(body_size >> shift);
}

void append_channel_frame(std::string& out, ChannelFrame::Type type, std::string_view body) {
  do {
    const std::string_view part =
        type == ChannelFrame::Type::data ? body.substr(0, ChannelFrame::max_body) : body;
    append_channel_head(out, type, part.size());
    out += part;
    body.remove_prefix(part.size());
  } while (!body.empty());
}

std::string channel_error_body(const Error& error) {
  return json::dump(Value{
      {"code", error_entry(error.code()).name}, {"message", error.message()}, {"detail", error.detail()}});
}

Result<std::optional<ChannelFrame>> parse_channel_frame(std::string_view bytes) {
  if (bytes.size() < ChannelFrame::head_size) return std::nullopt;
  if (!std::string_view("DEMX").contains(bytes[0]))
    return fail(Errc::parse_error,
                "the shell, copy or forwarded connection was interrupted by a protocol error (received a "
                "frame of an unknown type); try again");
  std::size_t length = 0;
  for (const char byte : bytes.substr(1, 4)) length = length << 8 | static_cast<unsigned char>(byte);
  if (length > ChannelFrame::max_body)
    return fail(Errc::parse_error,
                "the shell, copy or forwarded connection was interrupted by a protocol error (received a "
                "frame of more than 1 MiB); try again");
  if (bytes.size() - ChannelFrame::head_size < length) return std::nullopt;
  return ChannelFrame{static_cast<ChannelFrame::Type>(bytes[0]),
                      bytes.substr(ChannelFrame::head_size, length)};
}

}  // namespace p2p

#include "peer/frame.hpp"

#include <algorithm>
#include <array>
#include <limits>

#include <p2p/detail/attachment.hpp>

#include "base/memory/memory_budget.hpp"
#include "model/trace_context.hpp"

namespace p2p {
namespace {

constexpr std::size_t frame_head_size = 9;  // bytes: length, type, call
constexpr std::size_t call_head_size = 34;  // bytes up to and including the length of the extensions

template <class Number>
Number get(std::string_view bytes, std::size_t at) {
  Number number = 0;
  for (std::size_t i = 0; i < sizeof number; ++i)
    number = static_cast<Number>(number << 8 | static_cast<unsigned char>(bytes[at + i]));
  return number;
}

template <class Number>
void put(std::string& out, Number number) {
  std::array<char, sizeof(Number)> bytes{};
  for (std::size_t i = bytes.size(); i-- > 0; number = static_cast<Number>(number >> 4 >> 4))
    bytes[i] = static_cast<char>(number & 0xff);
  out.append(bytes.data(), bytes.size());
}

std::unexpected<Error> malformed(const char* what) { return fail(Errc::parse_error, what); }

constexpr std::uint8_t trace_extension = 1;
constexpr std::size_t extension_head_size = 3;

void read_extensions(std::string_view bytes, CallOptions& options) {
  while (bytes.size() >= extension_head_size) {
    const std::size_t size = get<std::uint16_t>(bytes, 1);
    if (bytes.size() - extension_head_size < size) return;
    const std::string_view body = bytes.substr(extension_head_size, size);
    if (get<std::uint8_t>(bytes, 0) == trace_extension && !body.empty()) {
      options.trace_flags = get<std::uint8_t>(body, 0) & known_trace_flags;
      if (is_tracestate(body.substr(1)))
        options.trace_state = std::make_shared<const std::string>(body.substr(1));
    }
    bytes.remove_prefix(extension_head_size + size);
  }
}

void write_extensions(const CallOptions& options, std::string& out) {
  if (options.trace_flags == 1 && options.trace_state == nullptr) return put<std::uint16_t>(out, 0);
  const std::string_view state = options.trace_state == nullptr ? std::string_view() : *options.trace_state;
  put(out, static_cast<std::uint16_t>(extension_head_size + 1 + state.size()));
  put(out, trace_extension);
  put(out, static_cast<std::uint16_t>(1 + state.size()));
  put(out, options.trace_flags);
  out.append(state);
}

}  // namespace

Result<std::optional<Frame>> read_frame(std::string_view unread) {
  if (unread.size() < 4) return std::nullopt;
  const std::size_t length = get<std::uint32_t>(unread, 0);
  if (length < frame_head_size - 4 || length > max_frame_size)
    return malformed(
        "malformed message from another node: invalid length; check that both nodes run the same release");
  if (unread.size() < 4 + length) return std::nullopt;
  return Frame{static_cast<FrameType>(unread[4]), get<std::uint32_t>(unread, 5),
               unread.substr(frame_head_size, length + 4 - frame_head_size), length + 4};
}

std::size_t frame_size(std::string_view unread) {
  if (unread.size() < frame_head_size) return 0;
  const std::size_t size = get<std::uint32_t>(unread, 0) + sizeof(std::uint32_t);
  return size > max_frame_size ? 0 : size;
}

Frame read_frame_head(std::string_view begin) {
  return Frame{static_cast<FrameType>(begin[4]), get<std::uint32_t>(begin, 5), {}, 0};
}

FrameWriter::FrameWriter(std::string& out, FrameType type, std::uint32_t call)
    : out_(out), begin_(out.size()) {
  put<std::uint32_t>(out_, 0);
  put(out_, static_cast<std::uint8_t>(type));
  put(out_, call);
}

FrameWriter::~FrameWriter() {
  if (discarded_) return;
  const std::size_t length = out_.size() - begin_ - 4;
  for (std::size_t i = 0; i < 4; ++i) out_[begin_ + i] = static_cast<char>(length >> (24 - 8 * i) & 0xff);
}

std::size_t FrameWriter::body_size() const noexcept { return out_.size() - begin_ - frame_head_size; }

void FrameWriter::discard() {
  out_.resize(begin_);
  discarded_ = true;
}

void put_u8(std::string& out, std::uint8_t number) { put(out, number); }
void put_u32(std::string& out, std::uint32_t number) { put(out, number); }

std::optional<std::uint32_t> read_u32(std::string_view body) {
  if (body.size() < 4) return std::nullopt;
  return get<std::uint32_t>(body, 0);
}

Result<CallFrame> CallFrame::read(std::string_view body) {
  if (body.size() < call_head_size)
    return malformed(
        "malformed call from another node: too short; check that both nodes run the same release");
  CallFrame call;
  CallOptions& options = call.options;
  options.timeout_ns = std::int64_t{get<std::uint32_t>(body, 0)} * 1'000'000;
  call.caller = get<std::uint16_t>(body, 4);
  options.depth = get<std::uint8_t>(body, 6);
  const auto flags = get<std::uint8_t>(body, 7);
  options.is_retry = (flags & 1) != 0;
  options.wants_items = (flags & 2) != 0;
  options.wants_progress = (flags & 4) != 0;
  options.bypass_cache = (flags & 8) != 0;
  options.trace = {get<std::uint64_t>(body, 8), get<std::uint64_t>(body, 16)};
  options.span = get<std::uint64_t>(body, 24);
  const std::size_t path = call_head_size + get<std::uint16_t>(body, 32);
  if (body.size() <= path)
    return malformed(
        "malformed call from another node: no method name; check that both nodes run the same release");
  if (path > call_head_size) read_extensions(body.substr(call_head_size, path - call_head_size), options);
  const std::size_t path_size = get<std::uint8_t>(body, path);
  if (body.size() - path - 1 < path_size)
    return malformed(
        "malformed call from another node: the method name is incomplete; check that both nodes run the same "
        "release");
  call.path = body.substr(path + 1, path_size);
  call.params = body.substr(path + 1 + path_size);
  return call;
}

void CallFrame::write(std::string& out) const {
  constexpr std::int64_t longest_ms = std::numeric_limits<std::uint32_t>::max();  // 49 days
  put(out, static_cast<std::uint32_t>(
               std::clamp<std::int64_t>((options.timeout_ns + 999'999) / 1'000'000, 0, longest_ms)));
  put(out, caller);
  put(out, options.depth);
  put(out, static_cast<std::uint8_t>((options.is_retry ? 1 : 0) | (options.wants_items ? 2 : 0) |
                                     (options.wants_progress ? 4 : 0) | (options.bypass_cache ? 8 : 0)));
  put(out, options.trace[0]);
  put(out, options.trace[1]);
  put(out, options.span);
  write_extensions(options, out);
  put(out, static_cast<std::uint8_t>(path.size()));
  out.append(path).append(params);
}

void ResultFrame::write_head(std::string& out, std::int64_t age_ns, std::int64_t took_ns) {
  const std::int64_t time = age_ns < 0 ? took_ns / 1'000 : age_ns / 1'000'000;
  constexpr std::int64_t max = std::numeric_limits<std::uint32_t>::max();
  put_u8(out, age_ns < 0 ? 0 : 1);
  put_u32(out, static_cast<std::uint32_t>(std::clamp<std::int64_t>(time, 0, max)));
}

Result<ResultFrame> ResultFrame::read(std::string_view body) {
  if (body.size() < head_size)
    return malformed(
        "malformed result from another node: too short; check that both nodes run the same release");
  return ResultFrame{body[0] == 1, get<std::uint32_t>(body, 1), body.substr(head_size)};
}

void write_document(const Value& document, std::string& out) {
  const std::string* const bytes =
      json::kept_text(document).empty() ? detail::attachment_of(document) : nullptr;
  if (bytes == nullptr) return json::write(document, out);
  const std::string members = json::dump(detail::without_attachment(document));
  put_u8(out, 0);
  put_u32(out, static_cast<std::uint32_t>(members.size()));
  out.append(members).append(*bytes);
}

Result<Value> read_document(std::string_view body, const json::Limits& limits) {
  if (!body.starts_with('\0')) return json::parse(body, limits, json::no_levels);
  constexpr std::size_t head = 5;
  const std::optional<std::uint32_t> size = read_u32(body.substr(1));
  if (!size || *size > body.size() - head)
    return fail(Errc::parse_error,
                "malformed message from another node: it is shorter than the length that it declares; check "
                "that both nodes run the same release");
  Result<Value> document = json::parse(body.substr(head, *size), limits);
  if (!document) return document;
  if (!document->is_object())
    return fail(Errc::parse_error,
                "malformed message from another node: it has binary data after a JSON value that is not an "
                "object; check that both nodes run the same release");
  try {
    detail::attach(*document, std::string(body.substr(head + *size)));
  } catch (const std::bad_alloc&) {
    return fail(out_of_memory());
  }
  return document;
}

}  // namespace p2p

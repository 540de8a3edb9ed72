#include "peer/peer_link.hpp"

#include "base/json/json.hpp"
#include "base/memory/memory_budget.hpp"
#include "model/error_table.hpp"
#include "model/unexpected_error.hpp"

namespace p2p {
namespace {

constexpr json::Limits result_limits{.depth = 64, .values = max_frame_size, .string = max_frame_size};
constexpr json::Limits progress_limits{.depth = 2, .values = 8, .string = 4096};

/// Bytes of output that are sent while further frames of the same turn wait, so that both nodes work at once.
constexpr std::size_t early_output = 4096;

/// The error that the other node sent.
Error read_error(std::string_view json) {
  const Result<Value> document = json::parse(json, result_limits);
  if (!document || !document->is_object())
    return {
        Errc::internal,
        "the call failed on the other node, which sent an error that cannot be read; see that node's log"};
  const Value &code = (*document)["code"], &message = (*document)["message"];
  const auto known = code.is_string() ? errc_of_name(code.as_string()) : std::nullopt;
  Error error(known.value_or(Errc::internal), message.is_string() ? message.as_string() : std::string(),
              (*document)["detail"]);
  if ((*document)["marks_exceptions"] == Value(true)) return error;
  return with_inferred_mark(std::move(error));
}

Result<Value> read_result(std::string_view body, std::int64_t& age_ns) {
  const Result<ResultFrame> frame = ResultFrame::read(body);
  if (!frame) return fail(Errc::internal, frame.error().message());
  age_ns = frame->age_ns();
  Result<Value> value = read_document(frame->json, result_limits);
  if (!value && value.error().code() == Errc::overloaded) return fail(result_without_memory(value.error()));
  if (!value) return fail(Errc::internal, "invalid result from the other node: " + value.error().message());
  return value;
}

}  // namespace

PeerLink::PeerLink(Loop& loop, const Identity& identity, std::string node, PeerConnection connection,
                   RPCMethods& rpc, PeerLinkListener& listener)
    : loop_(loop),
      listener_(listener),
      node_(std::move(node)),
      instance_(std::move(connection.instance)),
      stream_(std::make_unique<ByteStream>(loop, std::move(connection.socket), connection.read,
                                           static_cast<ByteStreamListener&>(*this))),
      callers_(identity.id),
      incoming_calls_(node_, connection.max_role, rpc, loop, *this),
      last_accepted_(loop.clock().coarse_now()),
      last_received_(last_accepted_) {
  const FrameWriter hello(output(), FrameType::hello, 0);
  json::write(Value{{"version", identity.version}}, output());
}

PeerLink::~PeerLink() { *alive_ = false; }

std::string& PeerLink::output() {
  if (stream_ == nullptr) return discarded_output_;
  stream_->flush_soon();
  return stream_->output();
}

// ---------------------------------------------------------------- outgoing calls

void PeerLink::send_call(std::uint32_t id, const RemoteCall& call) {
  std::string& out = output();
  CallFrame frame;
  frame.caller = callers_.encode(call.caller, out);
  frame.options = call.options;
  frame.options.timeout_ns = call.deadline_ns - loop_.clock().coarse_now().time_since_epoch().count();
  frame.path = call.path;
  frame.params = call.params;
  const FrameWriter writer(out, FrameType::call, id);
  frame.write(out);
}

void PeerLink::cancel(std::uint32_t id, Stop why) {
  const FrameWriter frame(output(), FrameType::cancel, id);
  put_u8(output(), static_cast<std::uint8_t>(why));
}

void PeerLink::grant(std::uint32_t id, std::uint32_t items) {
  const FrameWriter frame(output(), FrameType::grant, id);
  put_u32(output(), items);
}

void PeerLink::send_go_away() { const FrameWriter frame(output(), FrameType::go_away, 0); }

// ---------------------------------------------------------------- incoming frames

std::size_t PeerLink::on_bytes(std::string_view unread) {
  last_received_ = loop_.clock().coarse_now();
  ping_sent_ = {};
  std::size_t used = 0;
  bool socket_has_room = true;
  while (stream_ != nullptr) {
    const Result<std::optional<Frame>> frame = read_frame(unread.substr(used));
    if (!frame) {
      fail_link(frame.error().message());
      break;
    }
    if (!*frame) break;
    used += (*frame)->size;
    if (auto taken = handle_frame(**frame); !taken) {
      fail_link(taken.error().message());
      break;
    }
    if (socket_has_room && queued() >= early_output) socket_has_room = stream_->send_part();
  }
  bytes_in_ += used;
  return used;
}

std::size_t PeerLink::message_size(std::string_view unread) const { return frame_size(unread); }

void PeerLink::on_skipped(std::string_view begin, Error why) {
  const Frame frame = read_frame_head(begin);
  if (frame.type == FrameType::call)
    incoming_calls_.refuse_unread(frame.id, std::move(why));
  else if (frame.type == FrameType::item)
    listener_.on_item_lost(*this, frame.id, why);
  else if (frame.type == FrameType::result || frame.type == FrameType::error)
    listener_.on_result(*this, frame.id, fail(result_without_memory(why)), -1);
}

Result<void> PeerLink::handle_frame(const Frame& frame) {
  switch (frame.type) {
    case FrameType::hello:
    case FrameType::pong: return {};
    case FrameType::ping: {
      const FrameWriter pong(output(), FrameType::pong, 0);
      return {};
    }
    case FrameType::go_away: listener_.on_go_away(*this); return {};
    case FrameType::result:
    case FrameType::error:
    case FrameType::item:
    case FrameType::progress: return handle_response(frame);
    case FrameType::caller:
    case FrameType::call:
    case FrameType::cancel:
    case FrameType::grant: return incoming_calls_.handle_frame(frame);
  }
  return {};  // types of a later protocol version are ignored
}

Result<void> PeerLink::handle_response(const Frame& frame) {
  if (frame.type == FrameType::result) {
    std::int64_t age_ns = -1;
    Result<Value> result = read_result(frame.body, age_ns);
    listener_.on_result(*this, frame.id, std::move(result), age_ns);
  } else if (frame.type == FrameType::error) {
    listener_.on_result(*this, frame.id, fail(read_error(frame.body)), -1);
  } else if (frame.type == FrameType::item) {
    Result<Value> item = read_document(frame.body, result_limits);
    if (!item && item.error().code() == Errc::overloaded) {
      listener_.on_item_lost(*this, frame.id, item.error());
      return {};
    }
    if (!item) return fail(item.error());  // skipping it would leave an unnoticed gap
    return listener_.on_item(*this, frame.id, *std::move(item));
  } else if (const Result<Value> progress = json::parse(frame.body, progress_limits)) {
    const Value &value = (*progress)["value"], &text = (*progress)["text"];
    const bool is_number = value.kind() == Value::Kind::real || value.kind() == Value::Kind::integer;
    if (is_number && text.is_string())
      listener_.on_progress(*this, frame.id, value.as_double(), text.as_string());
  }
  return {};
}

// ---------------------------------------------------------------- closing

void PeerLink::on_closed(const std::string& why) {
  stream_.reset();
  listener_.on_link_closed(*this, why);
}

/// Reports the end in the loop's next turn: the caller may be in the middle of a frame.
void PeerLink::fail_link(std::string why) {
  stream_.reset();
  loop_.post([this, alive = alive_, why = std::move(why)] {
    if (*alive) listener_.on_link_closed(*this, why);
  });
}

std::string_view PeerLink::check_liveness(bool expects_response) {
  if (stream_ == nullptr) return {};
  const Instant now = loop_.clock().coarse_now();
  if (const std::uint64_t taken = stream_->sent();
      stream_->queued() == 0 || taken != std::exchange(sent_at_last_check_, taken))
    last_accepted_ = now;
  if (now - last_accepted_ >= 2 * ping_after) return "the other node has accepted no data for 10 s";
  if (ping_sent_ != Instant{}) return now - ping_sent_ >= ping_after ? "no response for 10 s" : "";
  if (!expects_response || now - last_received_ < ping_after) return {};
  ping_sent_ = now;
  const FrameWriter ping(output(), FrameType::ping, 0);
  return {};
}

}  // namespace p2p

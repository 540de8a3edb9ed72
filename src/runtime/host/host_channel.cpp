#include "host/host_channel.hpp"

#include <algorithm>
#include <charconv>
#include <new>
#include <utility>

#include "base/json/json.hpp"
#include "base/memory/memory_budget.hpp"
#include "model/error_table.hpp"

namespace p2p {
namespace {

constexpr std::size_t head_size = 4;
constexpr json::Limits frame_limits{.depth = 64, .values = 1'000'000, .string = HostChannel::max_frame_size};

std::size_t frame_size(std::string_view head) {
  std::size_t size = 0;
  for (std::size_t i = 0; i < head_size; ++i) size = size << 8U | static_cast<unsigned char>(head[i]);
  return size;
}

/// The members of a JSON-RPC message.
struct Message final : json::Members {
  Value id, method, params, result, error;
  bool has_result = false, has_error = false;

  void member(std::string_view key, Value value) override {
    if (key == "id") id = std::move(value);
    if (key == "method") method = std::move(value);
    if (key == "params") params = std::move(value);
    if (key == "result") {
      result = std::move(value);
      has_result = true;
    }
    if (key == "error") {
      has_error = !value.is_null();
      error = std::move(value);
    }
  }
  /// Results, arguments and items of streams are only passed on. The last two are in a member of `params`.
  [[nodiscard]] std::size_t levels_of(std::string_view key) const override {
    return key == "result" ? json::no_levels : key == "params" ? 2 : json::all_levels;
  }
};

/// Several errors share a number; without a name, the first one in the table is used.
Errc errc_of_number(const Value& number) {
  const auto table = error_table();
  const auto found = std::ranges::find_if(
      table, [&](const ErrorEntry& entry) { return entry.rpc_code != 0 && number == Value(entry.rpc_code); });
  return found == table.end() ? Errc::method_failed : found->code;
}

/// {"code": -32602, "message": "...", "data": {"code": "invalid_params", ...}}: `data` has the error's detail
/// and the name of its code.
Value host_error_document(const Error& error) {
  Value data = error.detail().is_object() ? error.detail() : Value::object();
  data.set("code", errc_name(error.code()));
  return Value{
      {"code", error_entry(error.code()).rpc_code}, {"message", error.message()}, {"data", std::move(data)}};
}

/// All members except the number are optional. Unknown or invalid errors become method_failed.
Error parse_host_error(const Value& error) {
  const Value &message = error["message"], &name = error["data"]["code"];
  const auto code = name.is_string() ? errc_of_name(name.as_string()) : std::nullopt;
  Value detail = error["data"].is_object() ? error["data"] : Value();
  if (!detail.is_null())
    std::erase_if(detail.make_object(), [](const Member& member) { return member.first == "code"; });
  if (detail.size() == 0) detail = Value();
  return {code.value_or(errc_of_number(error["code"])),
          message.is_string() ? message.as_string() : "the service gave no reason", std::move(detail)};
}

/// What comes before the parameters, the result or the error of a message. There are its id and method, unless its
/// sender writes them last.
std::string_view begin_of_message(std::string_view frame) {
  frame = frame.substr(0, 256);
  std::size_t end = frame.size();
  for (const std::string_view content : {"\"params\"", "\"result\"", "\"error\""})
    end = std::min(end, frame.find(content));
  return frame.substr(0, end);
}

/// The number after the first `"id":`; 0 without one.
std::int64_t id_in(std::string_view text) {
  const std::size_t at = text.find("\"id\"");
  if (at == text.npos) return 0;
  text.remove_prefix(std::min(text.find_first_of("-0123456789", at), text.size()));
  std::int64_t id = 0;
  std::from_chars(text.data(), text.data() + text.size(), id);
  return id;
}

Error over_limit(const Error& why) {
  const std::string_view limit = std::string_view(why.message()).substr(why.message().rfind(": ") + 2);
  return {Errc::too_large, "a message to or from the process of a service has " + std::string(limit) +
                               "; send less at once, for example as a stream"};
}

}  // namespace

/// Appends one frame to a buffer; its length is written when it is complete. Without `close` nothing is appended.
class HostChannel::Frame {
 public:
  explicit Frame(std::string& out) : out_(out), begin_(out.size()) {
    out_.append(head_size, '\0').append(R"({"jsonrpc":"2.0")");
  }
  Frame(const Frame&) = delete;
  Frame& operator=(const Frame&) = delete;
  ~Frame() {
    if (!closed_) out_.resize(begin_);
  }
  Frame& id(std::int64_t id) {
    out_.append(R"(,"id":)").append(std::to_string(id));
    return *this;
  }
  Frame& method(std::string_view method) {
    out_.append(R"(,"method":")").append(method).append(1, '"');
    return *this;
  }
  Frame& member(std::string_view name, const Value& value) {
    out_.append(",\"").append(name).append("\":");
    json::write(value, out_);
    return *this;
  }
  Frame& text(std::string_view json) {
    out_.append(json);
    return *this;
  }
  /// Completes the frame. When it is too large, removes it and returns false.
  [[nodiscard]] bool close() {
    out_ += '}';
    const std::size_t size = out_.size() - begin_ - head_size;
    if (size > max_frame_size) return false;
    closed_ = true;
    for (std::size_t i = 0; i < head_size; ++i)
      out_[begin_ + i] = static_cast<char>(size >> (8U * (head_size - 1 - i)) & 0xffU);
    return true;
  }

 private:
  std::string& out_;
  const std::size_t begin_;
  bool closed_ = false;
};

HostChannel::HostChannel(Loop& loop, UniqueFd socket, HostListener& listener)
    : loop_(loop),
      listener_(listener),
      stream_(std::make_unique<ByteStream>(loop, std::move(socket), std::string_view(),
                                           static_cast<ByteStreamListener&>(*this))) {}

HostChannel::~HostChannel() { *alive_ = false; }

Result<std::int64_t> HostChannel::send_request(std::string_view method, const Value& params) {
  if (stream_ == nullptr)
    return fail(Errc::unavailable,
                "the node's connection to the service's process is closed, so the request was not sent; try "
                "again when the service is running, or see the node's log");
  stream_->flush_soon();
  if (!Frame(stream_->output()).id(++last_id_).method(method).member("params", params).close())
    return fail(
        Errc::too_large,
        "the parameters are over 16 MiB, the limit for a call to a service's process; send less at once");
  return last_id_;
}

void HostChannel::send_response(std::int64_t id, const Result<Value>& result) noexcept {
  if (stream_ == nullptr) return;
  stream_->flush_soon();
  try {
    Frame frame(stream_->output());
    frame.id(id);
    result ? frame.member("result", *result) : frame.member("error", host_error_document(result.error()));
    if (frame.close()) return;
  } catch (const std::bad_alloc&) {
    return send_response(id, fail(out_of_memory()));
  }
  send_response(id, fail(Errc::too_large,
                         "the response is over 16 MiB, the limit for a service's process; return less at "
                         "once, for example as a stream"));
}

void HostChannel::send_notification(std::string_view method, const Value& params) {
  if (stream_ == nullptr) return;
  stream_->flush_soon();
  (void)Frame(stream_->output()).method(method).member("params", params).close();
}

bool HostChannel::send_items(std::int64_t id, const Array& items) {
  constexpr std::size_t enough = 256 * 1024;  // for one message
  if (stream_ == nullptr) return true;
  stream_->flush_soon();
  const std::string head = R"(,"method":"$/item","params":{"id":)" + std::to_string(id) + R"(,"items":[)";
  std::string batch, item_text;
  const auto send = [&] {
    return batch.empty() || Frame(stream_->output()).text(head).text(batch).text("]}").close();
  };
  for (const Value& item : items) {
    item_text.clear();
    json::write(item, item_text);
    if (!batch.empty() && batch.size() + item_text.size() > enough) {
      if (!send()) return false;
      batch.clear();
    }
    batch.append(batch.empty() ? "" : ",").append(item_text);
  }
  return send();
}

std::size_t HostChannel::on_bytes(std::string_view unread) {
  std::size_t used = 0;
  const std::shared_ptr<bool> alive = alive_;
  while (stream_ != nullptr && unread.size() - used >= head_size) {
    const std::size_t size = frame_size(unread.substr(used));
    if (size > max_frame_size) {
      close("it has sent a frame of " + std::to_string(size) + " bytes");
      break;
    }
    if (unread.size() - used - head_size < size) break;
    std::string error = handle_frame(unread.substr(used + head_size, size));
    if (!*alive) return 0;
    used += head_size + size;
    if (!error.empty()) close(std::move(error));
  }
  return used;
}

std::size_t HostChannel::message_size(std::string_view unread) const {
  const std::size_t size = unread.size() < head_size ? 0 : frame_size(unread);
  return size > max_frame_size ? 0 : head_size + size;
}

void HostChannel::on_skipped(std::string_view begin, Error why) {
  const std::shared_ptr<bool> alive = alive_;
  std::string problem = fail_message(begin.substr(head_size), std::move(why));
  if (*alive && !problem.empty()) close(std::move(problem));
}

/// Ends the call to which a message belongs that is too large to read. Returns why that is not possible.
std::string HostChannel::fail_message(std::string_view frame, Error why) {
  const std::string_view begin = begin_of_message(frame);
  const std::int64_t id = id_in(begin);
  const bool has_method = begin.find("\"method\"") != begin.npos;
  if (id != 0 && has_method) {
    send_response(id, fail(std::move(why)));
  } else if (id != 0) {
    listener_.on_response(id, fail(result_without_memory(why)));
  } else if (const std::int64_t stream = id_in(frame.substr(0, 256)); has_method && stream != 0) {
    send_notification("$/cancel",
                      Value{{"id", stream}, {"reason", "caller"}});  // a gap must not go unnoticed
    listener_.on_response(stream, fail(result_without_memory(why)));
  } else if (!has_method) {
    return "the service sent a message that is too large for the node's free memory and does not begin with "
           "the id of a call, so the node cannot fail just that call; make the service send smaller messages";
  }
  return {};
}

/// Returns what is wrong with the message; empty when it is valid. After an invalid message the connection is
/// closed, because the state of the other side is unknown.
std::string HostChannel::handle_frame(std::string_view frame) {
  Message message;
  if (auto read = json::read_members(frame, message, frame_limits); !read) {
    if (read.error().code() == Errc::overloaded) return fail_message(frame, std::move(read.error()));
    if (json::is_over_limit(read.error()) && fail_message(frame, over_limit(read.error())).empty()) return {};
    return "it has sent an invalid message: " + read.error().message();
  }
  const bool numbered = message.id.kind() == Value::Kind::integer;
  if (message.method.is_string()) {
    if (numbered)
      listener_.on_request(message.id.as_int(), message.method.as_string(), std::move(message.params));
    else
      listener_.on_notification(message.method.as_string(), std::move(message.params), frame.size());
    return {};
  }
  if (!numbered || message.has_result == message.has_error)
    return "the service sent a message that is not a JSON-RPC request, response or notification";
  if (message.has_error)
    listener_.on_response(message.id.as_int(), fail(parse_host_error(message.error)));
  else
    listener_.on_response(message.id.as_int(), std::move(message.result));
  return {};
}

void HostChannel::close(std::string why) {
  if (stream_ == nullptr) return;
  stream_.reset();
  loop_.post([this, alive = alive_, why = std::move(why)] {
    if (*alive) listener_.on_closed(why, true);
  });
}

void HostChannel::on_closed(const std::string& why) {
  stream_.reset();
  listener_.on_closed(why, false);
}

}  // namespace p2p

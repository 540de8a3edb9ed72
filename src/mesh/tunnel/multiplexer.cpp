// nghttp2 may not be re-entered, so its callbacks only record what has happened. The owners of streams hear of it afterwards.
#include "tunnel/multiplexer.hpp"

#include <algorithm>
#include <array>
#include <cstring>
#include <map>
#include <new>
#include <utility>
#include <vector>

#include <nghttp2/nghttp2.h>

namespace p2p {
namespace {

constexpr std::size_t max_stream_head = 512;  // bytes of a path or a reason
constexpr std::string_view reason_header = "p2p-reason";
/// A hub that is lost makes the other nodes reset many streams at once, which is not an attack.
constexpr std::uint64_t reset_burst = std::uint64_t{4} * Multiplexer::max_streams, resets_per_second = 1000;
constexpr std::size_t small_piece = 4096;  // further bytes are appended to such a piece of a queue

nghttp2_nv header_field(std::string_view name, std::string_view value) {
  const auto bytes = [](std::string_view text) {
    return reinterpret_cast<std::uint8_t*>(const_cast<char*>(text.data()));  // nghttp2 only copies it
  };
  return {bytes(name), bytes(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NO_INDEX};
}

std::string_view as_chars(const std::uint8_t* bytes, std::size_t size) {
  return {reinterpret_cast<const char*>(bytes), size};
}

std::string printable_head(std::string_view text) {
  std::string line(text.substr(0, max_stream_head));
  std::ranges::replace_if(line, [](char c) { return c < ' ' || c > '~'; }, '?');
  return line;
}

Result<void> protocol_result(std::ptrdiff_t code) {
  if (code >= 0) return {};
  return fail(Errc::parse_error,
              std::string("invalid tunnel protocol: ") + nghttp2_strerror(static_cast<int>(code)));
}

}  // namespace

struct Multiplexer::Session {
  struct Happening {
    enum class Kind : std::uint8_t { head, data, end, sent, complete, broken, pong };
    Kind kind;
    StreamPtr stream{};
    std::string_view bytes{};  // in the input of `receive`
    std::size_t count = 0;
  };
  using Kind = Happening::Kind;

  Session(Side side_in, std::shared_ptr<StreamBudget> budget_in, Events events_in)
      : side(side_in), budget(std::move(budget_in)), events(std::move(events_in)) {
    nghttp2_session_callbacks* callbacks = nullptr;
    nghttp2_option* options = nullptr;
    if (nghttp2_session_callbacks_new(&callbacks) == 0 && nghttp2_option_new(&options) == 0)
      create(callbacks, options);
    nghttp2_option_del(options);
    nghttp2_session_callbacks_del(callbacks);
    if (http == nullptr) throw std::bad_alloc();
    const std::array settings{nghttp2_settings_entry{NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, max_streams},
                              nghttp2_settings_entry{NGHTTP2_SETTINGS_ENABLE_PUSH, 0}};
    nghttp2_submit_settings(http, NGHTTP2_FLAG_NONE, settings.data(), settings.size());
    // With a window for the whole connection, a few stalled streams would block all others.
    nghttp2_session_set_local_window_size(http, NGHTTP2_FLAG_NONE, 0, NGHTTP2_MAX_WINDOW_SIZE);
  }
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;
  ~Session() {
    for (const auto& [id, stream] : streams) detach(*stream);
    for (const auto& [id, stream] : streams) stream->listen({});
    nghttp2_session_del(http);
  }

  void create(nghttp2_session_callbacks* callbacks, nghttp2_option* options) {
    nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks, &on_begin_head);
    nghttp2_session_callbacks_set_on_header_callback(callbacks, &on_header);
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, &on_frame);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, &on_data);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, &on_close);
    nghttp2_option_set_no_auto_window_update(options, 1);
    nghttp2_option_set_no_closed_streams(options, 1);
    nghttp2_option_set_stream_reset_rate_limit(options, reset_burst, resets_per_second);
    (side == Side::client ? nghttp2_session_client_new2 : nghttp2_session_server_new2)(&http, callbacks, this,
                                                                                       options);
  }

  static Session& of(void* self) { return *static_cast<Session*>(self); }

  StreamPtr find(std::int32_t id) const {
    const auto found = streams.find(id);
    return found == streams.end() ? nullptr : found->second;
  }

  StreamPtr add(std::int32_t id) {
    auto stream = std::make_shared<Stream>();
    stream->session_ = this;
    stream->id_ = id;
    return streams[id] = std::move(stream);
  }

  void detach(Stream& stream) const {
    budget->queued -= std::exchange(stream.queued_, 0);
    budget->widened -= std::exchange(stream.window_, 0);
    stream.queue_.clear();
    stream.session_ = nullptr;
  }

  static int on_begin_head(nghttp2_session*, const nghttp2_frame* frame, void* self) {
    if (frame->hd.type == NGHTTP2_HEADERS && frame->headers.cat == NGHTTP2_HCAT_REQUEST)
      of(self).add(frame->hd.stream_id);
    return 0;
  }

  static int on_header(nghttp2_session*, const nghttp2_frame* frame, const std::uint8_t* name,
                       std::size_t name_size, const std::uint8_t* value, std::size_t value_size, std::uint8_t,
                       void* self) {
    const StreamPtr stream = of(self).find(frame->hd.stream_id);
    const std::string_view key = as_chars(name, name_size), text = as_chars(value, value_size);
    if (stream == nullptr) return 0;
    if (key == (of(self).side == Side::server ? ":path" : reason_header))
      stream->head_ = printable_head(text);
    if (key == ":status") stream->is_accepted_ = text == "200";
    return 0;
  }

  static int on_frame(nghttp2_session*, const nghttp2_frame* frame, void* self) {
    std::vector<Happening>& all = of(self).happenings;
    const std::uint8_t type = frame->hd.type;
    if (type == NGHTTP2_PING && (frame->hd.flags & NGHTTP2_FLAG_ACK) != 0) all.push_back({Kind::pong});
    const StreamPtr stream = of(self).find(frame->hd.stream_id);
    if (stream == nullptr || (type != NGHTTP2_HEADERS && type != NGHTTP2_DATA)) return 0;
    if (type == NGHTTP2_HEADERS && frame->headers.cat != NGHTTP2_HCAT_HEADERS)
      all.push_back({Kind::head, stream});
    if ((frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0) all.push_back({Kind::end, stream});
    return 0;
  }

  static int on_data(nghttp2_session* session, std::uint8_t, std::int32_t id, const std::uint8_t* bytes,
                     std::size_t size, void* self) {
    nghttp2_session_consume_connection(session, size);
    if (StreamPtr stream = of(self).find(id))
      of(self).happenings.push_back({Kind::data, std::move(stream), as_chars(bytes, size)});
    return 0;
  }

  static int on_close(nghttp2_session* session, std::int32_t id, std::uint32_t error, void* self) {
    const StreamPtr stream = of(self).find(id);
    if (stream == nullptr) return 0;
    const bool is_complete = error == NGHTTP2_NO_ERROR &&
                             nghttp2_session_get_stream_remote_close(session, id) == 1 &&
                             nghttp2_session_get_stream_local_close(session, id) == 1;
    of(self).detach(*stream);
    of(self).streams.erase(id);
    of(self).happenings.push_back({is_complete ? Kind::complete : Kind::broken, stream});
    return 0;
  }

  static ssize_t read_queue(nghttp2_session*, std::int32_t id, std::uint8_t* room, std::size_t size,
                            std::uint32_t* flags, nghttp2_data_source*, void* self) {
    const StreamPtr stream = of(self).find(id);
    if (stream == nullptr) return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    std::size_t count = 0;
    while (count < size && !stream->queue_.empty()) {
      const std::string_view piece =
          std::string_view(stream->queue_.front()).substr(stream->taken_, size - count);
      std::memcpy(room + count, piece.data(), piece.size());
      count += piece.size();
      if ((stream->taken_ += piece.size()) < stream->queue_.front().size()) continue;
      stream->queue_.pop_front();
      stream->taken_ = 0;
    }
    stream->queued_ -= count;
    of(self).budget->queued -= count;
    if (count > 0) of(self).happenings.push_back({Kind::sent, stream, {}, count});
    if (stream->queued_ == 0 && stream->is_finishing_)
      *flags |= NGHTTP2_DATA_FLAG_EOF;
    else if (count == 0)
      return NGHTTP2_ERR_DEFERRED;
    return static_cast<ssize_t>(count);
  }
  static constexpr nghttp2_data_provider from_queue{{}, &read_queue};

  void tell_owners() {
    for (const Happening& happening : std::exchange(happenings, {})) {
      if (happening.kind != Kind::pong)
        tell_owner(happening);
      else if (events.pong)
        events.pong();
    }
  }

  void tell_owner(const Happening& happening) const {
    Stream& stream = *happening.stream;
    const std::shared_ptr<const Stream::Events> owner = stream.events_;  // a callback may replace them
    const auto call = [](const auto& callback, const auto&... arguments) {
      if (callback) callback(arguments...);
    };
    switch (happening.kind) {
      case Kind::head:
        if (side == Side::server)
          return call(events.opened, happening.stream, std::string_view(stream.head_));
        return call(owner->answered,
                    stream.is_accepted_ ? Result<void>() : fail(Errc::node_unreachable, stream.head_));
      case Kind::data: return owner->received ? owner->received(happening.bytes) : stream.reset();
      case Kind::end: return call(owner->ended);
      case Kind::sent: return call(owner->sent, happening.count);
      default: stream.listen({}); return call(owner->closed, happening.kind == Kind::complete);
    }
  }

  const Side side;
  const std::shared_ptr<StreamBudget> budget;
  Events events;
  nghttp2_session* http = nullptr;
  std::map<std::int32_t, StreamPtr> streams;
  std::vector<Happening> happenings;
  bool is_lost = false, is_fast = false;
};

// ---------------------------------------------------------------- a stream

void Multiplexer::Stream::accept() {
  if (session_ == nullptr) return;
  const nghttp2_nv status = header_field(":status", "200");
  nghttp2_submit_response(session_->http, id_, &status, 1, &Session::from_queue);
  session_->events.wants_output();
}

void Multiplexer::Stream::refuse(std::string_view reason) {
  if (session_ == nullptr) return;
  const std::string line = printable_head(reason);
  const std::array fields{header_field(":status", "503"), header_field(reason_header, line)};
  nghttp2_submit_response(session_->http, id_, fields.data(), fields.size(), nullptr);
  listen({});
  session_->events.wants_output();
}

void Multiplexer::Stream::send(std::string_view bytes) {
  if (session_ == nullptr || is_finishing_ || is_reset_ || bytes.empty()) return;
  StreamBudget& budget = *session_->budget;
  if (queued_ >= StreamBudget::small_window / 2 && budget.queued > budget.max_queued) {
    ++budget.overflows;
    return reset();
  }
  if (queue_.empty() || queue_.back().size() >= small_piece) queue_.emplace_back();
  queue_.back() += bytes;
  queued_ += bytes.size();
  budget.queued += bytes.size();
  nghttp2_session_resume_data(session_->http, id_);
  session_->events.wants_output();
}

std::size_t Multiplexer::Stream::room() const noexcept {
  if (session_ == nullptr || is_reset_) return 0;
  const bool is_tight = session_->budget->queued > session_->budget->max_queued / 2;
  const std::size_t most = is_tight ? StreamBudget::small_window / 4 : StreamBudget::wide_window;
  return queued_ <= most / 2 ? most - queued_ : 0;
}

void Multiplexer::Stream::finish() {
  if (session_ == nullptr || std::exchange(is_finishing_, true)) return;
  nghttp2_session_resume_data(session_->http, id_);
  session_->events.wants_output();
}

void Multiplexer::Stream::consume(std::size_t count) {
  if (session_ == nullptr) return;
  nghttp2_session_consume_stream(session_->http, id_, count);
  StreamBudget& budget = *session_->budget;
  const std::size_t wanted = session_->is_fast ? StreamBudget::widest_window : StreamBudget::wide_window;
  if ((consumed_ += count) >= wanted / 4 && window_ != wanted &&
      budget.widened - window_ + wanted <= budget.max_widened) {
    budget.widened += wanted - std::exchange(window_, wanted);
    nghttp2_session_set_local_window_size(session_->http, NGHTTP2_FLAG_NONE, id_,
                                          static_cast<std::int32_t>(wanted));
  }
  session_->events.wants_output();
}

void Multiplexer::Stream::reset() {
  if (session_ == nullptr || std::exchange(is_reset_, true)) return;
  nghttp2_submit_rst_stream(session_->http, NGHTTP2_FLAG_NONE, id_, NGHTTP2_CANCEL);
  session_->events.wants_output();
}

// ---------------------------------------------------------------- the connection

Multiplexer::Multiplexer(Side side, std::shared_ptr<StreamBudget> budget, Events events)
    : session_(std::make_unique<Session>(side, std::move(budget), std::move(events))) {}

Multiplexer::~Multiplexer() = default;

Result<void> Multiplexer::receive(std::string_view bytes) {
  const ssize_t result = nghttp2_session_mem_recv(
      session_->http, reinterpret_cast<const std::uint8_t*>(bytes.data()), bytes.size());
  session_->tell_owners();
  session_->events.wants_output();
  return protocol_result(result);
}

Result<void> Multiplexer::take_output(std::string& output, std::size_t limit) {
  ssize_t size = 0;
  const std::uint8_t* bytes = nullptr;
  while (output.size() < limit && (size = nghttp2_session_mem_send(session_->http, &bytes)) > 0)
    output += as_chars(bytes, static_cast<std::size_t>(size));
  session_->tell_owners();
  if (size >= 0 && nghttp2_session_want_read(session_->http) == 0)
    return fail(Errc::parse_error, "invalid tunnel protocol: one end has ended the session");
  return protocol_result(size);
}

StreamPtr Multiplexer::open(const std::string& path) {
  if (session_->is_lost || streams() >= max_streams) return nullptr;
  const std::string line = printable_head(path);
  const std::array fields{header_field(":method", "POST"), header_field(":scheme", "https"),
                          header_field(":authority", "hub"), header_field(":path", line)};
  const std::int32_t id = nghttp2_submit_request(session_->http, nullptr, fields.data(), fields.size(),
                                                 &Session::from_queue, nullptr);
  session_->events.wants_output();
  return id < 0 ? nullptr : session_->add(id);
}

void Multiplexer::set_fast(bool is_fast) noexcept { session_->is_fast = is_fast; }

void Multiplexer::ping() {
  nghttp2_submit_ping(session_->http, NGHTTP2_FLAG_NONE, nullptr);
  session_->events.wants_output();
}

void Multiplexer::close_streams() {
  session_->is_lost = true;
  for (const auto& [id, stream] : std::exchange(session_->streams, {})) {
    session_->detach(*stream);
    session_->happenings.push_back({Session::Kind::broken, stream});
  }
  session_->tell_owners();
}

std::size_t Multiplexer::streams() const noexcept { return session_->streams.size(); }

}  // namespace p2p

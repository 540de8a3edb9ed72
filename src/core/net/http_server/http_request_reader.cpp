#include "net/http_server/http_request_reader.hpp"

#include <algorithm>
#include <utility>

namespace p2p {

using Event = HttpRequestReader::Event;

/// A body of known length gets its room in few steps, since each moves what has arrived. Not in one: a client could
/// announce a body that it never sends.
std::size_t HttpRequestReader::room_to_read() const noexcept {
  constexpr std::size_t least = 2 * 1024;  // reading less at a time would waste system calls
  constexpr std::size_t growth = 15;
  if (state_ != State::body || head_.chunked) return least;
  const std::size_t whole = head_.size + static_cast<std::size_t>(head_.content_length.value_or(0));
  if (whole <= buffer_.size()) return least;
  const std::size_t missing = whole - buffer_.size();
  return buffer_.capacity() - buffer_.size() >= std::min(missing, least)
             ? std::min(missing, least)
             : std::min(missing, growth * buffer_.size());
}

std::span<char> HttpRequestReader::prepare() {
  buffer_.shrink_if_empty(keep_capacity);
  return buffer_.prepare(room_to_read(),
                         [this](const char* from, const char* to) { head_.rebase(from, to); });
}

Event HttpRequestReader::next() {
  switch (state_) {
    case State::first_byte: return read_first();
    case State::head: return read_head_bytes();
    case State::limit: return Event::need_body_limit;
    case State::body: return read_body();
    case State::ready:
    case State::oversized: return Event::request;
    case State::stopped: return Event::need_more;
  }
  std::unreachable();
}

/// Other protocols (gossip) share the port: a first byte that cannot begin an HTTP method is reported as
/// not_http.
Event HttpRequestReader::read_first() {
  if (buffer_.empty()) return Event::need_more;
  const auto first = *buffer_.data();
  if (first < 'A' || first > 'Z') {
    state_ = State::stopped;  // keep the input: another protocol may handle the connection
    return Event::not_http;
  }
  state_ = State::head;
  return read_head_bytes();
}

Event HttpRequestReader::refuse(const HttpRefusal& refusal) {
  stop();
  refusal_ = refusal;
  return Event::refused;
}

Event HttpRequestReader::read_head_bytes() {
  if (buffer_.empty()) return Event::need_more;
  if (!scan_.has_begun() && read_usual_head(buffer_.view(), *limits_, head_)) return after_head();
  head_.clear();
  switch (scan_.scan(buffer_.view())) {
    case HttpHeadScanner::State::more: return Event::need_more;
    case HttpHeadScanner::State::refused: return refuse(scan_.refusal());
    case HttpHeadScanner::State::complete: break;
  }
  if (auto refusal = read_head(buffer_.view().substr(0, scan_.size()), head_)) return refuse(*refusal);
  return after_head();
}

Event HttpRequestReader::after_head() {
  body_size_ = body_received_ = 0;
  request_size_ = head_.size;
  body_limit_ = limits_->body;
  if (head_.chunked || head_.content_length.value_or(0) > body_limit_) {
    state_ = State::limit;
    return Event::need_body_limit;
  }
  return begin_body();
}

void HttpRequestReader::set_body_limit(std::size_t limit) {
  body_limit_ = std::min(limit, limits_->body_ceiling);
  const bool known_over = head_.content_length.value_or(0) > body_limit_;
  state_ = known_over ? State::oversized : State::body;
  chunks_ = HttpChunkDecoder(body_limit_);
  continue_pending_ = head_.expects_continue;
}

Event HttpRequestReader::begin_body() {
  state_ = State::body;
  continue_pending_ = head_.expects_continue;
  return read_body();
}

Event HttpRequestReader::read_body() {
  const auto event = head_.chunked ? read_chunked_body() : read_sized_body();
  if (event != Event::need_more || !std::exchange(continue_pending_, false)) return event;
  return body_received_ == 0 ? Event::send_continue : event;
}

Event HttpRequestReader::read_sized_body() {
  const auto wanted = static_cast<std::size_t>(head_.content_length.value_or(0));
  body_received_ = std::min(wanted, buffer_.size() - head_.size);
  if (body_received_ < wanted) return Event::need_more;
  body_size_ = wanted;
  request_size_ = head_.size + wanted;
  state_ = State::ready;
  return Event::request;
}

/// Decodes in place: the data moves to directly after the head, over the chunk sizes.
Event HttpRequestReader::read_chunked_body() {
  const auto from = head_.size + body_size_;
  const auto step = chunks_.decode(buffer_.view().substr(from), buffer_.data() + from);
  body_size_ += step.written;
  body_received_ += step.consumed;
  request_size_ = from + step.consumed;
  switch (step.state) {
    case HttpChunkDecoder::State::more: buffer_.truncate(head_.size + body_size_); return Event::need_more;
    case HttpChunkDecoder::State::done: state_ = State::ready; return Event::request;
    case HttpChunkDecoder::State::oversized: state_ = State::oversized; return Event::request;
    case HttpChunkDecoder::State::refused: return refuse({Errc::invalid_request, chunks_.detail()});
  }
  std::unreachable();
}

std::string_view HttpRequestReader::body() const noexcept {
  if (state_ != State::ready) return {};
  return buffer_.view().substr(head_.size, body_size_);
}

void HttpRequestReader::pop() {
  if (state_ == State::oversized) return stop();
  if (state_ != State::ready) return;
  buffer_.consume(request_size_);
  buffer_.shrink_if_empty(keep_capacity);
  scan_.reset();
  state_ = State::head;
}

void HttpRequestReader::stop() {
  state_ = State::stopped;
  head_.clear();
  buffer_.consume(buffer_.size());
  buffer_.shrink_if_empty(keep_capacity);
}

HttpRequestReader::Phase HttpRequestReader::phase() const noexcept {
  switch (state_) {
    case State::first_byte:
    case State::head: return buffer_.empty() ? Phase::idle : Phase::head;
    case State::limit:
    case State::body: return Phase::body;
    case State::ready:
    case State::oversized: return Phase::idle;
    case State::stopped: return Phase::stopped;
  }
  std::unreachable();
}

}  // namespace p2p

#include "tunnel/tunnel.hpp"

#include <algorithm>
#include <cerrno>

#include "base/time/units.hpp"

namespace p2p {
namespace {

/// What waits in the kernel can no longer be overtaken by a short call.
constexpr int max_unsent = 128 * 1024, max_unsent_when_fast = 1024 * 1024;
constexpr std::size_t small_batch = std::size_t{32} * 1024, bulk_batch = std::size_t{240} * 1024;
constexpr std::size_t bulk_traffic = std::size_t{8} << 20U;  // bytes in a second
constexpr int max_batches_per_turn = 4;
/// A longer pause between ticks means that this process was stopped or its machine has slept.
constexpr std::chrono::seconds longest_tick{5};

}  // namespace

TunnelPtr Tunnel::start(Loop& loop, std::shared_ptr<TunnelResources> resources, StreamSocket socket,
                        Multiplexer::Side side, Events events) {
  auto tunnel =
      std::make_shared<Tunnel>(loop, std::move(resources), std::move(socket), side, std::move(events));
  if (side == Multiplexer::Side::client) tunnel->use_control(tunnel->open(std::string(control_path)));
  tunnel->socket_.limit_unsent(max_unsent);
  tunnel->probe();
  tunnel->wait_for_input();
  return tunnel;
}

Tunnel::Tunnel(Loop& loop, std::shared_ptr<TunnelResources> resources, StreamSocket socket,
               Multiplexer::Side side, Events events)
    : loop_(loop),
      resources_(std::move(resources)),
      socket_(loop, std::move(socket)),
      local_address_(socket_.local_address()),
      events_(std::move(events)),
      multiplexer_(
          side, resources_->budget,
          {.wants_output = [this] { flush_soon(); },
           .opened = std::bind_front(&Tunnel::on_opened, this),
           .pong =
               [this] {
                 if (const std::optional<Instant> sent = std::exchange(unanswered_since_, std::nullopt))
                   round_trip_ = std::chrono::duration_cast<std::chrono::microseconds>(heard_at_ - *sent);
               }}),
      messages_(side == Multiplexer::Side::client ? max_hub_message : max_node_message),
      heard_at_(loop.clock().now()),
      pinged_at_(heard_at_),
      ticked_at_(heard_at_),
      deadline_(heard_at_ + longest_silence) {}

Tunnel::~Tunnel() {
  if (is_bulk_) --resources_->bulk;
}

// ---------------------------------------------------------------- messages

void Tunnel::use_control(const StreamPtr& stream) {
  control_ = stream;
  control_->listen({.received = std::bind_front(&Tunnel::on_control_bytes, this),
                    .ended = [this] { close("the other end has ended it"); },
                    .closed = [this](bool) { close("the stream for its messages was reset"); }});
}

void Tunnel::on_opened(const StreamPtr& stream, std::string_view path) {
  if (!is_open()) return;
  if (control_ != nullptr) return events_.opened(stream, path);
  if (path != control_path) return close("its first stream is not the one for messages");
  use_control(stream);
  control_->accept();
}

void Tunnel::on_control_bytes(std::string_view bytes) {
  control_->consume(bytes.size());
  messages_.add(bytes);
  while (is_open()) {
    const Result<std::optional<Value>> message = messages_.next();
    if (!message) return close(message.error().message());
    const std::optional<Value>& complete = *message;
    if (!complete) return;
    events_.message(*complete);
  }
}

void Tunnel::send_encoded(std::string_view message) {
  if (control_ != nullptr) control_->send(message);
}

// ---------------------------------------------------------------- the socket

void Tunnel::wait_for_input() {
  socket_.when_readable([self = shared_from_this()] { self->read(); });
}

void Tunnel::read() {
  const std::ptrdiff_t count = socket_.socket().read(resources_->input);
  if (count < 0 && (errno == EAGAIN || errno == EINTR)) return wait_for_input();
  if (count <= 0) {
    const std::string cause = count < 0 ? socket_.socket().error_text() : "";
    return close(cause.empty() || cause.contains("unexpected eof") ? "the connection was closed" : cause);
  }
  heard_at_ = loop_.clock().now();
  deadline_ = heard_at_ + longest_silence;
  count_traffic(static_cast<std::size_t>(count));
  if (auto taken = multiplexer_.receive({resources_->input.data(), static_cast<std::size_t>(count)}); !taken)
    return close(taken.error().message());
  wait_for_input();
}

void Tunnel::count_traffic(std::size_t bytes) {
  if ((traffic_ += bytes) < bulk_traffic) return;
  set_fast(true);
  if (is_bulk_ || resources_->bulk >= TunnelResources::max_bulk) return;
  is_bulk_ = true;
  ++resources_->bulk;
  socket_.socket().expect_bulk();
}

void Tunnel::set_fast(bool is_fast) {
  if (std::exchange(is_fast_, is_fast) == is_fast || !is_open()) return;
  multiplexer_.set_fast(is_fast);
  socket_.limit_unsent(is_fast ? max_unsent_when_fast : max_unsent);
}

void Tunnel::flush_soon() {
  if (!is_open() || std::exchange(is_flush_due_, true)) return;
  loop_.post([self = shared_from_this()] { self->flush(); });
}

void Tunnel::flush() {
  is_flush_due_ = false;
  for (int batches = 0; is_open();) {
    if (written_ == output_.size()) {
      output_.clear();
      written_ = 0;
      if (++batches > max_batches_per_turn) return flush_soon();
      if (auto taken = multiplexer_.take_output(output_, is_bulk_ ? bulk_batch : small_batch); !taken)
        return close(taken.error().message());
      if (output_.empty() || !is_open()) return;
    }
    const std::ptrdiff_t count = socket_.socket().write(std::string_view(output_).substr(written_));
    if (count < 0 && errno != EAGAIN && errno != EINTR)
      return;  // reading reports it, after the last messages
    if (count < 0) {
      is_flush_due_ = true;
      return socket_.when_writable([self = shared_from_this()] { self->flush(); });
    }
    written_ += static_cast<std::size_t>(count);
    count_traffic(static_cast<std::size_t>(count));
  }
}

// ---------------------------------------------------------------- liveness

void Tunnel::tick() {
  const Instant now = loop_.clock().now();
  set_fast(traffic_ >= bulk_traffic);
  if (std::exchange(traffic_, 0) == 0 && output_.empty()) output_.shrink_to_fit();
  if (now - std::exchange(ticked_at_, now) > longest_tick) {  // what has arrived meanwhile is still unread
    deadline_ = Instant::max();
    return probe(longest_tick);
  }
  if (now >= deadline_)
    return close("no response for " +
                 duration_text(std::chrono::floor<std::chrono::seconds>(now - heard_at_)));
  if (now - pinged_at_ >= ping_interval) probe();
}

void Tunnel::probe(std::optional<std::chrono::milliseconds> timeout) {
  const Instant now = loop_.clock().now();
  if (timeout) deadline_ = std::min(deadline_, now + *timeout);
  if (unanswered_since_ && now - pinged_at_ < std::chrono::seconds(1)) return;
  pinged_at_ = now;
  if (!unanswered_since_) unanswered_since_ = now;
  multiplexer_.ping();
}

std::chrono::microseconds Tunnel::delay() const {
  if (!unanswered_since_) return round_trip_;
  return std::max(round_trip_, std::chrono::duration_cast<std::chrono::microseconds>(loop_.clock().now() -
                                                                                     *unanswered_since_));
}

void Tunnel::close(const std::string& why) {
  if (!is_open()) return;
  // The multiplexer may be running, so its last output is taken in a turn of its own.
  auto last = std::make_shared<StreamSocket>(socket_.release());
  loop_.post([self = shared_from_this(), last, why] {
    if (self->written_ == self->output_.size()) {
      std::string bytes;
      if (self->multiplexer_.take_output(bytes, small_batch) && !bytes.empty()) (void)last->write(bytes);
    }
    last->reset();
    self->multiplexer_.close_streams();
    if (!self->is_abandoned_) self->events_.closed(why);
  });
}

void Tunnel::abandon() {
  is_abandoned_ = true;
  close({});
}

}  // namespace p2p

// HttpConnection: sending and closing.
#include <cerrno>
#include <utility>

#include <sys/socket.h>

#include "base/memory/empty_buffer.hpp"
#include "net/impl/http_connection.hpp"
#include "net/impl/http_exchange.hpp"

namespace p2p {

/// Sends directly, without waiting for the socket to be reported as writable.
void HttpConnection::flush() {
  if (!socket_ || waiting_for_socket_) return;
  while (output_size() > 0) {
    const auto count = socket_.write(std::string_view(output_).substr(sent_));
    if (count >= 0) {
      sent_ += static_cast<std::size_t>(count);
      context_->counters.bytes_out += static_cast<std::uint64_t>(count);
    } else if (errno == EAGAIN) {
      return wait_until_writable();
    } else if (errno != EINTR) {
      return close();
    }
  }
  empty_buffer(output_);
  sent_ = 0;
  on_output_sent();
}

void HttpConnection::wait_until_writable() {
  waiting_for_socket_ = true;
  last_write_ = context_->loop.clock().coarse_now();
  // Each byte is moved once at most.
  if (sent_ > max_kept_buffer && sent_ > output_.size() / 2) output_.erase(0, std::exchange(sent_, 0));
}

void HttpConnection::on_output_sent() {
  if (upgrade_) return detach(std::exchange(upgrade_, {}));
  if (reset_at_end_) {
    socket_.break_at_close();
    return close();
  }
  if (input_ended_) return close();
  if (last_response_written_) linger();
}

void HttpConnection::close() {
  if (!socket_) return;
  context_->poller.remove(socket_.fd(), *this);
  socket_.reset();
  no_more_requests_ = true;
  if (std::exchange(lingers_long_, false)) --context_->long_lingers;
  empty_buffer(output_);
  sent_ = 0;
  const auto self = context_->remove(*this, counted_as);
  drop_exchanges();
  context_->update_buffered(std::exchange(counted_buffered_, 0), 0);
}

}  // namespace p2p

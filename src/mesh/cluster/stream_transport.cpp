#include "cluster/stream_transport.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include <boost/asio/buffer.hpp>
#include <boost/asio/error.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/write.hpp>

#include "base/memory/empty_buffer.hpp"
#include "gossip/stream_framer.hpp"
#include "net/loop/native.hpp"

namespace p2p {
namespace {

namespace asio = boost::asio;
using Socket = asio::basic_stream_socket<asio::ip::tcp, LoopExecutor>;

constexpr std::chrono::seconds incoming_stream_timeout{10};  // for a whole incoming connection
constexpr std::chrono::seconds frame_header_timeout{2};      // for the header of its message

Error unreachable(const Endpoint& to, const boost::system::error_code& why) {
  if (why == asio::error::eof)
    return {Errc::node_unreachable,
            to.text() +
                " closed the connection: it has a different gossip key, is not a node, or is at its "
                "connection limit" +
                (to.is_loopback() ? "; to give nodes on one machine the same gossip key, run them as the "
                                    "same user with the same node.state_dir"
                                  : "")};
  return {Errc::node_unreachable, to.text() + ": " + why.message()};
}

}  // namespace

/// One connection. Its pending socket operations keep it alive, so closing the socket is enough to destroy
/// it.
class StreamTransport::Stream final : public std::enable_shared_from_this<Stream> {
 public:
  Stream(StreamTransport& owner, gossip::StreamId id, const Endpoint& peer)
      : owner_(&owner), id_(id), peer_(peer), socket_(owner.loop_.native().io.get_executor()) {}

  void set_timeout(Instant deadline) {
    timer_ = owner_->loop_.post_at(deadline, [this, self = shared_from_this()] {
      timer_ = 0;
      fail({Errc::timeout, peer_.text() + " did not answer in time"});
    });
  }

  /// For incoming connections: a short time for the header, then a limit for everything.
  void set_incoming_timeouts() {
    accepted_at_ = owner_->loop_.clock().now();
    timer_ = owner_->loop_.post_at(accepted_at_ + frame_header_timeout, [this, self = shared_from_this()] {
      timer_ = 0;
      if (input_.size() < gossip::frame_header_size && !frame_received_)
        return fail({Errc::timeout, peer_.text() + " sent no message"});
      set_timeout(accepted_at_ + incoming_stream_timeout);
    });
  }

  void connect(std::string frame) {
    output_ = std::move(frame);
    socket_.async_connect(native_endpoint(peer_),
                          [self = shared_from_this()](const boost::system::error_code& error) {
                            if (self->owner_ == nullptr) return;
                            if (error) return self->fail(unreachable(self->peer_, error));
                            self->write(false);
                          });
  }

  void adopt(UniqueFd socket, std::string read) {
    boost::system::error_code error;
    const auto protocol = peer_.v6 ? asio::ip::tcp::v6() : asio::ip::tcp::v4();
    socket_.assign(protocol, socket.get(), error);
    if (error) return end();
    (void)socket.release();
    input_ = std::move(read);
    owner_->count_unauthenticated_bytes(input_.size());
    process_input();
  }

  /// Bytes received before the message was complete.
  [[nodiscard]] std::size_t unauthenticated_bytes() const noexcept {
    return frame_received_ ? 0 : input_.size();
  }

  [[nodiscard]] const Endpoint& peer() const noexcept { return peer_; }

  void reply(std::string frame) {
    output_ = std::move(frame);
    write(true);
  }

  /// Closes the connection without a callback.
  void end() {
    if (owner_ == nullptr) return;
    StreamTransport& owner = *std::exchange(owner_, nullptr);
    if (timer_ != 0) owner.loop_.cancel(std::exchange(timer_, 0));
    boost::system::error_code ignored;
    if (socket_.is_open()) socket_.close(ignored);
    if (incoming()) owner.unauthenticated_bytes_ -= unauthenticated_bytes();
    owner.ended(id_);
  }

 private:
  [[nodiscard]] bool incoming() const noexcept { return (id_ & gossip::incoming_stream) != 0; }

  void write(bool last) {
    asio::async_write(socket_, asio::buffer(output_),
                      [last, self = shared_from_this()](const boost::system::error_code& error, std::size_t) {
                        if (self->owner_ == nullptr) return;
                        if (error) return self->fail(unreachable(self->peer_, error));
                        empty_buffer(self->output_, 0);
                        if (last) return self->end();
                        self->read();
                      });
  }

  void read() {
    socket_.async_read_some(
        asio::buffer(piece_),
        [self = shared_from_this()](const boost::system::error_code& error, std::size_t size) {
          if (self->owner_ == nullptr) return;
          if (error) return self->fail(unreachable(self->peer_, error));
          self->input_.append(self->piece_.data(), size);
          if (self->incoming()) self->owner_->count_unauthenticated_bytes(size);
          if (self->owner_ != nullptr) self->process_input();
        });
  }

  void process_input() {
    const Result<std::size_t> needed = framer_.message_size(input_);
    if (!needed) return fail(Error(needed.error()));
    if (*needed > input_.size()) return read();
    if (incoming()) owner_->unauthenticated_bytes_ -= unauthenticated_bytes();
    frame_received_ = true;
    input_.resize(*needed);
    StreamListener& listener = owner_->listener_;
    std::string frame = std::move(input_);
    if (!incoming()) {
      const auto self = shared_from_this();
      end();
      listener.on_frame(id_, std::move(frame));
    } else {
      listener.on_frame(id_, std::move(frame));
    }
  }

  void fail(const Error& why) {
    if (owner_ == nullptr) return;
    const auto self = shared_from_this();
    StreamListener& listener = owner_->listener_;
    end();
    if (!incoming()) listener.on_stream_failed(id_, why);
  }

  StreamTransport* owner_;  // null once closed
  const gossip::StreamId id_;
  const Endpoint peer_;
  Socket socket_;
  gossip::StreamFramer framer_;
  std::string input_, output_;
  std::array<char, 16 * 1024> piece_;  // NOLINT: filled before it is read
  Executor::TimerId timer_ = 0;
  Instant accepted_at_{};
  bool frame_received_ = false;  // the message was passed to the listener
};

StreamTransport::StreamTransport(Loop& loop, StreamListener& listener) : loop_(loop), listener_(listener) {}

StreamTransport::~StreamTransport() {
  while (!streams_.empty()) {
    const auto stream = streams_.begin()->second;
    stream->end();
  }
}

void StreamTransport::open(gossip::StreamId id, const Endpoint& to, std::string frame, Instant deadline) {
  const auto stream = std::make_shared<Stream>(*this, id, to);
  streams_[id] = stream;
  stream->set_timeout(deadline);
  stream->connect(std::move(frame));
}

void StreamTransport::accept(UniqueFd socket, const Endpoint& from, std::string read) {
  evict_if_full(from);
  const gossip::StreamId id = ++last_incoming_;
  const auto stream = std::make_shared<Stream>(*this, id, from);
  streams_[id] = stream;
  ++incoming_;
  unauthenticated_.insert(id);
  stream->set_incoming_timeouts();
  stream->adopt(std::move(socket), std::move(read));
}

/// Closes the oldest connection from an address that has reached its limit; else the oldest of all, if that
/// is reached.
void StreamTransport::evict_if_full(const Endpoint& from) {
  const auto shares = [&](gossip::StreamId id) { return peer(id).address == from.address; };
  const auto its_own = static_cast<std::size_t>(std::ranges::count_if(unauthenticated_, shares));
  if (!from.is_loopback() && its_own >= max_unauthenticated_per_address)
    reject(*std::ranges::find_if(unauthenticated_, shares));
  else if (unauthenticated_.size() >= max_unauthenticated)
    reject(*unauthenticated_.begin());
}

void StreamTransport::count_unauthenticated_bytes(std::size_t more) {
  unauthenticated_bytes_ += more;
  while (unauthenticated_bytes_ > max_unauthenticated_bytes && !unauthenticated_.empty())
    reject(*unauthenticated_.begin());
}

void StreamTransport::reject(gossip::StreamId id) {
  ++rejected_;
  last_rejected_ = peer(id);
  close(id);
}

bool StreamTransport::mark_authenticated(gossip::StreamId id) {
  if (!unauthenticated_.contains(id)) return streams_.contains(id);
  if (incoming_ - unauthenticated_.size() >= max_authenticated) return reject(id), false;
  unauthenticated_.erase(id);
  return true;
}

void StreamTransport::reply(gossip::StreamId id, std::string frame) {
  if (const auto found = streams_.find(id); found != streams_.end()) found->second->reply(std::move(frame));
}

void StreamTransport::close(gossip::StreamId id) {
  const auto found = streams_.find(id);
  if (found == streams_.end()) return;
  const auto stream = found->second;
  stream->end();
}

Endpoint StreamTransport::peer(gossip::StreamId id) const {
  const auto found = streams_.find(id);
  return found == streams_.end() ? Endpoint{} : found->second->peer();
}

void StreamTransport::ended(gossip::StreamId id) {
  unauthenticated_.erase(id);
  if (streams_.erase(id) > 0 && (id & gossip::incoming_stream) != 0) --incoming_;
}

}  // namespace p2p

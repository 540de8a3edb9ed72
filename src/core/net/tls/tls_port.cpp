#include "net/tls/tls_port.hpp"

#include <array>
#include <map>
#include <optional>

#include "net/impl/async_socket.hpp"
#include "net/impl/listener.hpp"

namespace p2p {
namespace {

constexpr std::size_t tls_record_head = 5, max_tls_record = 16 * 1024;
constexpr char tls_handshake_record = 0x16;
constexpr std::chrono::milliseconds partial_hello_pause{50};  // peeking leaves the socket readable

}  // namespace

struct TlsPort::Impl : std::enable_shared_from_this<Impl> {
  struct Greeting {
    std::shared_ptr<AsyncSocket> socket;
    Endpoint client;
    Instant deadline;
  };
  using Greetings = std::map<std::uint64_t, Greeting>;  // the oldest first

  Impl(Loop& loop_in, Handlers handlers_in) : loop(loop_in), handlers(std::move(handlers_in)) {}

  void accept(UniqueFd socket, const Endpoint& client) {
    if (greetings.size() >= max_greeting) take(greetings.begin());
    greetings[++last] = {std::make_shared<AsyncSocket>(loop, std::move(socket)), client,
                         loop.clock().now() + greeting_time};
    greetings[last].socket->when_readable(step(last, &Impl::peek));
  }

  /// A job that does nothing once the connection or the port is gone.
  Job step(std::uint64_t number, void (Impl::*next)(Greetings::iterator)) {
    return [weak = weak_from_this(), number, next] {
      const std::shared_ptr<Impl> self = weak.lock();
      if (self == nullptr) return;
      if (const auto found = self->greetings.find(number); found != self->greetings.end())
        (*self.*next)(found);
    };
  }

  StreamSocket take(Greetings::iterator at) {
    StreamSocket socket = at->second.socket->release();
    greetings.erase(at);
    return socket;
  }

  /// The name of the protocol is searched for, not parsed: a client that is sorted wrongly only fails its handshake.
  void peek(Greetings::iterator at) {
    const auto count = ::recv(at->second.socket->socket().fd(), first_record.data(), first_record.size(),
                              MSG_PEEK | MSG_DONTWAIT);
    if (count < 0 && (errno == EAGAIN || errno == EINTR))
      return at->second.socket->when_readable(step(at->first, &Impl::peek));
    if (count <= 0 || first_record[0] != tls_handshake_record) return static_cast<void>(take(at));
    const std::string_view bytes(first_record.data(), static_cast<std::size_t>(count));
    const auto byte = [&bytes](std::size_t index) -> std::size_t {
      return static_cast<unsigned char>(bytes[index]);
    };
    if (bytes.size() < tls_record_head || bytes.size() < tls_record_head + (byte(3) << 8U | byte(4)))
      return static_cast<void>(
          loop.post_at(loop.clock().now() + partial_hello_pause, step(at->first, &Impl::peek)));
    if (!bytes.contains(handlers.protocol)) {
      const Endpoint client = at->second.client;
      return handlers.other(take(at).release(), client);
    }
    at->second.socket = std::make_shared<AsyncSocket>(
        loop, handlers.server()->accept(at->second.socket->release().release()));
    shake_hands(at);
  }

  void shake_hands(Greetings::iterator at) {
    AsyncSocket& waiting = *at->second.socket;
    const Endpoint client = at->second.client;
    if (waiting.socket().handshake() == 1) return handlers.secured(take(at), client);
    if (errno != EAGAIN) return static_cast<void>(take(at));
    Job next = step(at->first, &Impl::shake_hands);
    waiting.socket().waits_for_output() ? waiting.when_writable(std::move(next))
                                        : waiting.when_readable(std::move(next));
  }

  Loop& loop;
  const Handlers handlers;
  Endpoint address;
  std::unique_ptr<Listener> listener;
  Greetings greetings;
  std::uint64_t last = 0;
  std::array<char, tls_record_head + max_tls_record> first_record{};
};

Result<std::unique_ptr<TlsPort>> TlsPort::listen(Loop& loop, const Endpoint& address, Handlers handlers) {
  Result<UniqueFd> socket = bind_and_listen(address);
  if (!socket) return fail(std::move(socket.error()));
  auto impl = std::make_shared<Impl>(loop, std::move(handlers));
  impl->address = local_endpoint(socket->get());
  impl->listener =
      std::make_unique<Listener>(loop, *std::move(socket), std::bind_front(&Impl::accept, impl.get()));
  return std::unique_ptr<TlsPort>(new TlsPort(std::move(impl)));
}

TlsPort::~TlsPort() {
  while (!impl_->greetings.empty()) impl_->take(impl_->greetings.begin());
}

void TlsPort::tick() {
  impl_->listener->resume();
  const Instant now = impl_->loop.clock().now();
  while (!impl_->greetings.empty() && impl_->greetings.begin()->second.deadline <= now)
    impl_->take(impl_->greetings.begin());
}

const Endpoint& TlsPort::address() const noexcept { return impl_->address; }

}  // namespace p2p

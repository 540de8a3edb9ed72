// RedisConnection: a connection to a Redis server that may hang, fail or send wrong data without harm to
// calls:
//
//   connection.send({redis_command({"GET", key}), [](const redisReply* reply) { if (reply == nullptr) ... }});
//
// A command waits at most 50 ms (RedisAddress::timeout). The first reply that is late closes the connection,
// and commands fail at once from then on (the circuit breaker is open). A new connection is tried in the
// background, with growing pauses of at most 3 s, and is used once the server has responded on it.
//
// Servers close idle connections (`timeout` in redis.conf), which is no failure: a connection that has worked for a
// while is renewed at once, and commands wait for that.
//
// A connection that has subscribed to a channel only receives messages, and sends a PING now and then.
//
// Threads:  its own loop.
// Lifetime: the loop and the log outlive it. Handlers of pending commands are not called when it is
//           destroyed.
#pragma once

#include <chrono>
#include <deque>
#include <functional>
#include <initializer_list>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/endpoint.hpp"
#include "base/log/log.hpp"
#include "cache/redis_address.hpp"
#include "cache/redis_troubles.hpp"
#include "net/loop/loop.hpp"
#include "net/sockets/byte_stream.hpp"

struct redisReply;
struct redisReader;

namespace p2p {

class RedisConnection;

/// Null: no reply in time. The reply is valid only during the call.
using RedisReplyHandler = std::move_only_function<void(const redisReply* reply)>;

/// The server that has the keys of a group (RedisServers).
struct RedisRoute {
  std::string key{};                        ///< one of them
  std::weak_ptr<RedisConnection> server{};  ///< expired: not known yet, or it has left the cluster
};

struct RedisCommand {
  std::string text;  ///< in the Redis protocol, see `redis_command`
  RedisReplyHandler handler;
  std::shared_ptr<RedisRoute> route{};  ///< of its keys; null: it has none
  unsigned redirects = 0;               ///< how often a server has named another one
  Instant deadline{};                   ///< set by `send`
};

/// A command as bytes of the Redis protocol.
[[nodiscard]] std::string redis_command(std::initializer_list<std::string_view> words);

class RedisConnection final : private ByteStreamListener {
 public:
  static constexpr std::chrono::seconds max_retry_delay{3};
  static constexpr std::size_t max_logged_failures = 50;              ///< kinds, while there is no connection
  static constexpr std::size_t max_pending = 10'000;                  ///< commands at once; further ones fail
  static constexpr std::size_t max_pending_bytes = 64 * 1024 * 1024;  ///< of all these commands

  struct Stats {
    std::uint64_t lost = 0;  ///< working connections that were lost
    bool up = false;
    bool breaker_open = false;  ///< the circuit breaker: commands fail at once
  };
  using MessageHandler = std::function<void(std::string_view text)>;
  /// Gets the command and the error reply, when the server names another one that has the keys (Redis Cluster).
  using RedirectHandler = std::function<void(RedisCommand command, const redisReply* error)>;

  /// Starts to connect. A reply of more than `max_reply_bytes` closes the connection.
  RedisConnection(Loop& loop, RedisAddress address, std::size_t max_reply_bytes, Log& log);
  RedisConnection(const RedisConnection&) = delete;
  RedisConnection& operator=(const RedisConnection&) = delete;
  ~RedisConnection();

  /// Whether commands can be sent: the server responds, or was not tried yet.
  [[nodiscard]] bool ready() const noexcept { return state_ != State::down; }
  /// Calls the command's handler once: later, or inside if no command can be sent.
  void send(RedisCommand command);
  /// Calls the handlers of all commands that wait for a reply, with null.
  void fail_commands();
  /// Uses this connection only to receive messages of a channel. Call it once, before the loop runs. `subscribed` gets
  /// the reply of the server. Failures of the connection are not logged.
  void subscribe(std::string channel, MessageHandler handler,
                 std::function<void(const redisReply* reply)> subscribed);
  void on_redirect(RedirectHandler handler) { redirect_handler_ = std::move(handler); }
  /// `handler` runs after each successful connection.
  void on_connected(std::function<void()> handler) { connected_handler_ = std::move(handler); }

  /// Resolves the name again and connects anew, since it may belong to another server by now. Commands wait. False, and
  /// nothing happens, if the connection has worked for less than a second.
  bool renew();
  /// `key` has the last of the values that this program wrote on this connection and that must not be lost. If the
  /// server still has it after a reconnect, `connection_id` stays.
  void set_mark(std::string key, std::string value) { mark_ = {std::move(key), std::move(value)}; }

  [[nodiscard]] Stats stats() const noexcept {
    return {lost_, connection_id_ != 0 && ready(), state_ == State::down};
  }
  /// A number that changes with each successful connection on which earlier writes may be lost; 0 before the first. No
  /// two servers have the same.
  [[nodiscard]] std::uint64_t connection_id() const noexcept { return connection_id_; }
  [[nodiscard]] const RedisAddress& address() const noexcept { return address_; }
  /// Why the server is not available; null while it is.
  [[nodiscard]] const RedisTrouble* failure() const noexcept { return failure_ ? &*failure_ : nullptr; }

 private:
  //          connected            lost after a while          connected
  //   first ───────────▶ up ◀──────────────────────▶ renewing ───────▶ up
  //     └──────────────▶ down ◀────────────────────────┘   each failure; then `up` again
  enum class State { first, up, renewing, down };           // first: not tried yet
  enum class Step { authenticate, select, ping, measure };  // of the handshake
  struct FreeReader {
    void operator()(redisReader* reader) const noexcept;
  };

  void connect();
  void try_next(std::vector<Endpoint> addresses, const Error& why);
  void connected(StreamSocket socket);
  void start_handshake();
  void check_latency();
  void on_handshake_reply(const redisReply* reply);
  void on_handshake_done(bool has_mark);
  void subscribe_again();
  void schedule_ping();
  void write(std::string_view bytes);
  void parse_replies(std::string_view bytes);
  void on_reply(const redisReply* reply);
  void start_reply_timer();
  void check_reply_deadline();
  [[nodiscard]] bool was_up() const noexcept { return state_ == State::up || state_ == State::renewing; }
  void close();
  void disconnect(const std::string& why) { disconnect(RedisTrouble{"unreachable", why}); }
  void disconnect(const Error& error);
  void disconnect(RedisTrouble failure);
  void log_failure(const RedisTrouble& failure);

  std::size_t on_bytes(std::string_view unread) override;
  void on_writable() override {}
  void on_closed(const std::string& why) override;

  Loop& loop_;
  const RedisAddress address_;
  const std::size_t max_reply_bytes_;
  Log& log_;
  State state_ = State::first;
  bool handshake_done_ = false;  // authenticated, and the response time is short enough: commands can be sent
  std::unique_ptr<ByteStream> stream_;
  std::unique_ptr<redisReader, FreeReader> reader_;
  std::size_t partial_reply_bytes_ = 0;  // size of the incomplete reply
  std::deque<RedisCommand> pending_;     // in the order of their replies
  std::size_t pending_bytes_ = 0;
  std::deque<Step> handshake_;  // whose replies are still to come, before those of pending commands
  std::pair<std::string, std::string> mark_;  // key and value
  std::uint64_t connection_id_ = 0;
  Instant up_since_{};
  std::uint64_t attempt_ = 0;  // callbacks of earlier attempts are ignored
  Executor::TimerId reply_timer_ = 0, handshake_timer_ = 0, retry_timer_ = 0, ping_timer_ = 0;
  std::chrono::milliseconds retry_delay_{0};
  std::uint64_t lost_ = 0;
  std::optional<RedisTrouble> failure_;
  std::set<std::string> logged_failures_;  // kinds, since the last connection; at most max_logged_failures
  bool logs_failures_ = true, is_subscribed_ = false;
  std::string channel_;
  MessageHandler message_handler_;
  std::function<void(const redisReply*)> subscribed_handler_;
  RedirectHandler redirect_handler_;
  std::function<void()> connected_handler_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace p2p

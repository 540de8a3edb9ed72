#include "cache/redis_connection.hpp"

#include <algorithm>
#include <atomic>
#include <new>

#include <hiredis/hiredis.h>

#include "base/files/read_text.hpp"
#include "base/time/backoff.hpp"
#include "net/addresses/host_port.hpp"
#include "net/sockets/connect.hpp"

namespace p2p {
namespace {

constexpr std::chrono::milliseconds connect_timeout{1'000}, first_retry_delay{500}, late_reply_grace{10};
constexpr std::chrono::seconds ping_interval{10};  // to check that a subscribed server is still there
constexpr std::chrono::seconds min_uptime{1};  // of a connection that is renewed when the server closes it

std::string excerpt(const redisReply* reply) {
  return reply->str == nullptr ? std::string() : std::string(reply->str, reply->len).substr(0, 200);
}

/// *3 "message" <channel> <text>
bool is_message(const redisReply* reply) {
  return reply->type == REDIS_REPLY_ARRAY && reply->elements == 3 &&
         excerpt(reply->element[0]) == "message" && reply->element[2]->type == REDIS_REPLY_STRING;
}

/// hiredis allocates as many elements as a reply announces, before they arrive; this limits them.
redisReader* make_reader() {
  constexpr int most_elements = 16;
  redisReader* const reader = redisReaderCreate();
  if (reader == nullptr) throw std::bad_alloc();
  static const redisReplyObjectFunctions usual = *reader->fn;
  static redisReplyObjectFunctions bounded = [] {
    redisReplyObjectFunctions functions = usual;
    functions.createArray = [](const redisReadTask* task, auto elements) -> void* {
      return elements > most_elements ? nullptr : usual.createArray(task, elements);
    };
    return functions;
  }();
  reader->fn = &bounded;
  return reader;
}

/// Reads the CA file each time: it may have been renewed.
Result<TlsClientPtr> tls_for(const RedisAddress& address) {
  TlsClient::Settings settings{.server_name = address.host};
  if (!address.ca_file.empty()) {
    settings.ca = read_text(address.ca_file);
    if (settings.ca.empty())
      return fail(Errc::unavailable, "TLS: cannot read certificates from " + address.ca_file);
  }
  return TlsClient::make(settings);
}

std::uint64_t next_connection_id() noexcept {
  static std::atomic<std::uint64_t> last{0};
  return ++last;
}

}  // namespace

std::string redis_command(std::initializer_list<std::string_view> words) {
  std::vector<const char*> texts;
  std::vector<std::size_t> sizes;
  for (const std::string_view word : words) {
    texts.push_back(word.data());
    sizes.push_back(word.size());
  }
  char* command = nullptr;
  const auto size =
      redisFormatCommandArgv(&command, static_cast<int>(texts.size()), texts.data(), sizes.data());
  if (size < 0) throw std::bad_alloc();
  std::string text(command, static_cast<std::size_t>(size));
  redisFreeCommand(command);
  return text;
}

void RedisConnection::FreeReader::operator()(redisReader* reader) const noexcept { redisReaderFree(reader); }

RedisConnection::RedisConnection(Loop& loop, RedisAddress address, std::size_t max_reply_bytes, Log& log)
    : loop_(loop), address_(std::move(address)), max_reply_bytes_(max_reply_bytes), log_(log) {
  connect();
}

RedisConnection::~RedisConnection() {
  *alive_ = false;
  for (const Executor::TimerId timer : {reply_timer_, handshake_timer_, retry_timer_, ping_timer_})
    loop_.cancel(timer);
}

// ---------------------------------------------------------------- connecting

void RedisConnection::connect() {
  retry_timer_ = 0;
  const auto current = [this, alive = alive_, attempt = ++attempt_] { return *alive && attempt == attempt_; };
  if (!address_.socket.empty())
    return connect_to(loop_, ServerAddress(address_.socket), connect_timeout,
                      [this, current](Result<StreamSocket> socket) {
                        if (!current()) return;
                        socket ? connected(*std::move(socket)) : disconnect(socket.error());
                      });
  // Resolving a name may block, so it runs on the pool.
  const auto resolve = [this, &loop = loop_, current, host_port = HostPort{address_.host, address_.port}] {
    loop.post([this, current, found = resolve_all(host_port)] {
      if (!current()) return;
      found ? try_next({found->rbegin(), found->rend()}, Error(Errc::node_unreachable, "it has no address"))
            : disconnect(found.error());
    });
  };
  if (!loop_.run_blocking(resolve))
    loop_.post([this, current] {
      if (current())
        disconnect("its host name could not be looked up, because too many DNS lookups are already running");
    });
}

/// Tries the addresses from the last to the first.
void RedisConnection::try_next(std::vector<Endpoint> addresses, const Error& why) {
  if (addresses.empty()) return disconnect(why);
  const Endpoint address = addresses.back();
  addresses.pop_back();
  ServerAddress server(address);
  if (address_.tls) {
    Result<TlsClientPtr> tls = tls_for(address_);
    if (!tls) return disconnect(tls.error());
    server.tls = *std::move(tls);
  }
  connect_to(
      loop_, server, connect_timeout,
      [this, alive = alive_, attempt = attempt_, left = std::move(addresses)](Result<StreamSocket> socket) {
        if (!*alive || attempt != attempt_) return;
        socket ? connected(*std::move(socket)) : try_next(left, socket.error());
      });
}

void RedisConnection::connected(StreamSocket socket) {
  reader_.reset(make_reader());
  partial_reply_bytes_ = 0;
  stream_ = std::make_unique<ByteStream>(loop_, std::move(socket), std::string_view(),
                                         static_cast<ByteStreamListener&>(*this));
  handshake_timer_ = loop_.post_at(loop_.clock().now() + std::max(connect_timeout, address_.timeout), [this] {
    handshake_timer_ = 0;
    disconnect("it accepted the connection but does not respond");
  });
  start_handshake();
}

/// The server counts as available when it has responded to a command: one that hangs still accepts
/// connections.
void RedisConnection::start_handshake() {
  std::string commands;
  if (address_.has_credentials()) {
    handshake_.push_back(Step::authenticate);
    commands += address_.user.empty() ? redis_command({"AUTH", address_.password})
                                      : redis_command({"AUTH", address_.user, address_.password});
  }
  if (address_.database != 0) {
    handshake_.push_back(Step::select);
    commands += redis_command({"SELECT", std::to_string(address_.database)});
  }
  handshake_.push_back(Step::ping);
  write(commands + redis_command({"PING"}));
}

/// Authentication may be slow once, but a server that is always slow would delay calls again and again. So
/// its response time is measured with a second command, which also finds out whether the server has lost writes.
void RedisConnection::check_latency() {
  handshake_.push_back(Step::measure);
  handshake_timer_ = loop_.post_at(loop_.clock().now() + address_.timeout, [this] {
    handshake_timer_ = 0;
    disconnect(
        fmt::format("its response time is above {} ms (cache.redis_timeout)", address_.timeout.count()));
  });
  write(mark_.first.empty() ? redis_command({"PING"}) : redis_command({"GET", mark_.first}));
}

void RedisConnection::on_handshake_reply(const redisReply* reply) {
  const Step step = handshake_.front();
  handshake_.pop_front();
  if (reply->type == REDIS_REPLY_ERROR && step != Step::measure) {
    const std::string error = excerpt(reply);
    // as redis-cli does: a server without a password refuses any, but works
    const bool needs_none = address_.password.empty() || error.contains("without any password configured");
    if (step != Step::authenticate || !needs_none)
      return disconnect(explain_redis_error("it responded", error));
    log_.debug(
        "Cache",
        "{} did not accept the user name and password, so the node uses this server without logging in: {}",
        address_.text(), error);
  }
  if (!handshake_.empty()) return;
  loop_.cancel(std::exchange(handshake_timer_, 0));
  if (step != Step::measure) return check_latency();
  on_handshake_done(reply->type == REDIS_REPLY_STRING && excerpt(reply) == mark_.second);
}

void RedisConnection::on_handshake_done(bool has_mark) {
  handshake_done_ = true;
  state_ = State::up;
  up_since_ = loop_.clock().now();
  if (!has_mark) connection_id_ = next_connection_id();
  failure_.reset();
  if (message_handler_) {
    is_subscribed_ = false;
    return subscribe_again();
  }
  constexpr auto text = "{} is connected and used to cache results";
  std::exchange(logged_failures_, {}).empty() ? log_.debug("Cache", text, address_.text())
                                              : log_.info("Cache", text, address_.text());
  std::string commands;
  for (const RedisCommand& command : pending_) commands += command.text;
  write(commands);
  if (connected_handler_) connected_handler_();
}

void RedisConnection::subscribe(std::string channel, MessageHandler handler,
                                std::function<void(const redisReply* reply)> subscribed) {
  channel_ = std::move(channel);
  message_handler_ = std::move(handler);
  subscribed_handler_ = std::move(subscribed);
  logs_failures_ = false;  // the main connection logs failures of this server
}

/// Subscribes, and checks now and then that the server is there and the subscription allowed.
void RedisConnection::subscribe_again() {
  ping_timer_ = loop_.post_at(loop_.clock().now() + ping_interval, [this] { subscribe_again(); });
  if (is_subscribed_) return send({redis_command({"PING"}), [](const redisReply*) {}});
  send({redis_command({"SUBSCRIBE", channel_}), [this](const redisReply* reply) {
          if (reply == nullptr) return;
          is_subscribed_ = reply->type != REDIS_REPLY_ERROR;
          subscribed_handler_(reply);
        }});
}

// ---------------------------------------------------------------- commands

void RedisConnection::send(RedisCommand command) {
  if (!ready() || pending_.size() >= max_pending || pending_bytes_ + command.text.size() > max_pending_bytes)
    return command.handler(nullptr);
  command.deadline = loop_.clock().now() + address_.timeout;
  if (handshake_done_) write(command.text);
  pending_bytes_ += command.text.size();
  pending_.push_back(std::move(command));
  start_reply_timer();
}

void RedisConnection::write(std::string_view bytes) {
  stream_->output() += bytes;
  stream_->flush_soon();
}

/// One timer, for the oldest command.
void RedisConnection::start_reply_timer() {
  if (reply_timer_ != 0 || pending_.empty()) return;
  reply_timer_ = loop_.post_at(pending_.front().deadline, [this] {
    reply_timer_ = 0;
    check_reply_deadline();
  });
}

/// If this loop was blocked, the reply may already be in the socket, so it gets a little more time.
void RedisConnection::check_reply_deadline() {
  if (pending_.empty()) return;
  const Instant now = loop_.clock().now();
  if (now < pending_.front().deadline) return start_reply_timer();
  if (now - pending_.front().deadline > late_reply_grace) {
    for (RedisCommand& command : pending_)
      command.deadline = std::max(command.deadline, now + late_reply_grace);
    return start_reply_timer();
  }
  disconnect(fmt::format("it did not respond within {} ms (cache.redis_timeout)", address_.timeout.count()));
}

// ---------------------------------------------------------------- replies

std::size_t RedisConnection::on_bytes(std::string_view unread) {
  parse_replies(unread);
  return unread.size();
}

void RedisConnection::parse_replies(std::string_view bytes) {
  if (redisReaderFeed(reader_.get(), bytes.data(), bytes.size()) != REDIS_OK)
    return disconnect("its reply is too large");
  partial_reply_bytes_ += bytes.size();
  const auto alive = alive_;
  const ByteStream* const stream = stream_.get();
  void* taken = nullptr;
  while (*alive && stream_.get() == stream) {
    if (redisReaderGetReply(reader_.get(), &taken) != REDIS_OK)
      return disconnect("its reply is not valid Redis protocol");
    if (taken == nullptr) {
      if (partial_reply_bytes_ > max_reply_bytes_) disconnect("its reply is too large");
      return;
    }
    partial_reply_bytes_ = 0;
    const std::unique_ptr<redisReply, void (*)(void*)> reply(static_cast<redisReply*>(taken),
                                                             freeReplyObject);
    on_reply(reply.get());
  }
}

void RedisConnection::on_reply(const redisReply* reply) {
  if (!handshake_.empty()) return on_handshake_reply(reply);
  if (message_handler_ && is_message(reply))
    return message_handler_({reply->element[2]->str, reply->element[2]->len});
  if (pending_.empty()) return disconnect("it sent a reply without a command");
  retry_delay_ = {};  // the server works: the next retry may be early again
  RedisCommand command = std::move(pending_.front());
  pending_.pop_front();
  pending_bytes_ -= command.text.size();
  if (redirect_handler_ && reply->type == REDIS_REPLY_ERROR)
    if (const std::string error = excerpt(reply); error.starts_with("MOVED ") || error.starts_with("ASK "))
      return redirect_handler_(std::move(command), reply);
  command.handler(reply);
}

// ---------------------------------------------------------------- the end of a connection

void RedisConnection::on_closed(const std::string& why) {
  if (!renew()) disconnect(why);
}

/// Commands without a reply are sent again: a server that closes an idle connection has not read them, and a command
/// that runs twice does no harm.
bool RedisConnection::renew() {
  const bool has_worked = state_ == State::up && loop_.clock().now() - up_since_ >= min_uptime;
  if (!has_worked || message_handler_) return false;  // messages of the meantime are lost anyway
  close();
  state_ = State::renewing;
  connect();
  return true;
}

void RedisConnection::close() {
  loop_.cancel(std::exchange(handshake_timer_, 0));
  loop_.cancel(std::exchange(ping_timer_, 0));
  ++attempt_;
  handshake_done_ = false;
  handshake_.clear();
  stream_.reset();
}

void RedisConnection::disconnect(const Error& error) {
  const Value& reason = error.detail()["reason"];  // without the address
  disconnect(reason.is_string() ? reason.as_string() : error.message());
}

/// Closes the connection and schedules a new attempt. Until that succeeds, no call waits for Redis.
void RedisConnection::disconnect(RedisTrouble failure) {
  loop_.cancel(std::exchange(reply_timer_, 0));
  close();
  log_failure(failure);
  if (was_up()) ++lost_;
  failure_ = std::move(failure);
  state_ = State::down;
  retry_delay_ = Backoff<std::chrono::milliseconds>{first_retry_delay, max_retry_delay}.after(retry_delay_);
  if (retry_timer_ == 0)
    retry_timer_ = loop_.post_at(loop_.clock().now() + retry_delay_, [this] { connect(); });
  fail_commands();
}

void RedisConnection::fail_commands() {
  const auto alive = alive_;
  pending_bytes_ = 0;
  for (RedisCommand& command : std::exchange(pending_, {}))
    if (*alive) command.handler(nullptr);
}

/// Each kind of failure is logged once, until the server works again.
void RedisConnection::log_failure(const RedisTrouble& failure) {
  if (!logs_failures_ || logged_failures_.size() >= max_logged_failures ||
      !logged_failures_.insert(failure.error).second)
    return;
  if (failure.error != "unreachable")
    log_.warn("Cache", "{} cannot be used, results are cached in memory only: {}", address_.text(),
              failure.text());
  else if (was_up())
    log_.warn("Cache", "{} is no longer reachable: {}; results are cached in memory only until it is back",
              address_.text(), failure.what);
  else
    log_.info("Cache",
              "{} is not reachable, results are cached in memory only: {}; to run without Redis, set "
              "REDIS_URL to an empty value",
              address_.text(), failure.what);
}

}  // namespace p2p

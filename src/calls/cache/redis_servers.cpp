#include "cache/redis_servers.hpp"

#include <algorithm>

#include <hiredis/hiredis.h>

#include "net/addresses/host_port.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds between_checks{10};

}  // namespace

RedisServers::RedisServers(Loop& loop, RedisAddress address, std::size_t max_reply_bytes, Log& log)
    : loop_(loop),
      max_reply_bytes_(max_reply_bytes),
      log_(log),
      first_(std::make_shared<RedisConnection>(loop, std::move(address), max_reply_bytes, log)) {
  for (const char* key : {"p2p:{1}", "p2p:{2}", "p2p:{3}", "p2p:{4}", "p2p:{5}", "p2p:{6}", "p2p:{7}"})
    samples_.push_back(std::make_shared<RedisRoute>(key));
  watch(*first_);
  first_->on_connected([this] {
    find_others();
    if (connected_handler_) connected_handler_();
  });
}

RedisServers::~RedisServers() { loop_.cancel(check_timer_); }

/// Reads keys of different slots. A cluster names the servers that have them, which are needed when the first one dies.
void RedisServers::find_others() {
  for (const Route& sample : samples_)
    first_->send({redis_command({"GET", sample->key}), [](const redisReply*) {}, sample});
}

void RedisServers::watch(RedisConnection& server) {
  server.on_redirect([this, &server](RedisCommand command, const redisReply* error) {
    redirect(server, std::move(command), error);
  });
}

RedisServers::Server RedisServers::last_server_of(const RedisRoute& route) const noexcept {
  Server server = route.server.lock();
  return server != nullptr ? server : first_;
}

/// The last known one; if that is down, any other: after a failover they name its successor.
RedisServers::Server RedisServers::server_of(const RedisRoute& route) const noexcept {
  if (Server server = last_server_of(route); server->ready()) return server;
  if (first_->ready()) return first_;
  const auto found =
      std::ranges::find_if(others_, [](const auto& other) { return other.second.server->stats().up; });
  return found == others_.end() ? nullptr : found->second.server;
}

void RedisServers::send(RedisCommand command) {
  const Server server = command.route ? server_of(*command.route) : server_of({});
  server != nullptr ? server->send(std::move(command)) : command.handler(nullptr);
}

// ---------------------------------------------------------------- the servers of a cluster

/// `error`: "MOVED 3999 10.0.0.5:6381", from now on, or "ASK 3999 10.0.0.5:6381", for this command only.
void RedisServers::redirect(const RedisConnection& from, RedisCommand command, const redisReply* error) {
  const Server server = ++command.redirects > max_redirects ? nullptr : server_in(error, from);
  if (server == nullptr) return command.handler(error);
  if (std::string_view(error->str, error->len).starts_with("ASK "))
    server->send({redis_command({"ASKING"}), [](const redisReply*) {}});
  else if (command.route)
    use(command.route, server);
  server->send(std::move(command));
}

void RedisServers::use(const Route& route, const Server& server) {
  route->server = server;
  routes_.insert(route);
}

/// The server that a redirection names.
RedisServers::Server RedisServers::server_in(const redisReply* error, const RedisConnection& from) {
  const std::string_view text(error->str, error->len);
  return server_at(text.substr(text.rfind(' ') + 1), from);
}

/// Null if it is not a valid address, or there are too many.
RedisServers::Server RedisServers::server_at(std::string_view host_port, const RedisConnection& named_by) {
  const auto colon = host_port.rfind(':');  // IPv6 addresses have no brackets here
  if (colon == host_port.npos) return nullptr;
  RedisAddress address = first_->address();
  // an empty host: that of the server that says so
  const std::string host(colon == 0 ? std::string_view(named_by.address().host) : host_port.substr(0, colon));
  const Result<HostPort> place =
      split_host_port('[' + host + ']' + std::string(host_port.substr(colon)), address.port);
  if (!place) return nullptr;
  address.socket.clear();
  address.host = place->host;
  address.port = place->port;
  const std::string name = address.text();
  if (first_->address().text() == name) return first_;
  if (!others_.contains(name) && others_.size() >= max_servers) return nullptr;
  Other& other = others_[name];
  other.named = true;
  if (other.server == nullptr) {
    other.server = std::make_shared<RedisConnection>(loop_, std::move(address), max_reply_bytes_, log_);
    watch(*other.server);
  }
  schedule_check();
  return other.server;
}

void RedisServers::schedule_check() {
  if (check_timer_ != 0 || others_.empty()) return;
  check_timer_ = loop_.post_at(loop_.clock().now() + between_checks, [this] {
    check_timer_ = 0;
    check_others();
    schedule_check();
  });
}

/// A running server tells us when its keys have moved. For one that no longer responds, such as a pod that was restarted
/// with another address, the other servers are asked who has its keys.
void RedisServers::check_others() {
  std::set<Server> used;
  std::erase_if(routes_, [](const auto& route) { return route.expired(); });
  for (const auto& weak : routes_) {
    const Route route = weak.lock();
    const Server server = last_server_of(*route);
    used.insert(server);
    if (!server->ready()) find_server_of(route);
  }
  std::vector<Server> unused;
  for (auto next = others_.begin(); next != others_.end();) {
    const auto at = next++;
    if (std::exchange(at->second.named, false) || used.contains(at->second.server)) continue;
    unused.push_back(std::move(at->second.server));
    others_.erase(at);
  }
  for (const Server& server : unused) {
    lost_ += server->stats().lost;
    server->fail_commands();
  }
}

/// Reads a key of the group: the reply is the value, or names the server that has it.
void RedisServers::find_server_of(const Route& route) {
  const Server other = server_of(*route);
  if (other == nullptr) return;
  const auto on_reply = [this, route, from = std::weak_ptr(other)](const redisReply* reply) {
    const Server sender = from.lock();
    if (reply == nullptr || sender == nullptr) return;
    const bool has_it = reply->type != REDIS_REPLY_ERROR;
    const bool names_other = !has_it && std::string_view(reply->str, reply->len).starts_with("MOVED ");
    if (const Server server = has_it ? sender : names_other ? server_in(reply, *sender) : nullptr)
      use(route, server);
  };
  // with the last redirection behind it, the reply comes here
  other->send({redis_command({"GET", route->key}), on_reply, nullptr, max_redirects});
}

// ---------------------------------------------------------------- what is known of them

std::optional<RedisTrouble> RedisServers::failure() const {
  if (const RedisTrouble* trouble = first_->failure()) return *trouble;
  for (const auto& [name, other] : others_)
    if (const RedisTrouble* trouble = other.server->failure())
      return RedisTrouble{trouble->error, name + ", which holds some of the keys: " + trouble->what,
                          trouble->remedy};
  return std::nullopt;
}

std::uint64_t RedisServers::connection_id(const RedisRoute& route) const noexcept {
  return last_server_of(route)->connection_id();
}

void RedisServers::set_mark(const RedisRoute& route, std::string key, std::string value) {
  last_server_of(route)->set_mark(std::move(key), std::move(value));
}

void RedisServers::find_again(RedisRoute& route) {
  if (last_server_of(route) == first_)
    first_->renew();
  else
    route.server.reset();
}

RedisConnection::Stats RedisServers::stats() const noexcept {
  RedisConnection::Stats all = first_->stats();
  all.lost += lost_;
  for (const auto& [name, other] : others_) {
    const RedisConnection::Stats stats = other.server->stats();
    all.lost += stats.lost;
    all.up |= stats.up;
  }
  all.breaker_open = !ready();
  return all;
}

}  // namespace p2p

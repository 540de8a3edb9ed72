// RedisServers: the connections to one Redis, which is a single server or a Redis Cluster. In a cluster each server has
// a part of the keys and names the right one for the others (MOVED, ASK). The connection to that server is made then
// and kept until the cluster names others for all keys. A group of keys that are used together has one hash tag, the text
// in {}, so one server has them all.
//
//   const auto route = std::make_shared<RedisRoute>("{group}:a");      // for each group
//   servers.send({redis_command({"GET", "{group}:a"}), handler, route});
//
// Threads:  its own loop.
// Lifetime: as RedisConnection.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "cache/redis_connection.hpp"

namespace p2p {

class RedisServers {
 public:
  static constexpr unsigned max_redirects = 4;  ///< of one command
  static constexpr std::size_t max_servers =
      100;  ///< a wrong server may name any number; each costs a connection

  RedisServers(Loop& loop, RedisAddress address, std::size_t max_reply_bytes, Log& log);
  RedisServers(const RedisServers&) = delete;
  RedisServers& operator=(const RedisServers&) = delete;
  ~RedisServers();

  /// As RedisConnection::send, to the server that has the keys. In a cluster every command with keys needs its route.
  void send(RedisCommand command);
  /// Whether the server of these keys can be used, or another one that may know the right one.
  [[nodiscard]] bool ready(const RedisRoute& route) const noexcept { return server_of(route) != nullptr; }
  [[nodiscard]] bool ready() const noexcept { return server_of({}) != nullptr; }
  /// As RedisConnection::connection_id, of the server of these keys.
  [[nodiscard]] std::uint64_t connection_id(const RedisRoute& route) const noexcept;
  /// As RedisConnection::set_mark.
  void set_mark(const RedisRoute& route, std::string key, std::string value);
  /// The server of these keys refuses them: finds the right one anew, starting at the configured name.
  void find_again(RedisRoute& route);

  /// Closes and forgets the servers without keys in use, and finds the successors of servers that are down. Runs by
  /// itself every 10 seconds.
  void check_others();
  /// The connections, with that to the configured server.
  [[nodiscard]] std::size_t size() const noexcept { return 1 + others_.size(); }

  /// What keeps a server from being used, the configured one or another one of its cluster; none: nothing does.
  [[nodiscard]] std::optional<RedisTrouble> failure() const;
  /// The server whose address is configured.
  [[nodiscard]] const RedisConnection& first() const noexcept { return *first_; }
  /// As RedisConnection::on_connected, for the configured server.
  void on_connected(std::function<void()> handler) { connected_handler_ = std::move(handler); }
  /// The sums of all connections; `up` when one is.
  [[nodiscard]] RedisConnection::Stats stats() const noexcept;

 private:
  using Server = std::shared_ptr<RedisConnection>;
  using Route = std::shared_ptr<RedisRoute>;
  struct Other {
    Server server;
    bool named = false;  // since the last check
  };
  [[nodiscard]] Server server_of(const RedisRoute& route) const noexcept;
  /// The last known server, also if it is down.
  [[nodiscard]] Server last_server_of(const RedisRoute& route) const noexcept;
  Server server_at(std::string_view host_port, const RedisConnection& named_by);
  Server server_in(const redisReply* error, const RedisConnection& from);
  void watch(RedisConnection& server);
  void find_others();
  void schedule_check();
  void find_server_of(const Route& route);
  void use(const Route& route, const Server& server);
  void redirect(const RedisConnection& from, RedisCommand command, const redisReply* error);

  Loop& loop_;
  const std::size_t max_reply_bytes_;
  Log& log_;
  const Server first_;
  std::function<void()> connected_handler_;
  std::map<std::string, Other, std::less<>> others_;               // by host:port
  std::set<std::weak_ptr<RedisRoute>, std::owner_less<>> routes_;  // those that a server has named
  std::vector<Route> samples_;  // keys of different slots, so that several servers are known
  std::uint64_t lost_ = 0;      // connections of servers that are forgotten
  Executor::TimerId check_timer_ = 0;
};

}  // namespace p2p

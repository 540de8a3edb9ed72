// RedisCache: the second level of the result cache, in a Redis server, shared with other nodes and kept
// across restarts. The server is not trusted: each result is encrypted for its key, with the cluster's keys
// (ResultSeal). Other values are ignored and counted.
//
//   p2p:{<cluster>:<service/method>:<content>:<scope>}:<params>          a result
//   p2p:{<cluster>:<service/method>:<content>:<scope>}:since             a stamp for all results of the method
//   p2p:{<cluster>:<service/method>:<content>:<scope>}:<group>:since     a stamp for one group of results; usually absent
//   p2p:{<cluster>:<service/method>:<content>:<scope>}:<params>:run      the node that runs the method; see `claim`
//   p2p:{<cluster>:<service/method>:<content>:<scope>}:<node>:since      written with each invalidation by this node
//
// A Redis Cluster keeps all keys with the same text in {} on one server.
//
// `content` (the service's code and settings), `params` and `group` (params_group.hpp) are keyed digests. `scope` is a
// node id, or `cluster`.
//
// A stamp is a random value that is replaced to invalidate results. Each result contains the stamps that were valid
// when its method began, so an invalidation also covers methods that are running. If the method's stamp is missing, no
// result is used and a new stamp is written. Someone with write access to the server can restore an invalidated result
// until it expires, but can neither read nor forge one.
//
// The channel `p2p:<cluster>:news` carries invalidations to nodes that cannot be reached otherwise. Its messages are
// signed but not encrypted, so that nodes of release 1.5.0 understand them. They must not contain parameters.
//
// Threads:  its own loop.
// Lifetime: as RedisConnection.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/secrets/digest.hpp"
#include "base/secrets/random.hpp"
#include "base/secrets/secret.hpp"
#include "cache/redis_servers.hpp"
#include "cache/redis_troubles.hpp"
#include "cache/result_seal.hpp"

namespace p2p {

class RedisCache {
 public:
  struct Stats {
    std::uint64_t hits = 0, misses = 0;
    std::uint64_t rejected = 0;  ///< values that no node of this cluster has written there
    std::uint64_t refused = 0;   ///< results that the server did not store, because it is full or a replica
  };
  struct Result {
    Value value;
    std::chrono::milliseconds age, left;
  };
  /// The keys of a method's results.
  struct KeySpace {
    std::string prefix;  ///< the common prefix
    std::chrono::milliseconds
        lifetime;  ///< of stamps: longer than a result that is computed now can be valid
    std::shared_ptr<RedisRoute> route = std::make_shared<RedisRoute>(prefix);
  };
  struct Found {
    std::optional<Result> result;
    /// For `put`: the stamps for results whose method begins now. None: the server did not respond, or has
    /// not confirmed an invalidation yet (MethodResults::find_shared).
    std::optional<std::string> stamps;
  };

  /// `secret` is the cluster's key, `node` this node's id.
  RedisCache(Loop& loop, RedisAddress address, std::string_view secret, std::string cluster, std::string node,
             Random& random, Log& log);
  RedisCache(const RedisCache&) = delete;
  RedisCache& operator=(const RedisCache&) = delete;
  ~RedisCache();

  /// Bytes of the largest value that is stored or read. The same for all nodes, so that each can read what another one
  /// has stored.
  static constexpr std::size_t max_stored_bytes = 16 * 1024 * 1024;

  /// The keys for results of the method `path`, of the service version `content`. `scope`: the id of the only
  /// node that uses them, or `cluster`.
  [[nodiscard]] KeySpace key_space(std::string_view path, std::string_view content, std::string_view scope,
                                   std::chrono::milliseconds lifetime) const;

  /// Whether the server of these keys can be used.
  [[nodiscard]] bool ready(const KeySpace& key_space) const noexcept {
    return servers_.ready(*key_space.route);
  }
  /// Changes when the server of these keys may have lost an invalidation.
  [[nodiscard]] std::uint64_t connection_id(const KeySpace& key_space) const noexcept {
    return servers_.connection_id(*key_space.route);
  }
  void find(const KeySpace& key_space, std::string_view params, std::string_view group,
            std::function<void(Found)> done);
  void put(const KeySpace& key_space, std::string_view params, std::string_view stamps, const Value& value,
           std::chrono::milliseconds ttl);
  /// Deletes one result.
  void erase(const KeySpace& key_space, std::string_view params);
  /// Invalidates the results of a group whose method has begun before. `done` gets whether the server has confirmed it.
  void invalidate_group(const KeySpace& key_space, std::string_view group, std::function<void(bool)> done);
  /// Invalidates all results whose method has begun before.
  void invalidate_all(const KeySpace& key_space, std::function<void(bool)> done);

  /// A lock, so that only one node runs the method while others wait for its result: `done` gets true for one
  /// node at a time. It expires after a second unless it is renewed, so that no caller waits for a node that has
  /// failed.
  static constexpr std::chrono::milliseconds claim_lifetime{1'000};
  void claim(const KeySpace& key_space, std::string_view params, std::function<void(bool)> done);
  void renew_claim(const KeySpace& key_space, std::string_view params);
  void release_claim(const KeySpace& key_space, std::string_view params);

  /// See ResultSeal.
  void use_gossip_keys(const std::vector<std::string>& keys) { seal_.use_gossip_keys(keys); }

  /// Sends a message to all nodes that are connected to this server. There is no confirmation.
  void publish(const Value& message);
  /// Receives such messages. Call it once, before the loop runs.
  void subscribe(std::function<void(const Value& message)> handler);

  [[nodiscard]] Stats stats() const noexcept { return stats_; }
  [[nodiscard]] const RedisServers& servers() const noexcept { return servers_; }
  [[nodiscard]] const std::map<RedisUse, RedisTrouble>& troubles() const noexcept {
    return troubles_.current();
  }

 private:
  [[nodiscard]] std::string key_of(const KeySpace& key_space, std::string_view params) const;
  [[nodiscard]] std::string stamp_key(const KeySpace& key_space, std::string_view group) const;
  [[nodiscard]] std::string claim_key(const KeySpace& key_space, std::string_view params) const;
  [[nodiscard]] std::optional<Result> unseal(std::string_view key, std::string_view stamps,
                                             std::string_view sealed);
  void send(RedisUse use, const KeySpace& key_space, std::initializer_list<std::string_view> words,
            RedisReplyHandler done);
  void on_reply(RedisUse use, RedisRoute* route, const redisReply* reply);
  void probe();
  std::string write_stamp(const KeySpace& key_space, const std::string& key, std::function<void(bool)> done);
  void write_mark(const KeySpace& key_space);
  void reject(std::string_view key);

  Loop& loop_;
  Random& random_;
  Log& log_;
  const std::string cluster_, node_;
  ResultSeal seal_;
  RedisTroubles troubles_;
  RedisServers servers_;
  std::optional<RedisConnection> subscriber_;  // a connection that has subscribed cannot send other commands
  const KeySpace probes_;
  Executor::TimerId probe_timer_ = 0;
  Stats stats_;
  bool logged_rejected_ = false;
};

}  // namespace p2p

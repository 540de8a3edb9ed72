#include "cache/redis_troubles.hpp"

#include <algorithm>

#include <fmt/format.h>

namespace p2p {
namespace {

constexpr std::chrono::hours between_logs{1};  // of one kind of error that comes and goes
constexpr std::size_t max_kinds = 50;          // of errors that are logged in this time; Redis has about 30
constexpr std::size_t max_reply = 200;         // bytes of a reply that are shown

struct Remedy {
  std::string_view beginning;  // of the reply
  std::string_view text;
};

constexpr Remedy remedies[] = {
    {"NOAUTH", "set REDIS_URL=redis://:PASSWORD@HOST"},
    {"WRONGPASS", "correct the user name and password in REDIS_URL; write a % in them as %25"},
    {"NOPERM",
     "give the Redis user the permissions it needs: ACL SETUSER NAME ~p2p:* &p2p:* +ping +select +get +mget "
     "+set +del +pexpire "
     "+publish "
     "+subscribe +asking"},
    {"OOM", "raise maxmemory of Redis, or set its maxmemory-policy to volatile-lru"},
    {"MISCONF", "Redis cannot write to its disk; see the Redis log for the reason"},
    {"READONLY",
     "this server is a replica: put the address of the master into REDIS_URL, or a host name that always "
     "resolves to the master"},
    {"LOADING", "the node uses Redis again as soon as Redis has loaded its data"},
    {"MASTERDOWN", "this server is a replica without a master: put the address of the master into REDIS_URL"},
    {"NOREPLICAS", "start the replicas of Redis, or lower its min-replicas-to-write"},
    {"CLUSTERDOWN", "repair the Redis Cluster; to find the fault, run: redis-cli --cluster check HOST:PORT"},
    {"MOVED",
     "the Redis Cluster redirected the node to a server without a usable address: set cluster-announce-ip or "
     "cluster-announce-hostname on that server"},
    {"TRYAGAIN",
     "the Redis Cluster is moving these keys to another server; the node uses Redis again when the move has "
     "finished"},
    {"DENIED", "set a password in Redis and in REDIS_URL, or set protected-mode to no in Redis"},
    {"ERR max number of clients", "raise maxclients of Redis"},
    {"ERR DB index", "change the database number in REDIS_URL to one that the server has"},
    {"ERR SELECT is not allowed in cluster mode",
     "a Redis Cluster has only database 0; omit the database number from REDIS_URL"},
    {"ERR unknown command",
     "this server does not store data; if it is a Sentinel, set REDIS_URL to the master's address, or to "
     "a host name that always resolves to the master"},
};

std::string_view effect_of(RedisUse use) noexcept {
  switch (use) {
    case RedisUse::connect: return "it cannot be used";
    case RedisUse::read: return "results cannot be read";
    case RedisUse::write: return "results cannot be stored";
    case RedisUse::publish:
      return "cache invalidations cannot be sent through Redis, so nodes that this node cannot reach "
             "directly may keep outdated results";
    case RedisUse::subscribe:
      return "cache invalidations cannot be received through Redis, so this node may keep outdated results "
             "if the node that invalidates them cannot reach this node directly";
  }
  return "";
}

/// "NOPERM"; "ERR" for a text without such a word. It becomes a label of a metric.
std::string kind_of(std::string_view reply) {
  constexpr std::size_t longest = 20;
  const std::string_view word = reply.substr(0, reply.find(' '));
  const bool is_kind = !word.empty() && word.size() <= longest &&
                       std::ranges::all_of(word, [](char c) { return c >= 'A' && c <= 'Z'; });
  return std::string(is_kind ? word : "ERR");
}

}  // namespace

std::string_view name_of(RedisUse use) noexcept {
  constexpr std::string_view names[] = {"connect", "read", "write", "publish", "subscribe"};
  return names[static_cast<std::size_t>(use)];
}

RedisTrouble explain_redis_error(std::string_view effect, std::string_view reply) {
  std::string_view text = reply.substr(0, std::min(reply.find_first_of("\r\n"), max_reply));
  while (text.ends_with('.') || text.ends_with(' ')) text.remove_suffix(1);
  const auto known = std::ranges::find_if(
      remedies, [&](const Remedy& remedy) { return reply.starts_with(remedy.beginning); });
  return {kind_of(reply), fmt::format("{}: {}", effect, text),
          std::string(known == std::end(remedies) ? std::string_view() : known->text)};
}

void RedisTroubles::refused(RedisUse use, std::string_view reply) {
  RedisTrouble& trouble = current_[use];
  trouble = explain_redis_error(effect_of(use), reply);
  const Instant now = clock_.now();
  std::erase_if(logged_, [&](const auto& logged) { return now - logged.second >= between_logs; });
  if (logged_.size() >= max_kinds || !logged_.try_emplace({use, trouble.error}, now).second) return;
  log_.warn("Cache", "{}: {}", address_, trouble.text());
}

}  // namespace p2p

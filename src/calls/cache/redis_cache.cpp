#include "cache/redis_cache.hpp"

#include <algorithm>
#include <cmath>
#include <cstdlib>

#include <hiredis/hiredis.h>

#include "base/json/json.hpp"
#include "base/text/utf8.hpp"

namespace p2p {
namespace {

using Milliseconds = std::chrono::milliseconds;

constexpr std::size_t stamp_bytes = 16, stamps_bytes = 2 * stamp_bytes;
constexpr std::string_view no_stamp = "................";  // of a group that was never invalidated
constexpr std::chrono::minutes max_message_age{1};         // older messages may be replayed by an attacker
constexpr std::size_t reply_overhead = 4096;               // of a reply, besides the result
constexpr std::chrono::seconds between_probes{3};
constexpr std::size_t max_depth = 64;
constexpr json::Limits limits{
    .depth = max_depth, .values = RedisCache::max_stored_bytes, .string = RedisCache::max_stored_bytes};

/// What is encrypted: creation time | expiry time (milliseconds of the wall clock) | stamps | result as JSON.
struct Head {
  static constexpr std::size_t time = 8, since = stamps_bytes;
  static constexpr std::size_t size = 2 * time + since;
};

void append_time(std::int64_t time, std::string& out) {
  for (int shift = 56; shift >= 0; shift -= 8)
    out += static_cast<char>(static_cast<std::uint64_t>(time) >> shift);
}

std::int64_t read_time(std::string_view bytes) {
  std::uint64_t time = 0;
  for (const char byte : bytes.substr(0, Head::time)) time = time << 8 | static_cast<unsigned char>(byte);
  return static_cast<std::int64_t>(time);
}

std::int64_t wall_ms(const Clock& clock) {
  return std::chrono::duration_cast<Milliseconds>(clock.wall().time_since_epoch()).count();
}

/// Whether the value can be stored as JSON and read again without loss.
bool survives_json(const Value& value, std::size_t depth = 0) {
  if (!json::kept_text(value).empty()) return true;  // valid; if too deep, it is a miss when it is read
  if (value.is_string()) return is_utf8(value.as_string());
  if (value.kind() == Value::Kind::real) return std::isfinite(value.as_double());
  if (!value.is_array() && !value.is_object()) return true;
  if (++depth > max_depth) return false;
  if (value.is_array())
    return std::ranges::all_of(value.as_array(),
                               [&](const Value& item) { return survives_json(item, depth); });
  return std::ranges::all_of(value.as_object(), [&](const Member& entry) {
    return is_utf8(entry.first) && survives_json(entry.second, depth);
  });
}

std::string_view text_of(const redisReply* reply) {
  return reply->type == REDIS_REPLY_STRING ? std::string_view(reply->str, reply->len) : std::string_view();
}

std::string new_stamp(Random& random) {
  const std::uint64_t number = random.next();
  return hex({reinterpret_cast<const char*>(&number), sizeof number});
}

}  // namespace

RedisCache::RedisCache(Loop& loop, RedisAddress address, std::string_view secret, std::string cluster,
                       std::string node, Random& random, Log& log)
    : loop_(loop),
      random_(random),
      log_(log),
      cluster_(std::move(cluster)),
      node_(std::move(node)),
      seal_(secret),
      troubles_(loop.clock(), address.text(), log),
      servers_(loop, std::move(address), max_stored_bytes + reply_overhead, log),
      probes_(key_space("probe", "", node_, {})) {
  servers_.on_connected([this] { probe(); });
}

RedisCache::~RedisCache() { loop_.cancel(probe_timer_); }

RedisCache::KeySpace RedisCache::key_space(std::string_view path, std::string_view content,
                                           std::string_view scope, Milliseconds lifetime) const {
  std::string keys = "p2p:{" + cluster_ + ':';
  keys.append(path).append(":").append(seal_.name_of(std::string(path).append(":").append(content)));
  keys.append(":").append(scope).append("}:");
  return {std::move(keys), lifetime};
}

/// The prefix is part of the digest, so that equal parameters of different methods cannot be recognised.
std::string RedisCache::key_of(const KeySpace& key_space, std::string_view params) const {
  return key_space.prefix + seal_.name_of((key_space.prefix + "params:").append(params));
}

std::string RedisCache::stamp_key(const KeySpace& key_space, std::string_view group) const {
  return key_space.prefix + seal_.name_of((key_space.prefix + "group:").append(group)) + ":since";
}

std::string RedisCache::claim_key(const KeySpace& key_space, std::string_view params) const {
  return key_of(key_space, params) + ":run";
}

// ---------------------------------------------------------------- commands and errors

void RedisCache::send(RedisUse use, const KeySpace& key_space, std::initializer_list<std::string_view> words,
                      RedisReplyHandler done) {
  servers_.send(
      {redis_command(words),
       [this, use, route = key_space.route, done = std::move(done)](const redisReply* reply) mutable {
         on_reply(use, route.get(), reply);
         done(reply);
       },
       key_space.route});
}

/// A replica refuses to write, and a server that was removed from its cluster refuses all. The name in the URL may belong
/// to another one by now, so it is resolved again.
void RedisCache::on_reply(RedisUse use, RedisRoute* route, const redisReply* reply) {
  if (reply == nullptr) return;
  if (reply->type != REDIS_REPLY_ERROR) return troubles_.worked(use);
  const std::string_view error(reply->str, reply->len);
  if (error.starts_with("WRONGTYPE")) return;  // somebody else's value in one of our keys
  troubles_.refused(use, error);
  if (route != nullptr && (error.starts_with("READONLY") || error.starts_with("CLUSTERDOWN")))
    servers_.find_again(*route);
  if (probe_timer_ == 0 && use != RedisUse::subscribe)
    probe_timer_ = loop_.post_at(loop_.clock().now() + between_probes, [this] {
      probe_timer_ = 0;
      probe();
    });
}

/// Finds out what the server allows before the first call needs it, and whether a trouble has ended.
void RedisCache::probe() {
  const std::string stamp = probes_.prefix + "since";
  send(RedisUse::read, probes_, {"MGET", stamp, probes_.prefix + node_}, [](const redisReply*) {});
  send(RedisUse::write, probes_, {"SET", stamp, "", "PX", "1"}, [](const redisReply*) {});
  if (troubles().contains(RedisUse::publish))
    return publish(Value{{"to", Value::array()}});  // no node acts on it
  servers_.send({redis_command({"PUBLISH", "p2p:" + cluster_ + ":probe:news",
                                ""}),  // no node subscribes to this channel
                 [this](const redisReply* reply) { on_reply(RedisUse::publish, nullptr, reply); }});
}

// ---------------------------------------------------------------- results

void RedisCache::find(const KeySpace& key_space, std::string_view params, std::string_view group,
                      std::function<void(Found)> done) {
  const std::string key = key_of(key_space, params);
  send(RedisUse::read, key_space, {"MGET", key, key_space.prefix + "since", stamp_key(key_space, group)},
       [this, key, key_space, done = std::move(done)](const redisReply* reply) {
         Found found;
         if (reply != nullptr && reply->type == REDIS_REPLY_ARRAY && reply->elements == 3) {
           const std::string_view sealed = text_of(reply->element[0]), key_stamp = text_of(reply->element[2]);
           std::string stamps(text_of(reply->element[1]));
           const bool valid = stamps.size() == stamp_bytes;
           if (!valid) stamps = write_stamp(key_space, key_space.prefix + "since", [](bool) {});
           stamps += key_stamp.size() == stamp_bytes ? key_stamp : no_stamp;
           if (valid && !sealed.empty()) found.result = unseal(key, stamps, sealed);
           found.stamps = std::move(stamps);
         }
         ++(found.result ? stats_.hits : stats_.misses);
         done(std::move(found));
       });
}

/// None when the value is not authentic, invalidated or expired.
std::optional<RedisCache::Result> RedisCache::unseal(std::string_view key, std::string_view stamps,
                                                     std::string_view sealed) {
  const std::optional<std::string> plain = seal_.decrypt(sealed, key);
  if (!plain || plain->size() < Head::size) {
    reject(key);
    return std::nullopt;
  }
  const std::string_view rest = *plain;
  const std::int64_t written_at = read_time(rest), until = read_time(rest.substr(Head::time)),
                     now = wall_ms(loop_.clock());
  if (rest.substr(2 * Head::time, Head::since) != stamps || until <= now) return std::nullopt;
  auto value = json::parse(rest.substr(Head::size), limits, json::no_levels);
  if (!value) return std::nullopt;
  return Result{*std::move(value), Milliseconds(std::max<std::int64_t>(0, now - written_at)),
                Milliseconds(until - now)};
}

void RedisCache::reject(std::string_view key) {
  ++stats_.rejected;
  if (!std::exchange(logged_rejected_, true))
    log_.warn("Cache",
              "Redis at {}: the entry {} was not written with this cluster's secret keys and is ignored. "
              "This is normal after a key rotation; otherwise another cluster may be using the same Redis "
              "database, so give each cluster its own. Further "
              "such entries are counted but not logged",
              servers_.first().address().text(), key);
}

void RedisCache::put(const KeySpace& key_space, std::string_view params, std::string_view stamps,
                     const Value& value, Milliseconds ttl) {
  if (!ready(key_space) || stamps.size() != stamps_bytes || !survives_json(value)) return;
  const std::string key = key_of(key_space, params);
  const std::int64_t now = wall_ms(loop_.clock());
  std::string plain;
  append_time(now, plain);
  append_time(now + ttl.count(), plain);
  plain += stamps;
  json::write(value, plain);
  if (plain.size() > max_stored_bytes) return;
  const std::string sealed = seal_.encrypt(std::move(plain), key, random_);
  send(RedisUse::write, key_space, {"SET", key, sealed, "PX", std::to_string(ttl.count())},
       [this](const redisReply* reply) {
         if (reply != nullptr && reply->type == REDIS_REPLY_ERROR) ++stats_.refused;
       });
  // A full server refuses SET and accepts this: it is no sign that writing works.
  servers_.send(
      {redis_command({"PEXPIRE", key_space.prefix + "since", std::to_string(key_space.lifetime.count())}),
       [](const redisReply*) {}, key_space.route});
}

void RedisCache::erase(const KeySpace& key_space, std::string_view params) {
  send(RedisUse::write, key_space, {"DEL", key_of(key_space, params)}, [](const redisReply*) {});
}

void RedisCache::invalidate_group(const KeySpace& key_space, std::string_view group,
                                  std::function<void(bool)> done) {
  (void)write_stamp(key_space, stamp_key(key_space, group), std::move(done));
  write_mark(key_space);
}

void RedisCache::invalidate_all(const KeySpace& key_space, std::function<void(bool)> done) {
  (void)write_stamp(key_space, key_space.prefix + "since", std::move(done));
  write_mark(key_space);
}

std::string RedisCache::write_stamp(const KeySpace& key_space, const std::string& key,
                                    std::function<void(bool)> done) {
  std::string stamp = new_stamp(random_);
  send(RedisUse::write, key_space, {"SET", key, stamp, "PX", std::to_string(key_space.lifetime.count())},
       [done = std::move(done)](const redisReply* reply) {
         done(reply != nullptr && reply->type == REDIS_REPLY_STATUS);
       });
  return stamp;
}

/// If the server has it after a reconnect, it has all invalidations that were sent before, too.
void RedisCache::write_mark(const KeySpace& key_space) {
  const std::string key = key_space.prefix + node_ + ":since";
  std::string stamp = new_stamp(random_);
  send(RedisUse::write, key_space, {"SET", key, stamp, "PX", std::to_string(key_space.lifetime.count())},
       [](const redisReply*) {});
  servers_.set_mark(*key_space.route, key, std::move(stamp));
}

void RedisCache::claim(const KeySpace& key_space, std::string_view params, std::function<void(bool)> done) {
  send(RedisUse::write, key_space,
       {"SET", claim_key(key_space, params), node_, "NX", "PX", std::to_string(claim_lifetime.count())},
       [done = std::move(done)](const redisReply* reply) {
         done(reply == nullptr || reply->type != REDIS_REPLY_NIL);
       });
}

void RedisCache::renew_claim(const KeySpace& key_space, std::string_view params) {
  send(RedisUse::write, key_space,
       {"SET", claim_key(key_space, params), node_, "XX", "PX", std::to_string(claim_lifetime.count())},
       [](const redisReply*) {});
}

void RedisCache::release_claim(const KeySpace& key_space, std::string_view params) {
  send(RedisUse::write, key_space, {"DEL", claim_key(key_space, params)}, [](const redisReply*) {});
}

/// The message: HMAC | time in milliseconds of the wall clock | content as JSON.
void RedisCache::publish(const Value& message) {
  const std::string channel = "p2p:" + cluster_ + ":news";
  std::string rest;
  append_time(wall_ms(loop_.clock()), rest);
  json::write(message, rest);
  const Digest seal = seal_.sign(channel + rest);
  servers_.send({redis_command({"PUBLISH", channel, std::string(as_text(seal)) + rest}),
                 [this](const redisReply* reply) { on_reply(RedisUse::publish, nullptr, reply); }});
}

void RedisCache::subscribe(std::function<void(const Value& message)> handler) {
  const std::string channel = "p2p:" + cluster_ + ":news";
  subscriber_.emplace(loop_, servers_.first().address(), max_stored_bytes + reply_overhead, log_);
  const auto receive = [this, channel, callback = std::move(handler)](std::string_view sealed) {
    const std::string_view seal = sealed.substr(0, sizeof(Digest)), rest = sealed.substr(seal.size());
    if (rest.size() < Head::time || !seal_.is_signed(seal, channel + std::string(rest)))
      return reject(channel);
    if (std::abs(wall_ms(loop_.clock()) - read_time(rest)) > Milliseconds(max_message_age).count()) return;
    if (const auto message = json::parse(rest.substr(Head::time), limits)) callback(*message);
  };
  subscriber_->subscribe(channel, receive,
                         [this](const redisReply* reply) { on_reply(RedisUse::subscribe, nullptr, reply); });
}

}  // namespace p2p

#include "cache/redis_check.hpp"

#include <hiredis/hiredis.h>

#include "cache/redis_servers.hpp"
#include "net/loop/blocking_pool.hpp"

namespace p2p {
namespace {

constexpr std::chrono::milliseconds reply_timeout{500};
constexpr std::chrono::seconds total_timeout{2};
constexpr std::size_t max_reply_bytes = 65'536;

class RedisCheck {
 public:
  explicit RedisCheck(RedisAddress address)
      : troubles_(clock_, address.text(), log_), servers_(loop_, std::move(address), max_reply_bytes, log_) {}

  std::map<RedisUse, RedisTrouble> run() {
    const auto keys = std::make_shared<RedisRoute>("p2p:{doctor}:a");
    send(RedisUse::read, redis_command({"MGET", "p2p:{doctor}:a", "p2p:{doctor}:b"}), keys);
    send(RedisUse::write, redis_command({"SET", "p2p:{doctor}:a", "", "PX", "1"}), keys);
    send(RedisUse::publish, redis_command({"PUBLISH", "p2p:doctor:news", ""}));
    send(RedisUse::subscribe, redis_command({"SUBSCRIBE", "p2p:doctor:news"}));
    loop_.post_at(clock_.now() + total_timeout, [this] { loop_.stop(); });
    loop_.run();
    std::map<RedisUse, RedisTrouble> found = troubles_.current();
    if (const auto failure = servers_.failure())
      found[RedisUse::connect] = *failure;
    else if (open_ > 0)
      found[RedisUse::connect] = {"unreachable", "it did not respond in time"};
    return found;
  }

 private:
  void send(RedisUse use, std::string command, std::shared_ptr<RedisRoute> keys = {}) {
    ++open_;
    const auto end = [this, use](const redisReply* reply) {
      if (reply != nullptr && reply->type == REDIS_REPLY_ERROR)
        troubles_.refused(use, {reply->str, reply->len});
      if (--open_ == 0) loop_.stop();
    };
    servers_.send({std::move(command), end, std::move(keys)});
  }

  const SystemClock clock_;
  Log log_{LogLevel::error};  // the caller tells what is wrong
  BlockingPool pool_{1};
  Loop loop_{clock_, &pool_};
  RedisTroubles troubles_;
  RedisServers servers_;
  std::size_t open_ = 0;  // commands without a reply
};

}  // namespace

std::map<RedisUse, RedisTrouble> check_redis_server(RedisAddress address) {
  address.timeout = reply_timeout;
  return RedisCheck(std::move(address)).run();
}

}  // namespace p2p

// What a hit in the second level of the cache takes, from the question to the result, beside a GET of the
// same bytes by hiredis, which checks and reads nothing. By turns, one question at a time.
//
//   p2p_bench_redis_hit PORT ROUNDS      prints a JSON object
#include <algorithm>
#include <cstdlib>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <hiredis/hiredis.h>

#include "cache/redis_cache.hpp"
#include "net/loop/blocking_pool.hpp"

namespace p2p::bench {
namespace {

constexpr std::size_t questions = 5'000;  // of a round

[[noreturn]] void give_up(const std::string& why) {
  fmt::print(stderr, "the benchmark failed: {}\n", why);
  std::exit(1);
}

double median(std::vector<double> values) {
  std::ranges::nth_element(values, values.begin() + static_cast<std::ptrdiff_t>(values.size() / 2));
  return values[values.size() / 2];
}

double us_since(Instant began, const Clock& clock) {
  return std::chrono::duration<double, std::micro>(clock.now() - began).count();
}

/// hiredis on a socket of its own, as its manual shows it.
class Raw {
 public:
  explicit Raw(int port) : context_(redisConnect("127.0.0.1", port)) {
    if (context_ == nullptr || context_->err != 0) give_up("no Redis");
  }
  Raw(const Raw&) = delete;
  Raw& operator=(const Raw&) = delete;
  ~Raw() { redisFree(context_); }

  /// The only key that does not end with `since`.
  std::string kept_key() {
    const Reply reply = ask("KEYS p2p:*", "");
    for (std::size_t i = 0; i < reply->elements; ++i)
      if (const std::string key = reply->element[i]->str; !key.ends_with("since")) return key;
    give_up("the result is not in Redis");
  }
  double round(const Clock& clock, const std::string& key) {
    std::vector<double> us;
    for (std::size_t i = 0; i < questions; ++i) {
      const Instant began = clock.now();
      if (ask("GET %s", key.c_str())->type != REDIS_REPLY_STRING) give_up("the result is gone");
      us.push_back(us_since(began, clock));
    }
    return median(std::move(us));
  }

 private:
  using Reply = std::unique_ptr<redisReply, decltype([](redisReply* reply) { freeReplyObject(reply); })>;
  Reply ask(const char* format, const char* word) {
    return Reply(static_cast<redisReply*>(redisCommand(context_, format, word)));
  }
  redisContext* context_;
};

class Cached {
 public:
  explicit Cached(int port) : cache_(loop_, address(port), "secret", "bench", "node", random_, log_) {
    cache_.find(place_, params, params, [this](RedisCache::Found found) {
      if (!found.stamps) give_up("Redis does not answer");
      cache_.put(place_, params, *found.stamps, Value{{"item", "tea"}, {"price", 7}}, std::chrono::hours(1));
      cache_.find(place_, params, params, [this](const RedisCache::Found&) { loop_.stop(); });
    });
    loop_.run();
  }
  double round() {
    us_.clear();
    ask();
    loop_.run();
    return median(us_);
  }
  const Clock& clock() const { return clock_; }

 private:
  static RedisAddress address(int port) {
    return RedisAddress::parse("redis://127.0.0.1:" + std::to_string(port)).value();
  }
  void ask() {
    const Instant began = clock_.now();
    cache_.find(place_, params, params, [this, began](const RedisCache::Found& found) {
      if (!found.result) give_up("a miss");
      us_.push_back(us_since(began, clock_));
      us_.size() < questions ? loop_.post([this] { ask(); }) : loop_.stop();
    });
  }

  static constexpr std::string_view params = "item=tea";
  SystemClock clock_;
  SystemRandom random_;
  Log log_{LogLevel::info};
  BlockingPool pool_{1};
  Loop loop_{clock_, &pool_};
  RedisCache cache_;
  const RedisCache::KeySpace place_ =
      cache_.key_space("prices/get", "code", "cluster", std::chrono::hours(1));
  std::vector<double> us_;
};

void run(int port, int rounds) {
  Cached cached(port);
  Raw raw(port);
  const std::string key = raw.kept_key();
  std::vector<double> ours, theirs, ratios;
  for (int i = 0; i < rounds; ++i) {
    ours.push_back(cached.round());
    theirs.push_back(raw.round(cached.clock(), key));
    ratios.push_back(ours.back() / theirs.back());
  }
  fmt::print(R"({{"hit_us":{:.2f},"raw_us":{:.2f},"ratio":{:.3f}}})"
             "\n",
             median(ours), median(theirs), median(ratios));
}

}  // namespace
}  // namespace p2p::bench

int main(int count, char** words) {
  if (count != 3) return 2;
  p2p::bench::run(std::atoi(words[1]), std::atoi(words[2]));
}

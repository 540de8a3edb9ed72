// UsedTokens: remembers the tokens of other nodes, so that each is accepted only once. It is shared by all
// loops, otherwise a token could be used once on each.
//
// Limits:  at most `max_tokens` are stored. When that many are still valid, further tokens are refused
//          instead of forgetting one: only nodes create them, and none needs so many.
// Threads: any.
#pragma once

#include <chrono>
#include <cstddef>
#include <deque>
#include <mutex>
#include <set>
#include <string>
#include <utility>

#include "base/result.hpp"
#include "base/time/clock.hpp"

namespace p2p {

class UsedTokens {
 public:
  static constexpr std::size_t max_tokens = 4096;  ///< about 400 KiB

  /// `memory`: the remaining lifetime that a valid token may have at most.
  explicit UsedTokens(std::chrono::seconds memory) : memory_(memory) {}

  /// unauthenticated when the token was used before, overloaded when the store is full.
  [[nodiscard]] Result<void> use(const std::string& jti, Instant now) {
    const std::scoped_lock lock(mutex_);
    for (; !order_.empty() && order_.front().first <= now; order_.pop_front())
      used_.erase(order_.front().second);
    if (used_.contains(jti))
      return fail(Errc::unauthenticated,
                  "the token has already been used; a token that a node or a login key signs is valid for "
                  "one request, so sign a new one");
    if (used_.size() >= max_tokens)
      return fail(Errc::overloaded,
                  "this node has received too many signed requests from other nodes or logins; try again in "
                  "a few minutes");
    used_.insert(jti);
    order_.emplace_back(now + memory_, jti);
    return {};
  }

 private:
  const std::chrono::seconds memory_;
  std::mutex mutex_;
  std::set<std::string> used_;
  std::deque<std::pair<Instant, std::string>> order_;  // of used_, the oldest first
};

}  // namespace p2p

// RedisTroubles: what a Redis server refuses at the moment, and what to do about it. Each kind of error is logged once,
// and is listed until a command of the same use succeeds.
//
//   troubles.refused(RedisUse::write, "OOM command not allowed when used memory > 'maxmemory'.");
//   troubles.worked(RedisUse::write);
//
// Threads: the loop's own.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "base/log/log.hpp"
#include "base/time/clock.hpp"

namespace p2p {

/// What a command is for. A server may refuse one use and allow the others.
enum class RedisUse : std::uint8_t { connect, read, write, publish, subscribe };
[[nodiscard]] std::string_view name_of(RedisUse use) noexcept;

struct RedisTrouble {
  std::string error{};   ///< the first word of the server's reply, such as OOM; "unreachable" without a reply
  std::string what{};    ///< "results cannot be stored: OOM command not allowed ..."
  std::string remedy{};  ///< what to do; may be empty

  [[nodiscard]] std::string text() const { return remedy.empty() ? what : what + "; " + remedy; }
};

/// `effect`, then what the server replied: "results cannot be stored: OOM ...".
[[nodiscard]] RedisTrouble explain_redis_error(std::string_view effect, std::string_view reply);

class RedisTroubles {
 public:
  /// `address`: for the log, without a password.
  RedisTroubles(const Clock& clock, std::string address, Log& log)
      : clock_(clock), address_(std::move(address)), log_(log) {}

  void refused(RedisUse use, std::string_view reply);
  void worked(RedisUse use) { current_.erase(use); }
  [[nodiscard]] const std::map<RedisUse, RedisTrouble>& current() const noexcept { return current_; }

 private:
  const Clock& clock_;
  const std::string address_;
  Log& log_;
  std::map<RedisUse, RedisTrouble> current_;
  std::map<std::pair<RedisUse, std::string>, Instant> logged_;
};

}  // namespace p2p

// OpenSessions: the browsers that are logged in to this node.
//
// A session's token is split in two by a one-time pad. The cookie has the padded token, and the node has the pad. So the
// cookie is of no use on another node or after a logout, and the node's file holds no credential.
//
// Threads: any, but only one calls `save`.
// Limits:  `max_per_subject` sessions of one user and `max_sessions` in all; the oldest ends first.
#pragma once

#include <cstddef>
#include <functional>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "base/secrets/random.hpp"
#include "base/time/clock.hpp"

namespace p2p {

class OpenSessions {
 public:
  static constexpr std::size_t max_per_subject = 64, max_sessions = 2000;

  /// Returns the value of the cookie.
  [[nodiscard]] std::string begin(std::string_view token, const std::string& subject, WallTime expires,
                                  WallTime now, Random& random);
  /// unauthenticated if the session has ended. A cookie that is itself a token is returned as it is.
  [[nodiscard]] Result<std::string> token_of(std::string_view cookie) const;
  void end(std::string_view cookie);

  /// Calls `write` unless it has succeeded since the last change.
  [[nodiscard]] Result<void> save(const std::function<Result<void>(const std::string& text)>& write);
  /// Takes what was saved. What cannot be read only means that its browser has to log in again.
  void load(std::string_view text);

 private:
  struct Session {
    std::string id, subject, pad;
    WallTime expires;
  };

  mutable std::mutex mutex_;
  std::vector<Session> sessions_;  // the oldest first
  bool is_saved_ = true;
};

}  // namespace p2p

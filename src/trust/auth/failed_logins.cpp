#include "auth/failed_logins.hpp"

#include "base/time/backoff.hpp"

namespace p2p {

Result<void> FailedLogins::check(const std::string& address, Instant now) const {
  const auto found = failures_.find(address);
  if (found == failures_.end() || found->second.wait_until <= now) return {};
  const auto wait = std::chrono::ceil<std::chrono::seconds>(found->second.wait_until - now);
  return fail(Errc::rate_limited,
              "too many failed logins from your address; wait " + std::to_string(wait.count()) + " s",
              Value{{"retry_after", wait.count()}});
}

void FailedLogins::add(const std::string& address, Instant now) {
  if (failures_.size() >= max_addresses && !failures_.contains(address))
    std::erase_if(failures_, [now](const auto& entry) { return entry.second.wait_until <= now; });
  if (failures_.size() >= max_addresses) return;
  Failures& failures = failures_[address];
  const int beyond = ++failures.count - free_attempts;
  if (beyond < 0) return;
  constexpr Backoff<std::chrono::seconds> waits{std::chrono::seconds(1), longest_wait};
  failures.wait_until = now + waits.pause(static_cast<unsigned>(beyond));
}

}  // namespace p2p

#include "auth/request_rates.hpp"

#include <algorithm>

namespace p2p {

using namespace std::chrono_literals;

void RequestRates::set_limit(std::size_t requests_per_second) {
  const std::scoped_lock lock(mutex_);
  limit_ = requests_per_second;
}

/// Null while there is no room.
RequestRates::User* RequestRates::find(const std::string& name, Instant now) {
  if (const auto known = users_.find(name); known != users_.end()) return &known->second;
  if (users_.size() >= max_users)
    std::erase_if(users_, [now](const auto& entry) {
      return entry.second.rested_at <= now && entry.second.log_again_at <= now;
    });
  return users_.size() >= max_users ? nullptr : &users_[name];
}

std::optional<RequestRates::Refusal> RequestRates::count(const std::string& user, Instant now,
                                                         std::size_t requests, std::size_t counted) {
  const std::scoped_lock lock(mutex_);
  if (limit_ == 0) return {};
  User* const sender = find(user, now);
  if (sender == nullptr) return {};
  const std::chrono::nanoseconds each = std::chrono::nanoseconds(1s) / limit_;
  const auto time_of = [each](std::size_t number) { return each * static_cast<std::int64_t>(number); };
  const Instant rested_at = std::max(sender->rested_at, now) + time_of(requests - counted);
  const Instant latest = now + time_of(std::max(2 * limit_, min_at_once));
  if (rested_at <= latest) {
    sender->rested_at = rested_at;
    return {};
  }
  const bool is_first = sender->log_again_at <= now;
  if (is_first) sender->log_again_at = now + 1min;
  return Refusal{.wait = rested_at + time_of(counted) - latest, .limit = limit_, .is_first = is_first};
}

}  // namespace p2p

#include "access/sso/sso_attempts.hpp"

#include <algorithm>

namespace p2p {

void SsoAttempts::add(SsoAttempt attempt) {
  std::erase_if(attempts_,
                [&attempt](const auto& other) { return other.second.began + lifetime <= attempt.began; });
  if (attempts_.size() >= max_attempts) make_room();
  const std::string state = attempt.oidc.state;
  attempts_[state] = std::move(attempt);
}

void SsoAttempts::make_room() {
  std::map<std::string_view, std::ptrdiff_t> counts;
  for (const auto& [state, attempt] : attempts_) ++counts[attempt.address];
  attempts_.erase(std::ranges::min_element(attempts_, {}, [&counts](const auto& entry) {
    return std::pair(-counts[entry.second.address], entry.second.began);
  }));
}

std::optional<SsoAttempt> SsoAttempts::take(const std::string& state, Instant now) {
  auto entry = attempts_.extract(state);
  if (!entry || entry.mapped().began + lifetime <= now) return std::nullopt;
  return std::move(entry.mapped());
}

}  // namespace p2p

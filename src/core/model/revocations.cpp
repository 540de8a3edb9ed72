#include "model/revocations.hpp"

#include <utility>
#include <vector>

#include "model/rights.hpp"

namespace p2p {

const Rights& Revocations::rights() const {
  static const Rights none;
  return rule_.rights != nullptr ? *rule_.rights : none;
}

Revocations::Watch Revocations::watch(const std::optional<TokenOrigin>& credential,
                                      std::function<void()> end) {
  if (!credential) return {};
  const std::uint64_t number = ++last_entry_;
  entries_->emplace(number, Entry{*credential, std::move(end)});
  return {entries_.get(), [entries = entries_, number](const void*) { entries->erase(number); }};
}

void Revocations::apply(RevocationRule rule) {
  rule_ = std::move(rule);
  std::vector<std::uint64_t> revoked;
  for (const auto& [number, entry] : *entries_)
    if (rule_.is_revoked(entry.credential)) revoked.push_back(number);
  for (const std::uint64_t number : revoked)  // ending one piece of work may destroy the watches of others
    if (const auto entry = entries_->extract(number)) entry.mapped().end();
}

}  // namespace p2p

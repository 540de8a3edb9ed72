#include "base/log/log_deduplicator.hpp"

#include <algorithm>

namespace p2p {

bool LogDeduplicator::admit(std::string_view logger, std::string_view message, WallTime now) {
  std::pair key{std::string(logger), std::string(message)};
  const auto found = repeats_.find(key);
  if (found != repeats_.end()) {
    // If the clock was set back, lines would be suppressed for as long as it was wrong.
    const bool folds = now - found->second.since < window && now >= found->second.since;
    if (folds) ++found->second.suppressed;
    return !folds;  // else take_summaries reports the count
  }
  if (repeats_.size() < max_messages) repeats_.emplace(std::move(key), Repeats{now});
  return true;
}

std::vector<LogDeduplicator::Summary> LogDeduplicator::take_summaries(WallTime now) {
  std::vector<Summary> due;
  std::erase_if(repeats_, [&](const auto& entry) {
    const auto& [key, seen] = entry;
    if (now - seen.since < window && now >= seen.since) return false;
    if (seen.suppressed > 0) due.push_back({key.first, key.second, seen.suppressed});
    return true;
  });
  return due;
}

std::optional<WallTime> LogDeduplicator::next_summary() const {
  std::optional<WallTime> first;
  for (const auto& [key, seen] : repeats_)
    first = first ? std::min(*first, seen.since + window) : seen.since + window;
  return first;
}

}  // namespace p2p

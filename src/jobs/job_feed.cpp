#include "jobs/job_feed.hpp"

#include <algorithm>

namespace p2p {

void JobFeed::end(Value document) {
  {
    const std::lock_guard lock(mutex_);
    end_ = std::move(document);
  }
  wake();
}

void JobFeed::stop() {
  is_stopping_ = true;
  wake();
}

void JobFeed::wake() {
  for (const auto& [reader, callback] : callbacks) callback();
}

Value JobFeed::end_document() const {
  const std::lock_guard lock(mutex_);
  return end_;
}

void JobFeed::expect_follower(Instant until) {
  const std::lock_guard lock(mutex_);
  expected_.emplace(log->begin(), until);
}

void JobFeed::set_position(const void* follower, std::uint64_t position) {
  const std::lock_guard lock(mutex_);
  const bool is_new = positions_.insert_or_assign(follower, position).second;
  if (is_new && !expected_.empty()) expected_.erase(expected_.begin());
}

void JobFeed::remove_follower(const void* follower, bool may_return) {
  const std::lock_guard lock(mutex_);
  const auto gone = positions_.extract(follower);
  if (gone && may_return) expected_.emplace(gone.mapped(), std::nullopt);
}

std::optional<std::uint64_t> JobFeed::slowest_position(Instant now) {
  const std::lock_guard lock(mutex_);
  for (auto& [position, until] : expected_) until = until.value_or(now + time_to_return);
  std::erase_if(expected_, [now](const auto& each) { return each.second <= now; });
  std::optional<std::uint64_t> slowest;
  if (!expected_.empty()) slowest = expected_.begin()->first;
  for (const auto& [follower, position] : positions_)
    slowest = std::min(slowest.value_or(position), position);
  return slowest;
}

bool JobFeed::has_followers() const {
  const std::lock_guard lock(mutex_);
  return !positions_.empty();
}

}  // namespace p2p

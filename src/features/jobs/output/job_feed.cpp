#include "jobs/output/job_feed.hpp"

#include <algorithm>

#include "base/json/json.hpp"

namespace p2p {

void JobFeed::end(const Value& document) {
  {
    const std::lock_guard lock(mutex_);
    end_ = std::make_shared<const std::string>(json::dump(document));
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

std::shared_ptr<const std::string> JobFeed::end_document() const {
  const std::lock_guard lock(mutex_);
  return end_;
}

void JobFeed::expect_follower(Instant until) {
  const std::lock_guard lock(mutex_);
  followers_.push_back({.name = {}, .position = log->begin(), .expected_until = until});
}

void JobFeed::add_follower(const void* follower, const std::string& name, std::uint64_t position) {
  const std::lock_guard lock(mutex_);
  std::erase_if(followers_, [&](const Follower& each) {
    return each.name.empty() ? each.connected == nullptr : each.name == name;
  });
  followers_.push_back({follower, name, position});
}

void JobFeed::set_position(const void* follower, std::uint64_t position) {
  const std::lock_guard lock(mutex_);
  const auto found = std::ranges::find(followers_, follower, &Follower::connected);
  if (found != followers_.end()) found->position = position;
}

void JobFeed::remove_follower(const void* follower, bool has_read_all) {
  constexpr std::size_t max_followers = 256;  // beyond it, none is expected back
  const std::lock_guard lock(mutex_);
  const auto found = std::ranges::find(followers_, follower, &Follower::connected);
  if (found == followers_.end()) return;
  found->connected = nullptr;
  if (has_read_all || found->name.empty() || followers_.size() > max_followers) followers_.erase(found);
}

void JobFeed::forget_follower(const std::string& name) {
  const std::lock_guard lock(mutex_);
  std::erase_if(followers_, [&](const Follower& each) { return each.name == name; });
}

bool JobFeed::is_followed() const {
  const std::lock_guard lock(mutex_);
  return std::ranges::any_of(followers_, [](const Follower& each) { return each.connected != nullptr; });
}

std::optional<std::uint64_t> JobFeed::slowest_position(Instant now) {
  const std::lock_guard lock(mutex_);
  for (Follower& each : followers_)
    if (each.connected == nullptr && !each.expected_until) each.expected_until = now + time_to_return;
  std::erase_if(followers_,
                [now](const Follower& each) { return each.expected_until && each.expected_until <= now; });
  if (followers_.empty()) return std::nullopt;
  return std::ranges::min_element(followers_, {}, &Follower::position)->position;
}

}  // namespace p2p

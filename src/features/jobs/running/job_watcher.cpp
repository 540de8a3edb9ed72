#include "jobs/running/job_watcher.hpp"

namespace p2p {

void JobWatcher::follows(const std::string& reader) {
  const std::lock_guard lock(mutex_);
  if (state_ != State::absent || !reader.starts_with(reader_prefix)) return;
  state_ = State::following;
  reader_ = reader;
}

void JobWatcher::gets_end(const std::string& reader) {
  const std::lock_guard lock(mutex_);
  if (state_ == State::following && reader == reader_) state_ = State::sent_end;
}

void JobWatcher::leaves(const std::string& reader) {
  const std::lock_guard lock(mutex_);
  if (reader != reader_) return;
  if (state_ == State::following) state_ = State::gone;
  if (state_ == State::sent_end) state_ = State::confirmed;
}

bool JobWatcher::is_awaited(Instant now) {
  const std::lock_guard lock(mutex_);
  if (state_ != State::following && state_ != State::sent_end) return false;
  if (!awaited_until_) awaited_until_ = now + time_to_confirm;
  if (now >= *awaited_until_) state_ = State::gone;
  return state_ != State::gone;
}

bool JobWatcher::has_seen_end() const {
  const std::lock_guard lock(mutex_);
  return state_ == State::confirmed;
}

}  // namespace p2p

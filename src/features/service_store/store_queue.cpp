#include "service_store/store_queue.hpp"

#include <ranges>
#include <utility>

namespace p2p {

StoreQueue::Line& StoreQueue::account_for(const QueuedStoreRequest& added) {
  Line& line = lines_[added.request.store];
  line.bytes += added.request.bytes();
  first_deadline_ = std::min(first_deadline_, added.deadline);
  return line;
}

void StoreQueue::push(QueuedStoreRequest added) {
  const auto found = lines_.find(added.request.store);
  if (found != lines_.end() && (found->second.requests.size() >= max_requests ||
                                found->second.bytes + added.request.bytes() > max_bytes))
    return added.done(
        fail(Errc::overloaded,
             "store: at most 1024 requests with 8 MiB may wait for one service; send fewer at a time",
             Value{{"sent", false}}));
  Line& line = account_for(added);
  line.requests.push_back(std::move(added));
}

void StoreQueue::put_back(StoreBatch taken) {
  for (QueuedStoreRequest& each : std::views::reverse(taken)) {
    Line& line = account_for(each);
    line.requests.push_front(std::move(each));
  }
}

StoreBatch StoreQueue::take(const Wanted& is_wanted) {
  StoreBatch taken;
  auto at = lines_.upper_bound(last_served_);
  for (std::size_t left = lines_.size(); left > 0; --left) {
    if (at == lines_.end()) at = lines_.begin();
    auto& [requests, bytes] = at->second;
    while (!requests.empty() && is_wanted(requests.front())) {
      bytes -= requests.front().request.bytes();
      taken.push_back(std::move(requests.front()));
      requests.pop_front();
    }
    at = requests.empty() ? lines_.erase(at) : std::next(at);
  }
  if (!taken.empty()) last_served_ = taken.front().request.store;
  return taken;
}

void StoreQueue::expire(Instant now, const Error& error) {
  if (now < first_deadline_) return;
  first_deadline_ = Instant::max();
  StoreBatch late, in_time;
  for (auto& [store, line] : std::exchange(lines_, {}))
    for (QueuedStoreRequest& each : line.requests)
      (each.deadline <= now ? late : in_time).push_back(std::move(each));
  put_back(std::move(in_time));
  for (QueuedStoreRequest& each : late) each.done(fail(error));
}

std::vector<std::string> StoreQueue::stores() const {
  const auto names = std::views::keys(lines_);
  return {names.begin(), names.end()};
}

}  // namespace p2p

#include "records/events/call_events.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "base/json/json.hpp"
#include "records/traces/trace_rows.hpp"

namespace p2p {

void CallEvents::set_wanted(bool wanted) {
  if (wanted == reader_.has_value()) return;
  if (wanted) {
    reader_ = follow_();
    return read_later();
  }
  reader_.reset();
  events_.clear();
  executor_.cancel(timer_);
}

void CallEvents::read_later() {
  timer_ = executor_.post_at(executor_.clock().now() + interval, [this] { read(); });
}

void CallEvents::read() {
  read_later();
  TraceReader::Calls found = reader_->read(max_calls);
  if (found.calls.empty() && found.others == 0) return;
  newest_ += found.others;
  for (const TracedCall& call : found.calls)
    events_.push_back({++newest_, "event: call\ndata: " + json::dump(trace_row(call, node_)) + "\n\n"});
  while (events_.size() > capacity) events_.pop_front();
  on_calls_();
}

bool CallEvents::append_next(std::uint64_t& last, std::string& text) const {
  if (last == newest_) return false;
  const auto next = std::ranges::upper_bound(events_, last, {}, &Event::number);
  const std::uint64_t number = next == events_.end() ? newest_ + 1 : next->number;
  if (const std::uint64_t missing = number - last - 1; missing > 0)
    text += fmt::format("event: dropped\ndata: {{\"dropped\":{},\"topic\":\"calls\"}}\n\n", missing);
  if (next != events_.end()) text += next->text;
  last = std::min(number, newest_);
  return true;
}

}  // namespace p2p

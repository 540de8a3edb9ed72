#include "records/logs/log_reading.hpp"

#include <algorithm>

namespace p2p {
namespace {

// Lines passed over until the reader gets a new position: it can go on there after a break without being told that
// lines are missing which it would not have got.
constexpr std::uint64_t max_untold = 1000;

}  // namespace

LogReading::LogReading(Source source, const system_service::LogFilter& filter, WallTime now)
    : source_(std::move(source)), query_(log_query_of(filter, now)), end_(source_.ring.newest()) {
  if (!filter.after.empty())
    begin_after(filter.after);
  else
    begin_with(static_cast<std::size_t>(filter.tail));
  last_told_ = last_read_;
  source_.readers.insert(this);
}

LogReading::~LogReading() {
  source_.ring.notify_after(this, 0, {});
  source_.readers.erase(this);
}

void LogReading::notify(std::function<void()> callback) {
  callback_ = callback;
  if (has_ended_ && callback_) return callback_();
  source_.ring.notify_after(this, last_read_, std::move(callback));
}

void LogReading::end() {
  has_ended_ = true;
  if (callback_) callback_();
}

/// All lines of a later start are new to the reader, and so are older ones than `since` after a break.
void LogReading::begin_after(std::string_view position) {
  query_.since = {};
  last_read_ = std::min(source_.origin.number_in(position), end_);
}

/// Finds the last `tail` lines that match; reading starts there.
void LogReading::begin_with(std::size_t tail) {
  last_read_ = end_;
  std::size_t found = 0;
  for (std::uint64_t before = end_ + 1; found < tail;) {
    const auto lines = source_.ring.read_before(before);
    if (lines.empty()) return;
    before = lines.back()->sequence;
    for (const auto& line : lines)
      if (found < tail && query_.matches(*line)) {
        ++found;
        last_read_ = line->sequence - 1;
      }
  }
}

std::vector<Value> LogReading::next() {
  if (has_ended_)
    throw Error(Errc::draining, "the node is stopping; follow its log again after it has restarted");
  std::vector<Value> rows;
  const auto add = [&](Value row) {
    rows.push_back(std::move(row));
    last_told_ = last_read_;
  };
  const auto position = [&] { return source_.origin.position(last_read_); };
  while (rows.empty()) {
    const auto lines = source_.ring.read_after(last_read_);
    if (lines.empty()) break;
    for (const auto& line : lines) {
      const std::uint64_t gap = line->sequence - last_read_ - 1;
      last_read_ = line->sequence;
      if (gap > 0) add(Value{{"position", position()}, {"dropped", gap}});
      if (query_.matches(*line)) add(source_.origin.row(*line));
    }
  }
  if (!is_live_ && last_read_ >= end_) {
    is_live_ = true;
    add(Value{{"position", position()}, {"live", true}});
  } else if (last_read_ - last_told_ >= max_untold) {
    add(Value{{"position", position()}});
  }
  return rows;
}

}  // namespace p2p

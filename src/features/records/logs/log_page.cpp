#include "records/logs/log_page.hpp"

#include <algorithm>
#include <charconv>
#include <functional>

#include "base/json/json.hpp"
#include "base/text/lower_case.hpp"
#include "records/paging/cluster_cursor.hpp"

namespace p2p {
namespace {

/// As a row shows it: two lines of one millisecond have the same time.
auto shown_time(WallTime time) { return std::chrono::floor<std::chrono::milliseconds>(time); }

/// Whether a line comes behind the page before.
class LineFilter {
 public:
  LineFilter(const std::string& before, const LogOrigin& origin) {
    if (before.empty()) return;
    const Result<PageEnd> end = PageEnd::read(before);
    if (!end) throw Error(end.error());
    const Value& time = end->key["timestamp"];
    const auto parsed = time.is_string() ? read_rfc3339(time.as_string()) : std::nullopt;
    if (!parsed)
      throw Error(Errc::invalid_params,
                  "before: invalid log cursor (the value that marks where the previous page of results "
                  "ended); omit `before` to get the first page");
    time_ = shown_time(*parsed);
    // of the lines at that time: those before the last one shown, all or none
    before_number_ = origin.node == end->node  ? origin.number_in(end->position)
                     : origin.node > end->node ? ~std::uint64_t{0}
                                               : 0;
  }
  [[nodiscard]] bool matches(const LogLine& line) const {
    const auto time = shown_time(line.time);
    return time != time_ ? time < time_ : line.sequence < before_number_;
  }

 private:
  decltype(shown_time({})) time_ = decltype(time_)::max();
  std::uint64_t before_number_ = 0;
};

/// Stands in for the lines that were asked for by their time but are no longer kept; null when there are none.
LogRing::Line lost_lines_notice(const LogRing& ring, WallTime since) {
  const std::vector<LogRing::Line> oldest = ring.read_after(0);
  if (since == WallTime{} || oldest.empty() || oldest.front()->sequence == 1 || oldest.front()->time < since)
    return nullptr;
  return std::make_shared<const LogLine>(
      LogLine{.sequence = oldest.front()->sequence - 1,
              .time = oldest.front()->time,
              .level = LogLevel::warn,
              .trace = {},
              .logger = "Log",
              .message = "older log lines of this node are no longer kept; raise log.ring to keep more",
              .fields = {}});
}

}  // namespace

std::uint64_t LogOrigin::number_in(std::string_view position) const {
  if (!position.starts_with(run) || !position.substr(run.size()).starts_with('.')) return 0;
  const std::string_view digits = position.substr(run.size() + 1);
  std::uint64_t number = 0;
  const auto [end, error] = std::from_chars(digits.begin(), digits.end(), number);
  return error == std::errc() && end == digits.end() ? number : 0;
}

Value LogOrigin::row(const LogLine& line) const {
  std::string text;
  line.append_json(node, text);
  Result<Value> row = json::parse(text);
  if (!row) return Value{{"message", line.message}, {"position", position(line.sequence)}};
  if (const Value* field = row->find("position")) row->set("position_", Value(*field));
  return std::move(row->set("position", position(line.sequence)));
}

LogQuery log_query_of(const system_service::LogFilter& filter, WallTime now) {
  LogQuery query;
  if (!filter.level.empty()) {
    const auto level = parse_log_level(filter.level);
    if (!level || *level == LogLevel::off)
      throw Error(Errc::invalid_params, "level: expected trace, debug, info, warn or error");
    query.min_level = *level;
  }
  if (!filter.since.empty()) {
    const Result<WallTime> since = read_since(filter.since, now);
    if (!since) throw Error(Errc::invalid_params, since.error().message());
    query.since = *since;
  }
  query.loggers = filter.loggers;
  query.services = filter.services;
  query.q = lower_case(filter.text);
  query.grep = filter.grep;
  return query;
}

LogPage::LogPage(const LogRing& ring, LogOrigin origin, const system_service::LogFilter& filter, WallTime now)
    : origin_(std::move(origin)) {
  const LogQuery query = log_query_of(filter, now);
  const LineFilter behind_last_page(filter.before, origin_);
  for (std::uint64_t before = ring.newest() + 1;;) {
    const auto lines = ring.read_before(before);
    if (lines.empty()) break;
    before = lines.back()->sequence;
    for (const auto& line : lines)
      if (behind_last_page.matches(*line) && query.matches(*line)) lines_.push_back(line);
  }
  if (auto notice = lost_lines_notice(ring, query.since);
      notice != nullptr && behind_last_page.matches(*notice))
    lines_.push_back(std::move(notice));
  std::ranges::sort(lines_, std::greater(),
                    [](const auto& line) { return std::pair(shown_time(line->time), line->sequence); });
  if (const auto tail = static_cast<std::size_t>(filter.tail); lines_.size() > tail) lines_.resize(tail);
}

std::vector<Value> LogPage::next() {
  std::vector<Value> rows;
  for (; !lines_.empty() && rows.size() < LogRing::batch; lines_.pop_back())
    rows.push_back(origin_.row(*lines_.back()));
  return rows;
}

}  // namespace p2p

#include "records/logs/log_page.hpp"

#include <algorithm>
#include <charconv>
#include <functional>

#include <fmt/format.h>

#include "base/json/json.hpp"
#include "base/text/lower_case.hpp"
#include "records/paging/cluster_cursor.hpp"

namespace p2p {
namespace {

constexpr std::string_view lost_lines_text =
    "older log lines of this node are no longer kept; raise log.ring to keep more";

}  // namespace

LogPageEnd::LogPageEnd(const std::string& before, const std::string& node) {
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
  if (node == end->node) position_ = LogPosition::read(end->position).value_or(LogPosition());
  if (node > end->node) position_.run = ~std::uint64_t{0};
}

bool LogPageEnd::precedes(const LogLine& line, std::uint64_t run) const {
  return !time_ ||
         std::pair(shown_time(line.time), LogPosition{run, line.sequence}) < std::pair(*time_, position_);
}

LogRing::Line lost_lines_notice(const LogRing& ring, WallTime since) {
  const std::vector<LogRing::Line> oldest = ring.read_after(0);
  if (since == WallTime{} || oldest.empty() || oldest.front()->sequence == 1 || oldest.front()->time < since)
    return nullptr;
  return std::make_shared<const LogLine>(LogLine{.sequence = oldest.front()->sequence - 1,
                                                 .time = oldest.front()->time,
                                                 .level = LogLevel::warn,
                                                 .trace = {},
                                                 .logger = "Log",
                                                 .message = std::string(lost_lines_text),
                                                 .fields = {}});
}

bool is_lost_lines_notice(const Value& row) {
  return row["logger"] == Value("Log") && row["message"] == Value(lost_lines_text);
}

std::string LogPosition::text() const { return fmt::format("{:x}.{}", run, sequence); }

std::optional<LogPosition> LogPosition::read(std::string_view text) {
  LogPosition position;
  const auto run = std::from_chars(text.begin(), text.end(), position.run, 16);
  if (run.ec != std::errc() || run.ptr == text.end() || *run.ptr != '.') return std::nullopt;
  const auto sequence = std::from_chars(run.ptr + 1, text.end(), position.sequence);
  if (sequence.ec != std::errc() || sequence.ptr != text.end()) return std::nullopt;
  return position;
}

std::uint64_t LogOrigin::number_in(std::string_view position) const {
  const std::optional<LogPosition> read = LogPosition::read(position);
  return read && read->run == run ? read->sequence : 0;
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
  const LogPageEnd page_end(filter.before, origin_.node);
  for (std::uint64_t before = ring.newest() + 1;;) {
    const auto lines = ring.read_before(before);
    if (lines.empty()) break;
    before = lines.back()->sequence;
    for (const auto& line : lines)
      if (page_end.precedes(*line, origin_.run) && query.matches(*line)) lines_.push_back(line);
  }
  if (auto notice = lost_lines_notice(ring, query.since);
      notice != nullptr && page_end.precedes(*notice, origin_.run))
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

#include "records/own_records.hpp"

#include <algorithm>
#include <charconv>
#include <functional>
#include <optional>
#include <unordered_set>

#include <fmt/format.h>
#include <unistd.h>

#include "audit/exec_actions.hpp"
#include "base/json/json.hpp"
#include "base/text/lower_case.hpp"
#include "records/audit/audit_match.hpp"
#include "records/journal/journal_readers.hpp"
#include "records/logs/log_query.hpp"
#include "records/logs/log_reading.hpp"
#include "records/logs/service_log.hpp"
#include "records/paging/cluster_cursor.hpp"
#include "records/traces/trace_rows.hpp"
#include "service_layer/lists/list_query.hpp"

namespace p2p {
namespace {

/// The number that `text` begins with; 0 when it begins with none.
std::uint64_t leading_number(std::string_view text) {
  std::uint64_t number = 0;
  (void)std::from_chars(text.data(), text.data() + text.size(), number);
  return number;
}

/// Calls are ordered by their start, and those that started at once by their span.
struct CallPosition {
  std::int64_t started = 0;
  std::uint64_t span = 0;
  auto operator<=>(const CallPosition&) const = default;

  static CallPosition of(const TracedCall& call) {
    return {call.started.time_since_epoch().count(), call.span};
  }
  [[nodiscard]] std::string text() const { return fmt::format("{}.{}", started, span); }
  static CallPosition parse(std::string_view text) {
    CallPosition position{static_cast<std::int64_t>(leading_number(text)), 0};
    if (const auto dot = text.find('.'); dot != text.npos)
      position.span = leading_number(text.substr(dot + 1));
    return position;
  }
};

/// Of `before`; none: the first page.
std::optional<PageEnd> end_of_page(const std::string& before) {
  if (before.empty()) return std::nullopt;
  Result<PageEnd> end = PageEnd::read(before);
  if (!end) throw std::move(end.error());
  return *std::move(end);
}

/// Lets a call appear once: by the record of its end, or by that of its start if it has no end. It sees the records from the
/// last one backwards.
class UnfinishedCalls {
 public:
  /// False for the start of a call that has ended.
  [[nodiscard]] bool is_shown(std::string_view line) {
    const std::string_view action = action_of_audit_line(line);
    if (action == "node.start") {
      node_start_ = std::max(node_start_, number_of_audit_line(line));
      ended_.clear();
      ended_later_.clear();
    }
    const std::uint64_t call = call_of_audit_line(line);
    if (action == audit_start_action && ended_later_.erase(call) > 0)
      starts_of_later_ends_.insert(number_of_audit_line(line));
    if (action == audit_start_action) return ended_.erase(call) == 0;
    if (call != 0) ended_.insert(call);
    return true;
  }
  /// For a record after the end of the wanted time. A call that was running then appears by its start.
  void pass_over(std::string_view line) {
    const std::uint64_t call = call_of_audit_line(line);
    if (action_of_audit_line(line) == audit_start_action)
      ended_later_.erase(call);
    else if (call != 0)
      ended_later_.insert(call);
    else
      (void)is_shown(line);
  }
  [[nodiscard]] bool has_ended_later(std::string_view line) const {
    return starts_of_later_ends_.contains(number_of_audit_line(line));
  }
  /// Of a start that is shown: a call from before the node's last start will never get the record of its end.
  [[nodiscard]] std::string_view state_of(std::string_view line) const {
    return number_of_audit_line(line) < node_start_ ? "unknown" : "running";
  }

 private:
  std::unordered_set<std::uint64_t> ended_, ended_later_;   // numbers of calls
  std::unordered_set<std::uint64_t> starts_of_later_ends_;  // numbers of records
  std::uint64_t node_start_ = 0;
};

bool has_text(const TracedCall& call, std::string_view lowercase_text) {
  return contains_text(call.path, lowercase_text) ||
         (call.caller != nullptr && contains_text(*call.caller, lowercase_text)) ||
         contains_text(trace_text({call.trace[0], call.trace[1]}), lowercase_text);
}

}  // namespace

OwnRecords::OwnRecords(Sources sources, std::string node_id)
    : sources_(std::move(sources)),
      node_id_(std::move(node_id)),
      run_(sources_.writer != nullptr ? sources_.writer->run()
                                      : static_cast<std::uint64_t>(sources_.clock.wall().time_since_epoch() /
                                                                   std::chrono::milliseconds(1))) {}

std::unique_ptr<system_service::LogLines> OwnRecords::read_log(const system_service::LogFilter& filter) {
  const LogOrigin origin{node_id_, run_};
  const WallTime now = sources_.clock.wall();
  const auto follow = [&](const system_service::LogFilter& from) {
    return std::make_unique<LogReading>(LogReading::Source{sources_.log, origin, log_readers_}, from, now);
  };
  const ServiceJournal* journal = sources_.writer != nullptr ? sources_.writer->service_journal() : nullptr;
  if (journal == nullptr || filter.services.empty()) {
    if (filter.follow) return follow(filter);
    return std::make_unique<LogPage>(sources_.log, origin, filter, now);
  }
  const auto history = std::make_shared<ServiceHistory>(
      ServiceHistory::Source{sources_.log, node_id_, run_, ::getuid(), journal->journal_namespace(),
                             journal->last_lines()},
      filter, now);
  system_service::LogFilter rest = filter;
  rest.after = history->end();
  return std::make_unique<ServiceLog>(history, *sources_.journal, filter.follow ? follow(rest) : nullptr);
}

std::unique_ptr<system_service::JournalLines> OwnRecords::read_journal(
    const system_service::JournalFilter& filter) {
  return sources_.journal->open(filter);
}

void OwnRecords::end_log_readers() {
  for (LogReading* reader : log_readers_) reader->end();
}

std::vector<Value> OwnRecords::read_audit(const system_service::AuditFilter& filter) const {
  AuditQuery query;
  query.text = lower_case(filter.text);
  std::function<bool(std::string_view line)> matches;
  const std::string& action = filter.command.empty() ? filter.action : filter.command;
  if (!filter.user.empty() || !action.empty() || !filter.about.empty())
    matches = AuditMatch(filter.user, action, true, filter.about);
  const auto time_of = [now = sources_.clock.wall()](std::string_view name, const std::string& text) {
    const Result<std::string> time = text.empty() ? std::string() : read_audit_time(name, text, now);
    if (!time) throw Error(Errc::invalid_params, time.error().message());
    return *time;
  };
  query.since = time_of("since", filter.since);
  const std::string until = time_of("until", filter.until);
  const std::optional<PageEnd> end = end_of_page(filter.before);
  const std::string end_time = end ? end->key["ts"].get<std::string>() : std::string();
  const auto is_after_end = [&](std::string_view line) {
    if (!end) return true;
    if (const std::string_view time = time_of_audit_line(line); time != end_time) return time < end_time;
    return end->node == node_id_ ? number_of_audit_line(line) < leading_number(end->position)
                                 : node_id_ > end->node;
  };
  UnfinishedCalls calls;
  query.filter = [&](std::string_view line) {
    if (!until.empty() && time_of_audit_line(line) > until) {
      calls.pass_over(line);
      return false;
    }
    // exec.end sums up the commands that have ended. One playbook would otherwise fill many pages.
    return calls.is_shown(line) && is_after_end(line) && (!matches || matches(line)) &&
           (!action.empty() || action_of_audit_line(line) != audit_exec_command_action);
  };
  query.limit = static_cast<std::size_t>(filter.limit);
  const Result<std::vector<std::string>> lines = sources_.audit.read_latest(query);
  if (!lines) throw Error(lines.error());
  std::vector<Value> rows;
  for (const std::string& line : *lines) {
    Result<Value> row = json::parse(line);
    if (!row) continue;
    row->set("position", std::to_string((*row)["seq"].as_int()));
    if (action_of_audit_line(line) == audit_start_action && !calls.has_ended_later(line))
      row->set("state", calls.state_of(line));
    rows.push_back(*std::move(row));
  }
  return rows;
}

Value OwnRecords::verify_audit() const {
  Result<Value> result = sources_.verify_audit();
  if (!result) throw Error(result.error());
  return *std::move(result);
}

std::vector<Value> OwnRecords::read_calls(const system_service::CallFilter& filter) const {
  const Result<TraceFilter> matching =
      TraceFilter::read(filter.method, filter.errors, filter.slow.empty() ? "0" : filter.slow);
  if (!matching) throw Error(Errc::invalid_params, matching.error().message());
  const std::string text = lower_case(filter.text);
  const auto end = end_of_page(filter.before);
  std::vector<TracedCall> calls;
  for (const TraceRing& ring : sources_.traces) std::ranges::move(ring.all(), std::back_inserter(calls));
  std::erase_if(calls,
                [&](const TracedCall& call) { return !matching->matches(call) || !has_text(call, text); });
  std::ranges::sort(calls, std::greater(), &CallPosition::of);
  const RowOrder order(filter.sort.empty() ? newest_calls_first : filter.sort);
  const auto limit = static_cast<std::size_t>(filter.limit);
  Array rows;
  for (const TracedCall& call : calls) {
    if (filter.sort.empty() && rows.size() == limit) break;
    Value row = trace_row(call, node_id_);
    if (end) {
      const int place = end->compare(order, row, node_id_);
      if (place < 0 || (place == 0 && CallPosition::of(call) >= CallPosition::parse(end->position))) continue;
    }
    rows.push_back(std::move(row.set("position", CallPosition::of(call).text())));
  }
  if (!filter.sort.empty()) order.sort(rows);
  if (rows.size() > limit) rows.resize(limit);
  return rows;
}

}  // namespace p2p

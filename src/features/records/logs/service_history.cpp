#include "records/logs/service_history.hpp"

#include <algorithm>
#include <csignal>
#include <functional>
#include <utility>

#include <fmt/format.h>

#include "base/secrets/known_secrets.hpp"

namespace p2p {
namespace {

// Threads send their lines a little out of order, so a full page looks at this many further entries.
constexpr std::size_t max_surplus_entries = 16;
// journalctl selects by the time when journald took an entry, which is later than the line's own.
constexpr std::chrono::minutes max_journal_delay{1};
constexpr std::size_t max_indexed_names = 64;  // arguments of journalctl; more are filtered here
constexpr std::size_t max_tracked_services = 4096;

std::optional<LogPosition> resumed_position(const system_service::LogFilter& filter) {
  return filter.follow && !filter.after.empty() ? LogPosition::read(filter.after) : std::nullopt;
}

}  // namespace

ServiceHistory::ServiceHistory(const Source& source, const system_service::LogFilter& filter, WallTime now)
    : node_(source.node),
      namespace_(source.journal_namespace),
      run_(source.run),
      uid_(source.uid),
      query_([&] {
        LogQuery query = log_query_of(filter, now);
        if (resumed_position(filter)) query.since = {};  // as in LogReading
        return query;
      }()),
      page_end_(filter.follow ? std::string() : filter.before, source.node),
      time_limit_(filter.search_time),
      after_(resumed_position(filter)),
      tail_(after_ ? LogQuery::max_tail : static_cast<std::size_t>(filter.tail)) {
  reached_ = {.position = {run_, 1}, .time = now};
  read_ring(source.ring, source.last_lines);
  const bool ring_has_all = reached_.time < query_.since ||
                            (after_ && after_->run == run_ && after_->sequence + 1 >= oldest_in_ring_);
  if (ring_has_all || (found_.size() >= tail_ && !after_)) finish();
}

void ServiceHistory::read_ring(const LogRing& ring, const LastServiceLines& last_lines) {
  for (const auto& [service, last] : last_lines) {
    const LogLine probe{.trace = {}, .logger = "Service." + service, .message = {}, .fields = {}};
    if (query_.matches_service(probe))
      after_journal_[service] = {{run_, last.sequence + 1}, last.time, last.number + 1};
  }
  newest_in_ring_ = ring.newest();
  oldest_in_ring_ = newest_in_ring_ + 1;
  for (auto lines = ring.read_before(oldest_in_ring_); !lines.empty();
       lines = ring.read_before(oldest_in_ring_)) {
    for (const LogRing::Line& line : lines) {
      if (is_wanted(*line, run_) && query_.matches(*line)) found_.push_back({run_, line});
      const auto next = after_journal_.find(line->service());
      if (next != after_journal_.end() && line->sequence < next->second.position.sequence &&
          next->second.number > 1)
        next->second = {{run_, line->sequence}, line->time, next->second.number - 1};
    }
    oldest_in_ring_ = lines.back()->sequence;
    reached_ = {.position = {run_, oldest_in_ring_}, .time = lines.back()->time};
  }
  ring_notice_ = lost_lines_notice(ring, query_.since);
}

bool ServiceHistory::is_wanted(const LogLine& line, std::uint64_t run) const {
  return page_end_.precedes(line, run) && is_new({run, line.sequence});
}

/// To a reader that resumes. This run is the latest, even if the clock was set back before it.
bool ServiceHistory::is_new(LogPosition position) const {
  return !after_ || *after_ < position || (position.run == run_ && after_->run != run_);
}

/// Also true for lines that are newer than the ring was.
bool ServiceHistory::is_in_ring(LogPosition position) const {
  return position.run == run_ && position.sequence >= oldest_in_ring_;
}

std::vector<std::string> ServiceHistory::command() const {
  std::vector<std::string> words{"journalctl", "--no-pager",      "--quiet",
                                 "--reverse",  "--output=export", "--output-fields=P2P_LINE"};
  if (!namespace_.empty()) words.push_back("--namespace=" + namespace_);
  if (const auto until = page_end_.time(); until && *until > WallTime{} && *until < reached_.time)
    words.push_back(fmt::format("--until=@{}",
                                (*until + max_journal_delay).time_since_epoch() / std::chrono::seconds(1)));
  words.insert(words.end(), {fmt::format("_UID={}", uid_), "P2P_NODE=" + node_});
  if (query_.services.size() <= max_indexed_names && std::ranges::all_of(query_.services, is_name_in_log))
    for (const std::string& service : query_.services) words.push_back("P2P_SERVICE=" + service);
  return words;
}

void ServiceHistory::add(const JournalEntry& entry) {
  std::optional<JournalledLine> read = JournalledLine::read(entry.service_line);
  if (!read) return;  // it shows as a gap
  LogLine& line = read->line;
  const Mark mark{{read->run, line.sequence}, line.time, read->number};
  if (query_.matches_service(line)) check_for_gap(line.service(), mark);
  if (is_in_ring(mark.position)) return;
  reached_ = mark;
  if (line.time < query_.since || !is_new(mark.position)) {
    warn_of_missing_ends();
    return finish();
  }
  const SecretScope secrets(line.service());
  line.message = masked_text(std::move(line.message));  // the value may have become a secret since
  line.fields = masked_value(std::move(line.fields));
  if (is_wanted(line, read->run) && query_.matches(line)) {
    bytes_ += entry.service_line.size();
    found_.push_back({read->run, std::make_shared<const LogLine>(std::move(line))});
  }
  if (bytes_ > max_bytes || (after_ && found_.size() >= tail_))
    return give_up("they are too many for one request; ask for fewer lines, or narrow the search");
  if (found_.size() >= tail_ && ++surplus_ > max_surplus_entries) finish();
}

/// The journal is read backwards, so `mark` is the line before the one that was seen last.
void ServiceHistory::check_for_gap(const std::string& service, const Mark& mark) {
  if (oldest_.size() >= max_tracked_services && !oldest_.contains(service)) return;
  Mark later = std::exchange(oldest_[service], mark);
  if (is_in_ring(mark.position)) return;
  if (const auto next = after_journal_.extract(service)) later = next.mapped();
  const std::uint64_t next_number = later.position.run == mark.position.run ? mark.number + 1 : 1;
  if (later.number > next_number) warn_of_missing_lines(service, later, later.number - next_number);
}

void ServiceHistory::warn_of_missing_lines(const std::string& service, const Mark& next,
                                           std::uint64_t count) {
  warn_before(
      next, fmt::format("up to {} lines of {} are missing here, because the journal did not keep them", count,
                        service));
}

/// For the services whose last line is neither in the ring nor in the part of the journal that was wanted.
void ServiceHistory::warn_of_missing_ends() {
  for (const auto& [service, next] : after_journal_)
    if (next.number > 1 && next.position.sequence <= oldest_in_ring_ && !oldest_.contains(service))
      warn_of_missing_lines(service, next, next.number - 1);
}

Result<void> ServiceHistory::end_step(int status, std::string_view errors) {
  if (status == -SIGKILL) {
    give_up(
        fmt::format("the search of the journal was stopped after {:.2g} s; name one service, or omit "
                    "filters that match few lines",
                    seconds(time_limit_)));
  } else if (errors.contains("insufficient permissions")) {
    give_up("the node may not read the journal; add its user to the group systemd-journal, and restart it");
  } else if (status != 0 && !errors.empty()) {
    give_up(journalctl_failed(status, errors).message());
  } else {
    warn_of_missing_ends();
    warn_of_deleted_lines();
    finish();
  }
  return {};
}

/// The journal has no older entry. That matters only to a reader who has asked for all lines since some point.
void ServiceHistory::warn_of_deleted_lines() {
  if (after_ && oldest_.empty() && oldest_in_ring_ > 1)
    return warn_before(reached_, "lines may be missing here, because the journal has none of them");
  if (oldest_.empty() && ring_notice_ && is_wanted(*ring_notice_, run_))
    found_.push_back({run_, ring_notice_});
  if (query_.since == WallTime{} && !after_) return;
  for (const auto& [service, mark] : oldest_)
    if (mark.number > 1 && (oldest_in_ring_ > 1 || !is_in_ring(mark.position)))
      warn_before(mark, "older log lines of " + service +
                            " are no longer kept; raise SystemMaxUse= in journald.conf to keep more");
}

void ServiceHistory::give_up(const std::string& why) {
  if (step_ == Step::done) return;
  // On a later page, the search may have ended before it reached that page.
  Mark place = reached_;
  if (const auto end = page_end_.time(); end && *end <= place.time)
    place.time = *end - std::chrono::milliseconds(1);
  warn_before(place, "older lines are not shown: " + why);
  finish();
}

void ServiceHistory::warn_before(const Mark& mark, std::string message) {
  const LogLine line{.sequence = std::max<std::uint64_t>(mark.position.sequence, 1) - 1,
                     .time = mark.time,
                     .level = LogLevel::warn,
                     .trace = {},
                     .logger = "Log",
                     .message = std::move(message),
                     .fields = {}};
  if (page_end_.precedes(line, mark.position.run) && is_new(mark.position) && line.time >= query_.since)
    found_.push_back({mark.position.run, std::make_shared<const LogLine>(line)});
}

void ServiceHistory::finish() {
  step_ = Step::done;
  std::ranges::sort(found_, std::greater(), [](const Found& found) {
    return std::pair(shown_time(found.line->time), LogPosition{found.run, found.line->sequence});
  });
  if (found_.size() > tail_ && !after_) found_.resize(tail_);
}

std::vector<Value> ServiceHistory::take_rows() {
  std::vector<Value> rows;
  for (; step_ == Step::done && !found_.empty() && rows.size() < LogRing::batch; found_.pop_back())
    rows.push_back(LogOrigin{node_, found_.back().run}.row(*found_.back().line));
  return rows;
}

}  // namespace p2p

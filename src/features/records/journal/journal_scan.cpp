#include "records/journal/journal_scan.hpp"

#include <algorithm>
#include <charconv>
#include <iterator>
#include <optional>
#include <ranges>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/json/json.hpp"
#include "base/log/log.hpp"
#include "base/time/calendar_time.hpp"
#include "records/paging/cluster_cursor.hpp"

namespace p2p {
namespace {

// Entries passed over until the reader gets a new position, so that it does not resume at one that was deleted long ago.
constexpr std::size_t max_passed_over = 100;

constexpr std::chrono::seconds unit_lookup_time{5};  // the journal must be readable while systemd hangs

constexpr std::string_view journal_group_hint =
    "add the node's user to the group systemd-journal and restart the node";

/// A cursor begins with "s=SERIES;i=NUMBER;". systemd does not promise that, so other forms are no error.
std::optional<std::pair<std::string_view, std::uint64_t>> number_in_cursor(std::string_view cursor) {
  const std::size_t at = cursor.find(";i=");
  if (at == cursor.npos) return std::nullopt;
  const std::string_view digits = cursor.substr(at + 3);
  std::uint64_t number = 0;
  if (std::from_chars(digits.begin(), digits.end(), number, 16).ec != std::errc()) return std::nullopt;
  return std::pair(cursor.substr(0, at), number);
}

bool are_entries_between(std::string_view cursor, std::string_view next_cursor) {
  const auto one = number_in_cursor(cursor), next = number_in_cursor(next_cursor);
  return one && next && one->first == next->first && next->second > one->second &&
         next->second - one->second > 1;
}

std::string last_complaint(std::string_view errors) {
  errors = errors.substr(0, errors.find_last_not_of('\n') + 1);
  return escape_control(errors.substr(errors.rfind('\n') + 1));
}

}  // namespace

Error journalctl_failed(int status, std::string_view errors) {
  const std::string how = status < 0 ? fmt::format("was killed by signal {}", -status)
                                     : fmt::format("exited with status {}", status);
  return {Errc::unavailable, fmt::format("the journal cannot be read: journalctl {}{}{}", how,
                                         errors.empty() ? "" : ": ", last_complaint(errors))};
}

Result<JournalScan> JournalScan::begin(const system_service::JournalFilter& filter, std::string node,
                                       WallTime now) {
  Result<JournalQuery> query = JournalQuery::read(filter, now);
  if (!query) return fail(query.error());
  if (filter.after.size() > JournalEntry::max_field || filter.after.contains('\0'))
    return fail(Errc::invalid_params,
                "after: expected the `position` of a journal entry from an earlier response; pass that value "
                "unchanged, or omit `after`");
  JournalScan scan;
  scan.query_ = *std::move(query);
  scan.node_ = std::move(node);
  scan.tail_ = static_cast<std::size_t>(filter.tail);
  scan.follows_ = filter.follow;
  scan.has_resumed_ = filter.follow && !filter.after.empty();
  if (scan.has_resumed_) scan.position_ = filter.after;
  if (!filter.follow && !filter.before.empty())
    if (auto continued = scan.continue_page(filter.before); !continued) return fail(continued.error());
  scan.is_first_page_ = filter.before.empty() && !scan.has_resumed_;
  for (const std::string& unit : scan.query_.units)  // systemctl refuses a template
    if (unit.find_first_of("*?[") == unit.npos && !unit.contains("@.")) scan.named_units_.push_back(unit);
  if (!scan.named_units_.empty()) scan.step_ = Step::units;
  return scan;
}

/// One paragraph per name, in their order. An alias stays in the query, since it may once have been a unit.
void JournalScan::end_units(std::string_view shown) {
  step_ = Step::probe;
  std::size_t at = 0;
  for (const auto part : std::views::split(shown, '\n')) {
    const std::string_view line(part.begin(), part.end());
    if (line.empty()) ++at;
    if (at >= named_units_.size()) break;
    if (line == "LoadState=not-found" && is_first_page_) unknown_units_.push_back(named_units_[at]);
    if (line.starts_with("Id=") && line.substr(3) != named_units_[at])
      query_.units.emplace_back(line.substr(3));
  }
}

/// Rows of the same time are ordered by node, so the previous page had all, some or none of this node's.
Result<void> JournalScan::continue_page(const std::string& before) {
  const Result<PageEnd> end = PageEnd::read(before);
  if (!end) return fail(end.error());
  const Value& text = end->key["timestamp"];
  const auto time = text.is_string() ? read_rfc3339(text.as_string()) : std::nullopt;
  if (!time)
    return fail(Errc::invalid_params,
                "before: invalid journal cursor (the value that marks where the previous page of results "
                "ended); omit `before` to get the first page");
  const std::int64_t last = journal_time(*time) - (node_ < end->node ? 1 : 0);
  if (node_ == end->node && last <= query_.until) shown_until_ = end->position;
  query_.until = std::min(query_.until, last);
  return {};
}

std::vector<std::string> JournalScan::command() const {
  if (step_ == Step::units) {
    std::vector<std::string> show{"systemctl", "show", "--property=Id,LoadState", "--"};
    show.insert(show.end(), named_units_.begin(), named_units_.end());
    return show;
  }
  std::vector<std::string> words{"journalctl", "--no-pager", "--output=export",
                                 "--output-fields=" + std::string(JournalEntry::fields)};
  if (has_namespaces_) words.emplace_back("--namespace=*");
  if (step_ == Step::probe) {
    words.emplace_back("--lines=1");
  } else if (step_ == Step::past) {
    words.insert(words.end(), {"--quiet", "--reverse"});
    std::ranges::move(query_.options(), std::back_inserter(words));
  } else {
    words.insert(words.end(), {"--quiet", "--no-tail"});
    if (step_ == Step::live) words.emplace_back("--follow");
    if (!position_.empty()) words.push_back("--cursor=" + position_);
  }
  return words;
}

/// The other steps end with the call.
std::chrono::milliseconds JournalScan::time_limit() const {
  return step_ == Step::units ? unit_lookup_time : std::chrono::seconds(0);
}

void JournalScan::add(const JournalEntry& entry) {
  if (step_ == Step::past) return add_past(entry);
  if (step_ == Step::missed || step_ == Step::live) return add_live(entry);
  if (step_ != Step::probe || has_resumed_) return;
  position_ = entry.cursor;
  if (follows_) query_.until = entry.time;
}

/// journalctl exits with status 1 when --grep or a glob matches nothing.
Result<void> JournalScan::end_step(int status, std::string_view errors) {
  if (step_ == Step::probe) return end_probe(status, errors);
  if (step_ == Step::missed && status == 0) {
    step_ = Step::live;
    has_found_position_ = false;
    return {};
  }
  const bool found_nothing = status == 1 && (errors.empty() || errors.contains("filter for units: No data"));
  if (step_ != Step::past || (status != 0 && !found_nothing)) return fail(journalctl_failed(status, errors));
  end_past(false);
  return {};
}

/// journalctl reports these cases only as text, mostly with status 0.
Result<void> JournalScan::end_probe(int status, std::string_view errors) {
  if (status != 0 && errors.contains("--namespace") && std::exchange(has_namespaces_, false))
    return {};  // probe again
  if (errors.contains("insufficient permissions"))
    return fail(Errc::unavailable, fmt::format("the node may not read the journal; {}", journal_group_hint));
  if (errors.contains("No journal files were found"))
    return fail(
        Errc::unavailable,
        "the machine has no journal; check that systemd-journald runs and that its Storage= is not none");
  if (status != 0) return fail(journalctl_failed(status, errors));
  const bool sees_own_only = errors.contains("not seeing messages from");
  is_partial_ = sees_own_only || errors.contains("ignoring file");
  if (is_partial_ && !has_resumed_)
    add_notice("partial", sees_own_only
                              ? fmt::format("the node may read only its own user's part of the journal; {}",
                                            journal_group_hint)
                              : "a part of the journal cannot be read: " + last_complaint(errors));
  step_ = Step::past;
  if (has_resumed_ || tail_ == 0 || position_.empty() || query_.until < query_.since) end_past(false);
  return {};
}

void JournalScan::add_past(const JournalEntry& entry) {
  if (entry.time > query_.until || entry.time < query_.since) return;
  if (!shown_until_.empty() && entry.time == query_.until) {
    if (entry.cursor == shown_until_) shown_until_.clear();
    return;
  }
  if (!query_.matches(entry)) return;
  // A removed or transient unit that has entries was not mistyped.
  std::erase_if(unknown_units_,
                [&](const std::string& unit) { return unit == entry.unit || unit == entry.about_unit; });
  if (past_.size() == tail_ || past_bytes_ >= max_past_bytes) return end_past(true);
  past_bytes_ += json::dump(past_.emplace_back(journal_row(entry, node_))).size();
  const bool asks_for_all =
      follows_ && query_.since > 0;  // then the reader must learn whether there are more
  if (past_.size() == tail_ && !asks_for_all) end_past(false);
}

void JournalScan::end_past(bool has_more) {
  if (!unknown_units_.empty()) {
    const std::string text = fmt::format("no such unit: {}", fmt::join(unknown_units_, ", "));
    // In a page, a `reason` would mean that entries are missing.
    follows_ ? add_notice("no_unit", text) : rows_.push_back(Value{{"note", text}});
  }
  if (follows_) std::ranges::reverse(past_);
  if (follows_ && has_more)
    add_notice("cut", fmt::format("older entries are not shown, only the last {}", past_.size()));
  std::ranges::move(std::exchange(past_, {}), std::back_inserter(rows_));
  if (follows_) rows_.push_back(Value{{"position", position_}, {"live", true}});
  if (!follows_ && has_more) rows_.push_back(Value{{"more", true}});
  step_ = follows_ ? Step::live : Step::done;
  if (has_resumed_) step_ = Step::missed;
}

/// The first entry is the one at `position_`, if the journal still has it.
void JournalScan::add_live(const JournalEntry& entry) {
  const bool is_first = !std::exchange(has_found_position_, true);
  const std::string previous = std::exchange(position_, entry.cursor);
  if (previous == entry.cursor) return;
  if (is_first ? !previous.empty() : !is_partial_ && are_entries_between(previous, entry.cursor))
    add_notice("gap", "entries may be missing here: the journal lost or deleted them before they were read");
  if (query_.matches(entry))
    rows_.push_back(journal_row(entry, node_));
  else if (++passed_over_ % max_passed_over == 0 || is_first)
    rows_.push_back(Value{{"position", position_}});
}

void JournalScan::add_notice(std::string_view kind, std::string reason) {
  rows_.push_back(Value{{"notice", kind}, {"reason", std::move(reason)}});
}

std::vector<Value> JournalScan::take_rows() { return std::exchange(rows_, {}); }

}  // namespace p2p

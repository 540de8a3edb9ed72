#include "facts/fact_query.hpp"

#include <algorithm>
#include <map>
#include <ranges>
#include <set>

#include "base/text/trimmed.hpp"

namespace p2p {

Result<void> FactQuery::read_keys(std::string_view list) {
  for (const auto part : std::views::split(list, ',')) {
    const std::string_view key = trimmed({part.begin(), part.end()});
    if (key.size() > FactSet::max_key || keys_.size() + excluded_.size() >= max_terms)
      return fail(Errc::invalid_request, "keys: too many or too long; give at most " +
                                             std::to_string(max_terms) +
                                             " keys, or use a glob such as 'os.*'");
    if (key.starts_with('!'))
      excluded_.emplace_back(std::string(key.substr(1)));
    else if (!key.empty())
      keys_.emplace_back(std::string(key));
  }
  if (keys_.empty() && !excluded_.empty()) keys_.emplace_back("*");
  return {};
}

Result<FactQuery> FactQuery::read(const Value& question) {
  FactQuery query;
  if (question["kind"] == Value("keys")) query.kind_ = Kind::keys;
  if (question["kind"] == Value("match")) query.kind_ = Kind::match;
  if (question["keys"].is_string())
    if (auto valid = query.read_keys(question["keys"].as_string()); !valid)
      return fail(std::move(valid.error()));
  const Value& where = question["where"];
  if (where.size() > max_terms)
    return fail(Errc::invalid_request,
                "where: too many conditions; give at most " + std::to_string(max_terms));
  for (std::size_t i = 0; i < where.size(); ++i) {
    Result<Condition> condition = Condition::parse(where[i].is_string() ? where[i].as_string() : "");
    if (!condition) return fail(std::move(condition.error()));
    query.conditions_.push_back(*std::move(condition));
  }
  if (question["after"].is_string()) query.after_ = question["after"].as_string();
  if (question["limit"].kind() == Value::Kind::integer)
    query.limit_ =
        static_cast<std::size_t>(std::clamp<std::int64_t>(question["limit"].as_int(), 1, max_rows));
  return query;
}

void FactQuery::each_chosen(const MachineFacts& facts,
                            const std::function<void(const FactSet::Fact&)>& visit) const {
  for (std::size_t i = 0; i < keys_.size(); ++i)
    facts.each(keys_[i], [&](const FactSet::Fact& fact) {
      const auto matches = [&](const KeyPattern& pattern) { return pattern.matches(fact.key); };
      if (std::ranges::none_of(excluded_, matches) &&
          std::ranges::none_of(std::span(keys_).first(i), matches))
        visit(fact);
    });
}

/// A machine that fails one condition is left out for certain, so it is not reported for lacking the fact of another.
void FactQuery::select(const QueriedMachine& machine, WallTime now, Selection& selection) const {
  Value lacking;
  bool is_stale = !conditions_.empty() && now - machine.facts.as_of > stale_after;
  bool fails = false, fails_clearly = false;
  std::map<std::size_t, std::string> doubted;
  for (std::size_t i = 0; i < conditions_.size(); ++i) {
    const Condition& condition = conditions_[i];
    Doubts& doubts = selection.doubts[i];
    if (fails_clearly && (doubts.is_matched || condition.doubt_if_unmatched().empty())) continue;
    const Verdict verdict =
        machine.facts.is_known() ? condition.test(machine.facts) : Verdict{.reason = machine.why_unknown};
    doubts.is_matched = doubts.is_matched || verdict.is_matched;
    if (!verdict.doubt.empty()) doubted[i] = verdict.doubt;
    if (verdict.outcome == Verdict::Outcome::holds && !doubts.is_matched)
      doubts.passed.emplace_back(machine.id);
    if (verdict.outcome == Verdict::Outcome::fails) {
      fails = true;
      fails_clearly = fails_clearly || verdict.doubt.empty();
    }
    if (verdict.outcome == Verdict::Outcome::undecided && lacking.is_null())
      lacking = Value{{"node_id", machine.id}, {"key", condition.key()}, {"reason", verdict.reason}};
    is_stale = is_stale || verdict.is_stale;
  }
  if (fails_clearly) return;
  for (const auto& [i, doubt] : doubted) {
    if (selection.doubts[i].first.empty()) selection.doubts[i].first = doubt;
    selection.doubts[i].doubted.emplace_back(machine.id);
  }
  if (fails) return;
  if (!lacking.is_null()) return selection.lacking.push_back(std::move(lacking));
  selection.matching.push_back(&machine);
  if (is_stale) selection.stale.emplace_back(machine.id);
}

Array FactQuery::warnings_of(const Selection& selection) const {
  Array warnings;
  for (std::size_t i = 0; i < conditions_.size(); ++i) {
    const Doubts& doubts = selection.doubts[i];
    const bool is_unmatched = doubts.first.empty() && !doubts.is_matched && !doubts.passed.empty();
    const std::string why = is_unmatched ? conditions_[i].doubt_if_unmatched() : doubts.first;
    if (why.empty()) continue;
    Value warning{{"text", "where '" + conditions_[i].text() + "': " + why},
                  {"nodes", is_unmatched ? doubts.passed : doubts.doubted}};
    if (kind_ == Kind::match && is_unmatched && conditions_[i].is_about_identity())
      warning.set("unmatched_exclusion", true);
    warnings.push_back(std::move(warning));
  }
  return warnings;
}

Value FactQuery::row_of(const QueriedMachine& machine, WallTime now, std::size_t& bytes) const {
  Value row{{"node_id", machine.id},
            {"status", machine.status},
            {"as_of", {}},
            {"age_seconds", {}},
            {"facts", Object()}};
  if (!machine.facts.is_known()) return std::move(row.set("error", machine.why_unknown));
  const auto age = std::chrono::duration_cast<std::chrono::seconds>(now - machine.facts.as_of);
  row.set("as_of", rfc3339(machine.facts.as_of)).set("age_seconds", std::max<std::int64_t>(age.count(), 0));
  Value errors = machine.facts.stale_groups();
  for (const auto& [group, reason] : errors.as_object()) bytes += group.size() + reason.as_string().size();
  Object facts, stale;
  each_chosen(machine.facts, [&](const FactSet::Fact& fact) {
    constexpr std::size_t max_reason = 200;  // it is repeated for each key; `errors` has all of it
    facts.push_back({std::string(fact.key), fact.value()});
    bytes += fact.key.size() + fact.json.size();
    if (const Value* const reason = stale_reason(errors, fact.key)) {
      stale.push_back({std::string(fact.key), reason->as_string().substr(0, max_reason)});
      bytes += fact.key.size() + max_reason;
    }
  });
  row.set("facts", std::move(facts));
  if (!stale.empty()) row.set("stale", std::move(stale));
  if (errors.size() > 0) row.set("errors", std::move(errors));
  return row;
}

Value FactQuery::page_of(Selection selection, WallTime now) const {
  auto next = std::ranges::upper_bound(selection.matching, after_, {}, &QueriedMachine::id);
  Array rows;
  for (std::size_t bytes = 0; next != selection.matching.end() && rows.size() < limit_ && bytes < page_bytes;
       ++next)
    rows.push_back(row_of(**next, now, bytes));
  Value last = next == selection.matching.end() ? Value() : rows.back()["node_id"];
  Array columns = fact_columns(keys_, rows);
  Array warnings;
  for (const Value& warning : warnings_of(selection)) warnings.push_back(warning["text"]);
  Value page;
  if (!warnings.empty()) page.set("where_warnings", std::move(warnings));
  return std::move(page.set("machines", std::move(rows))
                       .set("keys", std::move(columns))
                       .set("lacking", std::move(selection.lacking))
                       .set("stale_facts", std::move(selection.stale))
                       .set("total", selection.matching.size())
                       .set("next_cursor", std::move(last)));
}

Value FactQuery::keys_of(const Selection& selection) const {
  std::map<std::string_view, std::size_t> counts;
  for (const QueriedMachine* machine : selection.matching)
    each_chosen(machine->facts, [&](const FactSet::Fact& fact) { ++counts[fact.key]; });
  Array keys;
  for (const auto& [key, machines] : counts | std::views::take(max_listed_keys))
    keys.push_back(Value{{"key", key}, {"machines", machines}});
  return {{"keys", std::move(keys)}, {"total", counts.size()}};
}

Value FactQuery::answer(std::span<const QueriedMachine> machines, WallTime now) const {
  Selection selection;
  selection.doubts.resize(conditions_.size());
  for (const QueriedMachine& machine : machines) select(machine, now, selection);
  if (kind_ == Kind::rows) return page_of(std::move(selection), now);
  if (kind_ == Kind::keys) return keys_of(selection);
  Array ids;
  for (const QueriedMachine* machine : selection.matching) ids.emplace_back(machine->id);
  return {{"matching", std::move(ids)},
          {"lacking", std::move(selection.lacking)},
          {"stale", std::move(selection.stale)},
          {"warnings", warnings_of(selection)}};
}

Array fact_columns(std::span<const KeyPattern> patterns, const Array& rows) {
  std::set<std::string_view> present, listed;
  for (const Value& row : rows)
    if (row["facts"].is_object())
      for (const Member& fact : row["facts"].as_object()) present.insert(fact.first);
  Array columns;
  for (const KeyPattern& pattern : patterns) {
    if (!pattern.is_glob() && listed.insert(pattern.text()).second) columns.emplace_back(pattern.text());
    for (const std::string_view key : present)
      if (pattern.matches(key) && listed.insert(key).second) columns.emplace_back(key);
  }
  return columns;
}

}  // namespace p2p

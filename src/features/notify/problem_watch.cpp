#include "notify/problem_watch.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "model/problems/problem_table.hpp"
#include "model/value_text.hpp"

namespace p2p {
namespace {

using MachineIds = std::vector<std::string>;

/// Of one service on all machines. More would crowd other events out of the queue.
constexpr std::size_t max_sent_raised = 100;

/// A row of the summary on one machine, or on the cluster as a whole.
struct SeenProblem {
  const Problem* row = nullptr;
  MachineIds nodes{};  ///< it has ended only when these say so
  bool is_of_cluster = false;
};

MachineIds machines_of(const Value& row) {
  MachineIds ids(row["nodes"].size());
  for (std::size_t i = 0; i < ids.size(); ++i) ids[i] = plain_text(row["nodes"][i]);
  return ids;
}

/// A machine that fails is silent until gossip notices it.
std::string lasting_kind(const Problem& row) {
  return row.id.is(ProblemCode::node_silent) ? "missing" : row.id.kind;
}

Value null_if_empty_text(std::string_view text) { return text.empty() ? Value() : Value(text); }

/// Its key in the ledger, which must be the same in every release. `node` is empty for the cluster.
std::string open_problem_key(const std::string& receiver, const Problem& row, const std::string& node) {
  const Value parts = Value::array(
      {lasting_kind(row), null_if_empty_text(row.service), null_if_empty_text(row.id.subject), node});
  return receiver + "/open/" + notify_id(parts.to_json());
}

/// One machine for each version. A difference seems to end when all machines with one of the versions are off.
MachineIds version_holders(const ProblemList& list, const std::string& service,
                           const std::set<std::string>& except = {}) {
  MachineIds ids;
  for (const ProblemRow& row : list.problems)
    for (std::size_t i = 0; row.service == service && i < row.versions.size(); ++i) {
      MachineIds holders = row.versions[i].nodes;
      std::erase_if(holders, [&](const std::string& id) { return except.contains(id); });
      if (!holders.empty()) ids.push_back(holders.front());
    }
  return ids;
}

std::map<std::string, SeenProblem> seen_problems(const ProblemSurvey& survey, const NotifyOutbox& outbox) {
  std::map<std::string, SeenProblem> all;
  for (const Problem& row : survey.list.summary) {
    if (row.is_warning() || row.id.scope.receiver == outbox.receiver) continue;
    if (row.id.is(ProblemCode::scheduled_run_failed)) continue;  // it was sent as `failed`
    const auto key = [&](const std::string& node) { return open_problem_key(outbox.receiver, row, node); };
    const auto on = [&](const std::string& node) -> MachineIds& {
      return all.try_emplace(key(node), SeenProblem{&row, {}, node.empty()}).first->second.nodes;
    };
    if (row.nodes.empty())
      on("") = row.id.caused_by == ProblemCause::partial_upgrade ? version_holders(survey.list, row.service)
                                                                 : MachineIds();
    for (const std::string& node : row.nodes) {
      // Which coordinator reports a problem of the cluster changes with the writer. One that an earlier release has
      // opened for a machine keeps its key.
      const bool is_of_cluster = !row.id.scope.machine && survey.coordinators.contains(node) &&
                                 outbox.ledger.at(key(node)).is_removed;
      on(is_of_cluster ? "" : node).push_back(node);
    }
  }
  return all;
}

MachineIds holders_of_copies(const ProblemSurvey& survey, const std::string& service) {
  MachineIds holders;
  for (const auto* ids : {&survey.present, &survey.absent})
    std::ranges::copy_if(*ids, std::back_inserter(holders), std::bind_front(survey.is_placed, service));
  return holders;
}

/// Whether it is on quiet machines, or follows from their absence alone.
bool is_expected(const SeenProblem& problem, const ProblemSurvey& survey) {
  const ProblemScope& scope = problem.row->id.scope;
  const auto is_quiet = [&](const std::string& id) { return survey.quiet.contains(id); };
  const auto is_away = std::bind_front(&ProblemSurvey::is_away, &survey);
  const auto only_quiet_are_away = [&](const auto& ids) {
    return std::ranges::any_of(ids, is_away) && std::ranges::all_of(ids, [&](const std::string& id) {
             return is_quiet(id) || !survey.absent.contains(id);
           });
  };
  const ProblemCause cause = problem.row->id.caused_by;
  if (cause == ProblemCause::partial_upgrade)
    return (!survey.maintenance.empty() && scope.service.empty()) ||
           version_holders(survey.list, scope.service, survey.quiet).size() < 2;
  // The sender speaks for the cluster, even if it is quiet.
  if (!problem.nodes.empty() && std::ranges::all_of(problem.nodes, is_quiet) &&
      (!problem.is_of_cluster || std::ranges::count(problem.nodes, survey.sender) == 0))
    return true;
  switch (cause) {
    case ProblemCause::missing_machines: return only_quiet_are_away(survey.absent);
    case ProblemCause::missing_coordinators: return only_quiet_are_away(survey.coordinators);
    case ProblemCause::missing_majority:
      return 2 * std::ranges::count_if(survey.coordinators, is_away) >= std::ssize(survey.coordinators);
    case ProblemCause::missing_hub: return is_quiet(scope.hub);
    case ProblemCause::missing_holders: return only_quiet_are_away(holders_of_copies(survey, scope.service));
    case ProblemCause::all_holders_missing: {
      const MachineIds holders = holders_of_copies(survey, scope.service);
      return !holders.empty() && std::ranges::all_of(holders, is_quiet);
    }
    case ProblemCause::partial_upgrade:
    case ProblemCause::none: break;
  }
  return false;
}

/// Replaces what a service has raised beyond `max_sent_raised` with one problem, whose row is kept in `rest`.
void limit_raised(std::map<std::string, SeenProblem>& seen, std::map<std::string, Problem>& rest,
                  const ProblemSurvey& survey, const NotifyOutbox& outbox) {
  std::map<std::string, std::size_t> counts;
  std::vector<std::string> unsent;
  for (const auto& [key, problem] : seen) {
    if (!problem.row->id.is(ProblemCode::service_raised)) continue;
    if (!outbox.ledger.at(key).is_removed)
      ++counts[problem.row->service];
    else if (!is_expected(problem, survey))
      unsent.push_back(key);
  }
  std::map<std::string, std::set<std::string>> machines;
  for (const std::string& key : unsent) {
    const SeenProblem& problem = seen.at(key);
    if (++counts[problem.row->service] <= max_sent_raised) continue;
    machines[problem.row->service].insert(problem.nodes.begin(), problem.nodes.end());
    seen.erase(key);
  }
  for (const auto& [service, ids] : machines) {
    const Problem& row = rest[service] = {
        .what = fmt::format("{} has raised more than {} problems; `p2p_admin status` lists them all", service,
                            max_sent_raised),
        .id = make_problem(ProblemCode::service_raised, {service, "further problems"}).id,
        .service = service};
    seen[open_problem_key(outbox.receiver, row, "")] = {&row, {ids.begin(), ids.end()}, true};
  }
}

bool is_raised(const Value& told) {
  return told["code"] == Value(problem_type(ProblemCode::service_raised).name);
}

/// Whether a raised problem has gone with its copy, so that nobody has said that it is over.
bool is_withdrawn(const Value& told, const ProblemSurvey& survey) {
  return is_raised(told) &&
         std::ranges::none_of(machines_of(told),
                              std::bind_front(survey.is_running, plain_text(told["service"])));
}

/// Whether another copy has raised such a problem too, or a successor has yet to start.
bool passes_to_successor(const Value& told, const ProblemSurvey& survey) {
  return is_withdrawn(told, survey) && std::ranges::any_of(survey.list.summary, [&](const Problem& row) {
           if (told["service"] != Value(row.service)) return false;
           return row.id.is(ProblemCode::service_runs_nowhere) ||
                  (row.id.is(ProblemCode::service_raised) && told["subject"] == Value(row.id.subject));
         });
}

/// Whether the list could lack this problem although it lasts.
bool is_out_of_sight(const Value& told, const ProblemSurvey& survey) {
  if (passes_to_successor(told, survey)) return true;
  const auto hides = [&](const ProblemIdentity& other) {
    if (other.is(ProblemCode::node_starting)) return told["kind"] != Value("missing");
    if (other.is(ProblemCode::raised_problems_not_saved)) return is_raised(told);
    return (other.is(ProblemCode::more_units_failed) || other.is(ProblemCode::more_packages_unconfigured)) &&
           told["kind"] == Value(other.kind);
  };
  // A service that does not run has no health checks.
  const auto stops_service = [&](const ProblemRow& row) {
    return !row.state.status.empty() && row.state.status != "running" &&
           told["service"] == Value(row.service);
  };
  return std::ranges::any_of(machines_of(told), [&](const std::string& id) {
    for (const Problem& row : survey.list.summary)
      if (hides(row.id) && std::ranges::count(row.nodes, id) > 0) return true;
    for (const ProblemRow& row : survey.list.problems)
      if (stops_service(row) && std::ranges::count(row.nodes, id) > 0) return true;
    return survey.absent.contains(id) || (!survey.has_writer && survey.coordinators.contains(id));
  });
}

NotifyLedger::Entry open_entry(const SeenProblem& problem) {
  const Problem& row = *problem.row;
  NotifyLedger::Entry entry{
      (row.short_text.empty() ? row.what : row.short_text).substr(0, NotifyOutbox::max_line + 1),
      std::ssize(row.nodes),
      {{"kind", lasting_kind(row)},
       {"code", row.id.code},
       {"scope", to_response(row.id.scope)},
       {"caused_by", null_if_empty_text(problem_cause_name(row.id.caused_by))},
       {"service", null_if_empty_text(row.service)},
       {"nodes", Array(problem.nodes.begin(), problem.nodes.end())}}};
  if (row.id.is(ProblemCode::service_raised)) entry.data.set("subject", row.id.subject);
  return entry;
}

/// Makes one event of the entries that have one text.
void announce(const NotifyOutbox& outbox, const std::vector<std::string>& keys, bool has_ended,
              const ProblemSurvey& survey, WallTime time) {
  const auto was_missing = [&](const NotifyLedger::Entry& entry) {
    return has_ended && entry.data["kind"] == Value("missing");
  };
  const auto was_withdrawn = [&](const NotifyLedger::Entry& entry) {
    return has_ended && is_withdrawn(entry.data, survey);
  };
  std::map<std::string, std::vector<std::string>> groups;
  for (const std::string& key : keys) {
    const NotifyLedger::Entry& entry = outbox.ledger.at(key);
    const bool is_back = survey.present.contains(plain_text(entry.data["nodes"][0]));
    const char* const remark = was_withdrawn(entry) ? "no longer checked, because that copy is gone: " : "";
    groups[!was_missing(entry) ? remark + entry.text
           : is_back           ? "back"
                               : "no longer listed in the cluster"]
        .push_back(key);
  }
  for (const auto& [text, members] : groups) {
    NotifyLedger::Entry first = outbox.ledger.at(members.front());
    if (was_withdrawn(first)) first.data.set("withdrawn", true);
    std::set<std::string> ids;
    for (const std::string& key : members)
      for (const std::string& id : machines_of(outbox.ledger.at(key).data)) ids.insert(id);
    const std::string names = names_text({ids.begin(), ids.end()});
    const std::string line = was_missing(first)
                                 ? fmt::format("{} {} {}", names, ids.size() == 1 ? "is" : "are", text)
                             : std::ssize(ids) < first.count ? fmt::format("for {}: {}", names, text)
                                                             : text;
    outbox.add(fmt::format("{} {} {}", members.front(), first.stamp, has_ended),
               has_ended ? "resolved" : "problem", line,
               first.data.set("nodes", Array(ids.begin(), ids.end())), time);
  }
}

}  // namespace

void ProblemWatch::observe(const ProblemSurvey& survey, std::chrono::milliseconds after,
                           const NotifyOutbox& outbox) {
  if (observed_at_ == Instant::min()) load_ages(after, outbox);
  compare(survey, after, outbox);
  save_ages(outbox);
}

void ProblemWatch::load_ages(std::chrono::milliseconds after, const NotifyOutbox& outbox) {
  const auto at_most = [](const Value& time, std::chrono::milliseconds longest) {
    const std::int64_t ms = time.kind() == Value::Kind::integer ? time.as_int() : 0;
    return std::chrono::milliseconds(std::clamp<std::int64_t>(ms, 0, longest.count()));
  };
  const NotifyLedger& ledger = outbox.ledger;
  const NotifyLedger::Entry& saved = ledger.at(outbox.receiver + "/ages");
  // Time without a sender counts only in part: clocks differ, and a cluster that was off needs time to start.
  observed_at_ = ledger.clock.now() - at_most(ledger.now_ms() - saved.count, after / 2);
  const Value& rows = saved.data["rows"];
  for (std::size_t i = 0; i < rows.size(); ++i) {
    const Value& row = rows[i];
    const std::string key = outbox.receiver + "/open/" + plain_text(row[0]);
    // With another stamp, a sender that keeps no ages has announced it meanwhile.
    if (row[1] == Value(ledger.at(key).stamp))
      differences_[key] = {observed_at_ - at_most(row[2], after), at_most(row[3], 2 * after)};
  }
}

void ProblemWatch::save_ages(const NotifyOutbox& outbox) const {
  NotifyLedger& ledger = outbox.ledger;
  if (differences_.empty()) return ledger.remove(outbox.receiver + "/ages");
  constexpr std::chrono::milliseconds ms{1};
  Array rows;
  for (const auto& [key, age] : differences_)
    rows.push_back(Value::array({key.substr(key.rfind('/') + 1), ledger.at(key).stamp,
                                 (observed_at_ - age.seen_at) / ms, age.total / ms}));
  ledger.put(outbox.receiver + "/ages",
             {.count = ledger.now_ms(), .data = Value::object().set("rows", rows)});
}

void ProblemWatch::compare(const ProblemSurvey& survey, std::chrono::milliseconds after,
                           const NotifyOutbox& outbox) {
  NotifyLedger& ledger = outbox.ledger;
  const Instant now = ledger.clock.now();
  auto seen = seen_problems(survey, outbox);
  std::map<std::string, Problem> rest;
  limit_raised(seen, rest, survey, outbox);
  const auto interval = now - std::exchange(observed_at_, now);
  const WallTime time = ledger.clock.wall();
  const std::vector<std::string> open = ledger.keys(outbox.receiver + "/open/");
  if (!ledger.at(outbox.receiver + "/repeat").is_removed) {
    for (const std::string& key : open) ledger.put(key, ledger.at(key));  // a new stamp gives a new id
    announce(outbox, open, false, survey, time);
    ledger.remove(outbox.receiver + "/repeat");
  }
  std::vector<std::string> begun, ended;
  Instant::duration shortest = after, longest{};
  const auto differs = [&](const std::string& key, std::vector<std::string>& due) {
    const auto total = differences_.contains(key) ? differences_[key].total + interval : Instant::duration();
    differences_[key] = {now, total};
    shortest = std::min(shortest, total);
    longest = std::max(longest, total);
    if (total >= after) due.push_back(key);
  };
  for (const auto& [key, problem] : seen) {
    const NotifyLedger::Entry& told = ledger.at(key);
    if (told.is_removed && !is_expected(problem, survey)) differs(key, begun);
    if (!told.is_removed && machines_of(told.data) != problem.nodes)
      ledger.put(key, {told.text, 0, open_entry(problem).data});  // its end repeats the text that was sent
  }
  for (const std::string& key : open)
    if (seen.contains(key) || is_out_of_sight(ledger.at(key).data, survey))
      differences_.erase(key);
    else
      differs(key, ended);
  // The times of a problem that comes and goes add up.
  std::erase_if(differences_, [&](const auto& each) { return now - each.second.seen_at >= after; });
  auto earlier = std::exchange(waiting_, {});
  for (const std::string& key : begun) waiting_[key] = open_entry(seen.at(key));
  std::erase_if(earlier, [&](const auto& each) { return seen.contains(each.first); });
  // Machines that fail together are noticed one after another. A problem that ends during that wait is still sent.
  if (earlier.empty() && shortest < after && longest < 2 * after) return;

  for (const auto& [key, entry] : earlier) ledger.put(begun.emplace_back(key), entry);
  for (const auto& [key, entry] : std::exchange(waiting_, {})) ledger.put(key, entry);
  announce(outbox, begun, false, survey, time);
  announce(outbox, ended, true, survey, time);
  for (const std::string& key : ended) ledger.remove(key);
  for (const auto* keys : {&begun, &ended})
    for (const std::string& key : *keys) differences_.erase(key);
}

}  // namespace p2p

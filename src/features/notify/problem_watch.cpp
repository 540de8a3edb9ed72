#include "notify/problem_watch.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <p2p/convert.hpp>

#include "model/value_text.hpp"

namespace p2p {
namespace {

using MachineIds = std::vector<std::string>;

/// A row of the summary on one machine, or on the cluster as a whole.
struct SeenProblem {
  const Value* row = nullptr;
  MachineIds nodes{};  ///< it has ended only when these say so
  bool is_of_cluster = false;
};

MachineIds machines_of(const Value& row) {
  MachineIds ids(row["nodes"].size());
  for (std::size_t i = 0; i < ids.size(); ++i) ids[i] = plain_text(row["nodes"][i]);
  return ids;
}

/// A machine that fails is silent until gossip notices it.
std::string lasting_kind(const Value& row) {
  return row["kind"] == Value("silent") ? "missing" : plain_text(row["kind"]);
}

/// One machine for each version. A difference seems to end when all machines with one of the versions are off.
MachineIds version_holders(const Value& document, const Value& service,
                           const std::set<std::string>& except = {}) {
  MachineIds ids;
  for (const Value& problem : document["problems"].as_array())
    for (std::size_t i = 0; problem["service"] == service && i < problem["versions"].size(); ++i) {
      MachineIds holders = machines_of(problem["versions"][i]);
      std::erase_if(holders, [&](const std::string& id) { return except.contains(id); });
      if (!holders.empty()) ids.push_back(holders.front());
    }
  return ids;
}

/// Which coordinator reports such a problem changes with the writer.
bool concerns_cluster(const Value& row) {
  constexpr std::string_view kinds[] = {"access",  "coordinators", "hubs",    "notify",
                                        "runbook", "store",        "variable"};
  const std::string kind = lasting_kind(row), subject = row["subject"].get<std::string>();
  if (kind == "deployment" || kind == "schedule" || subject.starts_with("receiver ")) return true;
  for (const char* of_machine : {"the hub ", "etcd", "in memory", "to this node", "still uses version"})
    if (subject.contains(of_machine)) return false;
  return std::ranges::count(kinds, kind) > 0 && subject != "the access table";
}

std::map<std::string, SeenProblem> seen_problems(const ProblemSurvey& survey, const std::string& receiver) {
  std::map<std::string, SeenProblem> all;
  for (const Value& row : survey.document["summary"].as_array()) {
    if (row["severity"] != Value("problem") || row["subject"] == Value("receiver " + receiver)) continue;
    const std::string kind = lasting_kind(row);
    if (kind == "scheduled_run") continue;  // it was sent as `failed`
    const auto on = [&](const std::string& node) -> MachineIds& {
      const std::string id = notify_id(Value::array({kind, row["service"], row["subject"], node}).to_json());
      return all.try_emplace(receiver + "/open/" + id, SeenProblem{&row, {}, node.empty()})
          .first->second.nodes;
    };
    if (row["nodes"].size() == 0)
      on("") = kind == "versions" ? version_holders(survey.document, row["service"]) : MachineIds();
    for (const std::string& node : machines_of(row))
      on(survey.coordinators.contains(node) && concerns_cluster(row) ? "" : node).push_back(node);
  }
  return all;
}

/// Whether it is on quiet machines, or follows from their absence alone.
bool is_expected(const SeenProblem& problem, const ProblemSurvey& survey) {
  const Value& row = *problem.row;
  const std::string kind = lasting_kind(row), subject = row["subject"].get<std::string>();
  const auto is_quiet = [&](const std::string& id) { return survey.quiet.contains(id); };
  const auto is_away = std::bind_front(&ProblemSurvey::is_away, &survey);
  const auto only_quiet_are_away = [&](const auto& ids) {
    return std::ranges::any_of(ids, is_away) && std::ranges::all_of(ids, [&](const std::string& id) {
             return is_quiet(id) || !survey.absent.contains(id);
           });
  };
  if (kind == "versions")
    return (!survey.maintenance.empty() && row["service"].is_null()) ||
           version_holders(survey.document, row["service"], survey.quiet).size() < 2;
  // The sender speaks for the cluster, even if it is quiet.
  if (!problem.nodes.empty() && std::ranges::all_of(problem.nodes, is_quiet) &&
      (!problem.is_of_cluster || std::ranges::count(problem.nodes, survey.sender) == 0))
    return true;
  if (subject.starts_with("no tunnel to the hub ")) return is_quiet(subject.substr(subject.rfind(' ') + 1));
  if (kind == "deployment") {
    MachineIds holders;
    for (const auto* ids : {&survey.present, &survey.absent})
      std::ranges::copy_if(*ids, std::back_inserter(holders),
                           std::bind_front(survey.is_placed, row["service"].get<std::string>(subject)));
    const bool runs_nowhere = problem.nodes.empty();
    return runs_nowhere ? !holders.empty() && std::ranges::all_of(holders, is_quiet)
                        : only_quiet_are_away(holders);
  }
  if (kind != "coordinators")
    return (kind == "contact" || subject == "the access table is unchecked") &&
           only_quiet_are_away(survey.absent);
  if (subject.contains("no majority"))
    return 2 * std::ranges::count_if(survey.coordinators, is_away) >= std::ssize(survey.coordinators);
  return (subject.ends_with("coordinators vote") || subject.ends_with("is off or unreachable")) &&
         only_quiet_are_away(survey.coordinators);
}

/// Whether the list could lack this problem although it lasts.
bool is_out_of_sight(const Value& told, const ProblemSurvey& survey) {
  const auto hides = [&](const Value& row) {
    if (row["kind"] == Value("starting")) return told["kind"] != Value("missing");
    if (row["status"].is_string())  // a service that does not run has no health checks
      return row["service"] == told["service"] && row["status"] != Value("running");
    return row["kind"] == told["kind"] && (row["subject"] == Value("units have failed in total") ||
                                           row["subject"] == Value("further packages are not configured"));
  };
  return std::ranges::any_of(machines_of(told), [&](const std::string& id) {
    for (const char* list : {"summary", "problems"})
      for (const Value& row : survey.document[list].as_array())
        if (hides(row) && std::ranges::count(machines_of(row), id) > 0) return true;
    return survey.absent.contains(id) || (!survey.has_writer && survey.coordinators.contains(id));
  });
}

NotifyLedger::Entry open_entry(const SeenProblem& problem) {
  const Value& row = *problem.row;
  return {row["short_text"].get<std::string>(row["text"].as_string()).substr(0, NotifyOutbox::max_line + 1),
          std::ssize(row["nodes"].as_array()),
          {{"kind", lasting_kind(row)},
           {"service", row["service"]},
           {"nodes", Array(problem.nodes.begin(), problem.nodes.end())}}};
}

/// Makes one event of the entries that have one text.
void announce(const NotifyOutbox& outbox, const std::vector<std::string>& keys, bool has_ended,
              const ProblemSurvey& survey, WallTime time) {
  const auto was_missing = [&](const NotifyLedger::Entry& entry) {
    return has_ended && entry.data["kind"] == Value("missing");
  };
  std::map<std::string, std::vector<std::string>> groups;
  for (const std::string& key : keys) {
    const NotifyLedger::Entry& entry = outbox.ledger.at(key);
    const bool is_back = survey.present.contains(plain_text(entry.data["nodes"][0]));
    groups[!was_missing(entry) ? entry.text
           : is_back           ? "back"
                               : "no longer listed in the cluster"]
        .push_back(key);
  }
  for (const auto& [text, members] : groups) {
    NotifyLedger::Entry first = outbox.ledger.at(members.front());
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
  NotifyLedger& ledger = outbox.ledger;
  const Instant now = ledger.clock.now();
  const auto seen = seen_problems(survey, outbox.receiver);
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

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

/// A difference seems to end when all machines with one of the versions are off.
MachineIds version_holders(const Value& document, const Value& service) {
  MachineIds ids;
  for (const Value& problem : document["problems"].as_array())
    for (std::size_t i = 0; problem["service"] == service && i < problem["versions"].size(); ++i)
      ids.push_back(plain_text(problem["versions"][i]["nodes"][0]));
  return ids;
}

std::map<std::string, SeenProblem> seen_problems(const ProblemSurvey& survey, const std::string& receiver) {
  // Which coordinator reports these changes with the writer.
  constexpr std::string_view of_cluster[] = {"access",  "coordinators", "deployment", "hubs",    "notify",
                                             "runbook", "schedule",     "store",      "variable"};
  std::map<std::string, SeenProblem> all;
  for (const Value& row : survey.document["summary"].as_array()) {
    if (row["severity"] != Value("problem") || row["subject"] == Value("receiver " + receiver)) continue;
    const std::string kind = lasting_kind(row);
    const auto on = [&](const std::string& node) -> MachineIds& {
      const std::string id = notify_id(Value::array({kind, row["service"], row["subject"], node}).to_json());
      return all.try_emplace(receiver + "/open/" + id, SeenProblem{&row}).first->second.nodes;
    };
    if (row["nodes"].size() == 0)
      on("") = kind == "versions" ? version_holders(survey.document, row["service"]) : MachineIds();
    for (const std::string& node : machines_of(row))
      on(survey.coordinators.contains(node) && std::ranges::count(of_cluster, kind) > 0 ? "" : node)
          .push_back(node);
  }
  return all;
}

/// Whether it is on quiet machines, or follows from the absence of one.
bool is_expected(const SeenProblem& problem, const ProblemSurvey& survey) {
  const Value& row = *problem.row;
  const std::string kind = lasting_kind(row);
  const auto is_quiet = [&](const std::string& id) { return survey.quiet.contains(id); };
  if (kind == "versions" && survey.has_maintenance && row["service"].is_null()) return true;
  if (!problem.nodes.empty() && std::ranges::all_of(problem.nodes, is_quiet)) return true;
  return std::ranges::any_of(survey.quiet, [&](const std::string& id) {
    if (kind == "deployment")
      return survey.is_placed(plain_text(row[row["service"].is_null() ? "subject" : "service"]), id);
    return survey.absent.contains(id) &&
           (kind == "contact" || (kind == "coordinators" && survey.coordinators.contains(id)) ||
            (kind == "access" && row["subject"] == Value("the access table is unchecked")));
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
  auto earlier = std::exchange(differs_since_, {});
  std::vector<std::string> begun, ended;
  Instant oldest = now;
  const auto differs = [&](const std::string& key, std::vector<std::string>& due) {
    const Instant since = differs_since_[key] = earlier.try_emplace(key, now).first->second;
    oldest = std::min(oldest, since);
    if (now - since >= after) due.push_back(key);
  };
  for (const auto& [key, problem] : seen) {
    const NotifyLedger::Entry& told = ledger.at(key);
    if (told.is_removed && !is_expected(problem, survey)) differs(key, begun);
    if (!told.is_removed && machines_of(told.data) != problem.nodes) ledger.put(key, open_entry(problem));
  }
  const auto is_absent = [&](const std::string& id) {
    return survey.absent.contains(id) || (!survey.has_writer && survey.coordinators.contains(id));
  };
  for (const std::string& key : ledger.keys(outbox.receiver + "/open/"))
    if (!seen.contains(key) && std::ranges::none_of(machines_of(ledger.at(key).data), is_absent))
      differs(key, ended);
  // Machines that fail together are noticed one after another.
  if (begun.size() + ended.size() < differs_since_.size() && now - oldest < 2 * after) return;

  const WallTime time = ledger.clock.wall();
  for (const std::string& key : begun) ledger.put(key, open_entry(seen.at(key)));
  announce(outbox, begun, false, survey, time);
  announce(outbox, ended, true, survey, time);
  for (const std::string& key : ended) ledger.remove(key);
  std::erase_if(differs_since_, [&](const auto& each) { return now - each.second >= after; });
}

}  // namespace p2p

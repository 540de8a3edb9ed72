#include "cli/commands/records/audit_shells.hpp"

#include <algorithm>
#include <map>
#include <ranges>

#include "cli/output/cells.hpp"

namespace p2p {
namespace {

std::string shell_record_time(const Value& record) {
  const Value& opened = record["params"]["opened_at"];
  return cell_text(opened.is_string() ? opened : record["ts"]);
}

/// How much a record says about the state of its shell. A failed attempt to reconnect says the least.
int shell_outcome_weight(const Value& record) {
  const std::string outcome = cell_text(record["outcome"]);
  if (outcome == "ended") return 4;
  if (outcome == "revoked" || outcome == "login_expired") return 3;
  if (record["state"] == Value("running")) return 2;
  return outcome == "closed" || outcome == "started" ? 1 : 0;
}

Value shell_entry(const Array& records) {
  Value entry = *std::ranges::min_element(records, {}, [](const Value& record) {
    return std::pair(!opens_shell(record), shell_record_time(record));
  });
  const Value last = std::ranges::max(std::views::reverse(records), {}, &shell_outcome_weight);
  Value params = entry["params"];
  params.set("reason", last["params"]["reason"]);
  entry.set("ts", shell_record_time(entry)).set("node", last["object"]).set("params", std::move(params));
  entry.set("outcome", last["outcome"]).set("state", last["state"]);
  return entry;
}

}  // namespace

std::string shell_key(const Value& record) {
  const Value &action = record[record["starts"].is_string() ? "starts" : "action"],
              &params = record["params"];
  if (action != Value("channel.shell") && action != Value("shell.end")) return {};
  const Value& id = params["params"]["attach"].is_null() ? params["id"] : params["params"]["attach"];
  if (!id.is_string() || record["decision"] == Value("deny")) return {};
  return cell_text(record["actor"]) + '\n' + cell_text(record["object"]) + '\n' + id.as_string();
}

bool opens_shell(const Value& record) {
  return record["action"] != Value("shell.end") && record["params"]["params"]["attach"].is_null();
}

Array merge_shell_records(const Array& records) {
  Array others, entries, merged;
  std::map<std::string, Array> shells;
  for (const Value& record : records) {
    const std::string key = shell_key(record);
    (key.empty() ? others : shells[key]).push_back(record);
  }
  for (const auto& [key, of_shell] : shells) entries.push_back(shell_entry(of_shell));
  const auto time = [](const Value& record) { return cell_text(record["ts"]); };
  std::ranges::sort(entries, {}, time);
  auto next = entries.begin();
  for (Value& other : others) {
    while (next != entries.end() && time(*next) < time(other)) merged.push_back(*next++);
    merged.push_back(std::move(other));
  }
  merged.insert(merged.end(), next, entries.end());
  return merged;
}

}  // namespace p2p

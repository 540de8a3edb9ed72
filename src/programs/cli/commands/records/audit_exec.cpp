#include "cli/commands/records/audit_exec.hpp"

#include <map>
#include <set>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "audit/exec_actions.hpp"
#include "cli/output/cells.hpp"

namespace p2p {
namespace {

constexpr std::string_view exec_channel_action = "channel.exec";

/// A client chooses the parameters of its channel, and they are recorded before they are checked.
std::string text_or_empty(const Value& value) {
  return value.is_string() ? value.as_string() : std::string();
}

std::string recorded_action(const Value& record) {
  return text_or_empty(record[record["starts"].is_string() ? "starts" : "action"]);
}

/// The object with `title` and `group`.
const Value& channel_params(const Value& record) {
  return recorded_action(record) == exec_channel_action ? record["params"]["params"] : record["params"];
}

std::size_t count_in(const Value& value) {
  return value.kind() == Value::Kind::integer && value.as_int() > 0 ? static_cast<std::size_t>(value.as_int())
                                                                    : 0;
}

/// The records of one play on one machine.
class ExecGroup {
 public:
  void add(const Value& record) {
    if (merged_.is_null()) merged_ = record;
    const Value& params = record["params"];
    if (params["as"].is_string()) accounts_.insert(params["as"].as_string());
    const bool is_relay = record["node"] != record["object"];
    outcomes_.push_back({record["state"] == Value("unknown") ? "unknown" : text_or_empty(record["outcome"]),
                         text_or_empty(params["id"]), is_relay});
    if (!is_relay) known_to_machine_.insert(outcomes_.back().channel);
    if (recorded_action(record) != audit_exec_end_action) return;
    // A task that reboots the machine continues on the next channel.
    const bool continues = params["first_step"] != Value("") && params["first_step"] == last_step_;
    steps_ += count_in(params["steps"]) - (continues && count_in(params["steps"]) > 0 ? 1 : 0);
    last_step_ = params["last_step"];
    failed_steps_ += count_in(params["failed_steps"]);
    if (params["failed_names"].is_array())
      for (const Value& name : params["failed_names"].as_array()) failed_names_.push_back(name);
  }

  [[nodiscard]] Value record() const {
    Value params{{"title", channel_params(merged_)["title"]},
                 {"steps", steps_},
                 {"failed_steps", failed_steps_},
                 {"failed_names", failed_names_}};
    if (!accounts_.empty()) params.set("as", fmt::format("{}", fmt::join(accounts_, ", ")));
    Value merged = merged_;
    return std::move(merged.set("action", audit_exec_end_action)
                         .set("starts", Value())
                         .set("state", Value())
                         .set("node", merged_["object"])
                         .set("outcome", outcome())
                         .set("params", std::move(params)));
  }

 private:
  struct Outcome {
    std::string text, channel;
    bool is_relay = false;
  };

  /// The latest outcome counts, among those that say the most. Channels fail, for example, while a machine reboots. The
  /// machine knows better than a node that has relayed the channel and has no record of its end.
  [[nodiscard]] std::string outcome() const {
    std::string best;
    int best_weight = 0;
    for (const auto& [text, channel, is_relay] : outcomes_) {
      const bool is_unfinished = text == "started" || text == "unknown";
      if (is_relay && is_unfinished && known_to_machine_.contains(channel)) continue;
      const int weight = text == "closed"                               ? 0
                         : text == "revoked" || text == "login_expired" ? 2
                         : text == "started"                            ? 3
                         : text == "unknown"                            ? 4
                                                                        : 1;
      if (weight < best_weight) continue;
      best_weight = weight;
      best = text;
    }
    return best;
  }

  Value merged_, last_step_;
  std::set<std::string> accounts_, known_to_machine_;
  std::vector<Outcome> outcomes_;
  std::size_t steps_ = 0, failed_steps_ = 0;
  Array failed_names_;
};

std::string text_of_exec_steps(const Value& params) {
  const std::size_t steps = count_in(params["steps"]), failed = count_in(params["failed_steps"]);
  if (steps == 0) return {};
  std::string text = ": " + quantity(steps, "task");
  if (failed == 0) return text;
  text += fmt::format(", {} with a non-zero exit status", failed);
  const Value& names = params["failed_names"];
  if (!names.is_array() || names.size() == 0) return text;
  return text + ": " + cell_text(names) + (names.size() < failed ? " and others" : "");
}

}  // namespace

bool is_exec_record(const Value& record) {
  const std::string action = recorded_action(record);
  return action == exec_channel_action || action == audit_exec_end_action ||
         action == audit_exec_command_action;
}

std::string text_of_exec(const Value& record) {
  const Value &params = record["params"], &title = channel_params(record)["title"];
  std::string text = title.is_string() && title != Value("") ? cell_text(title) : "commands";
  if (params["as"].is_string()) text += " as " + cell_text(params["as"]);
  const std::string action = recorded_action(record);
  if (action == exec_channel_action) return "connection to " + cell_text(record["object"]) + " for " + text;
  if (action == audit_exec_end_action) return text + text_of_exec_steps(params);
  const Value &name = params["name"], &status = params["status"];
  return (name.is_string() && name != Value("") ? cell_text(name) : "a command") +
         (status.is_null() || status == Value(0) ? "" : ", exit status " + cell_text(status)) + ", in " +
         text;
}

Array merge_exec_records(const Array& records) {
  Array merged;
  std::map<std::vector<std::string>, std::pair<std::size_t, ExecGroup>> groups;
  for (const Value& record : records) {
    if (!is_exec_record(record) || recorded_action(record) == audit_exec_command_action) {
      merged.push_back(record);
      continue;
    }
    const std::string group = text_or_empty(channel_params(record)["group"]);
    const auto [entry, is_new] =
        groups.try_emplace({cell_text(record["actor"]), cell_text(record["object"]),
                            group.empty() ? "channel " + cell_text(record["params"]["id"]) : group},
                           merged.size(), ExecGroup());
    if (is_new) merged.emplace_back();
    entry->second.second.add(record);
  }
  for (const auto& [key, entry] : groups) merged[entry.first] = entry.second.record();
  return merged;
}

}  // namespace p2p

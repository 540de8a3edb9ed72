#include "cli/commands/calls/broadcast_results.hpp"

#include <algorithm>
#include <map>

#include <fmt/format.h>

#include "base/json/json.hpp"
#include "base/log/log.hpp"
#include "cli/connection/absent_nodes.hpp"
#include "cli/output/cells.hpp"
#include "model/error_table.hpp"
#include "service_layer/status/problem_texts.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_rows = 30, outcome_width = 14, bar_width = 30;

bool is_waiting(const Value& row) { return row["outcome"] == Value("waiting"); }

Colour colour_of_outcome(const std::string& outcome) {
  if (outcome == "ok" || outcome == "planned") return Colour::green;
  if (outcome == "waiting") return Colour::dim;
  return outcome == "cancelled" || outcome == "draining" ? Colour::yellow : Colour::red;
}

std::string time_text(const Value& row) {
  const Value& time = row["duration_ms"];
  const bool any =
      (time.kind() == Value::Kind::real || time.kind() == Value::Kind::integer) && time != Value(0);
  return any ? cell_text(Cell::milliseconds, time, {}) : "";
}

std::string outcome_text(const Value& row, std::string (*result_text)(const Value&)) {
  if (row["error"].is_object()) return cell_text(row["error"]["message"]);
  const Value* result = row.find("result");
  if (result == nullptr) return "";
  const Value& age = row["age_ms"];
  return (age.is_null() ? "" : fmt::format("({} s old) ", age.as_int() / 1000)) +
         (result_text != nullptr ? result_text(*result) : escape_control(json::dump(*result)));
}

}  // namespace

std::optional<std::size_t> BroadcastResults::apply(Value piece) {
  if (const Value* start = piece.find("start")) {
    id_ = (*start)["broadcast_id"];
    for (std::size_t i = 0; i < (*start)["nodes"].size(); ++i) {
      rows_.push_back(Value{{"node_id", (*start)["nodes"][i]}, {"outcome", "waiting"}});
      name_width_ = std::max(name_width_, text_width(cell_text((*start)["nodes"][i])));
    }
    return std::nullopt;
  }
  if (const Value* summary = piece.find("summary")) {
    summary_ = *summary;
    return std::nullopt;
  }
  const auto place = std::ranges::find_if(
      rows_, [&](const Value& row) { return is_waiting(row) && row["node_id"] == piece["node_id"]; });
  if (place == rows_.end()) return std::nullopt;  // a keep-alive, or an object of a newer API
  if (piece["outcome"] == Value("ok")) ++ok_;
  *place = std::move(piece);
  return finished_.emplace_back(static_cast<std::size_t>(place - rows_.begin()));
}

void BroadcastResults::apply_document(const Value& document) {
  Value nodes = Value::array(), rest = Value::object();
  for (const Value& row : document["results"].as_array()) nodes.push_back(row["node_id"]);
  (void)apply(Value{{"start", {{"broadcast_id", document["broadcast_id"]}, {"nodes", std::move(nodes)}}}});
  for (const Value& row : document["results"].as_array()) (void)apply(row);
  for (const auto& [name, value] : document.as_object())
    if (name != "results") rest.set(name, value);
  summary_ = std::move(rest);
}

std::vector<std::size_t> BroadcastResults::mark_unfinished(std::string_view outcome, const Error& why) {
  std::vector<std::size_t> places;
  const ErrorEntry& entry = error_entry(why.code());
  for (std::size_t at = 0; at < rows_.size(); ++at) {
    if (!is_waiting(rows_[at])) continue;
    Value error{{"code", entry.rpc_code}, {"message", why.message()}, {"data", {{"code", entry.name}}}};
    rows_[at] = Value{{"node_id", rows_[at]["node_id"]},
                      {"success", false},
                      {"outcome", outcome},
                      {"error", std::move(error)},
                      {"duration_ms", 0}};
    places.push_back(finished_.emplace_back(at));
  }
  return places;
}

std::string BroadcastResults::row_text(std::size_t at, const TableStyle& style) const {
  const Value& row = rows_[at];
  return line_text(cell_text(row["node_id"]), shown_outcome(row), time_text(row), shown_result(at, style),
                   style);
}

/// Cut to the width of the terminal.
std::string BroadcastResults::shown_result(std::size_t at, const TableStyle& style) const {
  const std::size_t before =
      name_width_ + 2 + outcome_width + 2 + 7 + 2 + 1;  // the last column of the terminal stays free
  std::string text = outcome_text(rows_[at], result_text);
  if (style.wide || style.columns >= uncut_columns) return text;
  return cut_to(text, style.columns > before ? style.columns - before : 0);
}

std::string BroadcastResults::line_text(const std::string& name, const std::string& outcome,
                                        const std::string& time, const std::string& result,
                                        const TableStyle& style) const {
  std::string line = name + std::string(std::max(name_width_, text_width(name)) + 2 - text_width(name), ' ');
  line +=
      style.terminal == nullptr ? outcome : style.terminal->paint_out(colour_of_outcome(outcome), outcome);
  line.append(outcome_width - std::min(outcome_width, text_width(outcome)), ' ');
  line += fmt::format("  {:>7}  {}", time, result);
  return line.substr(0, line.find_last_not_of(' ') + 1);
}

std::string BroadcastResults::count_text() const {
  if (rows_.empty()) return "no node matches";
  Value rest = Value::array();
  for (const Value& row : rows_)
    if (row["outcome"] != Value("ok")) rest.push_back(Value{{"outcome", shown_outcome(row)}});
  const std::string others = tally(rest, "outcome");
  if (summary_["dry_run"] == Value(true)) return "dry run, nothing was called: " + others;
  return fmt::format("{} of {} ok{}{}", ok_, rows_.size(), others.empty() ? "" : ", ", others);
}

std::string BroadcastResults::text(const TableStyle& style, std::size_t room) const {
  if (rows_.size() > max_rows || rows_.size() + 1 > room) return bar_text(style, room);
  std::string text;
  for (std::size_t at = 0; at < rows_.size(); ++at) text += row_text(at, style) + '\n';
  return text + count_text() + '\n';
}

std::string BroadcastResults::final_text(const TableStyle& style, std::size_t room) const {
  constexpr std::size_t names_of_failed = 10, lines_below = 3;  // hidden rows, counts and the prompt
  if (style.wide || rows_.size() < std::min(room, max_rows + 1)) {
    std::string text;
    for (std::size_t at = 0; at < rows_.size(); ++at) text += row_text(at, style) + '\n';
    return text + count_text() + '\n';
  }
  using Places = std::vector<std::size_t>;
  std::map<std::pair<bool, std::string>, Places> by_result;  // whether it is ok, and its text
  for (std::size_t at = 0; at < rows_.size(); ++at)
    by_result[{rows_[at]["outcome"] == Value("ok"), result_of_any_node(at, style)}].push_back(at);
  std::string text;
  std::size_t lines = 0, hidden = 0;
  for (const auto& [result, places] : by_result) {
    const bool is_ok = result.first, is_one = places.size() == 1;
    const std::size_t own_lines = is_one ? 1 : 2;
    if (is_ok && lines + own_lines + lines_below > room) {
      hidden += places.size();
      continue;
    }
    lines += own_lines;
    if (is_one) {
      text += row_text(places.front(), style) + '\n';
      continue;
    }
    const bool is_planned = summary_["dry_run"] == Value(true);  // their names are what the user wants
    std::vector<std::string> names;
    for (const std::size_t at : places) names.push_back(cell_text(rows_[at]["node_id"]));
    text += line_text(quantity(places.size(), "node"), shown_outcome(rows_[places.front()]), "",
                      result.second.substr(result.second.find('\n') + 1), style) +
            "\n  " +
            names_text(names, is_planned ? all_names
                              : is_ok    ? names_on_screen
                                         : names_of_failed) +
            '\n';
  }
  if (hidden > 0)
    text += fmt::format("and {} more that {} ok; use -o wide or a pipe to see all results\n", hidden,
                        hidden == 1 ? "is" : "are");
  return text + count_text() + '\n';
}

/// "timeout\nno response in 30 s": outcome and result as far as they are the same for several nodes.
std::string BroadcastResults::result_of_any_node(std::size_t at, const TableStyle& style) const {
  const std::string node = cell_text(rows_[at]["node_id"]), outcome = shown_outcome(rows_[at]);
  std::string text = shown_result(at, style);
  if (outcome != "ok" && text.starts_with(node + ' ')) text = "the node" + text.substr(node.size());
  return outcome + '\n' + text;
}

std::string BroadcastResults::bar_text(const TableStyle& style, std::size_t room) const {
  const std::size_t full = bar_width * finished_.size() / rows_.size();
  std::string text = fmt::format("[{}{}] {} of {}\n", std::string(full, '#'),
                                 std::string(bar_width - full, '.'), finished_.size(), rows_.size());
  std::size_t shown = 0, hidden = 0;
  for (const std::size_t at : finished_) {
    if (rows_[at]["outcome"] == Value("ok")) continue;
    if (shown + 3 >= room) {  // room for the bar, the counts and the line "and N more"
      ++hidden;
    } else {
      text += row_text(at, style) + '\n';
      ++shown;
    }
  }
  if (hidden > 0) text += fmt::format("and {} more that {} not ok\n", hidden, hidden == 1 ? "is" : "are");
  return text + count_text() + '\n';
}

Value BroadcastResults::document() const {
  Value results = Value::array();
  for (const Value& row : rows_)  // in the API's order, not in that of arrival
    if (!is_waiting(row)) results.push_back(row);
  Value document{{"broadcast_id", id_}, {"results", std::move(results)}};
  if (summary_.is_object()) {
    for (const auto& [name, value] : summary_.as_object())
      if (name != "broadcast_id") document.set(name, value);
    return document;
  }
  document.set("success_count", ok_);
  document.set("total_count", rows_.size());
  return document;
}

std::string BroadcastResults::hint() const {
  for (const Value& row : rows_)
    for (const char* silent : {"timeout", "unreachable", "dead"})
      if (row["outcome"] == Value(silent)) {
        const bool unknown = row["error"]["data"]["code"] == Value("node_not_found");
        return unknown ? "p2p_admin nodes" : "p2p_admin nodes " + cell_text(row["node_id"]);
      }
  return {};
}

}  // namespace p2p

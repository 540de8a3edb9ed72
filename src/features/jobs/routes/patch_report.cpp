#include "jobs/routes/patch_report.hpp"

#include <algorithm>
#include <array>

namespace p2p {
namespace {

constexpr std::array<std::string_view, 6> package_states{"upgraded", "installed", "removed",
                                                         "held",     "failed",    "pending"};

std::string patch_state_of(const JobNodeRow& node) {
  return node.was_off || node.is_awaited ? "off" : node.outcome.value_or(node.status);
}

std::string patch_note_of(const JobNodeRow& node) {
  std::string note;
  for (const std::string& part : {node.error.value_or(""), node.waits_for, node.last_line.value_or("")})
    if (!part.empty()) note += (note.empty() ? "" : "; ") + part;
  return note.empty() && node.status != "done" ? node.status : note;
}

}  // namespace

std::optional<PackageLine> parse_package_line(std::string_view line) {
  std::array<std::string_view, 5> words;
  for (std::string_view& word : words) {
    word = line.substr(0, line.find(' '));
    if (word.empty()) return std::nullopt;
    line.remove_prefix(std::min(line.size(), word.size() + 1));
  }
  if (std::ranges::count(package_states, words[0]) == 0 || words[3] != "->") return std::nullopt;
  if (!line.empty() && !(line.starts_with('(') && line.ends_with(')'))) return std::nullopt;
  const auto version = [](std::string_view word) { return word == "-" ? std::string_view() : word; };
  return PackageLine{words[0], words[1], version(words[2]), version(words[4]),
                     line.empty() ? line : line.substr(1, line.size() - 2)};
}

void PatchReport::add_row(const Value& node_id, const PackageLine& line) {
  const auto or_null = [](std::string_view text) { return text.empty() ? Value() : Value(text); };
  rows_.push_back(Value{{"node_id", node_id},
                        {"package", or_null(line.name)},
                        {"state", line.state},
                        {"old_version", or_null(line.old_version)},
                        {"new_version", or_null(line.new_version)},
                        {"note", or_null(line.note)}});
}

bool PatchReport::add(const Value& output) {
  const std::string text = output["text"].get<std::string>();
  if (!output["dropped"].is_null() || text.starts_with("incomplete report: ")) {
    has_gap_ = true;
    add_row(output["node_id"], {.state = "incomplete", .note = text});
  } else if (const auto line = parse_package_line(text); line && output["stream"] == Value("stdout")) {
    add_row(output["node_id"], *line);
  }
  if (rows_.size() < limit_) return true;
  next_cursor_ = std::to_string(output["position"].get<std::int64_t>());
  return false;
}

Value PatchReport::finish() {
  bool is_complete = !has_gap_ && !job_.is_running() && job_.is_output_complete.value_or(false);
  for (const JobNodeRow& node : job_.nodes) {
    if (!node_.empty() && node.id != node_) continue;
    if (node.outcome == "unknown") is_complete = false;
    if (next_cursor_.is_null())
      add_row(node.id, {.state = patch_state_of(node), .note = patch_note_of(node)});
  }
  return Value{{"job_id", job_.id},
               {"status", job_.status},
               {"complete", is_complete},
               {"packages", Value(std::move(rows_))},
               {"next_cursor", next_cursor_}};
}

}  // namespace p2p

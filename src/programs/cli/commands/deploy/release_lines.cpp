#include "cli/commands/deploy/release_lines.hpp"

#include <algorithm>
#include <optional>
#include <ranges>
#include <utility>

#include <fmt/format.h>

#include "cli/output/cells.hpp"
#include "deploy/releases/release_run.hpp"
#include "model/value_text.hpp"

namespace p2p {
namespace {

std::optional<ReleaseRun> release_in(const Value& deployment) {
  if (!deployment["release"].is_object()) return std::nullopt;
  return readable_part<ReleaseRun>(deployment["release"]);
}

std::string release_state_text(const ReleaseRun& run) {
  const std::string node = cell_text(Value(run.node)), error = cell_text(Value(run.error));
  switch (run.status) {
    case ReleaseRun::Status::preparing: return "is being prepared on " + node;
    case ReleaseRun::Status::running: return "was started on " + node;
    case ReleaseRun::Status::done: return "succeeded on " + node;
    case ReleaseRun::Status::failed: return fmt::format("failed on {}: {}", node, error);
    case ReleaseRun::Status::unknown: break;
  }
  return fmt::format("has an unknown outcome on {}: {}", node, error);
}

/// The lines after the first `shown` ones. Sets `is_cut` if some of them are missing or shortened.
std::string release_output_text(const ReleaseRun& run, std::uint64_t shown, bool& is_cut) {
  const auto kept = static_cast<std::uint64_t>(std::ranges::count(run.output, '\n'));
  std::uint64_t number = run.lines - std::min(kept, run.lines);
  std::string text;
  is_cut = is_cut || run.has_cut_lines;
  if (number > shown) {
    text = fmt::format("  [{} not shown]\n", quantity(number - shown, "line"));
    is_cut = true;
  }
  for (const auto part : run.output | std::views::split('\n') | std::views::take(kept)) {
    const std::string line(part.begin(), part.end());
    if (++number <= shown) continue;
    text += line.empty() ? "\n" : "  " + cell_text(Value(line)) + '\n';
  }
  return text;
}

std::string release_log_text(const ReleaseRun& run) {
  const std::string node = cell_text(Value(run.node));
  if (run.log.empty()) return "the whole output could not be saved; see the log of " + node + '\n';
  return fmt::format("the whole output is in {} on {}\n", cell_text(Value(run.log)), node);
}

}  // namespace

std::string ReleaseLines::update(const Value& deployment) {
  const std::optional<ReleaseRun> run = release_in(deployment);
  if (!run || has_ended_ || deployment["at"] != Value(run->at)) return {};
  std::string text;
  const bool has_started = run->status == ReleaseRun::Status::running || run->lines > 0;
  if (has_started && !std::exchange(has_started_, true))
    text += "release  started on " + cell_text(Value(run->node)) + '\n';
  text += release_output_text(*run, shown_lines_, is_cut_);
  shown_lines_ = std::max(shown_lines_, run->lines);
  if (run->is_active()) return text;
  has_ended_ = true;
  if (is_cut_) text += release_log_text(*run);
  // The caller prints the rollout's error, so a reason that it quotes is not printed twice.
  if (!string_or_empty(deployment["rollout"]["error"]).contains(run->error) || run->error.empty())
    text += "release  " + release_state_text(*run) + '\n';
  return text;
}

std::string release_plan_text(const Value& deployment) {
  const std::optional<ReleaseRun> run = release_in(deployment);
  if (!run || deployment["at"] != Value(run->at)) return {};
  return fmt::format("`{}` runs once on {}, for at most {}", cell_text(Value(run->command)),
                     cell_text(Value(run->node)), text_of_duration(run->timeout));
}

std::string release_notes(const Value& deployment) {
  const std::optional<ReleaseRun> run = release_in(deployment);
  if (!run) return {};
  const bool is_undone = deployment["rollout"]["step"] == Value(0);
  if (run->status == ReleaseRun::Status::done && !is_undone) return {};
  bool is_cut = false;
  const std::string output = release_output_text(*run, 0, is_cut);
  return fmt::format("{}: the release command of {} {}\n{}{}", cell_text(deployment["service"]),
                     cell_text(Value(run->package.substr(0, 7))), release_state_text(*run), output,
                     is_cut && !run->is_active() ? release_log_text(*run) : "");
}

}  // namespace p2p

#include "leases/other_copies.hpp"

#include <utility>

#include <fmt/format.h>

namespace p2p {
namespace {

std::string other_copy_text(CopyStage stage, const std::string& node) {
  const char* const verb = stage == CopyStage::starting ? "starting" : "running";
  return fmt::format("an earlier copy is still {} on {}", stage == CopyStage::stopping ? "stopping" : verb,
                     node);
}

}  // namespace

/// The catalogue lists a dead machine for longer than its lease lasts. So outside a rollout, a silent node that offers the service
/// is taken for the previous holder, whose lease has ended. Only versions without a lease are listed as stopping.
CopyStage OtherCopies::stage_of(const Node& node, const Known& known, bool is_rolling) {
  if (!known.is_silent) return known.reported;
  if (node.listed == CopyStage::stopping) return node.listed;
  if (!is_rolling) return CopyStage::none;
  return node.listed != CopyStage::none ? node.listed : known.reported;
}

OtherCopies::Verdict OtherCopies::judge(const std::vector<Node>& nodes, bool is_rolling, Instant now) {
  Verdict verdict;
  std::string awaited;
  for (const Node& node : nodes) {
    if (!is_rolling && node.listed == CopyStage::none && !known_.contains(node.id)) continue;
    Known& known = known_[node.id];
    const CopyStage stage = stage_of(node, known, is_rolling);
    const auto pause = stage == CopyStage::none || known.is_silent ? longest_answer_age : between_questions;
    if (!known.is_asked && (!known.answered_at || now - *known.answered_at >= pause)) {
      known.is_asked = true;
      verdict.to_ask.push_back(node.id);
    }
    if (!known.answered_at) awaited = node.id;
    if (stage == CopyStage::none || verdict.is_final) continue;
    verdict.obstacle = other_copy_text(stage, node.id);
    verdict.is_final = is_rolling && !known.is_silent && stage == CopyStage::running &&
                       now - known.reported_since >= longest_running;
    if (verdict.is_final)
      verdict.obstacle = fmt::format(
          "it is exclusive, and another copy keeps running on {}; remove that copy, then deploy again",
          node.id);
  }
  if (verdict.obstacle.empty() && !awaited.empty())
    verdict.obstacle = awaited + " has not said yet whether it has an earlier copy";
  return verdict;
}

void OtherCopies::note_answer(const std::string& node, std::optional<CopyStage> stage, Instant now) {
  Known& known = known_[node];
  known.is_asked = false;
  known.is_silent = !stage;
  known.answered_at = now;
  if (stage && std::exchange(known.reported, *stage) != *stage) known.reported_since = now;
}

}  // namespace p2p

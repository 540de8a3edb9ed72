#include "deploy/placement/placement.hpp"

#include <set>
#include <tuple>

namespace p2p {
namespace {

/// Hands out the wanted number of copies to the sites, which it is given in the order of preference. With two copies, on web-1
/// and web-2, a drain of web-2 takes these rounds:
///
///  1. web-1 is `running` and web-3 is `free`, so they take the two slots. web-2 is `leaving`. It stays a holder, marked as
///     `moving`, because its replacement is not ready.
///  2. web-3 is `running`. web-2 is marked as `replaced`, and stays while it finishes its calls.
///  3. web-2 is `idle`, and is dropped.
///
/// Without a free node, web-2 takes the second slot itself in round 1, and is marked as `stuck`. An exclusive copy that can move
/// does not stay, because two must never run at once.
class CopySlots {
 public:
  CopySlots(const Copies& copies, Deployment::Moves& moves)
      : moves_(moves), missing_(copies.count), is_exclusive_(copies.is_exclusive) {}

  [[nodiscard]] bool holds(const CopySite& site) {
    if (site.state <= State::free || site.state == State::avoided) return fill(site);
    if (site.state == State::failed || site.state == State::lost) return take();
    if (site.state == State::ailing) return take() || (awaits_replacement_ && !is_exclusive_);
    return stays(site);
  }

 private:
  using State = CopySite::State;

  bool take() {
    if (missing_ == 0) return false;
    --missing_;
    return true;
  }

  bool fill(const CopySite& site) {
    if (missing_ == 0 || (!site.folder.empty() && !folders_.insert(site.folder).second)) return false;
    const bool is_unfinished = site.state != State::running && site.state != State::unready;
    if (site.state >= State::stopping || (site.is_replacement && is_unfinished)) awaits_replacement_ = true;
    return take();
  }

  bool stays(const CopySite& site) {
    CopyMove move = awaits_replacement_ ? CopyMove::moving : CopyMove::replaced;
    if (site.state != State::deselected && take()) move = CopyMove::stuck;
    if (move == CopyMove::replaced && site.state != State::leaving) return false;
    moves_[site.id] = move;
    return move == CopyMove::stuck || !is_exclusive_;
  }

  Deployment::Moves& moves_;
  std::set<std::string> folders_;
  std::size_t missing_;
  bool is_exclusive_, awaits_replacement_ = false;
};

}  // namespace

bool can_take_copy(const FleetNode& node) {
  return node.drain == DrainStage::none && node.responds() && node.row.state != "draining";
}

CopySite CopySite::of(const FleetNode& node, const std::string& service, State state) {
  const bool is_vacant = state == State::free || state == State::avoided;
  const ServiceReport* const report = node.report(service);
  return {.id = node.id,
          .folder = node.folder,
          .state = state,
          .is_ready = !is_vacant && node.has_ready(service),
          .has_files = report != nullptr && !report->is_by_hand && !report->package.empty(),
          .is_roaming = node.row.is_roaming,
          .is_claimed = node.claim != FleetNode::Claim::none,
          .is_coordinator = node.row.is_coordinator(),
          .missing_vars = is_vacant && node.count_missing_vars ? node.count_missing_vars(service) : 0,
          .load = node.copies};
}

/// Copies with data come first, the older ones before their replacements. Nodes that hold a working copy follow, so nothing moves
/// without a reason. Among free nodes, the first difference decides:
///
///  1. It lacks fewer of the service's variables.
///  2. The service has not failed there, or has failed longer ago.
///  3. No planned work has claimed it.
///  4. It already has the service's files.
///  5. It is not a roaming machine.
///  6. It holds fewer copies of all services.
///  7. It is not a coordinator.
///  8. Its id sorts first.
PlacedCopies place_copies(const Copies& copies, std::vector<CopySite> sites) {
  std::ranges::sort(sites, {}, [](const CopySite& site) {
    // Of the drained nodes, one with a ready copy keeps it, whether it still runs calls or not.
    return std::tuple(!site.is_pinned, site.is_pinned && site.is_replacement,
                      site.state == CopySite::State::idle ? CopySite::State::leaving : site.state,
                      !site.is_ready, site.state, site.is_replacement, site.missing_vars, site.failed_at,
                      site.is_claimed, !site.has_files, site.is_roaming, site.load, site.is_coordinator,
                      std::string_view(site.id));
  });
  PlacedCopies placed;
  CopySlots slots(copies, placed.moves);
  for (const CopySite& site : sites)
    if (slots.holds(site)) placed.holders.push_back(site.id);
  std::ranges::sort(placed.holders);
  return placed;
}

}  // namespace p2p

#include "deploy/placement.hpp"

#include <set>
#include <tuple>

#include "feature/placements.hpp"
#include "model/protocol_level.hpp"

namespace p2p {

bool knows_copies(const FleetNode& node) { return protocol_level_of(node.row) >= Placements::first_level; }

bool can_take_copy(const FleetNode& node) {
  return knows_copies(node) && node.row["status"] == Value("alive") && !node.is_silent &&
         node.row["state"] != Value("draining") && node.drain == DrainStage::none;
}

CopySite CopySite::of(const FleetNode& node, const std::string& service, State state) {
  return {
      node.id,    node.folder, state, !node.installed(service).empty(), node.row["roaming"] == Value(true),
      node.copies};
}

PlacedCopies place_copies(const Copies& copies, std::vector<CopySite> sites) {
  using State = CopySite::State;
  std::ranges::sort(sites, {}, [](const CopySite& site) {
    return std::tuple(site.state, !site.has_files, site.is_roaming, site.load, std::string_view(site.id));
  });
  PlacedCopies placed;
  std::set<std::string> folders;
  std::size_t missing = copies.count, starting = 0;
  const auto take = [](std::size_t& left) { return left > 0 && left-- > 0; };
  const auto holds = [&](const CopySite& site) {
    if (site.state <= State::free) {
      if ((!site.folder.empty() && !folders.insert(site.folder).second) || !take(missing)) return false;
      if (site.state != State::running) ++starting;
      return true;
    }
    if (site.state == State::lost) return take(missing);
    if (site.state == State::vacated) {
      if (sites.front().state != State::running)
        placed.moves[site.id] = starting > 0 ? CopyMove::moving : CopyMove::stuck;
      return false;
    }
    const CopyMove move = site.state != State::deselected && take(missing) ? CopyMove::stuck
                          : starting > 0                                   ? CopyMove::moving
                                                                           : CopyMove::replaced;
    if (move == CopyMove::replaced && site.state != State::leaving) return false;
    placed.moves[site.id] = move;
    return move == CopyMove::stuck || !copies.is_exclusive;
  };
  for (const CopySite& site : sites)
    if (holds(site)) placed.holders.push_back(site.id);
  std::ranges::sort(placed.holders);
  return placed;
}

}  // namespace p2p

#include "gossip/node_table.hpp"

#include <bit>
#include <functional>
#include <numeric>
#include <utility>

namespace p2p::gossip {

std::size_t NodeTable::slot_of(std::string_view name) const noexcept {
  return std::hash<std::string_view>{}(name) & (slots_.size() - 1);
}

NodeTable::Position NodeTable::find(std::string_view name) const noexcept {
  if (slots_.empty()) return not_found;
  for (std::size_t slot = slot_of(name);; slot = (slot + 1) & (slots_.size() - 1))
    if (const Position at = slots_[slot]; at == not_found || records_[at].info->name == name) return at;
}

void NodeTable::index(Position at) noexcept {
  std::size_t slot = slot_of(records_[at].info->name);
  while (slots_[slot] != not_found) slot = (slot + 1) & (slots_.size() - 1);
  slots_[slot] = at;
}

void NodeTable::rebuild_index() {
  std::ranges::fill(slots_, not_found);
  for (Position at = 0; at < records_.size(); ++at) index(at);
}

void NodeTable::reserve(std::size_t records) {
  records_.reserve(records);
  const std::size_t slots = std::bit_ceil(records + records / 2 + 1);
  if (slots <= slots_.size()) return;
  slots_.resize(slots);
  rebuild_index();
}

void NodeTable::grow_if_full() {
  // Grow by a quarter, not by half or more: in a simulation the unused part would take gigabytes.
  if (records_.size() == records_.capacity()) records_.reserve(records_.size() + records_.size() / 4 + 8);
  if ((records_.size() + 1) * 3 > slots_.size() * 2) reserve(records_.size() + 1);
}

NodeTable::Position NodeTable::insert(NodeInfoPtr info, Prng& random) {
  grow_if_full();
  const auto last = static_cast<Position>(records_.size());
  records_.push_back(Record{std::move(info)});
  ++counts_[static_cast<std::size_t>(NodeState::dead)];
  const Position at = random.below(last + 1);
  if (at != last) {  // the record at that position moves to the end
    std::size_t slot = slot_of(records_[at].info->name);
    while (slots_[slot] != at) slot = (slot + 1) & (slots_.size() - 1);
    slots_[slot] = last;
    std::swap(records_[at], records_[last]);
  }
  index(at);
  return at;
}

void NodeTable::set_state(Position at, NodeState state, std::uint32_t now_ms) noexcept {
  Record& record = records_[at];
  if (record.state == state) return;
  --counts_[static_cast<std::size_t>(record.state)];
  ++counts_[static_cast<std::size_t>(state)];
  record.state = state;
  record.changed_ms = now_ms;
}

void NodeTable::erase(Position at) {
  --counts_[static_cast<std::size_t>(records_[at].state)];
  std::swap(records_[at], records_.back());
  records_.pop_back();
  rebuild_index();
}

void NodeTable::shuffle(Prng& random) {
  for (auto remaining = static_cast<Position>(records_.size()); remaining > 1; --remaining)
    std::swap(records_[remaining - 1], records_[random.below(remaining)]);
  rebuild_index();
}

std::vector<NodeTable::Position> NodeTable::all_shuffled(Prng& random) const {
  std::vector<Position> all(records_.size());
  std::iota(all.begin(), all.end(), Position{0});
  for (auto remaining = static_cast<Position>(all.size()); remaining > 1; --remaining)
    std::swap(all[remaining - 1], all[random.below(remaining)]);
  return all;
}

}  // namespace p2p::gossip

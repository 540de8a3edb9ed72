// NodeTable: the records of all known nodes, including this one, in the order in which they will be probed,
// with an index by name. A record takes 24 bytes and less than 8 for the index, since a simulation of 10,000
// nodes holds 10^8 of them.
//
// Names are unique. A Position is valid until the next insert, erase, shuffle or erase_if. Who is alive is
// decided by Membership.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "gossip/message.hpp"
#include "gossip/prng.hpp"

namespace p2p::gossip {

/// Serf's status of a member, which also knows intents to leave. Set by SerfCore.
enum class MemberStatus : std::uint8_t { none, alive, leaving, left, failed };

struct Record {
  NodeInfoPtr info;
  std::uint32_t incarnation = 0;
  /// When `state` changed, in ms since the start; wraps after 49 days, so use only differences below that.
  std::uint32_t changed_ms = 0;
  std::uint32_t status_ltime = 0;  ///< the Lamport time of `status`; set by SerfCore
  MemberStatus status = MemberStatus::none;
  NodeState state = NodeState::dead;

  [[nodiscard]] bool is_dead_or_left() const noexcept {
    return state == NodeState::dead || state == NodeState::left;
  }
};
static_assert(sizeof(Record) == 24);

class NodeTable {
 public:
  using Position = std::uint32_t;
  static constexpr Position not_found = ~Position{0};

  [[nodiscard]] std::size_t size() const noexcept { return records_.size(); }
  [[nodiscard]] std::span<const Record> records() const noexcept { return records_; }
  [[nodiscard]] const Record& operator[](Position at) const noexcept { return records_[at]; }
  /// For changing anything except the name and the state.
  [[nodiscard]] Record& at(Position at) noexcept { return records_[at]; }

  [[nodiscard]] std::size_t count(NodeState state) const noexcept {
    return counts_[static_cast<std::size_t>(state)];
  }
  /// The number of alive and suspected nodes.
  [[nodiscard]] std::size_t living_count() const noexcept {
    return count(NodeState::alive) + count(NodeState::suspect);
  }

  /// The position of `name`, or not_found.
  [[nodiscard]] Position find(std::string_view name) const noexcept;

  void reserve(std::size_t records);
  /// Adds a record, dead with incarnation 0, at a random position. The name must be new.
  Position insert(NodeInfoPtr info, Prng& random);
  void set_state(Position at, NodeState state, std::uint32_t now_ms) noexcept;
  void erase(Position at);
  void shuffle(Prng& random);

  /// Removes the records for which `is_old` returns true; it is called once for each.
  template <class IsOld>
  void erase_if(IsOld is_old) {
    const std::size_t removed = std::erase_if(records_, [&](const Record& record) {
      if (!is_old(record)) return false;
      --counts_[static_cast<std::size_t>(record.state)];
      return true;
    });
    if (removed > 0) rebuild_index();
  }

  /// Up to `count` different random records for which `fits` is true. In a large table it stops after 3n
  /// attempts.
  template <class Fits>
  [[nodiscard]] std::vector<Position> pick_random(Prng& random, std::size_t count, Fits fits) const {
    std::vector<Position> picked;
    const auto n = static_cast<std::uint32_t>(size());
    if (n < 3 * count) {
      picked = all_shuffled(random);
      std::erase_if(picked, [&](Position at) { return !fits(records_[at]); });
      picked.resize(std::min(picked.size(), count));
      return picked;
    }
    for (std::size_t attempts = 3 * size(); attempts > 0 && picked.size() < count; --attempts) {
      const Position at = random.below(n);
      if (fits(records_[at]) && std::ranges::find(picked, at) == picked.end()) picked.push_back(at);
    }
    return picked;
  }

 private:
  [[nodiscard]] std::size_t slot_of(std::string_view name) const noexcept;
  [[nodiscard]] std::vector<Position> all_shuffled(Prng& random) const;
  void index(Position at) noexcept;
  void grow_if_full();
  void rebuild_index();

  std::vector<Record> records_;
  std::vector<Position> slots_;  // open addressing; a power of two, at most two thirds full
  std::array<std::size_t, 4> counts_{};
};

}  // namespace p2p::gossip

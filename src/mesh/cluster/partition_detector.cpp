#include "cluster/partition_detector.hpp"

namespace p2p {
namespace {

constexpr std::uint32_t detached_at_failed_probes = 6, attached_below_failed_probes = 2;

bool has_left_cluster(const gossip::Member& member) {
  return member.status == gossip::MemberStatus::left || member.status == gossip::MemberStatus::leaving;
}

}  // namespace

PartitionDetector::Observation PartitionDetector::observe(std::span<const gossip::Member> members,
                                                          std::uint32_t probes_failed,
                                                          gossip::TimePoint now) {
  Observation observation{.probes_failed = probes_failed};
  for (const gossip::Member& member : members) {
    const bool dead = member.state == gossip::NodeState::dead && !has_left_cluster(member);
    const bool died_lately = dead && now - member.changed <= recent_death_window;
    const bool suspected = member.state == gossip::NodeState::suspect;
    observation.recently_dead += died_lately ? 1 : 0;
    observation.unreachable += dead || suspected ? 1 : 0;
    observation.members += died_lately || suspected || member.state == gossip::NodeState::alive ? 1 : 0;
  }
  return observation;
}

PartitionDetector::Change PartitionDetector::update(const Observation& observation) {
  const bool many_died = 3 * observation.recently_dead > observation.members;
  const bool is_alone = observation.members <= 1 && observation.unreachable == 0;
  const bool cut_off = !is_alone && (many_died || observation.probes_failed >= detached_at_failed_probes);
  const bool is_attached =
      is_alone || (!many_died && observation.probes_failed < attached_below_failed_probes);
  if (!detached_ && cut_off) {
    detached_ = true;
    return Change::began;
  }
  if (!detached_ || !is_attached) return Change::none;
  detached_ = false;
  return Change::ended;
}

}  // namespace p2p

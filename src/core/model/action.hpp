// Action: the kinds of work that a rule can allow. Threads: any.
#pragma once

#include <cstdint>

namespace p2p {

enum class Action : std::uint8_t {
  run,
  shell,
  cp,
  forward,
  reboot,
  logs,
  unit,
  call,
  deploy,
  runbook,
  audit,
  rights,
  mute,
  own,
  review
};

/// A set of actions, with one bit for each.
using Actions = std::uint16_t;

template <class... Each>
[[nodiscard]] constexpr Actions actions_of(Each... each) noexcept {
  return static_cast<Actions>((0U | ... | (1U << static_cast<unsigned>(each))));
}

}  // namespace p2p

#include "tests/simulation/services/data_simulation.hpp"

#include <array>

#include "tests/simulation/services/placement_story.hpp"
#include "tests/simulation/services/stateful_story.hpp"

namespace p2p::sim {
namespace {

struct Turn {
  void (*play)(std::uint64_t seed, History& history, Data data);
  std::vector<std::string> (*situations)(Data data);
  Data data;
};

constexpr std::array turns{Turn{play_stateful_story, stateful_story_situations, Data::declared},
                           Turn{play_placement_story, placement_story_situations, Data::declared},
                           Turn{play_stateful_story, stateful_story_situations, Data::unstated},
                           Turn{play_placement_story, placement_story_situations, Data::unstated},
                           Turn{play_placement_story, placement_story_situations, Data::disposable}};
/// The stories choose their variants by the number of the round. The first two rounds have all situations. The fourth has
/// programs and three coordinators, so it is played next, and its first turn also on a busy machine.
constexpr std::array<std::uint64_t, 4> first_rounds{1, 2, 4, 3};
constexpr std::uint64_t least_data_seeds = 2 * turns.size() + 1;

void play_turn(std::uint64_t seed, History& history) {
  const Turn& turn = turns.at((seed - 1) % turns.size());
  const std::uint64_t played = (seed - 1) / turns.size();
  turn.play(played < first_rounds.size() ? first_rounds.at(played) : played + 1, history, turn.data);
}

}  // namespace

Simulation data_simulation() {
  Simulation simulation{.play = play_turn,
                        .situations = {"a rollout succeeded", "planned work announced an outage"},
                        .least_seeds = least_data_seeds};
  for (const Turn& turn : turns)
    for (const std::string& situation : turn.situations(turn.data))
      simulation.situations.push_back(Workload{.name = {}, .data = turn.data}.situation(situation));
  return simulation;
}

}  // namespace p2p::sim

#include "testing/cluster/seeds.hpp"

#include <algorithm>
#include <charconv>
#include <optional>

#include <fmt/format.h>

namespace p2p::sim {
namespace {

constexpr std::chrono::seconds usual_run_time{30};
constexpr std::chrono::hours long_simulated_time{300};
constexpr std::uint64_t replayed_seeds = 2, most_failed_seeds = 20;

struct Totals {
  std::uint64_t seeds = 0, failures = 0;
  std::chrono::duration<double> simulated{};
  Situations situations{};
};

void play_seed(const Simulation& simulation, std::uint64_t seed, History& history) try {
  simulation.play(seed, history);
} catch (const std::exception& error) {
  history.fail(std::string("exception: ") + error.what());
}

int print_history(const Simulation& simulation, std::uint64_t seed) {
  History history;
  play_seed(simulation, seed, history);
  for (const std::string& line : history.lines()) fmt::print("{}\n", line);
  return history.has_failed() ? 1 : 0;
}

Totals play_while(const Simulation& simulation, std::uint64_t first,
                  const std::function<bool(const Totals&)>& wants_more) {
  Totals totals;
  for (std::uint64_t seed = first; totals.failures < most_failed_seeds && wants_more(totals); ++seed) {
    History history;
    play_seed(simulation, seed, history);
    ++totals.seeds;
    totals.simulated += history.elapsed();
    for (const auto& [situation, count] : history.situations()) totals.situations[situation] += count;
    if (!history.has_failed()) continue;
    ++totals.failures;
    fmt::print("FAIL: seed {} after {:.1f} s: {}\n", seed, history.elapsed().count(), history.failure());
    (void)std::fflush(stdout);
  }
  for (const auto& [situation, count] : totals.situations) fmt::print("{:>9}  {}\n", count, situation);
  fmt::print("{} seeds, {:.1f} simulated hours, {} failed\n", totals.seeds,
             totals.simulated / std::chrono::hours(1), totals.failures);
  if (totals.failures > 0)
    fmt::print("To see the history of a seed, give its number as the only argument.\n");
  return totals;
}

bool has_all_situations(const Simulation& simulation, const Totals& totals) {
  bool has_all = true;
  for (const std::string& situation : simulation.situations) {
    if (totals.situations.contains(situation)) continue;
    fmt::print("FAIL: this has never occurred: {}\n", situation);
    has_all = false;
  }
  return has_all;
}

bool replays_identically(const Simulation& simulation) {
  for (std::uint64_t seed = 1; seed <= replayed_seeds; ++seed) {
    History first, second;
    play_seed(simulation, seed, first);
    play_seed(simulation, seed, second);
    if (first.lines() == second.lines()) continue;
    fmt::print("FAIL: seed {} has another history when it is played again\n", seed);
    return false;
  }
  return true;
}

int run_as_test(const Simulation& simulation, const std::function<bool(const Totals&)>& wants_more) {
  if (!replays_identically(simulation)) return 1;
  const Totals totals = play_while(simulation, 1, wants_more);
  return totals.failures == 0 && has_all_situations(simulation, totals) ? 0 : 1;
}

std::optional<std::uint64_t> seed_in(std::string_view word) {
  std::uint64_t seed = 0;
  const auto [end, error] = std::from_chars(word.begin(), word.end(), seed);
  if (error != std::errc() || end != word.end()) return std::nullopt;
  return seed;
}

}  // namespace

int run_seeds(const Simulation& simulation, std::span<char*> arguments) {
  const std::vector<std::string_view> words(arguments.begin() + 1, arguments.end());
  if (words.empty()) {
    const SystemClock clock;
    return run_as_test(simulation, [&, end = clock.now() + usual_run_time](const Totals& totals) {
      // Any change of the node alters what the first seeds do, so a situation may need a few more.
      const auto has_occurred = [&](const std::string& each) { return totals.situations.contains(each); };
      const bool is_complete = std::ranges::all_of(simulation.situations, has_occurred);
      return totals.seeds < simulation.least_seeds * (is_complete ? 1 : 4) || clock.now() < end;
    });
  }
  if (words.size() == 1 && words[0] == "--long")
    return run_as_test(simulation,
                       [](const Totals& totals) { return totals.simulated < long_simulated_time; });

  const std::optional<std::uint64_t> first = seed_in(words.front()), last = seed_in(words.back());
  if (words.size() > 2 || !first || !last || *last < *first) {
    fmt::print(stderr, "usage: {0} [--long | SEED | FIRST LAST]\nexample: {0} 1 100\n", arguments[0]);
    return 2;
  }
  if (words.size() == 1) return print_history(simulation, *first);
  const auto is_in_range = [&](const Totals& totals) { return totals.seeds <= *last - *first; };
  return play_while(simulation, *first, is_in_range).failures == 0 ? 0 : 1;
}

}  // namespace p2p::sim

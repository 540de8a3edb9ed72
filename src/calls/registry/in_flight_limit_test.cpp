#include "registry/in_flight_limit.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

struct Loops {
  explicit Loops(unsigned count) : table(count), id(table.id_of("a", "b")) {}
  void begin(unsigned loop, std::size_t calls = 1) {
    for (; calls > 0; --calls) (void)table.loop(loop).begin(id);
  }
  void end(unsigned loop, std::size_t calls = 1) {
    for (; calls > 0; --calls) table.loop(loop).end_ok(id);
  }
  /// Starts calls on `loop` until one is refused, `most` at the most; returns how many were admitted.
  std::size_t fill(InFlightLimit& in_flight, unsigned loop, std::size_t most = 100'000) {
    std::size_t admitted = 0;
    for (; admitted < most && !in_flight.is_reached(); ++admitted) begin(loop);
    return admitted;
  }

  CallStatsTable table;
  CallStats::MethodId id;
};

TEST(InFlightLimit, a_single_loop_admits_exactly_the_limit) {
  Loops loops(1);
  InFlightLimit in_flight(loops.table.loop(0), 100);
  EXPECT_EQ(loops.fill(in_flight, 0), 100u);
  EXPECT_TRUE(in_flight.is_reached());
  loops.end(0);
  EXPECT_FALSE(in_flight.is_reached());
}

TEST(InFlightLimit, one_loop_can_use_the_whole_limit_while_others_are_idle) {
  Loops loops(4);
  InFlightLimit in_flight(loops.table.loop(2), 1024);
  EXPECT_EQ(loops.fill(in_flight, 2), 1024u);
}

TEST(InFlightLimit, calls_running_on_other_loops_count) {
  Loops loops(3);
  InFlightLimit in_flight(loops.table.loop(0), 1024);
  loops.begin(1, 1000);
  EXPECT_EQ(loops.fill(in_flight, 0), 24u);
  loops.end(1, 500);
  EXPECT_EQ(loops.fill(in_flight, 0), 500u) << "seen as soon as it matters";
}

TEST(InFlightLimit, several_loops_exceed_the_limit_by_an_eighth_at_most) {
  for (const unsigned count : {2u, 3u, 8u, 64u}) {
    Loops loops(count);
    std::vector<InFlightLimit> each;
    for (unsigned i = 0; i < count; ++i) each.emplace_back(loops.table.loop(i), 1024);
    // each loop has refreshed its count while no call was running
    for (unsigned i = 0; i < count; ++i) (void)each[i].is_reached();
    std::size_t admitted = 0;
    for (unsigned i = 0; i < count; ++i) admitted += loops.fill(each[i], i);
    EXPECT_GE(admitted, 1024u);
    EXPECT_LE(admitted, 1024u + 1024 / 8) << count << " loops";
  }
}

TEST(InFlightLimit, a_small_limit_is_exact_on_several_loops_too) {
  Loops loops(4);
  std::vector<InFlightLimit> each;
  for (unsigned i = 0; i < 4; ++i) each.emplace_back(loops.table.loop(i), 10);
  std::size_t admitted = 0;
  for (int round = 0; round < 10; ++round)
    for (unsigned i = 0; i < 4; ++i) admitted += loops.fill(each[i], i, 1);
  EXPECT_EQ(admitted, 10u);
}

}  // namespace
}  // namespace p2p

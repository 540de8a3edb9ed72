#include "cluster/publish_pace.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

/// Publishes as often as it may, and returns the last pause in milliseconds.
gossip::TimePoint pause_in_a_storm(PublishPace& pace, std::size_t members) {
  gossip::TimePoint now = 0;
  for (int i = 0; i < 20; ++i) pace.published(now = pace.earliest(), members);
  return (pace.earliest() - now) / gossip::milliseconds_us;
}

TEST(PublishPace, the_pause_in_a_storm_grows_with_the_cluster_up_to_two_seconds) {
  for (const auto& [members, pause] : {std::pair(3U, 50), {100U, 500}, {10'000U, 2000}}) {
    PublishPace pace;
    EXPECT_EQ(pause_in_a_storm(pace, members), pause);
  }
}

TEST(PublishPace, after_a_quiet_time_the_pause_is_short_again) {
  PublishPace pace;
  pause_in_a_storm(pace, 500);
  const gossip::TimePoint later = pace.earliest() + 3 * gossip::seconds_us;
  pace.published(later, 500);
  EXPECT_EQ(pace.earliest(), later + PublishPace::shortest_pause);
}

}  // namespace
}  // namespace p2p

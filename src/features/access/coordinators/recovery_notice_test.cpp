#include "access/coordinators/recovery_notice.hpp"

#include <gtest/gtest.h>

#include "state/state_test_kit.hpp"

namespace p2p {
namespace {

TEST(RecoveryNotice, lasts_from_the_recovery_until_it_expires_or_is_dismissed) {
  test_state::TempFolder folder;
  const StateDir state = StateDir::open(folder / "state").value();
  const WallTime now{std::chrono::days(20'000)};
  ASSERT_TRUE(RecoveryNotice(state).save(4, now, true));
  RecoveryNotice restarted(state);
  EXPECT_EQ(restarted.text("hub2", 4, now), "") << "the recovery was interrupted";
  EXPECT_TRUE(restarted.text("hub2", 5, now).contains("hub2 may be outdated: it may lack recent writes"));
  EXPECT_EQ(restarted.text("hub2", 5, now + RecoveryNotice::lifetime), "");
  ASSERT_TRUE(restarted.dismiss());
  EXPECT_EQ(RecoveryNotice(state).text("hub2", 5, now), "");
}

}  // namespace
}  // namespace p2p

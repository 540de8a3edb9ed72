#include "endpoints/nginx_unit.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "state/state_test_kit.hpp"
#include "testing/manual_clock.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;

/// The test plays packaging/reload-nginx.
class NginxReloads : public ::testing::Test {
 protected:
  NginxReloads() { std::ofstream(folder_ / "enabled").put('\n'); }
  Instant change() {
    clock_.advance(1s);
    EXPECT_TRUE(NginxUnit::request_reload(folder_.path(), clock_.now()));
    return clock_.now();
  }
  void begin_reload() { std::filesystem::rename(folder_ / ".reload-nginx", folder_ / ".nginx-reloading"); }
  void finish_reload() { std::filesystem::remove(folder_ / ".nginx-reloading"); }

  ManualClock clock_;
  test_state::TempFolder folder_;
  NginxUnit unit_{clock_, folder_.path(), folder_ / "enabled"};
};

TEST_F(NginxReloads, a_change_is_confirmed_by_the_first_reload_that_begins_after_it) {
  const Instant first = change();
  EXPECT_FALSE(unit_.has_finished(first, false));
  begin_reload();
  const Instant second = change();
  change();
  EXPECT_FALSE(unit_.has_finished(first, false));
  finish_reload();
  EXPECT_TRUE(unit_.has_finished(first, false));
  EXPECT_FALSE(unit_.has_finished(second, false));
  begin_reload();
  finish_reload();
  EXPECT_TRUE(unit_.has_finished(clock_.now(), false));
  EXPECT_EQ(unit_.problem(), "");
}

TEST_F(NginxReloads, a_request_that_nobody_takes_is_a_problem_only_while_the_unit_is_enabled) {
  const Instant changed = change();
  EXPECT_TRUE(unit_.has_finished(changed, true));
  clock_.advance(NginxUnit::longest_reload);
  EXPECT_THAT(unit_.problem(), testing::HasSubstr("has not been reloaded"));
  std::filesystem::remove(folder_ / "enabled");
  EXPECT_EQ(unit_.problem(), "");
  EXPECT_TRUE(unit_.has_finished(changed, false));
}

TEST_F(NginxReloads, a_reload_whose_script_was_killed_is_requested_again) {
  change();
  begin_reload();
  unit_.retry();
  EXPECT_FALSE(exists(folder_ / ".reload-nginx"));
  clock_.advance(NginxUnit::longest_reload);
  unit_.retry();
  EXPECT_TRUE(exists(folder_ / ".reload-nginx"));
}

TEST_F(NginxReloads, a_request_from_before_a_reboot_does_not_hide_a_new_one) {
  ASSERT_TRUE(NginxUnit::request_reload(folder_.path(), clock_.now() + 100h));
  EXPECT_FALSE(unit_.has_finished(change(), false));
}

TEST(NginxUnitFolder, the_unit_watches_only_the_default_folder) {
  EXPECT_FALSE(NginxUnit::enabling_link("/var/lib/p2p_admin-endpoints").empty());
  EXPECT_TRUE(NginxUnit::enabling_link("/srv/endpoints").empty());
}

}  // namespace
}  // namespace p2p

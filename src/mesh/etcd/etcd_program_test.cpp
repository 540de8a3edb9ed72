#include "etcd/etcd_program.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

TEST(EtcdVersion, one_that_is_too_old_or_unreadable_is_refused) {
  for (const char* version : {"3.4.0", "3.8.0-rc.1", "3.10.2"}) EXPECT_EQ(etcd_version_problem(version), "");
  for (const char* version : {"3.3.25", "2.9.0", "3.", "3.99999999999", "", "new"})
    EXPECT_NE(etcd_version_problem(version), "") << version;
  EXPECT_TRUE(etcd_version_problem("3.3.25\x1b[2J").starts_with("etcd 3.3.25 is not"));
}

TEST(EtcdVersion, a_running_group_admits_only_its_own_and_the_next) {
  EXPECT_EQ(etcd_version_problem("3.5.1", "3.5.9", true), "");
  EXPECT_EQ(etcd_version_problem("3.6.1", "3.5.9", true), "");
  EXPECT_NE(etcd_version_problem("3.7.1", "3.5.9", true), "");
  EXPECT_NE(etcd_version_problem("3.4.1", "3.5.9", true), "");
  EXPECT_EQ(etcd_version_problem("3.4.1", "3.5.9", false), "");
}

}  // namespace
}  // namespace p2p

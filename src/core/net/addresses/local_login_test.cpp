#include "net/addresses/local_login.hpp"

#include <gtest/gtest.h>
#include <unistd.h>

namespace p2p {
namespace {

constexpr uid_t nobody = 65534;

TEST(LocalLogin, is_the_name_of_the_user) {
  EXPECT_EQ(local_login({.uid = 0}), "root");
  EXPECT_EQ(local_login({.uid = nobody}), "nobody");
  EXPECT_EQ(local_login({.uid = 4'000'000}), "uid 4000000");
}

TEST(LocalLogin, names_who_became_root) {
  EXPECT_EQ(local_login({.uid = 0, .claimed_login = "alice"}), "alice via sudo");
  EXPECT_EQ(local_login({.uid = 0, .claimed_login = "root"}), "root");
}

TEST(LocalLogin, only_root_is_believed) {
  EXPECT_EQ(local_login({.uid = nobody, .claimed_login = "alice"}), "nobody");
  EXPECT_EQ(local_login({.uid = 0, .claimed_login = "alice\n"}), "root");
  EXPECT_EQ(local_login({.uid = 0, .claimed_login = std::string(65, 'a')}), "root");
}

TEST(LocalLogin, what_the_kernel_knows_counts_more_than_a_claim) {
  const std::string login = login_of_process(0);
  EXPECT_EQ(login_of_process(::getpid()), login);
  if (login.empty()) GTEST_SKIP() << "nobody has logged in here";
  EXPECT_TRUE(local_login({.uid = 0, .pid = ::getpid(), .claimed_login = "mallory"}).starts_with(login));
}

}  // namespace
}  // namespace p2p

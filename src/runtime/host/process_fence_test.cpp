#include "host/process_fence.hpp"

#include <csignal>

#include <gtest/gtest.h>
#include <sys/wait.h>

namespace p2p {
namespace {

TEST(ProcessFence, it_kills_at_the_deadline_while_its_owner_is_blocked) {
  const auto fence = ProcessFence::create().value();
  fence->set_deadline(ProcessFence::Time::max());
  ASSERT_TRUE(fence->add(this));
  const pid_t child = ::fork();
  if (child == 0) ::_exit(static_cast<int>(::sleep(30)));
  ASSERT_GT(child, 0);
  ASSERT_EQ(::setpgid(child, child), 0);
  fence->set_group(this, child);
  EXPECT_FALSE(fence->take_interruption());

  const auto deadline = ProcessFence::now() + std::chrono::milliseconds(50);
  fence->set_deadline(deadline);
  int status = 0;
  ASSERT_EQ(::waitpid(child, &status, 0), child);
  EXPECT_EQ(WTERMSIG(status), SIGKILL);
  EXPECT_GE(ProcessFence::now(), deadline);
  EXPECT_TRUE(fence->take_interruption());
  fence->remove(this);
  EXPECT_FALSE(fence->add(this)) << "nothing starts after the deadline";
}

}  // namespace
}  // namespace p2p

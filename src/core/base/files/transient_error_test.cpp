#include "base/files/transient_error.hpp"

#include <cerrno>
#include <system_error>

#include <gtest/gtest.h>

namespace p2p {
namespace {

TEST(TransientError, a_lack_of_room_memory_or_network_passes_and_a_mistake_does_not) {
  for (const int error : {ENOSPC, EROFS, EDQUOT, EMFILE, ENFILE, ENOMEM, EAGAIN, EIO, ESTALE})
    EXPECT_TRUE(names_transient_error("x: write failed: " + std::generic_category().message(error))) << error;
  EXPECT_TRUE(names_transient_error("OSError: [Errno 28] No space left on device: 'cache.db'"));
  EXPECT_TRUE(names_transient_error("the compiler was killed by signal 9"));
  EXPECT_TRUE(names_transient_error("unable to execute command: Killed"));
  for (const int error : {ENOENT, EACCES, EPERM, ENOTDIR, ENAMETOOLONG})
    EXPECT_FALSE(names_transient_error("x: write failed: " + std::generic_category().message(error)))
        << error;
  EXPECT_FALSE(names_transient_error("the compiler was killed by signal 11"));
  EXPECT_FALSE(names_transient_error("use of undeclared identifier 'nothing'"));
}

TEST(TransientError, a_disk_without_the_room_is_full) {
  EXPECT_EQ(disk_error("/tmp", ~std::uint64_t{0}), "No space left on device");
  EXPECT_EQ(disk_error("/tmp", 0), "");
  EXPECT_EQ(disk_error("/nonexistent", 1), "");
}

}  // namespace
}  // namespace p2p

#include "base/files/read_text.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

TEST(ReadText, returns_the_content_up_to_a_maximum_length) {
  const auto file = std::filesystem::path(testing::TempDir()) / "p2p_read_text";
  std::ofstream(file) << std::string(20'000, 'x') << "end";
  EXPECT_EQ(read_text(file), std::string(20'000, 'x') + "end");
  EXPECT_EQ(read_text(file, 20'001), std::string(20'000, 'x') + "e");
  std::filesystem::remove(file);
}

TEST(ReadText, is_empty_for_an_unreadable_file) {
  EXPECT_EQ(read_text("/no/such/file"), "");
  EXPECT_EQ(read_text("/proc"), "");  // can be opened, but reading gives EISDIR
  EXPECT_EQ(read_text("/proc/self/mem"),
            "");  // EIO; /proc/PID/stat gives ESRCH when the process has ended
}

}  // namespace
}  // namespace p2p

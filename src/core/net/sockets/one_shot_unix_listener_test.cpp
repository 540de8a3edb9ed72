#include "net/sockets/one_shot_unix_listener.hpp"

#include <filesystem>
#include <optional>

#include <gtest/gtest.h>
#include <unistd.h>

#include "net/sockets/unix_socket.hpp"

namespace p2p {
namespace {

class UnixListenerTest : public testing::Test {
 protected:
  std::string path = testing::TempDir() + "door-" + std::to_string(::getpid());
  SystemClock clock;
  Loop loop{clock, nullptr};
};

TEST_F(UnixListenerTest, accepts_one_connection_and_removes_its_socket) {
  std::optional<UniqueFd> entered;
  auto door =
      OneShotUnixListener::open(loop, path, [&](UniqueFd connection) { entered = std::move(connection); });
  ASSERT_TRUE(door) << door.error().message();
  const auto guest = connect_unix(path);
  ASSERT_TRUE(guest);
  while (!entered) loop.poll();
  EXPECT_EQ(::write(guest->get(), "x", 1), 1);
  char byte = 0;
  while (::read(entered->get(), &byte, 1) != 1) {
  }
  EXPECT_EQ(byte, 'x');
  EXPECT_FALSE(std::filesystem::exists(path));
  EXPECT_FALSE(connect_unix(path));
}

TEST_F(UnixListenerTest, replaces_the_socket_of_a_killed_process) {
  for (int i = 0; i < 2; ++i) {
    auto door = OneShotUnixListener::open(loop, path, [](UniqueFd) {});
    ASSERT_TRUE(door);
    EXPECT_TRUE(std::filesystem::exists(path));
  }
  EXPECT_FALSE(std::filesystem::exists(path));
}

TEST_F(UnixListenerTest, a_name_too_long_for_the_kernel_is_refused) {
  EXPECT_EQ(OneShotUnixListener::open(loop, std::string(200, 'x'), [](UniqueFd) {}).error().code(),
            Errc::unavailable);
}

}  // namespace
}  // namespace p2p

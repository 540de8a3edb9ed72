#include "host/program_ports.hpp"

#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include "testing/manual_executor.hpp"

namespace p2p {
namespace {

struct ProgramPortsTest : testing::Test {
  /// All nodes begin their search at the same port.
  ProgramPorts node(const std::string& text = "") {
    return {clock, text, static_cast<std::uint64_t>(::getpid()), {{}, [this](const std::string& now) {
                                                                    saved = now;
                                                                  }}};
  }
  ManualClock clock;
  std::string saved;
};

TEST_F(ProgramPortsTest, another_node_gets_a_port_only_ten_minutes_after_its_last_use) {
  ProgramPorts ports = node();
  ProgramPorts::Claim lingering = *ports.take("shop", "1");
  const std::uint16_t port = *lingering;
  const auto is_free_after = [&](int minutes) {
    clock.advance(std::chrono::minutes(minutes));
    EXPECT_NE(**ports.take("shop", "2"), port);
    return **node().take("blog", "1") == port;
  };
  EXPECT_FALSE(is_free_after(60));
  EXPECT_FALSE(is_free_after(60));
  lingering.reset();
  EXPECT_FALSE(is_free_after(0));
  EXPECT_FALSE(is_free_after(9));
  EXPECT_TRUE(is_free_after(1));
}

TEST_F(ProgramPortsTest, after_a_restart_only_the_version_that_served_last_gets_a_used_port) {
  std::uint16_t first = 0, second = 0;
  {
    ProgramPorts ports = node();
    first = **ports.take("shop", "1");
    second = **ports.take("shop", "2");
    ports.note_serving("shop", "2", second);
  }
  ProgramPorts ports = node(saved);
  const std::uint16_t third = **ports.take("shop", "3");
  EXPECT_TRUE(third != first && third != second);
  const ProgramPorts::Claim again = *ports.take("shop", "2");
  EXPECT_EQ(*again, second);
  EXPECT_NE(**ports.take("shop", "2"), second);
}

TEST_F(ProgramPortsTest, a_port_that_a_stranger_has_is_skipped) {
  const std::uint16_t port = **node("damaged").take("shop", "1");
  const UniqueFd stranger(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  const sockaddr_in address{AF_INET, htons(port), {htonl(INADDR_LOOPBACK)}, {}};
  const int on = 1;
  ASSERT_EQ(::setsockopt(stranger.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on), 0);
  ASSERT_EQ(::bind(stranger.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address), 0);
  ASSERT_EQ(::listen(stranger.get(), 1), 0);
  EXPECT_NE(**node().take("shop", "1"), port);
}

}  // namespace
}  // namespace p2p

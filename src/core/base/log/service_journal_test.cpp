#include "base/log/service_journal.hpp"

#include <filesystem>

#include <gtest/gtest.h>
#include <sys/socket.h>
#include <sys/un.h>

namespace p2p {
namespace {

/// A socket in the place of journald's, which takes entries only when the test reads them.
struct JournalSocket {
  JournalSocket() {
    EXPECT_NE(::mkdtemp(folder.data()), nullptr);
    sockaddr_un address{.sun_family = AF_UNIX, .sun_path = {}};
    (folder + "/socket").copy(address.sun_path, sizeof address.sun_path - 1);
    EXPECT_EQ(::bind(socket.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address), 0);
    const timeval limit{.tv_sec = 20, .tv_usec = 0};
    ::setsockopt(socket.get(), SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
  }
  ~JournalSocket() { std::filesystem::remove_all(folder); }

  /// P2P_LINE is the last field.
  [[nodiscard]] JournalledLine receive() const {
    std::string entry(4096, '\0');
    entry.resize(
        static_cast<std::size_t>(std::max<ssize_t>(::recv(socket.get(), entry.data(), entry.size(), 0), 1)) -
        1);
    constexpr std::string_view name = "P2P_LINE\n";
    return JournalledLine::read(entry.substr(entry.find(name) + name.size() + 8)).value();
  }

  std::string folder = "/tmp/p2p-journal-XXXXXX";
  UniqueFd socket{::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0)};
};

LogLine line_of_logger(const std::string& logger, const std::string& message = "text") {
  return {.sequence = 7, .trace = {}, .logger = logger, .message = message, .fields = {}};
}

TEST(ServiceJournal, a_line_is_read_as_it_was_written) {
  const JournalSocket journald;
  ServiceJournal journal(journald.folder, "web-1", 99);
  LogLine line = line_of_logger("Service.shop", "two\nlines");
  line.trace = {{1, 2}, 3};
  line.fields.set("order", 17);
  ASSERT_TRUE(journal.write(line, "text\n"));
  EXPECT_EQ(journald.receive().text(), (JournalledLine{99, 1, line}.text()));
}

TEST(ServiceJournal, what_it_cannot_send_is_left_to_stderr) {
  const JournalSocket journald;
  ServiceJournal journal(journald.folder, "web-1", 99);
  EXPECT_FALSE(journal.write(line_of_logger("Main"), "text"));
  EXPECT_FALSE(journal.write(line_of_logger("Service.shop"), std::string(JournalledLine::max_bytes, 'x')));
  EXPECT_FALSE(
      ServiceJournal(journald.folder + "/none", "web-1", 99).write(line_of_logger("Service.shop"), ""));
}

TEST(ServiceJournal, a_stalled_journal_gets_the_lines_in_order_and_each_service_s_last_one) {
  const JournalSocket journald;
  ServiceJournal journal(journald.folder, "web-1", 99);
  constexpr std::uint64_t count = 2 * ServiceJournal::max_waiting;
  for (std::uint64_t i = 0; i < count; ++i)
    ASSERT_TRUE(journal.write(line_of_logger("Service.noisy"), "text"));
  ASSERT_TRUE(journal.write(line_of_logger("Service.quiet"), "text"));
  ASSERT_GT(journal.dropped(), 0U);
  for (std::uint64_t number = 1; number < count - journal.dropped(); ++number)
    ASSERT_EQ(journald.receive().number, number);
  EXPECT_EQ(journald.receive().number, count);
  EXPECT_EQ(journald.receive().line.logger, "Service.quiet");
}

}  // namespace
}  // namespace p2p

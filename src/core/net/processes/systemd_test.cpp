#include "net/processes/systemd.hpp"

#include <gtest/gtest.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/files/unique_fd.hpp"

namespace p2p {
namespace {

/// A socket as systemd opens it, at `path`; '@': without a file.
class NotifySocket {
 public:
  explicit NotifySocket(const std::string& path) : socket_(::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0)) {
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    path.copy(address.sun_path, sizeof address.sun_path - 1);
    if (path.front() == '@') address.sun_path[0] = '\0';
    const auto length = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + path.size());
    EXPECT_EQ(::bind(socket_.get(), reinterpret_cast<sockaddr*>(&address), length), 0);
  }
  std::string receive() {
    char text[256];
    const ssize_t size = ::recv(socket_.get(), text, sizeof text, MSG_DONTWAIT);
    return size < 0 ? "nothing" : std::string(text, static_cast<std::size_t>(size));
  }

 private:
  UniqueFd socket_;
};

TEST(Systemd, it_gets_the_state_at_a_path_and_at_an_abstract_name) {
  char folder[] = "/tmp/p2p_notify.XXXXXX";
  ASSERT_NE(::mkdtemp(folder), nullptr);
  const std::string file = std::string(folder) + "/notify";
  for (const std::string& path : {file, '@' + file + ".abstract"}) {
    NotifySocket systemd(path);
    notify_systemd(path, "READY=1");
    EXPECT_EQ(systemd.receive(), "READY=1") << path;
  }
  ::unlink(file.c_str());
  ::rmdir(folder);
}

TEST(Systemd, without_it_nothing_happens) {
  for (const std::string& path : {std::string(), std::string("/nonexistent/notify"), std::string(200, 'x')})
    notify_systemd(path, "READY=1");
}

}  // namespace
}  // namespace p2p

#include "net/sockets/socket_stand_in.hpp"

#include <cerrno>
#include <optional>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>

namespace p2p {
namespace {

struct SocketStandIn {
  sockaddr_un name{};
  uid_t owner = 0;

  [[nodiscard]] const sockaddr* address() const { return reinterpret_cast<const sockaddr*>(&name); }
};

std::optional<SocketStandIn> stand_in_at(const std::string& path) {
  struct stat file{};
  if (::lstat(path.c_str(), &file) != 0 || !S_ISREG(file.st_mode) || file.st_size > 0 || file.st_blocks == 0)
    return std::nullopt;
  SocketStandIn found{.owner = file.st_uid};
  found.name.sun_family = AF_UNIX;
  fmt::format("p2p_admin/{}/{}/{}.{}", file.st_dev, file.st_ino, file.st_mtim.tv_sec, file.st_mtim.tv_nsec)
      .copy(found.name.sun_path + 1, sizeof found.name.sun_path - 1);
  return found;
}

/// For a listening socket, that is the user who called `listen`.
std::optional<uid_t> user_at_other_end(int socket) {
  ucred peer{};
  socklen_t size = sizeof peer;
  if (::getsockopt(socket, SOL_SOCKET, SO_PEERCRED, &peer, &size) != 0) return std::nullopt;
  return peer.uid;
}

}  // namespace

bool is_socket_stand_in(const std::string& path) { return stand_in_at(path).has_value(); }

UniqueFd listen_at_stand_in(const std::string& path, int backlog) {
  (void)::utimensat(AT_FDCWD, path.c_str(), nullptr, 0);  // gives it a new name, and the age of a new socket
  const std::optional<SocketStandIn> file = stand_in_at(path);
  UniqueFd socket(::socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  if (!file || !socket || ::bind(socket.get(), file->address(), sizeof file->name) != 0 ||
      ::listen(socket.get(), backlog) != 0)
    return UniqueFd();
  return socket;
}

UniqueFd connect_to_stand_in(const std::string& path) {
  const std::optional<SocketStandIn> file = stand_in_at(path);
  UniqueFd socket(::socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  if (!file || !socket || ::connect(socket.get(), file->address(), sizeof file->name) != 0) return UniqueFd();
  if (user_at_other_end(socket.get()) == file->owner) return socket;
  errno = ECONNREFUSED;
  return UniqueFd();
}

bool is_other_user_at_stand_in(int listener, int connection) {
  sockaddr_un name{};
  socklen_t size = sizeof name;
  if (::getsockname(listener, reinterpret_cast<sockaddr*>(&name), &size) != 0) return true;
  if (name.sun_family != AF_UNIX || name.sun_path[0] != '\0') return false;
  const std::optional<uid_t> user = user_at_other_end(connection);
  return !user || (*user != 0 && user != user_at_other_end(listener));
}

}  // namespace p2p

#include "net/sockets/unix_socket.hpp"

#include <cerrno>
#include <cstring>
#include <system_error>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/processes/process_limits.hpp"
#include "net/sockets/socket_stand_in.hpp"
#include "net/sockets/try_connect_unix.hpp"

namespace p2p {
namespace {

std::unexpected<Error> socket_failed(const std::string& path, int number) {
  return fail(Errc::unavailable, "socket " + path + ": " + system_error_text(number),
              number == ENOSPC || number == EDQUOT ? Value{{"reason", "disk_full"}} : Value());
}

struct UnixAddress {
  sockaddr_un name{};
  UniqueFd folder;  // open while `name` leads through it

  [[nodiscard]] const sockaddr* get() const noexcept { return reinterpret_cast<const sockaddr*>(&name); }
};

Result<UnixAddress> address_of(const std::string& path) {
  UnixAddress address;
  address.name.sun_family = AF_UNIX;
  std::string short_path = path;
  if (path.size() >= sizeof address.name.sun_path) {
    const std::size_t file = path.rfind('/') + 1;  // 0 when there is no slash
    const std::string folder = file == 0 ? "." : path.substr(0, file);
    address.folder.reset(::open(folder.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
    if (!address.folder) return socket_failed(path, errno);
    short_path = fmt::format("/proc/self/fd/{}/{}", address.folder.get(), path.substr(file));
  }
  if (short_path.size() >= sizeof address.name.sun_path) return socket_failed(path, ENAMETOOLONG);
  std::memcpy(address.name.sun_path, short_path.data(), short_path.size());
  return address;
}

Result<UniqueFd> connect_with_flags(const std::string& path, int flags) {
  if (is_socket_stand_in(path)) {
    UniqueFd socket = connect_to_stand_in(path);
    if (!socket || ::fcntl(socket.get(), F_SETFL, flags) != 0) return socket_failed(path, errno);
    return socket;
  }
  const Result<UnixAddress> address = address_of(path);
  if (!address) return fail(address.error());
  UniqueFd socket(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | flags, 0));
  if (!socket || ::connect(socket.get(), address->get(), sizeof address->name) != 0)
    return socket_failed(path, errno);
  return socket;
}

}  // namespace

LocalPeer local_peer(const UniqueFd& connection) {
  ucred peer{};
  socklen_t size = sizeof peer;
  if (::getsockopt(connection.get(), SOL_SOCKET, SO_PEERCRED, &peer, &size) != 0) return {};
  return {peer.uid, peer.pid};
}

Result<UniqueFd> listen_on_path(const std::string& path, int backlog) {
  if (is_socket_stand_in(path)) {
    UniqueFd socket = listen_at_stand_in(path, backlog);
    if (!socket) return socket_failed(path, errno);
    return socket;
  }
  if (::unlink(path.c_str()) != 0 && errno != ENOENT) return socket_failed(path, errno);
  const Result<UnixAddress> address = address_of(path);
  if (!address) return fail(address.error());
  UniqueFd socket(::socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  // Until it listens nobody can connect, so the mode is in time.
  if (!socket || ::bind(socket.get(), address->get(), sizeof address->name) != 0 ||
      ::chmod(address->name.sun_path, S_IRUSR | S_IWUSR) != 0 || ::listen(socket.get(), backlog) != 0)
    return socket_failed(path, errno);
  return socket;
}

Result<UniqueFd> connect_unix(const std::string& path) { return connect_with_flags(path, 0); }

Result<UniqueFd> try_connect_unix(const std::string& path) { return connect_with_flags(path, SOCK_NONBLOCK); }

}  // namespace p2p

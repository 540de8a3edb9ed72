#include "net/sockets/one_shot_unix_listener.hpp"

#include <sys/socket.h>
#include <unistd.h>

#include "net/sockets/unix_socket.hpp"

namespace p2p {

Result<std::unique_ptr<OneShotUnixListener>> OneShotUnixListener::open(Loop& loop, std::string path,
                                                                       ConnectionHandler on_connection) {
  if (path.size() > max_path_length)
    return fail(Errc::unavailable,
                "socket " + path + ": the path is longer than " + std::to_string(max_path_length) + " bytes");
  Result<UniqueFd> socket = listen_on_path(path, 4);
  if (!socket) return fail(std::move(socket.error()));
  return std::unique_ptr<OneShotUnixListener>(
      new OneShotUnixListener(loop, *std::move(socket), std::move(path), std::move(on_connection)));
}

OneShotUnixListener::OneShotUnixListener(Loop& loop, UniqueFd socket, std::string path,
                                         ConnectionHandler on_connection)
    : path_(std::move(path)),
      socket_(std::move(socket)),
      on_connection_(std::move(on_connection)),
      watch_(std::make_unique<FdWatch>(loop, socket_.get(), [this] { accept_connection(); })) {}

OneShotUnixListener::~OneShotUnixListener() {
  if (watch_ != nullptr) ::unlink(path_.c_str());
}

void OneShotUnixListener::accept_connection() {
  UniqueFd connection(::accept4(socket_.get(), nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC));
  if (!connection || local_peer(connection).uid != ::geteuid()) return;
  watch_.reset();
  ::unlink(path_.c_str());
  socket_.reset();
  std::exchange(on_connection_, {})(std::move(connection));  // may destroy this
}

}  // namespace p2p

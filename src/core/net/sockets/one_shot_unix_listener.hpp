// OneShotUnixListener: a Unix socket that accepts one connection, from a process of the same user, and is
// then removed.
//
// Threads: the loop's own. The callback may destroy the listener.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "base/files/unique_fd.hpp"
#include "base/result.hpp"
#include "net/loop/fd_watch.hpp"

namespace p2p {

class OneShotUnixListener {
 public:
  using ConnectionHandler = std::move_only_function<void(UniqueFd connection)>;
  static constexpr std::size_t max_path_length = 107;  ///< the kernel's, which binds the client too

  /// `path` must be in a private folder: every user with access to it can connect. The connection passed to
  /// `on_connection` is non-blocking.
  [[nodiscard]] static Result<std::unique_ptr<OneShotUnixListener>> open(Loop& loop, std::string path,
                                                                         ConnectionHandler on_connection);
  OneShotUnixListener(const OneShotUnixListener&) = delete;
  OneShotUnixListener& operator=(const OneShotUnixListener&) = delete;
  ~OneShotUnixListener();

  /// Takes a waiting connection now, instead of in a later turn of the loop.
  void accept_connection();

 private:
  OneShotUnixListener(Loop& loop, UniqueFd socket, std::string path, ConnectionHandler on_connection);

  std::string path_;
  UniqueFd socket_;
  ConnectionHandler on_connection_;
  std::unique_ptr<FdWatch> watch_;
};

}  // namespace p2p

#include "feature/spare_sockets.hpp"

#include <fcntl.h>
#include <sys/stat.h>

#include "base/transient_error.hpp"
#include "net/unix_socket.hpp"
#include "state/spare_files.hpp"

namespace p2p {

SpareSockets::SpareSockets(const StateDir& state, const std::string& folder, std::size_t count, int backlog)
    : folder_(state.path() / folder), count_(count), backlog_(backlog) {
  if (state.directory(folder)) refill();
}

std::string SpareSockets::path_of(std::size_t number) const {
  return folder_ / (".spare-socket-" + std::to_string(number));
}

void SpareSockets::refill() {
  while (sockets_.size() < count_) {
    Result<UniqueFd> socket = listen_on_path(path_of(sockets_.size()), backlog_);
    if (!socket) return;
    sockets_.push_back(*std::move(socket));
  }
}

Result<UniqueFd> SpareSockets::listen(const std::string& path) {
  const SpareFiles files(folder_);
  Result<UniqueFd> socket = listen_on_path(path, backlog_);
  while (!socket && is_full_disk(socket.error())) {
    if (!sockets_.empty()) {
      UniqueFd spare = std::move(sockets_.back());
      sockets_.pop_back();
      if (!files.rename(path_of(sockets_.size()), path)) continue;
      (void)::utimensat(AT_FDCWD, path.c_str(), nullptr, 0);  // old sockets are removed by their age
      return spare;
    }
    if (!files.release()) break;
    socket = listen_on_path(path, backlog_);
  }
  if (socket) refill();
  return socket;
}

}  // namespace p2p

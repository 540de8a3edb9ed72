// SpareSockets: creates the listening Unix sockets of a folder, also on a full disk. A socket needs an inode, and on XFS
// free blocks too, so a few are bound in advance under hidden names and renamed when they are needed.
//
// Threads: the main loop.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "base/result.hpp"
#include "base/unique_fd.hpp"
#include "state/state_dir.hpp"

namespace p2p {

class SpareSockets {
 public:
  /// `folder`: in the state directory; it is created. Each of the `count` sockets costs a descriptor.
  SpareSockets(const StateDir& state, const std::string& folder, std::size_t count, int backlog);

  /// As listen_on_path. When there is room, it also replaces the spare sockets that were used.
  [[nodiscard]] Result<UniqueFd> listen(const std::string& path);

 private:
  void refill();
  [[nodiscard]] std::string path_of(std::size_t number) const;

  const std::filesystem::path folder_;
  const std::size_t count_;
  const int backlog_;
  std::vector<UniqueFd> sockets_;
};

}  // namespace p2p

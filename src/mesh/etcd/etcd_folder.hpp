// EtcdFolder: the files of this node's etcd, in etcd/GROUP of the state directory. etcd has no TCP port: it uses only Unix
// sockets there, whose names it requires to look like HOST:PORT.
//
//   data/              etcd's own files
//   run/client:0       its API, for this node
//   run/peer:0         where it accepts the other members
//   run/m-NODE:0       where it reaches the member on that node; EtcdTransport listens there
//   run/trial/         for a few seconds, while EtcdProcess looks for the cause of failures
//
// Threads: one at a time.
#pragma once

#include <filesystem>
#include <string>
#include <string_view>

#include "base/files/unique_fd.hpp"
#include "base/result.hpp"
#include "state/state_dir.hpp"

namespace p2p {

class EtcdFolder {
 public:
  static constexpr std::string_view client_socket = "client:0", peer_socket = "peer:0";
  [[nodiscard]] static std::string member_socket(std::string_view node) {
    return std::string("m-").append(node).append(":0");
  }
  [[nodiscard]] static std::string url_of(std::string_view socket) {
    return std::string("unix://").append(socket);
  }
  /// The node whose member has this URL; empty for another URL.
  [[nodiscard]] static std::string node_of(std::string_view url);

  /// Creates it.
  [[nodiscard]] static Result<EtcdFolder> open(const StateDir& state, const std::string& group);
  /// Deletes the folders of all groups but `group`, which may be empty.
  static void remove_others(const StateDir& state, std::string_view group);

  [[nodiscard]] std::filesystem::path data() const { return path_ / "data"; }
  [[nodiscard]] std::filesystem::path run() const { return path_ / "run"; }
  [[nodiscard]] bool has_data() const;
  /// A path that is short enough for a socket, however long that of the state directory is.
  [[nodiscard]] std::string path_of(std::string_view socket) const;

 private:
  EtcdFolder(std::filesystem::path path, UniqueFd run) : path_(std::move(path)), run_(std::move(run)) {}

  std::filesystem::path path_;
  UniqueFd run_;
};

}  // namespace p2p

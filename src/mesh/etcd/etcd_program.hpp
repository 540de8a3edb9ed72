// The machine's etcd: where it is, which version it has, and whether that can join the other coordinators.
//
// Threads: any.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace p2p {

/// The path of etcd in the folders of `search_path`, a value of PATH; empty when it is not installed.
[[nodiscard]] std::string find_etcd(std::string_view search_path);
/// PATH among these environment variables, or the usual folders.
[[nodiscard]] inline std::string etcd_search_path(
    const std::map<std::string, std::string, std::less<>>& variables) {
  const auto path = variables.find("PATH");
  return path != variables.end() ? path->second : "/usr/local/bin:/usr/bin";
}
/// What to do when it is not installed.
inline constexpr std::string_view install_etcd =
    "sudo apt install etcd-server && sudo systemctl disable --now etcd";
[[nodiscard]] std::vector<std::string> etcd_environment();

/// Such as "3.4.23"; empty when the program does not say. It runs the program, and blocks for up to five seconds.
[[nodiscard]] std::string etcd_version(const std::string& path);

/// Why a coordinator cannot use this version, and what to do; empty if it can. `of_writer` is empty if it is not known. Members
/// may be one minor version apart, but a group that runs already may have data that an older one cannot read.
[[nodiscard]] std::string etcd_version_problem(std::string_view version, std::string_view of_writer = {},
                                               bool is_group_running = false);

}  // namespace p2p

// The hosts of `setup worker --ssh` as people write them: [USER@]HOST[:PORT], with the ranges and exclusions of --node.
//
// Pure. Threads: any.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"

namespace p2p {

/// Of one command. Each costs a connection and a join token.
inline constexpr std::size_t max_ssh_hosts = 10'000;

struct SshHost {
  std::string text;         ///< as the user wrote it, after ranges: "ann@[fd00::7]:2222"
  std::string destination;  ///< for ssh: "ann@fd00::7"
  std::string name;         ///< "fd00::7"
  std::uint16_t port = 0;   ///< 0: ssh decides

  /// invalid_params for text that ssh would take for an option, or that is no destination.
  [[nodiscard]] static Result<SshHost> parse(const std::string& text);
};

struct SshHosts {
  std::vector<SshHost> hosts;                ///< in the given order, each once; never empty
  std::vector<std::string> idle_exclusions;  ///< those that match no host
};

/// Files must have been read already (command_line/node_files.hpp).
[[nodiscard]] Result<SshHosts> parse_ssh_hosts(const std::vector<std::string>& terms);

/// Every name that the brackets in `pattern` stand for. There is no list to match globs against, so [1-3] and [a-c] are
/// spelt out, and [1-25] is a range of numbers.
[[nodiscard]] Result<std::vector<std::string>> spell_out_names(std::string_view pattern);

}  // namespace p2p

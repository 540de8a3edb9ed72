// PackageSender: what the two ways to upload a package have in common: requests with their time limits, and the line that
// shows the progress on a terminal.
#pragma once

#include <chrono>
#include <string_view>

#include "cli/cli_context.hpp"
#include "client/p2p_client.hpp"

namespace p2p {

/// For a request that carries about a megabyte.
inline constexpr std::chrono::seconds longest_package_piece{75};
/// For a request during which the node reads all of a large package.
inline constexpr std::chrono::seconds longest_package_check{300};

/// Replaces the line. An empty text removes it.
void show_package_step(CliContext& cli, std::string_view text);
/// "uploading 3 MiB of 20 MiB"
void show_package_progress(CliContext& cli, std::string_view step, std::size_t done, std::size_t size);

class PackageSender {
 public:
  explicit PackageSender(P2PClient& client) : client_(client), has_limit_(client.time_left().has_value()) {}

  /// With a binary body. `time` applies unless the user has set a limit for the whole command.
  [[nodiscard]] Result<Value> send(ClientRequest request, std::chrono::seconds time);
  /// For responses that show no progress.
  [[nodiscard]] std::unexpected<Error> not_stored() const;

 private:
  P2PClient& client_;
  bool has_limit_;
};

}  // namespace p2p

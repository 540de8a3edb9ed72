// The messages between a node and a runner, and their socket (docs/protocol/runner.md). The two may be of different
// releases, so both ignore types and fields that they do not know.
//
// Threads: any.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/files/unique_fd.hpp"
#include "base/result.hpp"

namespace p2p {

inline constexpr std::size_t max_bytes_to_runner = 192 * 1024;  ///< must fit into a socket's default buffer
inline constexpr std::size_t max_bytes_from_runner = 16 * 1024;
inline constexpr std::size_t max_runner_descriptors = 16;

struct RunnerMessage {
  std::string type{};
  std::vector<std::pair<std::string, std::string>> fields{};  ///< a key may repeat
  std::vector<UniqueFd> descriptors{};                        ///< one for each field `descriptor`

  void add(std::string key, std::string value) { fields.emplace_back(std::move(key), std::move(value)); }
  void add(std::string key, std::int64_t value) { add(std::move(key), std::to_string(value)); }
  /// Attaches a copy of `descriptor`. If that fails, so does sending.
  void attach(std::string name, int descriptor);

  [[nodiscard]] std::vector<std::string> all(std::string_view key) const;
  /// Empty if it is missing.
  [[nodiscard]] std::string text(std::string_view key) const;
  /// Clamped to 0..`most`; 0 if it is missing or no number.
  [[nodiscard]] std::int64_t number(std::string_view key, std::int64_t most = INT32_MAX) const;
  [[nodiscard]] UniqueFd take_descriptor(std::string_view name);
};

[[nodiscard]] Result<std::string> encode_runner_message(const RunnerMessage& message);
[[nodiscard]] Result<RunnerMessage> parse_runner_message(std::string_view bytes);

/// `name` is an abstract address, which every local user can reach: check the peer.
[[nodiscard]] Result<UniqueFd> listen_for_runner(const std::string& name);
/// `flags`: of socket(2).
[[nodiscard]] Result<UniqueFd> connect_as_runner(const std::string& name, int flags = 0);

/// Never waits: it fails if the other end has stopped reading.
[[nodiscard]] Result<void> send_runner_message(int socket, const RunnerMessage& message);
/// Never waits. unavailable at the end of the connection, invalid_request for a bad message.
[[nodiscard]] Result<std::optional<RunnerMessage>> receive_runner_message(int socket, std::size_t max_bytes);

}  // namespace p2p

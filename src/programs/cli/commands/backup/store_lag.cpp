#include "cli/commands/backup/store_lag.hpp"

#include <charconv>

#include "client/p2p_client.hpp"
#include "state/network_files.hpp"
#include "state/node_id.hpp"

namespace p2p::backup {
namespace {

constexpr std::chrono::seconds time_for_store_copy{5};
constexpr std::chrono::milliseconds store_lag_interval{200};

std::optional<bool> poll_store_lag(const std::filesystem::path& socket, const Clock& clock) {
  const Instant began = clock.now();
  Loop loop(clock, nullptr);
  const auto client =
      P2PClient::make(loop, {.address = "unix:" + socket.native(), .timeout = time_for_store_copy});
  if (!client) return std::nullopt;
  std::optional<bool> is_current;
  do {
    const auto waited = std::chrono::floor<std::chrono::milliseconds>(clock.now() - began);
    const Value report = (*client)->get("/cluster/store-lag").value_or(Value());
    if (report["tracked"] != Value(true)) break;
    const Value& lag = report["lag_ms"];
    is_current = lag.kind() == Value::Kind::integer && lag.as_int() <= waited.count();
  } while (is_current == false && clock.now() < began + time_for_store_copy &&
           (*client)->wait(store_lag_interval));
  return is_current;
}

}  // namespace

/// Opening the folder as a StateDir, to read the coordinator's port, might change it.
std::optional<bool> wait_for_stores(const std::filesystem::path& folder, const Clock& clock) {
  std::error_code error;
  if (!std::filesystem::exists(folder / ca_key_file, error)) return std::nullopt;
  for (std::filesystem::directory_iterator node(folder / "nodes", error), end; !error && node != end;
       node.increment(error)) {
    const std::string name = node->path().filename();
    std::uint16_t port = 0;
    std::from_chars(name.data(), name.data() + name.size(), port);
    if (const auto is_current = poll_store_lag(folder / api_socket(port), clock); is_current.has_value())
      return is_current;
  }
  return std::nullopt;
}

}  // namespace p2p::backup

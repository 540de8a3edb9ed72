#include "node/start/late_address.hpp"

#include <chrono>

#include "net/addresses/host_port.hpp"
#include "net/loop/loop.hpp"
#include "net/sockets/udp_socket.hpp"
#include "state/network_files.hpp"

namespace p2p {
namespace {

constexpr std::chrono::milliseconds late_address_pause{250};
constexpr std::chrono::seconds longest_address_wait{30};

/// Such a worker is refused whatever its address.
bool lacks_cluster(const Config& config) {
  const Result<StateDir> state = StateDir::open(config.state_dir);
  return config.role == "worker" && !(state && in_network_mode(*state).value_or(false));
}

/// Other faults of these settings are permanent, and are reported when the node starts.
Result<void> check_own_address(const Config& config) {
  if (const Result<Endpoint> listen = Endpoint::parse(config.address, 0); listen && !has_address(*listen))
    return fail(Errc::unavailable, "node.address: " + config.address + " is not an address of this machine",
                Value{{"hint", "choose one that `ip address` shows, or 0.0.0.0 for all"}});
  if (const Result<HostPort> advertised = split_host_port(config.advertise, 1); advertised)
    if (const auto found = resolve_all(*advertised); !found)
      return fail(Errc::unavailable, "node.advertise: " + found.error().message());
  return {};
}

}  // namespace

Result<void> await_own_address(const Config& config, bool will_join, const Clock& clock,
                               const PrintMessage& print) {
  Result<void> checked = check_own_address(config);
  if (!checked && !will_join && lacks_cluster(config)) return {};
  if (checked || config.notify_socket.empty()) return checked;
  print(checked.error().message() + "; waiting for it\n");
  const auto end = clock.now() + longest_address_wait;
  while (!checked && clock.now() < end) {
    Loop pause(clock, nullptr);
    pause.post_at(clock.now() + late_address_pause, [&pause] { pause.stop(); });
    pause.run();
    checked = check_own_address(config);
  }
  return checked;
}

}  // namespace p2p

#include "cli/commands/doctor/tunnels.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "cli/output/cells.hpp"
#include "net/addresses/host_port.hpp"
#include "net/sockets/stream_socket.hpp"

namespace p2p {
namespace {

struct DialStep {
  std::string name;  ///< as in `failed_step`
  std::string success, repair;
};

std::vector<DialStep> steps_of(const Value& tunnel) {
  const std::string address = cell_text(tunnel["address"]), error = string_or_empty(tunnel["error"]);
  const bool has_proxy = tunnel["proxy"].is_string();
  const std::string first = has_proxy ? "the proxy " + cell_text(tunnel["proxy"]) : address;
  const bool is_ip = !has_proxy && Endpoint::parse(split_host_port(address, 0).value_or(HostPort()).host, 0);
  return {
      {"dns", first + (is_ip ? " needs no name server" : " has an address"),
       "check the name and this machine's name servers; if only a proxy can resolve it, set join.proxy"},
      has_proxy ? DialStep{"proxy", fmt::format("{} connects to {}", first, address),
                           "check join.proxy or HTTPS_PROXY, that the hub is running, and that the proxy "
                           "allows CONNECT to " +
                               address}
                : DialStep{"connect", address + " accepts connections, without a proxy",
                           "check that the hub is running and that no firewall blocks its port; if this "
                           "network requires a proxy, set join.proxy"},
      {"tls", address + " has a certificate of this cluster",
       error.contains("not yet valid") || error.contains("has expired")
           ? "check this machine's clock and that of the hub: timedatectl"
       : error.contains(certificate_rejected)
           ? "another server responds, or a proxy inspects TLS, which hubs do not support; check the "
             "address, or ask for an exception for " +
                 address
           : "check that " + address + " leads to the hub's own port, and that nothing on the way ends TLS"},
      {"tunnel",
       fmt::format("connected to the hub {}, round trip {:.1f} ms", cell_text(tunnel["hub"]),
                   tunnel["rtt_ms"].get<double>(0)),
       "the node keeps trying; the log of the hub may say more"}};
}

void report_steps(const Value& tunnel, bool has_other_hub, DoctorReport& report) {
  const std::string failed = string_or_empty(tunnel["failed_step"]);
  if (failed.empty() && tunnel["connected"] != Value(true))
    return report.warn("tunnel", "still connecting to " + cell_text(tunnel["address"]),
                       "run doctor again in a few seconds");
  for (DialStep& step : steps_of(tunnel)) {
    if (step.name != failed) {
      report.ok(step.name, std::move(step.success));
      continue;
    }
    if (has_other_hub) return report.warn(step.name, cell_text(tunnel["error"]), std::move(step.repair));
    return report.fail(step.name, cell_text(tunnel["error"]), std::move(step.repair));
  }
}

}  // namespace

void report_tunnels(const Value& found, DoctorReport& report) {
  if (!found["tunnels"].is_array() || found["tunnels"].size() == 0) return;
  const Array& tunnels = found["tunnels"].as_array();
  const auto is_connected = [](const Value& tunnel) { return tunnel["connected"] == Value(true); };
  if (found["dial_out"] == Value(true)) {
    for (const Value& tunnel : tunnels)
      report_steps(tunnel, std::ranges::any_of(tunnels, is_connected), report);
    return;
  }
  for (const Value& tunnel : tunnels)
    if (!is_connected(tunnel))
      report.warn("hubs",
                  fmt::format("{} has no tunnel to the hub {}: {}", cell_text(found["node_id"]),
                              cell_text(tunnel["hub"]),
                              tunnel["error"].is_string() ? cell_text(tunnel["error"]) : "still connecting"),
                  "start the hub, or open its port for the other nodes; `p2p_admin hub ls` shows the port");
  if (std::ranges::all_of(tunnels, is_connected))
    report.ok("hubs", fmt::format("{} is connected to {}", cell_text(found["node_id"]),
                                  quantity(tunnels.size(), "hub")));
}

}  // namespace p2p

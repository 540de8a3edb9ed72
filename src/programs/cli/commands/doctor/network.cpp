#include "cli/commands/doctor/network.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "access/certificates/certificate_files.hpp"
#include "base/time/calendar_time.hpp"
#include "cli/output/cells.hpp"
#include "client/p2p_client.hpp"
#include "net/addresses/host_port.hpp"
#include "node/reachability.hpp"
#include "pki/certificate.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds clocks_limit{2};   // with more, tokens may be rejected and log times mislead
constexpr std::chrono::days ca_warning_time{60};  // before its end, as the alert P2pCaExpires

/// What the list of nodes says about one: its "state" ("ready", "degraded", ...) or "role".
std::string fact_of(const Value& nodes, const std::string& id, std::string_view fact) {
  if (!nodes["nodes"].is_array()) return {};
  for (const Value& node : nodes["nodes"].as_array())
    if (string_or_empty(node["node_id"]) == id) return string_or_empty(node[fact]);
  return {};
}

/// Which transports do not work, of a row or its member `back`.
struct Closed {
  bool tcp = false, udp = false;

  explicit Closed(const Value& probed)
      : tcp(probed["tcp"] == Value(false)), udp(probed["udp"] == Value(false)) {}
  [[nodiscard]] bool any() const { return tcp || udp; }
  [[nodiscard]] std::string_view text() const {
    return !tcp ? "over UDP" : udp ? "over TCP and UDP" : "over TCP";
  }
};

std::string open_port_on(const std::string& id, const std::string& address, const Closed& closed) {
  const Result<HostPort> place = split_host_port(address, default_port);
  return fmt::format("on {}: {}", id,
                     firewall_commands(place ? place->port : default_port, closed.tcp, closed.udp));
}

void report_node(const Value& row, const std::string& self, const Value& nodes, DoctorReport& report) {
  constexpr std::string_view name = "network";
  const std::string id = string_or_empty(row["node_id"]), address = string_or_empty(row["address"]),
                    state = fact_of(nodes, id, "state"), why = string_or_empty(row["tcp_error"]),
                    status = string_or_empty(row["status"]);
  const Closed closed(row);
  const std::string text = fmt::format("{} at {} does not respond to {} {}{}", id, address, self,
                                       closed.text(), why.empty() ? "" : " (" + why + ')');
  if (status != "alive" && why.contains("refused")) {  // a firewall would drop the packets
    const std::string role = fact_of(nodes, id, "role");
    return report.warn(name, text,
                       fmt::format("start the node again, on {}: {}", id,
                                   report.start_command(role.empty() ? "worker" : role)));
  }
  if (status == "dead" && closed.tcp && closed.udp)
    return report.warn(name, text,
                       "if it is running, " + open_port_on(id, address, closed) + "; " + dial_out_advice({}));
  if (status == "alive" && !state.empty() && state != "ready")
    return report.warn(name, text + "; it is " + state, "p2p_admin nodes " + id);
  report.fail(name, text, open_port_on(id, address, closed));
}

/// Reports who does not reach this node. One firewall rule repairs it for all of them.
void report_own_port(const Value& found, const std::string& self, DoctorReport& report) {
  std::string from;
  Value missing{{"tcp", true}, {"udp", true}};
  for (const Value& row : found["nodes"].as_array()) {
    const Closed closed(row["back"]);
    if (!closed.any() || row["back"]["responds_at"].is_string()) continue;
    from += (from.empty() ? "" : ", ") + string_or_empty(row["node_id"]);
    if (closed.tcp) missing.set("tcp", false);
    if (closed.udp) missing.set("udp", false);
  }
  if (from.empty()) return;
  const std::string address = string_or_empty(found["address"]);
  const Closed closed(missing);
  report.fail("network",
              fmt::format("{} at {} does not respond to {} {}", self, address, from, closed.text()),
              open_port_on(self, address, closed) +
                  (closed.tcp && closed.udp ? "; if the address is wrong, restart " + self +
                                                  " with --advertise ADDRESS; " + dial_out_advice({})
                                            : std::string()));
}

void report_wrong_address(const std::string& id, const std::string& from, const Value& probed,
                          DoctorReport& report) {
  const std::string right = string_or_empty(probed["responds_at"]);
  report.fail("network",
              fmt::format("{} advertises the wrong address: {} cannot reach it at {}, but does at {}", id,
                          from, string_or_empty(probed["address"]), right),
              fmt::format("on {0}: sudo p2p_admin setup coordinator --advertise {1}   (without a package, "
                          "restart it with --advertise {1})",
                          id, right));
}

struct ClockOf {
  std::string id;
  std::chrono::milliseconds ahead{0};
};

}  // namespace

void report_wrong_addresses(const Value& found, DoctorReport& report) {
  if (!found["nodes"].is_array()) return;
  const std::string self = string_or_empty(found["node_id"]);
  bool is_own_reported = false;
  for (const Value& row : found["nodes"].as_array()) {
    const std::string id = string_or_empty(row["node_id"]);
    if (row["responds_at"].is_string()) report_wrong_address(id, self, row, report);
    if (row["back"]["responds_at"].is_string() && !std::exchange(is_own_reported, true))
      report_wrong_address(self, id, row["back"], report);
  }
}

void report_reachability(const Value& found, const Value& nodes, DoctorReport& report) {
  constexpr std::string_view name = "network";
  if (!found["nodes"].is_array() || found["nodes"].size() == 0) return;
  const std::string self = string_or_empty(found["node_id"]);
  std::size_t reached = 0;
  report_wrong_addresses(found, report);
  for (const Value& row : found["nodes"].as_array()) {
    if (row["responds_at"].is_string()) continue;
    const std::string id = string_or_empty(row["node_id"]), error = string_or_empty(row["error"]);
    if (Closed(row).any())
      report_node(row, self, nodes, report);
    else if (row["certificate_refused"] == Value(true))
      report.fail(name, fmt::format("{} and {} cannot call each other: {}", self, id, error),
                  "check the clock on both machines: timedatectl");
    else if (!error.empty())
      report.warn(name,
                  fmt::format("{} responds, but the connection from it back to {} could not be tested: {}",
                              id, self, error),
                  "p2p_admin nodes " + id);
    else if (!Closed(row["back"]).any())
      ++reached;
  }
  report_own_port(found, self, report);
  if (reached < found["nodes"].size()) return;
  if (found["dial_out"] == Value(true))
    return report.ok(name,
                     fmt::format("{} reaches {} through a hub", self, quantity(reached, "coordinator")));
  const Value& omitted = found["omitted"];  // in a large cluster
  report.ok(name, fmt::format("{} and {} reach each other over TCP and UDP{}", self,
                              quantity(reached, "other node"),
                              omitted.kind() == Value::Kind::integer && omitted.as_int() > 0
                                  ? fmt::format("; {} more {} not tested", omitted.as_int(),
                                                omitted.as_int() == 1 ? "was" : "were")
                                  : ""));
}

void report_clocks(const Value& found, DoctorReport& report) {
  constexpr std::string_view name = "clocks";
  if (!found["nodes"].is_array()) return;
  std::vector<ClockOf> clocks{{string_or_empty(found["node_id"])}};
  for (const Value& row : found["nodes"].as_array())
    if (const Value& ahead = row["clock_ahead_ms"]; ahead.kind() == Value::Kind::integer)
      clocks.push_back({string_or_empty(row["node_id"]), std::chrono::milliseconds(ahead.as_int())});
  if (clocks.size() < 2) return;
  std::vector<ClockOf> sorted = clocks;
  std::ranges::sort(sorted, {}, &ClockOf::ahead);
  const bool is_known = clocks.size() > 2;  // which one is wrong: that which differs from most
  const ClockOf reference = is_known ? sorted[sorted.size() / 2] : clocks.front();
  const std::size_t lines = report.lines().size();
  for (const ClockOf& clock : clocks)
    if (const auto apart = clock.ahead - reference.ahead; std::chrono::abs(apart) > clocks_limit)
      report.fail(name,
                  fmt::format("{}'s clock is {}, compared with {}", clock.id, clock_offset_text(apart),
                              is_known ? "most nodes" : reference.id),
                  fmt::format("on {}: timedatectl set-ntp true", is_known ? clock.id : "both machines"));
  if (report.lines().size() == lines)
    report.ok(name,
              fmt::format("the clocks of {} differ by {:.1f} s at most", quantity(clocks.size(), "node"),
                          seconds(sorted.back().ahead - sorted.front().ahead)));
}

void report_certificates(const Value& found, WallTime now, DoctorReport& report) {
  constexpr std::string_view name = "certificates";
  const Value& ends = found["certificates"];
  const auto own = read_rfc3339(string_or_empty(ends["cluster"])),
             ca = read_rfc3339(string_or_empty(ends["ca"])),
             browsers = read_rfc3339(string_or_empty(ends["public"]));
  if (!own || !ca) return;  // local mode
  const auto day = [](WallTime time) { return rfc3339(time).substr(0, 10); };
  const std::size_t lines = report.lines().size();
  const std::string self = string_or_empty(found["node_id"]);
  if (*own <= now)
    report.fail(
        name,
        fmt::format("the certificate of {} expired on {}; other nodes refuse its calls", self, day(*own)),
        "check the node's clock; the node renews its certificate as soon as it reaches the coordinator");
  else if (now >= renewal_deadline(*own - certificate_lifetime, *own))
    report.warn(
        name, fmt::format("the certificate of {} expires on {} and could not be renewed", self, day(*own)),
        "start the coordinator if it is down; otherwise, find the reason with p2p_admin logs --level warn");
  if (*ca - ca_warning_time <= now)
    report.warn(name, fmt::format("the cluster's CA certificate expires on {}", day(*ca)),
                "the coordinator renews it 30 days before it expires; then replace any copies that you gave "
                "to browsers or curl with the output of: p2p_admin ca");
  if (const std::string problem = string_or_empty(ends["public_problem"]); !problem.empty())
    report.fail(name, problem,
                "correct the files named by tls.cert and tls.key; the node reads them again within a minute");
  else if (browsers && ends["public_ends_soon"] == Value(true))
    report.warn(name, fmt::format("the certificate for browsers expires on {}", day(*browsers)),
                "renew the certificate in the tls.cert file");
  if (report.lines().size() == lines)
    report.ok(name,
              fmt::format("the certificate of {} is valid until {}, that of the CA until {}{}", self,
                          day(*own), day(*ca), browsers ? ", that in tls.cert until " + day(*browsers) : ""));
}

void check_network(P2PClient& node, const Value& nodes, DoctorReport& report) {
  const Result<Value> found = node.get("/cluster/reachability");
  if (!found)
    return report.warn("network", "could not be tested: " + found.error().message(),
                       "p2p_admin logs --level warn");
  report_reachability(*found, nodes, report);
  report_clocks(*found, report);
  report_certificates(*found, node.loop().clock().wall(), report);
}

}  // namespace p2p

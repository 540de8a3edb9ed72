#include "cli/commands/doctor/node.hpp"

#include <cmath>
#include <sstream>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/files/transient_error.hpp"
#include "base/json/json.hpp"
#include "base/time/calendar_time.hpp"
#include "cli/output/cells.hpp"
#include "client/p2p_client.hpp"
#include "node/version.hpp"
#include "service_layer/status/problem_texts.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds clock_limit{
    2};  // with more, tokens may be rejected and log times are misleading

std::string request_failure(const Error& error) {
  for (const char* key : {"cause", "reason"})
    if (std::string why = string_or_empty(error.detail()[key]); !why.empty()) return why;
  return error.message();
}

std::string repair_for(const std::string& check, const DoctorReport& report) {
  if (check == "gossip" && report.packaged_role() == "worker")
    return "start the coordinator, or correct its address: sudo p2p_admin setup worker --coord HOST:PORT (or "
           "--hub and --proxy); "
           "see p2p_admin logs --level warn";
  if (check == "services") return "p2p_admin services";
  if (check == "gossip")
    return "start the coordinator, or correct this worker's address for it (--coord, or --hub and --proxy); "
           "see "
           "p2p_admin logs --level warn";
  return "p2p_admin logs --level warn";
}

}  // namespace

std::string repair_unreachable(const ServerAddress& node, std::string_view cause) {
  const std::uint16_t port = node.endpoint.port;
  if (!node.socket_path.empty() || (node.endpoint.is_loopback() && port == default_port))
    return "p2p_admin coordinator";
  if (node.endpoint.is_loopback()) return fmt::format("p2p_admin coordinator --port {}", port);
  const std::string host = node.endpoint.text().substr(0, node.endpoint.text().rfind(':'));
  if (cause.contains("refused"))
    return fmt::format(
        "on {}: start the node; if it is already running, it accepts only local connections, so restart it "
        "with --listen 0.0.0.0 (with a package: sudo p2p_admin setup coordinator --listen 0.0.0.0)",
        host);
  return fmt::format("check that {} is on, and that its firewall lets port {} through", host, port);
}

void report_health(const Value& health, const std::string& coord, DoctorReport& report) {
  constexpr std::string_view name = "node";
  const std::string id = string_or_empty(health["node_id"]), version = string_or_empty(health["version"]);
  if (id.empty())
    return report.fail(
        name, coord + " responds, but is not a p2p_admin node",
        "another program uses this port; stop it, or give the node's address with --coord HOST:PORT");
  const std::string text =
      fmt::format("{} at {} is {}, version {}", id, coord, string_or_empty(health["status"]), version);
  if (string_or_empty(health["status"]) != "healthy")
    return report.fail(name, text, "p2p_admin logs --level warn");
  if (version != product_version)
    return report.warn(name, fmt::format("{}; this program has version {}", text, product_version),
                       "if you have upgraded p2p_admin, restart the node; otherwise, install the same "
                       "version on this machine and on the node's machine");
  report.ok(name, text);
}

void report_clock(const Value& health, WallTime sent_at, std::chrono::nanoseconds took,
                  DoctorReport& report) {
  constexpr std::string_view name = "clock";
  const auto node_time = read_rfc3339(string_or_empty(health["timestamp"]));
  if (!node_time)
    return report.warn(name, "the node does not report its time, so its clock cannot be checked",
                       "the node may run another release; run p2p_admin version on this machine and on the "
                       "node's machine, and compare the versions");
  const double apart = seconds(*node_time - sent_at) -
                       seconds(took) / 2;  // the node took its time about halfway through the request
  const std::string text =
      fmt::format("the clocks of this machine and the node differ by {:.1f} s", std::abs(apart));
  if (std::abs(apart) > seconds(clock_limit))
    return report.fail(name, text + fmt::format(", at most {} s are allowed", clock_limit.count()),
                       "run timedatectl set-ntp true on both machines");
  report.ok(name, text);
}

void report_ready(const std::string& lines, DoctorReport& report) {
  constexpr std::string_view name = "ready", failed = " failed";
  std::istringstream text(lines);
  std::size_t passing = 0, problems = 0;
  for (std::string line; std::getline(text, line);) {
    if (line.starts_with("[+]")) ++passing;
    if (!line.starts_with("[-]")) continue;
    ++problems;
    const auto colon = line.find(": ");
    std::string check = line.substr(3, std::min(colon, line.size()) - 3);
    if (check.ends_with(failed)) check.resize(check.size() - failed.size());
    report.fail(name, check + (colon == line.npos ? " failed" : ": " + line.substr(colon + 2)),
                repair_for(check, report));
  }
  if (problems == 0 && passing > 0)
    report.ok(name, quantity(passing, "check") + (passing == 1 ? " passes" : " pass"));
  if (problems == 0 && passing == 0)
    report.warn(name, "the node reports no readiness checks, so it is unknown whether it can accept calls",
                "see GET /readyz?verbose=1");
}

void report_services(const Value& services, DoctorReport& report) {
  constexpr std::string_view name = "services";
  if (!services["services"].is_object()) return;
  std::size_t running = 0, problems = 0;
  std::vector<std::string> names;
  for (const Member& service : services["services"].as_object()) names.push_back(service.first);
  for (const Member& service : services["services"].as_object()) {
    const std::string status = string_or_empty(service.second["status"]);
    const Value* update = service.second.find("update");  // a newer version of its files could not be loaded
    if (update != nullptr && (*update)["reason"].is_null()) update = nullptr;  // it only waits for a reload
    const Value& reason = update != nullptr ? (*update)["reason"] : service.second["reason"];
    if (status == "running" && update == nullptr) ++running;
    if (service.second["waits_long"] == Value(true)) {
      ++problems;
      report.fail(name, service.first + ' ' + long_wait_text(string_or_empty(service.second["step"]), names),
                  "p2p_admin services " + service.first);
      continue;
    }
    if (const Value& problem = service.second["problem"]; status == "running" && !problem.is_null()) {
      ++problems;
      report.fail(name, service.first + ": " + text_of_reason(problem),
                  "p2p_admin services " + service.first);
    }
    if (status != "failed" && status != "error" && update == nullptr) continue;
    ++problems;
    report.fail(name,
                service.first +
                    (update == nullptr ? " is in the state " + status
                                       : " runs its old version because the new one fails") +
                    ": " + text_of_reason(reason),
                names_transient_error(text_of_reason(reason))
                    ? "fix the reported error; the node then loads the service automatically"
                    : "fix the service's files, which the node reloads immediately; to list all errors, run "
                      "p2p_admin lint on the service's folder");
  }
  const Value& of_folder = services["problems"];
  for (std::size_t i = 0; i < of_folder.size(); ++i) {  // of the folder as a whole
    ++problems;
    report.warn(name, text_of_reason(of_folder[i]),
                "fix the services folder; the node detects the change immediately");
  }
  if (problems == 0) report.ok(name, fmt::format("{} running", running));
}

void report_accounts(const Value& services, DoctorReport& report) {
  constexpr std::string_view name = "accounts";
  if (!services["services"].is_object()) return;
  std::vector<std::string> own, sharing;
  for (const auto& [service, state] : services["services"].as_object()) {
    if (state["status"] != Value("running") || state["isolation"] == Value("builtin")) continue;
    (state["confinement"]["account"].is_null() ? sharing : own).push_back(cell_text(Value(service)));
  }
  if (!own.empty()) report.ok(name, fmt::format("with their own account: {}", fmt::join(own, ", ")));
  if (!sharing.empty())
    report.ok(name, fmt::format("sharing the node's account, and able to read its keys: {}",
                                fmt::join(sharing, ", ")));
}

bool check_node(P2PClient& node, DoctorReport& report) {
  constexpr std::string_view name = "node";
  const WallTime sent_at = node.loop().clock().wall();
  const Instant began = node.loop().clock().now();
  const Result<ClientResponse> health = node.send({.target = "/health", .without_token = true});
  if (!health) {
    const std::string cause = request_failure(health.error());
    const bool is_local = !node.server().socket_path.empty() || node.server().endpoint.is_loopback();
    report.fail(name, fmt::format("{} does not respond: {}", node.address(), cause),
                is_local && !report.packaged_role().empty() ? report.start_command(report.packaged_role())
                                                            : repair_unreachable(node.server(), cause));
    return false;
  }
  const auto took = node.loop().clock().now() - began;
  Value body = json::parse(health->body).value_or(Value());
  if (string_or_empty(body["node_id"]).empty() &&
      !health->field("x-p2p-api").empty()) {  // it tells more to users
    Result<Value> details = node.get("/health");
    if (!details) {
      const std::string hint = string_or_empty(details.error().detail()["hint"]);
      report.fail(name, fmt::format("{} responds, but: {}", node.address(), details.error().message()),
                  hint.empty() ? "p2p_admin login " + node.address() + " --claim TOKEN" : hint);
      return false;
    }
    body = *std::move(details);
  }
  report_health(body, node.address(), report);
  if (string_or_empty(body["node_id"]).empty()) return false;
  report_clock(body, sent_at, took, report);
  if (const auto ready = node.send({.target = "/readyz?verbose=1", .without_token = true}))
    report_ready(ready->body, report);
  else
    report.fail("ready", "/readyz does not respond: " + request_failure(ready.error()),
                "p2p_admin logs --level warn");
  if (const auto services = node.get("/local/services")) {
    report_services(*services, report);
    report_accounts(*services, report);
  } else {
    report.warn("services", "cannot be listed: " + services.error().message(),
                "get a token with p2p_admin token issue, and pass it with --token-file FILE");
  }
  return true;
}

}  // namespace p2p

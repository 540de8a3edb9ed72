#include "cli/commands/setup/node_start.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "base/text/trimmed.hpp"
#include "cli/commands/doctor/network.hpp"
#include "cli/commands/doctor/programs.hpp"
#include "cli/output/cells.hpp"
#include "client/p2p_client.hpp"
#include "state/node_id.hpp"
#include "state/saved_start.hpp"

namespace p2p {
namespace {

constexpr std::chrono::milliseconds join_poll_interval{200};

/// With the last lines that the node has logged since `since`; without any, with `otherwise`.
std::unexpected<Error> unit_failure(const PackagedUnit& unit, std::string_view what, WallTime since,
                                    const std::string& otherwise, const Clock& clock) {
  Loop loop(clock, nullptr);
  (void)output_of(loop, {"journalctl", "--sync"});  // at worst the last lines are missing
  std::vector<std::string> words{"journalctl",
                                 "--namespace=*",
                                 "--quiet",
                                 "--output=cat",
                                 "--lines=5",
                                 fmt::format("--since=@{:.6f}", seconds(since.time_since_epoch())),
                                 "_SYSTEMD_UNIT=" + unit.name + ".service"};
  auto read = output_of(loop, words);
  words.erase(words.begin() + 1);  // before systemd 245
  if (!read) read = output_of(loop, words);
  const std::string log = read.value_or("");
  return fail(Errc::unavailable, fmt::format("{}: {}", unit.name, what),
              Value{{"cause", log.empty() ? otherwise : std::string(trimmed(log, "\n"))},
                    {"hint", "read its log with `journalctl -u " + unit.name +
                                 "`, fix the cause, and run setup again"}});
}

Result<std::unique_ptr<P2PClient>> connect_to_unit(Loop& loop, const PackagedUnit& unit,
                                                   const std::string& state_dir) {
  const ActingAsNode acting;
  const Result<StateDir> state = acting.status() ? StateDir::open(state_dir) : fail(acting.status().error());
  const Result<std::optional<SavedStart>> start =
      state ? read_saved_start(*state, unit.role) : fail(state.error());
  if (!start) return fail(start.error());
  const std::optional<SavedStart>& saved = *start;
  if (!saved) return fail(Errc::node_unreachable, unit.name + ": has not started in network mode");
  return P2PClient::make(loop, {.address = "unix:" + state_dir + '/' + api_socket(saved->port)});
}

/// A worker can join although the coordinator cannot connect to it. No command would run there.
Result<void> check_both_directions(P2PClient& client, const Value& coordinators) {
  Result<Value> found = client.get("/cluster/reachability");
  if (!found) return fail(found.error());
  const auto& rows = (*found)["nodes"].as_array();
  auto tested = std::ranges::find(rows, coordinators["nodes"][0]["node_id"],
                                  [](const Value& row) { return row["node_id"]; });
  if (tested == rows.end())  // a large cluster is sampled: another node stands in
    tested = std::ranges::find_if(rows, [](const Value& row) { return row["back"].is_object(); });
  if (tested == rows.end())
    return fail(Errc::node_unreachable,
                "no other node has responded to this worker; check that the firewalls allow TCP and UDP on "
                "each node's port (8001 by default), and run `sudo p2p_admin doctor`");
  Value one = Value::array();
  one.push_back(*tested);
  found->set("nodes", std::move(one));
  DoctorReport report;
  report.set_packaged_role("worker");
  report_reachability(*found, coordinators, report);
  for (const DoctorLine& line : report.lines())
    if (line.level != DoctorLine::Level::ok)
      return fail(Errc::node_unreachable, line.text, Value{{"hint", line.repair}});
  return {};
}

/// `otherwise`, unless the cause is the address that a coordinator advertises.
Error wrong_address_or(P2PClient& client, Error otherwise) {
  const Value found = client.get("/cluster/reachability").value_or(Value());
  DoctorReport report;
  report_wrong_addresses(found, report);
  if (report.lines().empty()) return otherwise;
  const DoctorLine& line = report.lines().front();
  return {Errc::node_unreachable, line.text, Value{{"hint", line.repair}}};
}

Error not_joined_yet(P2PClient& client) {
  Error error(Errc::node_unreachable, "the worker is running, but has no contact with a coordinator");
  const Value status = client.get("/cluster/status").value_or(Value());
  const Value& checks = status["ready_checks"];
  for (std::size_t i = 0; i < checks.size(); ++i)
    if (checks[i]["ok"] == Value(false)) error.with("cause", cell_text(checks[i]["text"]));
  return error.with("hint",
                    "check that the coordinator is running, that --coord or --hub is right, and that no "
                    "firewall blocks its port; the worker keeps trying");
}

/// `report`: GET /cluster/coordinators of the coordinator `id`.
Result<void> check_partners(const Value& report, const std::string& id) {
  const Array& rows = report["coordinators"].as_array();
  if (report["quorum"].is_null() && rows[0]["status"] != Value("running"))
    return fail(
        Errc::node_unreachable,
        "the standby is running, but has no contact with the writer at " + cell_text(rows[0]["address"]),
        Value{{"hint",
               "check that the writer is running and that no firewall blocks its port; the standby keeps "
               "trying"}});
  const bool votes = std::ranges::any_of(
      rows, [&id](const Value& row) { return row["node_id"] == Value(id) && row["votes"] == Value(true); });
  if (report["quorum"].is_null() || (votes && report["quorum"]["state"] == Value("ok"))) return {};
  return fail(Errc::node_unreachable, "the coordinator is running, but does not vote with the others yet",
              Value{{"hint",
                     "it keeps trying, and 'p2p_admin status' shows the cause; only if the others are lost "
                     "for good, run: p2p_admin coordinators recover"}});
}

/// `is_last_try`: a failure is worth the seconds that it takes to look for its cause.
Result<StartedNode> check_joined(const PackagedUnit& unit, const std::string& state_dir, bool is_last_try,
                                 const Clock& clock) {
  Loop loop(clock, nullptr);
  const auto client = connect_to_unit(loop, unit, state_dir);
  const Result<Value> health = client ? (*client)->get("/health") : fail(client.error());
  if (!health) return fail(health.error());
  const std::string id = string_or_empty((*health)["node_id"]);
  const Result<Value> self = (*client)->get("/cluster/nodes?node=" + id),
                      coordinators = (*client)->get("/cluster/nodes?role=coordinator&status=alive");
  if (!self || !coordinators) return fail(self ? coordinators.error() : self.error());
  const auto failure = [&](const Error& error) {
    return fail(is_last_try ? wrong_address_or(**client, error) : error);
  };
  if ((*self)["nodes"].size() == 0 || (*coordinators)["nodes"].size() == 0)
    return failure(not_joined_yet(**client));
  const Value report = (*client)->get("/cluster/coordinators").value_or(Value::object());
  const bool has_partners = unit.role == "coordinator" && report["coordinators"].size() > 1;
  if (has_partners)
    if (auto joined = check_partners(report, id); !joined) return failure(joined.error());
  if (unit.role == "worker" && (*self)["nodes"][0]["dial_out"] != Value(true))
    if (auto reached = check_both_directions(**client, *coordinators); !reached) return fail(reached.error());
  return StartedNode{id, cell_text(Cell::address, (*self)["nodes"][0], {}),
                     cell_text(Cell::address, (*coordinators)["nodes"][0], {}), has_partners};
}

}  // namespace

Result<void> start_packaged_node(const PackagedUnit& unit, bool has_changed, const Clock& clock) {
  if (auto enabled = systemctl({"enable", unit.name}); !enabled) return fail(enabled.error());
  (void)systemctl(
      {"reset-failed", unit.name});  // lifts the limit on restarts; fails for a unit that never ran
  const WallTime began = clock.wall();
  const auto started = systemctl({has_changed || !unit.is_active() ? "restart" : "start", unit.name});
  if (!started) return unit_failure(unit, "did not start", began, started.error().message(), clock);
  return {};
}

Result<void> check_is_orphaned(const PackagedUnit& unit, const std::string& state_dir, const Clock& clock) {
  constexpr std::chrono::seconds time_to_notice_loss{15};
  Loop loop(clock, nullptr);
  const auto client = connect_to_unit(loop, unit, state_dir);
  const auto has_coordinator = [&client] {
    const Value found = (*client)->get("/cluster/nodes?role=coordinator&status=alive").value_or(Value());
    return found["nodes"].size() > 0;
  };
  const Instant deadline = clock.now() + time_to_notice_loss;
  while (client && has_coordinator())
    if (clock.now() >= deadline || !(*client)->wait(join_poll_interval))
      return fail(
          Errc::conflict,
          "setup worker: this machine belongs to another cluster, whose coordinator is running; nothing was "
          "changed",
          Value{{"hint", "to move it to the token's cluster, first run: systemctl stop " + unit.name}});
  return {};
}

Result<StartedNode> wait_until_joined(const PackagedUnit& unit, const std::string& state_dir,
                                      std::chrono::milliseconds timeout, CliContext& cli) {
  const Instant began = cli.clock.now();
  const WallTime since = cli.clock.wall() - std::chrono::minutes(1);
  for (;;) {
    const bool is_last_try = cli.clock.now() - began >= timeout;
    Result<StartedNode> node = check_joined(unit, state_dir, is_last_try, cli.clock);
    if (node) return node;
    if (!PackagedUnit::read(unit.role).is_active())
      return unit_failure(unit, "started, but stopped again", since, node.error().message(), cli.clock);
    if (is_last_try) return node;
    Loop pause(cli.clock, nullptr);
    pause.post_at(cli.clock.now() + join_poll_interval, [&pause] { pause.stop(); });
    pause.run();
  }
}

}  // namespace p2p

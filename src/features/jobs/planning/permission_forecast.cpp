#include "jobs/planning/permission_forecast.hpp"

#include <map>

#include <system/unit_permission.hpp>

#include "base/threads/pool_job.hpp"
#include "channel/task_launch.hpp"
#include "config/live_config.hpp"
#include "jobs/kinds/job_kind.hpp"
#include "jobs/planning/job_obstacles.hpp"

namespace p2p {
namespace {

constexpr PeerRoute permission_route{.verb = "POST",
                                     .pattern = "/peer/jobs/permission",
                                     .scope = "admin:nodes",
                                     .timeout = std::chrono::seconds(3)};
constexpr FanOutRules permission_rules{.batch = Peers::request_rules.batch,
                                       .total_timeout = std::chrono::seconds(6)};
constexpr const char* enable_root_socket = "systemctl enable --now p2p-admin-root.socket";

MachinePermission unit_permission(const std::string& unit, const std::vector<std::string>& allowed,
                                  bool is_system_service) {
  if (const std::optional<Error> refusal = system_service::unit_refusal(unit, allowed))
    return {"denied", refusal->code() == Errc::forbidden ? "allow_list" : "unit_name", refusal->message(),
            text_in(refusal->detail()["hint"])};
  if (is_system_service && !system_service::changes_units_as_root())
    return {"unknown", "polkit",
            "the root socket is off, so systemd will deny it unless a polkit rule allows it",
            enable_root_socket};
  return {"allowed"};
}

/// Blocks, since accounts may come from a directory server.
MachinePermission account_permission(const std::string& account, bool is_by_rule) {
  if (!can_switch_account())
    return {"denied", "root_socket",
            std::string("it needs root, and the root socket is off on this machine; enable it there with `") +
                enable_root_socket + '`',
            enable_root_socket};
  const Result<void> usable = check_task_account(account, is_by_rule);
  if (usable) return {"allowed"};
  const Errc code = usable.error().code();
  return {code == Errc::forbidden || code == Errc::invalid_params ? "denied" : "unknown", "account",
          usable.error().message()};
}

}  // namespace

PermissionForecast::PermissionForecast(JobsContext& node) : node_(node) {
  node.peers.handle(permission_route,
                    [this](const PeerCall& call, NodeDone reply) { answer(call.body, std::move(reply)); });
}

void PermissionForecast::answer(const Value& body, NodeDone done) {
  if (const std::string unit = text_in(body["unit"]); !unit.empty())
    return done(to_response(unit_permission(unit, node_.live_config.current().system.services_allow,
                                            !node_.config.notify_socket.empty())));
  if (body["if_needed"] == Value(true) && node_.fact_source->reboot_reason().empty())
    return done(to_response(MachinePermission{"allowed"}));
  run_on_pool(node_.loop, alive_,
              std::bind_front(&account_permission, text_in(body["account"]), body["by_rule"] == Value(true)),
              [done = std::move(done)](const MachinePermission& found) mutable { done(to_response(found)); });
}

void PermissionForecast::ask(const JobRecord& plan, RowsDone done) {
  const JobTraits traits = traits_of(plan.spec);
  if (traits.changed_unit.empty() && traits.account.empty()) return done({});
  const bool is_by_rule = traits.right.action == Action::run && !plan.by.rules.empty();
  const Value question{{"unit", traits.changed_unit},
                       {"account", traits.account},
                       {"by_rule", is_by_rule},
                       {"if_needed", traits.reboots_if_needed_now}};
  std::vector<std::string> nodes;
  std::map<std::string, MachinePermission> known;
  for (const JobNode& node : plan.nodes) {
    if (node.has_ended()) continue;
    nodes.push_back(node.id);
    if (node.is_awaited())
      known[node.id] = {"unknown", "off", "the machine is off"};
    else if (!traits.changed_unit.empty() && !plan.by.may_call({"system", "service_action"}, node.id))
      known[node.id] = {"denied", "scope", "the scopes of your token do not include this machine"};
  }
  if (nodes.empty()) return done({});
  fan_out(
      node_.loop, std::move(nodes), permission_rules,
      [this, question, known = std::move(known)](std::size_t, const std::string& id, NodeDone reply) {
        if (known.contains(id)) return reply(to_response(known.at(id)));
        if (id == node_.facts.node_id) return answer(question, std::move(reply));
        node_.peers.request(permission_route, {.node = id, .body = question}, std::move(reply));
      },
      std::move(done));
}

}  // namespace p2p

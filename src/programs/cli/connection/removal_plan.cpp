#include "cli/connection/removal_plan.hpp"

#include <algorithm>
#include <utility>

#include "cli/output/cells.hpp"
#include "client/query_builder.hpp"

namespace p2p {

Result<Value> remove_machine(CliContext& cli, NodeSession& session, const std::string& name,
                             ServiceWarnings& warnings) {
  constexpr int max_tries = 30;
  const auto send = [&](const std::string& target) { return session.client().post(target, Value::object()); };
  for (int tries = 1;; ++tries) {
    session.client().set_timeout(session.timeout());
    Result<Value> removed =
        warnings.request(QueryBuilder("/admin/nodes/" + percent_encoded(name) + "/remove"), send);
    if (removed) report_hub_loss(cli, *removed);
    if (removed || removed.error().detail()["reason"] != Value("jobs_moving") || tries == max_tries)
      return removed;
    if (tries == 1) cli.terminal.note("moving waiting jobs and stores to the remaining coordinators\n");
    if (!session.client().wait(std::chrono::seconds(1))) return removed;
  }
}

bool strands_machines(const Value& response) {
  return response["hub_loss"]["stranded"].size() + response["hub_loss"]["disconnected"].size() > 0;
}

void report_hub_loss(CliContext& cli, const Value& response) {
  if (!strands_machines(response)) return;
  cli.terminal.err(cell_text(response["hub_loss"]["message"]) +
                   "; without it, a machine is cut off until a hub has the same address (p2p_admin hub add), "
                   "or you start the machine with another --hub\n");
}

void warn_of_secrets(CliContext& cli, const Value& response, const std::string& machines) {
  for (const auto& [member, text] :
       {std::pair{"secrets_granted", " gets access to these secrets:\n"},
        {"secrets_to_replace", " had access to these secrets; replace them with `p2p_admin var set`:\n"}}) {
    if (response[member].size() == 0) continue;
    cli.terminal.err("warning: " + machines + text);
    for (const Value& secret : response[member].as_array()) cli.terminal.err("  " + cell_text(secret) + '\n');
  }
}

Result<Value> show_removal_plan(CliContext& cli, NodeSession& session, const Array& nodes,
                                ServiceWarnings& warnings, bool has_risks) {
  constexpr std::size_t max_shown = 5;
  Result<Value> plan = session.client().post("/admin/removal-plan", Value{{"nodes", nodes}});
  if (!plan) {
    const Errc code = plan.error().code();
    if (code != Errc::forbidden) return plan;
    cli.terminal.err(
        "cannot check which hubs and audit records would leave the cluster: that requires the admin role and "
        "the scope admin:nodes\n");
    return Value();
  }
  Value lines = std::as_const(*plan)["warnings"];
  if (has_risks && lines.is_array()) {
    const std::set<std::string> outages = last_copy_texts(*plan);
    std::erase_if(lines.make_array(), [&](const Value& line) { return outages.contains(cell_text(line)); });
  }
  warnings.print_new(Value::object().set("warnings", std::move(lines)));
  if (const Value& loss = (*plan)["hub_loss"]; !loss.is_null() && !strands_machines(*plan))
    cli.terminal.err(cell_text(loss["message"]) + '\n');
  if (!has_risks) report_hub_loss(cli, *plan);
  warn_of_secrets(cli, *plan, cell_text(Value(nodes)));
  if ((*plan)["secrets_unknown"] == Value(true))
    cli.terminal.err("a worker cannot list the secrets to replace; ask a coordinator with --coord\n");
  const Value& records = (*plan)["records"];
  for (std::size_t i = 0; i < std::min(records.size(), max_shown); ++i)
    cli.terminal.note(cell_text(records[i]["message"]) + '\n');
  if (records.size() > max_shown)
    cli.terminal.note("the same applies to " + quantity(records.size() - max_shown, "more machine") + '\n');
  return plan;
}

}  // namespace p2p

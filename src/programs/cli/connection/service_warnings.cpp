#include "cli/connection/service_warnings.hpp"

#include "cli/command_line/confirmation.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/dry_run.hpp"

namespace p2p {
namespace {

/// Earlier releases have no code for this, and their texts no longer change.
bool lacks_parameter(const Error& error) {
  return error.code() == Errc::invalid_request && error.message().starts_with("unknown query parameter");
}

}  // namespace

Result<Value> ServiceWarnings::request(QueryBuilder target, const Send& send) {
  if (keeps_available()) target.add("keep_available", "1");
  Result<Value> response = send(target.text());
  if (!response && keeps_available() && lacks_parameter(response.error()))
    return fail(Errc::conflict,
                "--keep-available: the node runs an earlier release, which lacks it; nothing was changed",
                Value{{"hint", "upgrade the node"}});
  if (!response) return response;
  const Value& warnings = std::as_const(*response)["warnings"];
  for (std::size_t i = 0; i < warnings.size(); ++i)
    if (const std::string line = cell_text(warnings[i]); shown_.insert(line).second)
      cli_.terminal.err("warning: " + line + '\n');
  return response;
}

Result<void> ServiceWarnings::preview(QueryBuilder target, const Send& send) {
  if (args_.has("yes")) return {};
  target.add("dry_run", "1");
  const Result<Value> plan = request(std::move(target), send);
  if (plan) return {};
  if (keeps_available() || plan.error().code() == Errc::cancelled) return fail(plan.error());
  cli_.terminal.err("warning: cannot check the effect on services: " +
                    (lacks_parameter(plan.error()) ? std::string("the node runs an earlier release")
                                                   : cell_text(plan.error().message())) +
                    '\n');
  return {};
}

Result<int> ServiceWarnings::dry_run(QueryBuilder target, const Send& send) {
  target.add("dry_run", "true");
  if (keeps_available()) target.add("keep_available", "1");
  return report_plan(send(target.text()));
}

Result<int> ServiceWarnings::report_plan(Result<Value> plan) {
  if (plan && (*plan)["warnings"].is_array() && !is_machine_readable(cli_.output)) {
    Array fresh = (*plan)["warnings"].as_array();
    std::erase_if(fresh, [this](const Value& line) { return shown_.contains(cell_text(line)); });
    plan->set("warnings", std::move(fresh));
  }
  return report_dry_run(cli_, plan);
}

Result<Value> ServiceWarnings::confirm_and_request(NodeSession& session, const std::string& what,
                                                   const QueryBuilder& target, const Send& send) {
  if (session.is_protected()) {
    if (auto possible = preview(target, send); !possible) return fail(possible.error());
    if (auto agreed = confirm(args_, cli_, session, what); !agreed) return fail(agreed.error());
    session.client().set_timeout(session.timeout());
  }
  return request(target, send);
}

}  // namespace p2p

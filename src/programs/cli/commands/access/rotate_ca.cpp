#include "cli/commands/access/rotate_ca.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "base/interrupted.hpp"
#include "cli/command_line/confirmation.hpp"
#include "cli/connection/removal_plan.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/changes.hpp"
#include "cli/output/dry_run.hpp"
#include "pki/certificate_identity.hpp"

namespace p2p {
namespace {

/// Running nodes move by themselves within a few seconds.
constexpr std::chrono::seconds time_for_nodes_to_move{15};

/// Saves the CAs for the user's login, and tells the cluster. Returns whether it is moving to a new one.
Result<bool> move_own_login(NodeSession& session) {
  if (session.credential() == nullptr || session.credential()->user().empty()) return false;
  const Result<Value> issued =
      session.client().issue_token(Value{{"node_id", session.credential()->user()}, {"ttl_seconds", 60}});
  if (!issued) return fail(issued.error());
  const Result<CertificateIdentity> node = CertificateIdentity::parse(session.client().server_uri());
  if (!node || node->role != "coordinator")
    return fail(Errc::invalid_params,
                session.address() + " is not a coordinator, and only those are trusted with a new CA",
                Value{{"hint", "add --coord HOST:PORT of a coordinator"}});
  const Result<Value> body = session.credential()->save_authority((*issued)["ca_certificates"]);
  if (!body || body->is_null()) return body ? Result<bool>(false) : fail(body.error());
  const Result<Value> confirmed = session.client().post("/auth/ca", *body);
  return confirmed ? Result<bool>(true) : fail(confirmed.error());
}

void try_to_move_own_login(CliContext& cli, NodeSession& session) {
  if (const Result<bool> moved = move_own_login(session); !moved)
    cli.terminal.err("warning: this machine's login has not saved the cluster's CAs: " +
                     moved.error().message() + "; run: p2p_admin ca --update\n");
}

Result<Value> fetch_ca_status(NodeSession& session) {
  Result<Value> status = session.client().get("/admin/ca");
  if (status && !(*status)["unmoved"].is_array())
    return fail(Errc::parse_error, session.address() + ": the response has no list of what has not moved");
  return status;
}

Result<Value> wait_for_running_nodes(CliContext& cli, NodeSession& session) {
  constexpr std::chrono::milliseconds pause{300};
  const Instant until = cli.clock.now() + time_for_nodes_to_move;
  for (bool is_first = true;; is_first = false) {
    session.client().set_timeout(session.timeout());
    Result<Value> status = fetch_ca_status(session);
    const auto is_running = [](const Value& row) { return row["running"] == Value(true); };
    if (!status || cli.clock.now() >= until ||
        std::ranges::none_of((*status)["unmoved"].as_array(), is_running))
      return status;
    if (is_first) cli.terminal.note("waiting for the running nodes to get certificates from the new CA\n");
    if (!session.client().wait(pause)) return fail(interrupted_error());
  }
}

std::string unmoved_text(const Array& rows) {
  std::string text;
  for (const Value& row : rows) {
    const std::string kind = cell_text(row["kind"]), name = cell_text(row["name"]),
                      key = cell_text(row["key"]);
    if (kind == "login")
      text += fmt::format("  login {} of {}: run 'p2p_admin ca --update' on its machine\n", key, name);
    else if (kind == "api_key")
      text += fmt::format(
          "  API key {} of {}: replace it with one from 'p2p_admin user add {} --api-key', and revoke it\n",
          key, name, name);
    else
      text += fmt::format(
          "  {} {}: {}\n", kind, name,
          row["running"] == Value(true) ? "has no new certificate yet; see its log" : "is off; start it");
  }
  return text;
}

}  // namespace

Result<int> begin_ca_rotation(const Invocation& args, CliContext& cli, NodeSession& session) {
  if (const Result<Value> supported = fetch_ca_status(session); !supported) return fail(supported.error());
  if (args.has("dry-run"))
    return report_dry_run(cli, session.client().post(dry_run_target("/admin/ca/rotate"), Value::object()));
  if (auto agreed = confirm_risk(args, cli, session.client(),
                                 "all API keys will have to be replaced, and the rotation cannot be undone");
      !agreed)
    return fail(agreed.error());
  Result<Value> begun = session.client().post("/admin/ca/rotate", Value::object());
  if (!begun) return fail(begun.error());
  try_to_move_own_login(cli, session);
  if (const Result<Value> status = wait_for_running_nodes(cli, session))
    begun->set("unmoved", (*status)["unmoved"]);
  const int status = report_change(cli, *begun, "the cluster has a new CA, and trusts both");
  if (const Array& rows = (*begun)["unmoved"].as_array(); !rows.empty())
    cli.terminal.note("these still depend on the old CA:\n" + unmoved_text(rows));
  cli.terminal.note(
      "give browsers, curl and Prometheus the output of 'p2p_admin ca' now; then run: p2p_admin keys rotate "
      "ca --finish\n");
  return status;
}

Result<int> finish_ca_rotation(const Invocation& args, CliContext& cli, NodeSession& session) {
  const bool is_dry_run = args.has("dry-run");
  if (!is_dry_run) try_to_move_own_login(cli, session);
  const Result<Value> status = wait_for_running_nodes(cli, session);
  if (!status) return fail(status.error());
  const Array& rows = (*status)["unmoved"].as_array();
  if (!rows.empty())
    cli.terminal.err("these still depend on the old CA, and would be cut off:\n" + unmoved_text(rows));
  Array machines;
  for (const Value& row : rows)
    if (row["kind"] == Value("machine")) machines.push_back(row["name"]);
  ServiceWarnings warnings(args, cli, session);
  if (!machines.empty())
    if (const Result<Value> plan = show_removal_plan(cli, session, machines, warnings); !plan)
      return fail(plan.error());
  Value ids = Value::array();
  for (const Value& row : rows) ids.push_back(row["id"]);
  if (is_dry_run)
    return report_dry_run(cli,
                          session.client().post(dry_run_target("/admin/ca/finish"), Value{{"cut_off", ids}}));
  const Result<void> agreed = rows.empty()
                                  ? confirm(args, cli, session, "keys rotate ca --finish")
                                  : confirm_risk(args, cli, session.client(),
                                                 "the machines, logins and API keys in this list will be cut "
                                                 "off, and all jobs and shells of the listed users will end");
  if (!agreed) return fail(agreed.error());
  session.client().set_timeout(session.timeout());
  const Result<Value> finished =
      session.client().post("/admin/ca/finish", Value{{"cut_off", std::move(ids)}});
  if (!finished) return fail(finished.error());
  try_to_move_own_login(cli, session);
  const int exit_status = report_change(cli, *finished, "the old CA is no longer trusted");
  cli.terminal.note(
      "unused join and claim tokens, and access tokens and backups from before the rotation, no longer work; "
      "make a new backup: p2p_admin backup\n");
  if (!rows.empty())
    cli.terminal.note(
        "everything in the list above is now cut off; a user needs a new invitation (p2p_admin user add "
        "NAME), and a machine a new token (p2p_admin token join --replace NAME)\n");
  return exit_status;
}

Result<int> update_ca(const Invocation&, CliContext& cli, NodeSession& session) {
  if (session.credential() == nullptr || session.credential()->user().empty())
    return fail(Errc::invalid_params,
                "--update: only a login from 'p2p_admin login' has a copy of the CA to update");
  const Result<bool> has_moved = move_own_login(session);
  if (!has_moved) return fail(has_moved.error());
  cli.terminal.note(*has_moved
                        ? "this login now trusts the cluster's new CA too\n"
                        : "the cluster is not replacing its CA, so this login has nothing to confirm\n");
  return 0;
}

}  // namespace p2p

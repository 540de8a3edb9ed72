#include "cli/commands/setup/ssh_enrolment.hpp"

#include <algorithm>
#include <array>
#include <map>

#include <fmt/format.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/files/file_io.hpp"
#include "base/log/log_line.hpp"
#include "cli/command_line/confirmation.hpp"
#include "cli/commands/setup/join_token.hpp"
#include "cli/commands/setup/ssh_plan.hpp"
#include "cli/commands/setup/ssh_preview.hpp"
#include "cli/commands/setup/ssh_program.hpp"
#include "cli/commands/setup/ssh_sessions.hpp"
#include "cli/connection/removal_plan.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/dry_run.hpp"
#include "cli/output/errors.hpp"
#include "cli/output/formats.hpp"
#include "cli/output/lists.hpp"

namespace p2p {
namespace {

/// In memory, so that the token reaches no disk.
Result<UniqueFd> ssh_input(const std::string& token, std::string_view package) {
  UniqueFd input(::memfd_create("ssh-input", MFD_CLOEXEC));
  if (!input) return system_failure("the input of ssh", "creating");
  const std::string line = token + '\n';
  for (const std::string_view part : {std::string_view(line), package})
    if (auto written = write_all(input.get(), part, "the input of ssh"); !written)
      return fail(written.error());
  if (::lseek(input.get(), 0, SEEK_SET) != 0) return system_failure("the input of ssh", "rewinding");
  return input;
}

/// `tokens`: the rows of GET /admin/join-tokens.
bool is_token_unused(const Value& tokens, const std::string& id) {
  return std::ranges::any_of(tokens.as_array(), [&id](const Value& row) {
    return row["id"] == Value(id) && row["uses_left"] != Value(0);
  });
}

class SshEnrolment {
 public:
  /// `stand_in`: the token of a dry run.
  SshEnrolment(const Invocation& args, CliContext& cli, P2PClient& client, const EnrolmentPlan& plan,
               std::string stand_in)
      : args_(args), cli_(cli), client_(client), plan_(plan), stand_in_(std::move(stand_in)) {}

  /// Returns one row for each host, in the order in which they have ended.
  Array run() {
    SshWork work{{},
                 [this](std::size_t index) { return prepare(plan_.hosts[index]); },
                 [this](std::size_t index, const ChildResult& ssh) { finish(plan_.hosts[index], ssh); }};
    for (const SshHost& host : plan_.hosts) work.hosts.push_back(host.text);
    run_ssh_sessions(work, client_, cli_);
    return std::move(rows_);
  }

  /// By host.
  [[nodiscard]] const std::map<std::string, std::string>& token_ids() const noexcept { return token_ids_; }

 private:
  Result<std::string> issue_token(const SshHost& host) {
    const Result<Value> token = create_join_token(client_, plan_.token_request_for(host));
    if (!token) return fail(token.error());
    token_ids_.emplace(host.text, string_or_empty((*token)["id"]));
    if (plan_.replaced_by(host) != nullptr)
      warn_of_secrets(cli_, *token, host.text);
    else if (!std::exchange(has_shown_secrets_, true))
      warn_of_secrets(cli_, *token, "each of these machines");
    return string_or_empty((*token)["token"]);
  }

  Result<SshSession> prepare(const SshHost& host) {
    const Result<std::string> token = plan_.order.is_dry_run ? stand_in_ : issue_token(host);
    if (!token) return fail(token.error());
    Result<UniqueFd> input = ssh_input(
        *token, plan_.order.is_dry_run ? std::string_view() : std::string_view(plan_.package.bytes));
    if (!input) return fail(input.error());
    ChildSpec command = ssh_.command(host, remote_setup_line(plan_.package, plan_.order_for(host)));
    command.time_limit = enrolment_time;
    return SshSession{std::move(command), *std::move(input)};
  }

  void finish(const SshHost& host, const ChildResult& ssh) {
    Result<Value> row = read_remote_setup(ssh, plan_.order);
    if (row) row = plan_.order.is_dry_run ? previewed(host, *row) : confirmed(host, *row);
    const std::string text = row ? success_text(host.text, *row) : failure_text(host.text, row.error());
    is_machine_readable(cli_.output) ? cli_.terminal.note(text) : cli_.terminal.out(text);
    if (row) return rows_.push_back(*std::move(row));
    const Value& output = row.error().detail()["output"];
    rows_.push_back(Value{{"host", host.text},
                          {"ok", false},
                          {"error", row.error().message()},
                          {"output", output.is_array() ? output : Value::array()}});
  }

  static std::unexpected<Error> unconfirmed(const std::string& id, const Error& error) {
    return fail(error.code(),
                "it runs as " + id + ", but the cluster did not confirm that: " + error.message());
  }

  /// A machine that had joined before has not used its token, and so lacks the token's labels.
  Result<Value> confirmed_member(const SshHost& host, const std::string& id) {
    const Result<Value> node = client_.get("/cluster/nodes/" + percent_encoded(id));
    if (!node) return unconfirmed(id, node.error());
    for (const auto& [key, value] : plan_.labels)
      if ((*node)["labels"][key] != Value(value))
        return fail(
            Errc::conflict,
            fmt::format("it was already enrolled as {0}, without a label; run: p2p_admin label {0} {1}={2}",
                        id, key, value));
    return Value{
        {"host", host.text}, {"ok", true}, {"node_id", id}, {"is_new", plan_.find_node(id) == nullptr}};
  }

  /// A host has replaced a machine only if it has used its token; otherwise it is that machine.
  Result<Value> confirmed(const SshHost& host, const Value& reported) {
    const std::string id = string_or_empty(reported["node_id"]);
    Result<Value> row = confirmed_member(host, id);
    if (!row || plan_.replaced_by(host) == nullptr) return row;
    const Result<Value> listed = fetch_list(client_, QueryBuilder("/admin/join-tokens"), token_list);
    if (!listed) return unconfirmed(id, listed.error());
    if (!is_token_unused((*listed)["tokens"], token_ids_.at(host.text))) mark_as_replacement(host, *row);
    return row;
  }

  void mark_as_replacement(const SshHost& host, Value& row) const {
    const Value request = plan_.token_request_for(host);
    row.set("is_new", true).set("replaced", true);
    row.set("labels", request["labels"].is_object() ? request["labels"] : Value::object());
  }

  Result<Value> previewed(const SshHost& host, const Value& reported) {
    const Result<Value> preview = preview_of_host(args_, plan_, host, reported);
    if (!preview) return fail(preview.error());
    const std::string id = string_or_empty((*preview)["node_id"]);
    const bool joins = (*preview)["joins"] == Value(true);
    if (!joins) {
      Result<Value> row = confirmed_member(host, id);
      if (row) row->set("changes", (*preview)["changes"]);
      return row;
    }
    Value row{{"host", host.text}, {"ok", true}, {"node_id", id}, {"is_new", true}};
    if (plan_.replaced_by(host) != nullptr) mark_as_replacement(host, row);
    row.set("changes", (*preview)["changes"]);
    return row;
  }

  std::string success_text(const std::string& host, const Value& row) {
    const std::string id = string_or_empty(row["node_id"]);
    const bool is_dry_run = plan_.order.is_dry_run;
    std::string_view what = is_dry_run ? "would be enrolled as" : "enrolled as";
    if (row["is_new"] != Value(true)) what = "already enrolled as";
    if (row["replaced"] == Value(true)) what = is_dry_run ? "would replace" : "replaced";
    std::string text = fmt::format("{}: {} {}", host, what, escape_control(id));
    if (row["replaced"] == Value(true) && row["labels"].size() > 0)
      text += ", with the labels " + cell_text(row["labels"]);
    text += '\n';
    const std::string differences = differences_text(row);
    for (const std::string_view line : split_text(differences, '\n')) text += fmt::format("  {}\n", line);
    if (const auto [first, is_first] = first_hosts_.emplace(id, host); !is_first)
      text += fmt::format(
          "  warning: {} and {} {}\n", first->second, host,
          is_dry_run ? "have the same name; only one machine can join with it" : "are the same machine");
    return text;
  }

  static std::string failure_text(const std::string& host, const Error& error) {
    const Value& output = error.detail()["output"];
    std::string text = fmt::format("{}: failed: {}\n", host, escape_control(error.message()));
    for (std::size_t i = 0; i < output.size(); ++i)
      text += "  | " + escape_control(string_or_empty(output[i])) + '\n';
    return text;
  }

  const Invocation& args_;
  CliContext& cli_;
  P2PClient& client_;
  const EnrolmentPlan& plan_;
  const std::string stand_in_;
  const SshProgram ssh_{cli_.clock};
  Array rows_;
  std::map<std::string, std::string> token_ids_;
  std::map<std::string, std::string> first_hosts_;  // by node
  bool has_shown_secrets_ = false;
};

/// On a session of its own, because an interrupted one sends no more requests.
void revoke_unused_tokens(const Invocation& connection, CliContext& cli,
                          const std::map<std::string, std::string>& ids) {
  if (ids.empty()) return;
  const Result<std::unique_ptr<NodeSession>> session = NodeSession::open(connection, cli, false);
  const Value tokens = session
                           ? fetch_list((*session)->client(), QueryBuilder("/admin/join-tokens"), token_list)
                                 .value_or(Value())["tokens"]
                           : Value();
  for (const auto& [host, id] : ids) {
    if (tokens.is_array() && !is_token_unused(tokens, id)) continue;
    const Result<Value> revoked =
        session ? (*session)->client().remove("/admin/join-tokens/" + id) : fail(session.error());
    if (!revoked && revoked.error().code() != Errc::not_found)
      cli.terminal.err(
          fmt::format("warning: a join token may stay valid for up to {} minutes; to revoke it: "
                      "p2p_admin token revoke {}\n",
                      enrolment_time.count(), id));
  }
}

int report_enrolment(CliContext& cli, Array rows, bool is_dry_run) {
  const std::size_t total = rows.size();
  const auto enrolled = std::ranges::count(rows, Value(true), [](const Value& row) { return row["ok"]; });
  const bool is_complete = std::cmp_equal(enrolled, total);
  Value document{{"machines", std::move(rows)}, {"enrolled", enrolled}, {"total", total}};
  if (is_dry_run) document.set("dry_run", true);
  if (is_machine_readable(cli.output))
    print_document(cli.terminal, cli.output, document);
  else if (is_dry_run)
    cli.terminal.out(fmt::format("{} of {} would be enrolled\ndry run: nothing was changed\n", enrolled,
                                 quantity(total, "machine")));
  else
    cli.terminal.out(fmt::format("{} of {} {} enrolled{}\n", enrolled, quantity(total, "machine"),
                                 total == 1 ? "is" : "are",
                                 is_complete ? "" : "; fix the causes, and run the same command again"));
  return is_complete ? 0 : exit_partial;
}

}  // namespace

std::vector<Option> ssh_enrolment_options() {
  return {{.names = "--ssh",
           .value = "HOST",
           .purpose = "set up this and the following hosts over SSH, instead of this machine: "
                      "[USER@]HOST[:PORT], a range ('web-[1-10]') or @FILE",
           .repeatable = true},
          {.names = "--replace",
           .value = "NODE",
           .purpose = "with --ssh: a reinstalled host takes over the name and the labels of this node, whose "
                      "certificate is revoked; also a range or @FILE",
           .value_kind = ValueKind::node,
           .repeatable = true},
          {.names = "--no-calls", .purpose = "with --ssh and --hub: the new machines may call no other node"},
          {.names = "--package",
           .value = "FILE",
           .purpose = "with --ssh: install this .deb, .rpm or archive where p2p_admin is missing",
           .value_kind = ValueKind::file},
          {.names = "--label",
           .value = "KEY=VALUE",
           .purpose = "with --ssh: give this label to the new machines; repeatable",
           .value_kind = ValueKind::label,
           .repeatable = true},
          {.names = "--context",
           .value = "NAME",
           .purpose = "with --ssh: enrol them in the cluster saved under this name (env P2P_CONTEXT)",
           .value_kind = ValueKind::context}};
}

bool is_ssh_enrolment(const Invocation& args) {
  return std::ranges::any_of(std::array{"ssh", "HOST", "package", "label", "replace", "no-calls"},
                             [&](const char* key) { return !args.values_of(key).empty(); });
}

Result<int> enrol_over_ssh(const Invocation& args, CliContext& cli) {
  Result<EnrolmentPlan> plan = EnrolmentPlan::read(args);
  if (!plan) return fail(plan.error());
  Invocation connection;  // without --coord, which is the address that the machines use
  connection.command = find_command("token join");
  for (const char* key : {"context", "verbose"}) connection.set_values(key, args.all(key));
  const Result<std::unique_ptr<NodeSession>> session = NodeSession::open(connection, cli, false);
  if (!session) return fail(session.error());
  P2PClient& client = (*session)->client();
  if (auto completed = plan->complete(args, cli, **session); !completed) return fail(completed.error());
  const bool is_dry_run = plan->order.is_dry_run;
  if (!is_dry_run && !plan->replacements.empty())
    if (auto agreed =
            confirm(args, cli, **session, "replace " + quantity(plan->replacements.size(), "machine"));
        !agreed)
      return fail(agreed.error());
  Result<std::string> stand_in = is_dry_run ? stand_in_token(connection, cli) : std::string();
  if (!stand_in) return fail(stand_in.error());
  cli.terminal.note(fmt::format("{} {} over SSH\n", is_dry_run ? "checking" : "setting up",
                                quantity(plan->hosts.size(), "machine")));
  SshEnrolment enrolment(args, cli, client, *plan, *std::move(stand_in));
  const int status = report_enrolment(cli, enrolment.run(), is_dry_run);
  revoke_unused_tokens(connection, cli, enrolment.token_ids());
  return status != 0 && client.cancelled() ? exit_interrupted : status;
}

}  // namespace p2p

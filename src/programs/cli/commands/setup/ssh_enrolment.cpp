#include "cli/commands/setup/ssh_enrolment.hpp"

#include <algorithm>
#include <array>
#include <list>
#include <map>
#include <set>

#include <fmt/format.h>
#include <sys/mman.h>
#include <unistd.h>

#include "archive/package.hpp"
#include "base/file_io.hpp"
#include "base/log_line.hpp"
#include "cli/commands/setup/join_token.hpp"
#include "cli/commands/setup/remote_setup.hpp"
#include "cli/connection/node_session.hpp"
#include "cli/connection/removal_plan.hpp"
#include "cli/connection/secret_file.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/errors.hpp"
#include "cli/output/formats.hpp"
#include "cli/output/lists.hpp"

namespace p2p {
namespace {

/// Each holds a copy of the package in memory.
constexpr std::size_t max_enrolled_at_once = 16;
/// For one machine, and so the lifetime of its token.
constexpr std::chrono::minutes enrolment_time{30};
constexpr std::chrono::milliseconds enrolment_check_interval{100};
constexpr std::chrono::seconds enrolment_progress_interval{15};

struct EnrolmentPlan {
  std::vector<std::string> hosts, options;
  RemotePackage package;
  Value token_request;
  std::string coordinators{};  // empty: the options say how to reach the cluster
  std::string cluster_id{};
};

Result<std::vector<std::string>> hosts_to_enrol(const Invocation& args) {
  if (!args.has("ssh"))
    return fail(Errc::invalid_params, "setup worker: host names, --package and --label need --ssh",
                Value{{"hint", "name the hosts with --ssh web-1 web-2"}});
  std::vector<std::string> hosts;
  for (const char* key : {"ssh", "HOST"})
    for (const std::string& host : args.all(key)) {
      if (auto valid = check_ssh_host(host); !valid) return fail(valid.error());
      if (std::ranges::count(hosts, host) == 0) hosts.push_back(host);
    }
  if (args.has("join-token") || args.has("join-token-file"))
    return fail(Errc::invalid_params, "--ssh creates a join token for each machine; omit the token");
  if (hosts.size() > 1 && (args.has("node-id") || args.has("advertise")))
    return fail(Errc::invalid_params, "--node-id and --advertise are for one machine; enrol each by itself");
  if (args.has("coord") && args.has("hub"))
    return fail(Errc::invalid_params, "--coord and --hub exclude each other; use one of the two");
  if (args.text("proxy").contains('@'))
    return fail(Errc::invalid_params,
                "--proxy: with --ssh, its password would reach the machines' logs; run setup on each machine "
                "instead");
  return hosts;
}

Result<EnrolmentPlan> read_enrolment_plan(const Invocation& args) {
  Result<std::vector<std::string>> hosts = hosts_to_enrol(args);
  if (!hosts) return fail(hosts.error());
  const Result<Labels> labels = labels_of_token(args);
  if (!labels) return fail(labels.error());
  EnrolmentPlan plan{*std::move(hosts),
                     {},
                     {},
                     {{"uses", 1}, {"ttl_seconds", std::chrono::seconds(enrolment_time).count()}}};
  if (!labels->empty()) plan.token_request.set("labels", labels_value(*labels));
  if (args.has("hub")) plan.token_request.set("dial_out", true);
  for (const char* key : {"coord", "hub", "proxy", "site", "node-id", "address", "advertise", "join-timeout"})
    for (const std::string& value : args.all(key)) plan.options.push_back(fmt::format("--{}={}", key, value));
  for (const char* key : {"allow-root", "roaming"})
    if (args.has(key)) plan.options.push_back(fmt::format("--{}", key));
  if (!args.has("package")) return plan;
  Result<std::string> bytes = read_file_or_stdin(args.text("package"), small_package_bytes);
  Result<RemotePackage> package =
      bytes ? RemotePackage::of(*std::move(bytes), args.text("package")) : fail(bytes.error());
  if (!package) return fail(package.error());
  plan.package = *std::move(package);
  return plan;
}

/// In memory, so that the token reaches no disk.
Result<UniqueFd> ssh_input(const std::string& token, const RemotePackage& package) {
  UniqueFd input(::memfd_create("ssh-input", MFD_CLOEXEC));
  if (!input) return system_failure("the input of ssh", "creating");
  const std::string line = token + '\n';
  for (const std::string* part : {&line, &package.bytes})
    if (auto written = write_all(input.get(), *part, "the input of ssh"); !written)
      return fail(written.error());
  if (::lseek(input.get(), 0, SEEK_SET) != 0) return system_failure("the input of ssh", "rewinding");
  return input;
}

class SshEnrolment {
 public:
  SshEnrolment(CliContext& cli, P2PClient& client, const EnrolmentPlan& plan, const Value& nodes)
      : cli_(cli), client_(client), plan_(plan) {
    for (const Value& node : nodes.as_array()) known_.insert(string_or_empty(node["node_id"]));
  }

  /// Returns one row for each host, in the order in which they have ended.
  Array run() {
    auto next = plan_.hosts.begin();
    while (next != plan_.hosts.end() || !running_.empty()) {
      for (; next != plan_.hosts.end() && running_.size() < max_enrolled_at_once; ++next)
        if (auto started = start(*next); !started) report(*next, fail(started.error()));
      if (!client_.wait(enrolment_check_interval)) interrupt();
      running_.remove_if([this](const Running& each) { return each.result && finish(each, *each.result); });
      show_progress();
    }
    return std::move(rows_);
  }

  [[nodiscard]] const std::set<std::string>& token_ids() const noexcept { return token_ids_; }

 private:
  struct Running {
    std::string host;
    std::unique_ptr<ChildProcess> ssh{};
    std::optional<ChildResult> result{};
  };

  Result<void> start(const std::string& host) {
    if (client_.cancelled()) return fail(Errc::cancelled, "not started, because the command was interrupted");
    const Result<Value> token = create_join_token(client_, plan_.token_request);
    if (!token) return fail(token.error());
    token_ids_.insert(string_or_empty((*token)["id"]));
    if (token_ids_.size() == 1) warn_of_secrets(cli_, *token, "each of these machines");
    const Result<UniqueFd> input = ssh_input(string_or_empty((*token)["token"]), plan_.package);
    if (!input) return fail(input.error());
    ChildSpec spec;
    spec.argv = ssh_setup_command(host, plan_.package, plan_.coordinators, plan_.cluster_id, plan_.options);
    for (char** variable = environ; *variable != nullptr; ++variable)
      spec.environment.emplace_back(*variable);
    spec.input = input->get();
    spec.time_limit = enrolment_time;
    Running& added = running_.emplace_back(host);
    auto ssh = ChildProcess::start(client_.loop(), spec,
                                   [&added](ChildResult result) { added.result = std::move(result); });
    if (ssh)
      added.ssh = *std::move(ssh);
    else
      added.result.emplace().not_started = ssh.error();
    return {};
  }

  void interrupt() {
    for (Running& each : running_)
      if (!each.result) each.result.emplace().cancelled = true;
  }

  bool finish(const Running& done, const ChildResult& result) {
    const Result<std::string> id = read_remote_setup(result);
    report(done.host, id ? confirmed(*id) : id);
    return true;
  }

  /// A machine that had joined before has not used its token, and so lacks the token's labels.
  Result<std::string> confirmed(const std::string& id) {
    const Result<Value> node = client_.get("/cluster/nodes/" + percent_encoded(id));
    if (!node)
      return fail(node.error().code(),
                  "it runs as " + id + ", but the cluster did not confirm that: " + node.error().message());
    if (const Value& labels = plan_.token_request["labels"]; labels.is_object())
      for (const auto& [key, value] : labels.as_object())
        if ((*node)["labels"][key] != value)
          return fail(
              Errc::conflict,
              fmt::format("it was already enrolled as {0}, without a label; run: p2p_admin label {0} {1}={2}",
                          id, key, cell_text(value)));
    return id;
  }

  void report(const std::string& host, const Result<std::string>& id) {
    Value row{{"host", host}, {"ok", id.has_value()}};
    std::string text;
    if (id) {
      row.set("node_id", *id).set("is_new", !known_.contains(*id));
      text = fmt::format("{}: {}enrolled as {}\n", host, known_.contains(*id) ? "already " : "",
                         escape_control(*id));
      if (const auto [first, is_first] = first_hosts_.emplace(*id, host); !is_first)
        text += fmt::format("  warning: {} and {} are the same machine\n", first->second, host);
    } else {
      const Value& output = id.error().detail()["output"];
      row.set("error", id.error().message()).set("output", output.is_array() ? output : Value::array());
      text = fmt::format("{}: failed: {}\n", host, escape_control(id.error().message()));
      for (std::size_t i = 0; i < output.size(); ++i)
        text += "  | " + escape_control(string_or_empty(output[i])) + '\n';
    }
    is_machine_readable(cli_.output) ? cli_.terminal.note(text) : cli_.terminal.out(text);
    rows_.push_back(std::move(row));
    shown_at_ = cli_.clock.now();
  }

  void show_progress() {
    if (running_.empty() || cli_.clock.now() - shown_at_ < enrolment_progress_interval) return;
    shown_at_ = cli_.clock.now();
    std::string hosts;
    for (const Running& each : running_) hosts += ' ' + each.host;
    cli_.terminal.note("still setting up" + hosts + '\n');
  }

  CliContext& cli_;
  P2PClient& client_;
  const EnrolmentPlan& plan_;
  std::set<std::string> known_;  // the nodes before the command
  std::list<Running> running_;
  Array rows_;
  std::set<std::string> token_ids_;
  std::map<std::string, std::string> first_hosts_;  // by node
  Instant shown_at_ = cli_.clock.now();
};

/// On a session of its own, because an interrupted one sends no more requests.
void revoke_unused_tokens(const Invocation& connection, CliContext& cli, const std::set<std::string>& ids) {
  if (ids.empty()) return;
  const Result<std::unique_ptr<NodeSession>> session = NodeSession::open(connection, cli, false);
  const Value tokens = session
                           ? fetch_list((*session)->client(), QueryBuilder("/admin/join-tokens"), token_list)
                                 .value_or(Value())["tokens"]
                           : Value();
  for (const std::string& id : ids) {
    const auto is_unused = [&id](const Value& row) {
      return row["id"] == Value(id) && row["uses_left"] != Value(0);
    };
    if (tokens.is_array() && std::ranges::none_of(tokens.as_array(), is_unused)) continue;
    const Result<Value> revoked =
        session ? (*session)->client().remove("/admin/join-tokens/" + id) : fail(session.error());
    if (!revoked && revoked.error().code() != Errc::not_found)
      cli.terminal.err(
          fmt::format("warning: a join token may stay valid for up to {} minutes; to revoke it: "
                      "p2p_admin token revoke {}\n",
                      enrolment_time.count(), id));
  }
}

int report_enrolment(CliContext& cli, Array rows) {
  const std::size_t total = rows.size();
  const auto enrolled = std::ranges::count(rows, Value(true), [](const Value& row) { return row["ok"]; });
  const bool is_complete = std::cmp_equal(enrolled, total);
  if (is_machine_readable(cli.output))
    print_document(cli.terminal, cli.output,
                   Value{{"machines", std::move(rows)}, {"enrolled", enrolled}, {"total", total}});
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
           .purpose = "set up this and the following hosts over SSH, instead of this machine",
           .list = true},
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
  return std::ranges::any_of(std::array{"ssh", "HOST", "package", "label"},
                             [&](const char* key) { return !args.values_of(key).empty(); });
}

Result<int> enrol_over_ssh(const Invocation& args, CliContext& cli) {
  Result<EnrolmentPlan> plan = read_enrolment_plan(args);
  if (!plan) return fail(plan.error());
  Invocation connection;  // without --coord, which is the address that the machines use
  connection.command = find_command("token join");
  for (const char* key : {"context", "verbose"}) connection.set_values(key, args.all(key));
  const Result<std::unique_ptr<NodeSession>> session = NodeSession::open(connection, cli, false);
  if (!session) return fail(session.error());
  P2PClient& client = (*session)->client();
  const Result<Value> nodes = fetch_list(client, QueryBuilder("/cluster/nodes"), node_list);
  if (!nodes) return fail(nodes.error());
  if (const Result<Value> allowed = client.get("/admin/join-tokens"); !allowed) return fail(allowed.error());
  const Result<Value> cluster = client.get("/cluster/status");
  if (!cluster) return fail(cluster.error());
  plan->cluster_id = string_or_empty((*cluster)["cluster_id"]);
  if (!args.has("coord") && !args.has("hub")) plan->coordinators = join_addresses(client);
  cli.terminal.note(fmt::format("setting up {} over SSH\n", quantity(plan->hosts.size(), "machine")));
  SshEnrolment enrolment(cli, client, *plan, (*nodes)["nodes"]);
  const int status = report_enrolment(cli, enrolment.run());
  revoke_unused_tokens(connection, cli, enrolment.token_ids());
  return status != 0 && client.cancelled() ? exit_interrupted : status;
}

}  // namespace p2p

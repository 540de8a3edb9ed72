#include "cli/commands/setup/ssh_plan.hpp"

#include <algorithm>
#include <set>

#include <fmt/format.h>

#include "archive/package.hpp"
#include "base/text/lower_case.hpp"
#include "bridge/node_names.hpp"
#include "cli/command_line/node_files.hpp"
#include "cli/commands/setup/join_token.hpp"
#include "cli/connection/removal_plan.hpp"
#include "cli/connection/secret_file.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/lists.hpp"

namespace p2p {
namespace {

/// Splits lists at their commas, and reads each @FILE.
Result<std::vector<std::string>> listed_terms(const std::vector<std::string>& values,
                                              const std::string& option) {
  std::vector<std::string> terms;
  for (const std::string& value : values) {
    const std::vector<std::string> listed = split_node_names(value);
    if (listed.empty()) return fail(Errc::invalid_params, option + ": a name is empty");
    terms.insert(terms.end(), listed.begin(), listed.end());
  }
  return with_node_files(terms, option);
}

Result<std::vector<SshHost>> hosts_to_enrol(const Invocation& args) {
  if (!args.has("ssh") && (args.has("replace") || args.has("no-calls")))
    return fail(Errc::invalid_params, "setup worker: --replace and --no-calls need --ssh",
                Value{{"hint", "without SSH, give them to 'p2p_admin token join', and use that token here"}});
  if (!args.has("ssh"))
    return fail(Errc::invalid_params, "setup worker: host names, --package and --label need --ssh",
                Value{{"hint", "name the hosts with --ssh web-1 web-2"}});
  std::vector<std::string> values = args.all("ssh");
  values.insert(values.end(), args.all("HOST").begin(), args.all("HOST").end());
  const Result<std::vector<std::string>> terms = listed_terms(values, "--ssh");
  Result<SshHosts> found = terms ? parse_ssh_hosts(*terms) : fail(terms.error());
  if (!found) return fail(found.error());
  if (!found->idle_exclusions.empty())
    return fail(Errc::invalid_params, "--ssh: " + cell_text(Value(found->idle_exclusions.front())) +
                                          " excludes no host; correct or remove it");
  return std::move(found->hosts);
}

Result<std::vector<std::string>> names_to_replace(const Invocation& args) {
  Result<std::vector<std::string>> terms = listed_terms(args.all("replace"), "--replace");
  if (!terms) return terms;
  std::set<std::string> names;
  for (const std::string& term : *terms) {
    const Result<std::vector<std::string>> spelt = spell_out_names(lower_case(term));
    if (!spelt) return fail(Errc::invalid_params, "--replace " + term + ": " + spelt.error().message());
    names.insert(spelt->begin(), spelt->end());
    if (names.size() > max_ssh_hosts)
      return fail(Errc::invalid_params, "--replace: too many names; use several commands");
  }
  return std::vector<std::string>(names.begin(), names.end());
}

Result<void> check_enrolment_options(const Invocation& args, std::size_t hosts) {
  if (args.has("join-token") || args.has("join-token-file"))
    return fail(Errc::invalid_params, "--ssh creates a join token for each machine; omit the token");
  if (hosts > 1 && (args.has("node-id") || args.has("advertise")))
    return fail(Errc::invalid_params, "--node-id and --advertise are for one machine; enrol each by itself");
  if (args.has("node-id") && args.has("replace") && args.text("node-id") != args.text("replace"))
    return fail(Errc::invalid_params, "--replace gives the machine its name; omit --node-id");
  if (args.has("coord") && args.has("hub"))
    return fail(Errc::invalid_params, "--coord and --hub exclude each other; use one of the two");
  if (args.has("no-calls") && !args.has("hub"))
    return fail(Errc::invalid_params, "--no-calls is for a worker that dials out; add --hub HOST:PORT");
  if (args.text("proxy").contains('@'))
    return fail(Errc::invalid_params,
                "--proxy: with --ssh, its password would reach the machines' logs; run setup on each machine "
                "instead");
  return {};
}

std::vector<std::string> options_for_machines(const Invocation& args) {
  std::vector<std::string> options;
  for (const char* key : {"coord", "hub", "proxy", "site", "node-id", "address", "advertise", "join-timeout"})
    for (const std::string& value : args.all(key)) options.push_back(fmt::format("--{}={}", key, value));
  for (const char* key : {"allow-root", "roaming"})
    if (args.has(key)) options.push_back(fmt::format("--{}", key));
  return options;
}

Result<RemotePackage> package_to_install(const Invocation& args) {
  if (!args.has("package")) return RemotePackage();
  Result<std::string> bytes = read_file_or_stdin(args.text("package"), small_package_bytes);
  return bytes ? RemotePackage::of(*std::move(bytes), args.text("package")) : fail(bytes.error());
}

Result<void> show_replacements(const EnrolmentPlan& plan, const Invocation& args, CliContext& cli,
                               NodeSession& session) {
  for (const auto& [host, node] : plan.replacements)
    if (node["dial_out"] == Value(true) && !plan.forbids_calls)
      cli.terminal.err(fmt::format(
          "warning: {} dials out; its replacement needs --hub to do so, and may call other nodes unless you "
          "add --no-calls\n",
          cell_text(node["node_id"])));
  ServiceWarnings warnings(args, cli, session);
  const Result<Value> shown = show_removal_plan(
      cli, session, Array(plan.replaced_names.begin(), plan.replaced_names.end()), warnings);
  if (!shown) return fail(shown.error());
  return {};
}

}  // namespace

Result<EnrolmentPlan> EnrolmentPlan::read(const Invocation& args) {
  Result<std::vector<SshHost>> hosts = hosts_to_enrol(args);
  if (!hosts) return fail(hosts.error());
  if (auto valid = check_enrolment_options(args, hosts->size()); !valid) return fail(valid.error());
  Result<std::vector<std::string>> replaced = names_to_replace(args);
  if (!replaced) return fail(replaced.error());
  Result<Labels> labels = labels_of_token(args);
  if (!labels) return fail(labels.error());
  Result<RemotePackage> package = package_to_install(args);
  if (!package) return fail(package.error());
  return EnrolmentPlan{.hosts = *std::move(hosts),
                       .replaced_names = *std::move(replaced),
                       .package = *std::move(package),
                       .order = {.options = options_for_machines(args), .is_dry_run = args.has("dry-run")},
                       .labels = *std::move(labels),
                       .dials_out = args.has("hub"),
                       .forbids_calls = args.has("no-calls"),
                       .nodes = {},
                       .replacements = {}};
}

Result<void> EnrolmentPlan::complete(const Invocation& args, CliContext& cli, NodeSession& session) {
  P2PClient& client = session.client();
  const Result<Value> listed = fetch_list(client, QueryBuilder("/cluster/nodes"), node_list);
  if (!listed) return fail(listed.error());
  nodes = (*listed)["nodes"].as_array();
  if (const Result<Value> allowed = client.get("/admin/join-tokens"); !allowed) return fail(allowed.error());
  const Result<Value> cluster = client.get("/cluster/status");
  if (!cluster) return fail(cluster.error());
  order.cluster_id = string_or_empty((*cluster)["cluster_id"]);
  if (!args.has("coord") && !dials_out) order.coordinators = join_addresses(client);
  if (replaced_names.empty()) return {};
  Result<Replacements> matched = match_replacements(replaced_names, hosts, nodes);
  if (!matched) return fail(matched.error());
  replacements = *std::move(matched);
  return show_replacements(*this, args, cli, session);
}

const Value* EnrolmentPlan::find_node(const std::string& id) const {
  const Value wanted(id);
  const auto node = std::ranges::find_if(nodes, [&](const Value& row) { return row["node_id"] == wanted; });
  return node == nodes.end() ? nullptr : &*node;
}

const Value* EnrolmentPlan::replaced_by(const SshHost& host) const {
  const auto found = replacements.find(host.text);
  return found == replacements.end() ? nullptr : &found->second;
}

RemoteOrder EnrolmentPlan::order_for(const SshHost& host) const {
  RemoteOrder own = order;
  if (const Value* replaced = replaced_by(host)) own.replaces = string_or_empty((*replaced)["node_id"]);
  return own;
}

Value EnrolmentPlan::token_request_for(const SshHost& host) const {
  Value request{{"uses", 1}, {"ttl_seconds", std::chrono::seconds(enrolment_time).count()}};
  Labels all = labels;
  if (const Value* replaced = replaced_by(host)) {
    request.set("replace", (*replaced)["node_id"]);
    if ((*replaced)["ephemeral"] == Value(true)) request.set("ephemeral", true);
    if (const Value& kept = (*replaced)["labels"]; kept.is_object())
      for (const auto& [key, value] : kept.as_object()) all.emplace(key, string_or_empty(value));
  }
  if (!all.empty()) request.set("labels", labels_value(all));
  if (dials_out) request.set("dial_out", true);
  if (forbids_calls) request.set("no_calls", true);
  return request;
}

}  // namespace p2p

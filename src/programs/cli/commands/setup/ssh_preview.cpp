#include "cli/commands/setup/ssh_preview.hpp"

#include <fmt/format.h>

#include "cli/command_line/invocation.hpp"
#include "cli/commands/setup/setup_preview.hpp"
#include "cli/connection/transport.hpp"
#include "cli/output/cells.hpp"
#include "node/start/network_start.hpp"
#include "pki/ca_bundle.hpp"
#include "pki/certificate.hpp"
#include "pki/enrolment_token.hpp"

namespace p2p {
namespace {

/// What `setup worker --dry-run` would report there after the installation.
Result<Value> preview_of_bare_machine(const Invocation& args, const RemoteOrder& order,
                                      const std::string& hostname) {
  const std::string id = !order.replaces.empty() ? order.replaces
                         : args.has("node-id")   ? args.text("node-id")
                                                 : node_id_for_host(hostname);
  if (id.empty())
    return fail(Errc::invalid_params,
                "its host name '" + hostname + "' cannot be used as a node id; choose one with --node-id");
  Invocation there = args;
  if (!order.replaces.empty()) there.set_values("node-id", {id});
  if (!order.coordinators.empty()) {
    const std::vector<std::string_view> addresses = split_text(order.coordinators, ',');
    there.set_values("coord", {addresses.begin(), addresses.end()});
  }
  Differences differences;
  differences.add("package p2p-admin", "file", Value(), args.text("package"), Differences::Action::add);
  preview_new_worker(there, id, differences);
  Value preview{{"node_id", id}, {"joins", true}};
  differences.report_in(preview);
  return preview;
}

/// As the coordinator decides when the machine joins.
Result<void> check_name_is_free(const std::string& id, const Value* owner, bool replaces) {
  if (owner == nullptr) return {};
  if ((*owner)["status"] == Value("alive") || (*owner)["status"] == Value("suspected"))
    return fail(Errc::conflict,
                fmt::format("a running node already has the id {}; {}", id,
                            replaces ? "stop that node, or wait until 'p2p_admin nodes' shows it as dead"
                                     : "choose another name with --node-id"));
  if (replaces || (*owner)["ephemeral"] == Value(true)) return {};
  return fail(Errc::conflict,
              fmt::format("the name {} belongs to another machine; {}", id, replace_advice(id)));
}

}  // namespace

Result<std::string> stand_in_token(const Invocation& connection, const CliContext& cli) {
  const Result<NodeTarget> target = resolve_node(connection, cli.environment);
  if (!target) return fail(target.error());
  const std::string authority = target->ca.empty() ? local_authority(cli.environment) : target->ca;
  Result<std::string> hash = public_key_hash(split_certificates(authority).back());
  if (!hash)
    return fail(
        Errc::not_found, "--dry-run: the cluster's CA certificate was not found on this machine",
        Value{{"hint", "log in to a cluster in network mode: p2p_admin login HOST:PORT --claim TOKEN"}});
  SystemRandom random;
  return std::string(
      EnrolmentToken::make(EnrolmentToken::Purpose::join, *std::move(hash), random).text().reveal());
}

Result<Value> preview_of_host(const Invocation& args, const EnrolmentPlan& plan, const SshHost& host,
                              const Value& reported) {
  Result<Value> preview =
      reported["hostname"].is_string()
          ? preview_of_bare_machine(args, plan.order_for(host), reported["hostname"].as_string())
          : reported;
  if (!preview) return preview;
  const Value& found = *preview;
  if (!found["changes"].is_array()) return fail(Errc::method_failed, "setup did not report its changes");
  if (found["joins"] != Value(true)) return preview;
  const std::string id = string_or_empty(found["node_id"]);
  const Value* const replaced = plan.replaced_by(host);
  if (auto free = check_name_is_free(id, plan.find_node(id), replaced != nullptr); !free)
    return fail(free.error());
  Differences differences;
  const Value request = plan.token_request_for(host);
  if (replaced != nullptr) differences.add("certificate of the earlier " + id, "state", "valid", "revoked");
  differences.compare(
      "labels of " + id, replaced != nullptr ? (*replaced)["labels"] : Value(),
      replaced != nullptr && request["labels"].is_null() ? Value::object() : request["labels"]);
  Value in_cluster = Value::object();
  differences.report_in(in_cluster);
  Value changes = found["changes"];
  for (const Value& row : std::as_const(in_cluster)["changes"].as_array()) changes.push_back(row);
  preview->set("changes", std::move(changes));
  return preview;
}

}  // namespace p2p

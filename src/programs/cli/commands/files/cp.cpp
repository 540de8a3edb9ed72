// cp: copies files and folders to the selected nodes, or from them.
#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/log/log_line.hpp"
#include "cli/command_line/confirmation.hpp"
#include "cli/commands/files/copy_run.hpp"
#include "cli/connection/as_user.hpp"
#include "cli/connection/interruptible.hpp"
#include "cli/connection/node_selection.hpp"
#include "cli/connection/one_node.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/errors.hpp"
#include "cli/output/lists.hpp"
#include "files/file_names.hpp"
#include "fleet/broadcast.hpp"
#include "model/batch.hpp"

namespace p2p {
namespace {

/// Without selectors: all machines of the cluster, also those that are off.
Result<std::vector<CopyNode>> select_copy_nodes(const Invocation& args, CliContext& cli, NodeSession& session,
                                                const CopyPlan& plan) {
  QueryBuilder query("/cluster/nodes");
  const bool has_selectors = add_selectors(args, query);
  if (!plan.node.empty()) {
    if (has_selectors)
      return fail(Errc::invalid_params, "cp: NODE:PATH cannot be combined with selectors such as --node",
                  Value{{"hint", "write :PATH for the selected nodes"}});
    const Result<std::string> node = one_live_node(session.client(), plan.node);
    if (!node) return fail(node.error());
    return std::vector<CopyNode>{{*node}};
  }
  const Result<Value> rows = fetch_list(session.client(), query, node_list);
  // If every name and pattern matches a selected node, the list of all nodes would tell nothing more.
  if (const auto select = names_and_tags(args); !rows || !select || !select->tags.empty() ||
                                                !select->unmatched(read_node_rows((*rows)["nodes"])).empty())
    if (auto known = check_selection(args, cli, session); !known) return fail(known.error());
  if (!rows) return fail(rows.error());
  std::vector<CopyNode> nodes;
  const Array& selected = (*rows)["nodes"].as_array();
  const auto is_away = [](const Value& row) {
    return row["roaming"] == Value(true) && row["status"] != Value("alive");
  };
  const bool has_others = !std::ranges::all_of(selected, is_away);
  for (const Value& row : selected)
    if (has_others && is_away(row))
      cli.terminal.err("not included: " + cell_text(row["node_id"]) + ": roaming and away\n");
    else if (has_selectors || !is_off(row) || row["in_inventory"] != Value(false))
      nodes.push_back({cell_text(row["node_id"]), is_off(row),
                       row["self"] == Value(true) || row["role"] == Value("coordinator")});
  return nodes;
}

/// Like run: on a protected context, and when all nodes are meant without having been named.
Result<void> confirm_copy(const Invocation& args, CliContext& cli, const NodeSession& session,
                          const CopyPlan& plan, const std::vector<CopyNode>& nodes) {
  const bool is_deliberate = !plan.node.empty() || selectors_of(args).size() > 0 ||
                             std::ranges::count(nodes, false, &CopyNode::is_off) == 1;
  if (plan.is_dry_run || (is_deliberate && !session.is_protected())) return {};
  std::vector<std::string> ids;
  ids.reserve(nodes.size());
  for (const CopyNode& node : nodes) ids.push_back(node.id);
  const std::string words =
      escape_control(shown_bytes(fmt::format("cp {}", fmt::join(args.all("PATH"), " "))));
  return confirm_nodes(args, cli, session, cut_to(words, 200), ids);
}

/// Each node decides again when its channel opens, so the copy may start if the question has no answer, as in local mode.
Result<void> check_copy_rules(NodeSession& session, CopyRequest request, const std::vector<CopyNode>& nodes,
                              const std::string& user) {
  if (nodes.size() < 2) return {};
  Value ids;
  for (const CopyNode& node : nodes) ids.push_back(node.id);
  for (const std::string action : {"cp", "run"}) {
    if (action == "run" && request.validate.empty()) break;
    Value question{{"action", action}, {"select", Value{{"nodes", ids}}}};
    if (!user.empty()) question.set("as", user);
    const Result<Value> answer = session.client().post("/auth/can", question);
    for (const Errc passing : {Errc::timeout, Errc::overloaded, Errc::rate_limited, Errc::node_unreachable})
      if (!answer && answer.error().code() == passing) return fail(answer.error());
    if (!answer || !(*answer)["nodes"].is_array()) break;
    std::vector<std::string> refused;
    std::string reason;
    for (const Value& row : (*answer)["nodes"].as_array()) {
      if (row["allowed"] != Value(false)) continue;
      refused.push_back(cell_text(row["node_id"]));
      reason = cell_text(row["reason"]);
    }
    if (refused.empty()) continue;
    request.is_dry_run = true;  // the attempt puts the refusal into the audit log
    if (const auto access = session.client().channel_access(refused[0]))
      (void)run_interruptibly(session.client(), [&](int interrupt) {
        (void)open_channel(*access, {refused[0], "files", user, request.to_value(), "", false, interrupt});
      });
    return fail(Errc::forbidden, fmt::format("{}: {}; nothing was copied", fmt::join(refused, ", "), reason),
                Value{{"reason", "rule"}, {"hint", "list your rules: p2p_admin allow ls"}});
  }
  return {};
}

Result<std::size_t> copy_batch_size(const Invocation& args, std::size_t nodes) {
  if (!args.has("batch")) return 0;
  const Result<Batch> batch = Batch::read(parse_amount(args.text("batch")));
  if (!batch || batch->number == 0)
    return fail(Errc::invalid_params, "--batch: expected at least 1, or a percentage such as 25%");
  return batch->resolve(nodes, 1);
}

Result<int> run_cp(const Invocation& args, CliContext& cli) {
  Result<CopyPlan> plan = read_copy_plan(args);
  if (!plan) return fail(plan.error());
  const Result<std::unique_ptr<NodeSession>> opened = NodeSession::open(args, cli, false);
  if (!opened) return fail(opened.error());
  NodeSession& session = **opened;
  Result<std::vector<CopyNode>> nodes = select_copy_nodes(args, cli, session, *plan);
  if (!nodes) return fail(nodes.error());
  if (nodes->empty()) {
    cli.terminal.err("no node matches\n");
    return exit_nothing_matched;
  }
  if (plan->direction != CopyPlan::Direction::to_nodes && !plan->has_node_folders && nodes->size() > 1)
    return fail(Errc::invalid_params,
                fmt::format("cp: {} are selected, but the target is not a folder, so it can receive the file "
                            "of only one node",
                            quantity(nodes->size(), "node")),
                Value{{"hint", "select one node, or copy to a folder, such as logs/"}});
  plan->opens_at_once = nodes->size() == 1 && !nodes->front().is_off && !session.is_protected();
  if (!plan->opens_at_once) {
    const Result<ChannelAccess> access = session.client().channel_access(nodes->front().id);
    if (!access) return fail(access.error());
    if (!nodes->front().is_relay) plan->relay = CopyPlan::Relay{*access, cli.clock.now()};
  }
  const Result<std::size_t> batch = copy_batch_size(args, nodes->size());
  if (!batch) return fail(batch.error());
  plan->batch = *batch;
  if (auto allowed = check_copy_rules(session, plan->request, *nodes, as_user(args, session)); !allowed)
    return fail(allowed.error());
  if (auto agreed = confirm_copy(args, cli, session, *plan, *nodes); !agreed) return fail(agreed.error());
  const bool lists_files =
      plan->is_dry_run || args.has("diff") || args.has("backup") || cli.output == OutputFormat::wide;
  return run_copy(cli, session, *std::move(plan), *std::move(nodes), as_user(args, session), lists_files);
}

}  // namespace

Command cp_command() {
  return {
      .name = "cp",
      .purpose = "copy files and folders to or from nodes",
      .run = &run_cp,
      .arguments = {{.name = "PATH",
                     .purpose =
                         "the sources, then the target; :PATH is on the selected nodes, NODE:PATH on one "
                         "node, and - is standard input or output",
                     .required = true,
                     .takes_rest = true,
                     .value_kind = ValueKind::file}},
      .options =
          {as_option,
           {"--owner", "USER:GROUP",
            "the owner and group of the copies; USER alone sets only the owner, and :GROUP only the group",
            "those of the replaced file"},
           {"--mode", "MODE", "the permissions of the files, such as 0640",
            "those of the replaced file, or of the source if the file is new"},
           {.names = "--dry-run", .purpose = "list what would change, and write nothing"},
           {.names = "--diff", .purpose = "show the changed lines of text files"},
           {"--validate", "COMMAND",
            "install a file only if this command succeeds; %s stands for the new file"},
           {.names = "--backup", .purpose = "keep each replaced file as NAME.~N~"},
           {.names = "--follow-links",
            .purpose = "write through symbolic links at the target instead of replacing them"},
           {.names = "--in-place",
            .purpose = "write into existing files, which keeps hard links and mounts; not atomic"},
           {.names = "--literal", .purpose = "create the target folder even if its name contains $ or *"},
           {"--batch", "N|N%", "copy to this many nodes at a time, and stop after a batch with a failure"},
           {.names = "-r,--recursive",
            .purpose = "has no effect: folders are always copied with their contents"},
           {"--timeout", "DUR", "time limit for the whole copy", "none"}},
      .option_sets = fleet_change_options,
      .examples = {"p2p_admin cp nginx.conf :/etc/nginx/ --node 'web-*' --as root --dry-run --diff",
                   "p2p_admin cp sudoers :/etc/ --as root --validate 'visudo -cf %s' --backup --batch 1",
                   "p2p_admin cp :/var/log/syslog logs/ --node 'web-*' --as root",
                   "pg_dump shop | p2p_admin cp - db-2:shop.sql --as postgres"},
      .description =
          "Folders are copied with their contents; as with rsync, DIR/ stands for the contents alone. Files "
          "from "
          "the selected nodes go into TARGET/NODE/.\n"
          "Each file is verified with SHA-256 and replaces the old one atomically. Unchanged files are "
          "skipped, "
          "and an "
          "interrupted copy resumes when you run it again. -o wide lists the changed files. Exits with "
          "status 7 if "
          "the copy failed on any node. Requires the admin role, or a rule that allows it (see `allow`)."};
}

}  // namespace p2p

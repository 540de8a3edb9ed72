// cache invalidate: removes cached results of a method, a service or a tag on all nodes.
#include <algorithm>

#include "cli/command_line/confirmation.hpp"
#include "cli/command_line/invocation.hpp"
#include "cli/commands/calls/call_arguments.hpp"
#include "cli/connection/hints.hpp"
#include "cli/connection/node_session.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/changes.hpp"
#include "cli/output/dry_run.hpp"
#include "cli/output/errors.hpp"
#include "cli/output/formats.hpp"

namespace p2p {
namespace {

/// The request body of POST /admin/cache/invalidate. An unknown method or service is an error with similar
/// names, because a typing error must not look like a success.
Result<Value> invalidation_body(const Invocation& args, P2PClient& client) {
  const std::string method = args.text("METHOD"), service = args.text("service"), tag = args.text("tag");
  if (args.has("METHOD") + args.has("service") + args.has("tag") + args.has("all") != 1)
    return fail(Errc::invalid_params, "specify exactly one of METHOD, --service, --tag and --all",
                Value{{"hint", "p2p_admin help cache invalidate"}});
  if (!method.empty()) {
    const Result<Value> known = fetch_method_info(client, method);
    if (!known) return fail(known.error());
    Value body{{"method", method}};
    if (!args.has("key=value") && !args.has("data")) return body;
    Result<Value> parameters = call_parameters(args, [&] { return *known; });
    if (!parameters) return fail(parameters.error());
    body.set("params", *std::move(parameters));
    return body;
  }
  if (args.has("data"))
    return fail(Errc::invalid_params,
                "-d gives the parameters of a method, so it requires a METHOD argument");
  if (args.has("all")) return Value{{"all", true}};
  if (tag.empty()) {
    if (const auto found = find_service(client, service); !found) return fail(found.error());
    return Value{{"service", service}};
  }
  return Value{{"tag", tag}};
}

/// "prices.get, prices.list"
std::string methods_text(const Value& result) {
  std::string names;
  for (const Value& method : result["methods"].as_array())
    names += (names.empty() ? "" : ", ") + cell_text(method);
  std::ranges::replace(names, '/', '.');
  return names.empty() ? "has no matching cached results" : names;
}

bool any_result_matched(const Value& response) {
  return std::ranges::any_of(response["results"].as_array(), [](const Value& row) {
    return row["success"] != Value(true) || row["result"]["methods"].size() > 0;
  });
}

Result<int> invalidate_cache(const Invocation& args, CliContext& cli, NodeSession& session) {
  P2PClient& client = session.client();
  const Result<Value> request = invalidation_body(args, client);
  if (!request) return fail(request.error());
  if (args.has("dry-run")) {
    const Result<Value> plan = client.post(dry_run_target("/admin/cache/invalidate"), *request);
    const Result<int> end = report_dry_run(cli, plan);
    if (end == 0 && (*plan)["changes"].size() == 0) return exit_nothing_matched;
    return end;
  }
  if (auto agreed = confirm(args, cli, session, "cache invalidate"); !agreed) return fail(agreed.error());
  const Result<Value> response = client.post("/admin/cache/invalidate", *request);
  if (!response) return fail(response.error());
  const int end = print_node_rows(cli, *response, &methods_text);
  return end == 0 && !any_result_matched(*response) ? exit_nothing_matched : end;
}

}  // namespace

Command cache_command() {
  const Command invalidate{
      .name = "invalidate",
      .purpose = "remove cached method results on all nodes",
      .run = &connected<invalidate_cache>,
      .arguments = {{.name = "METHOD",
                     .purpose = "remove the cached results of this method; if you add parameters, only the "
                                "result cached for those parameters",
                     .value_kind = ValueKind::method},
                    {.name = "key=value",
                     .purpose = "a parameter of the method, written as for `call`",
                     .takes_rest = true,
                     .value_kind = ValueKind::parameter}},
      .options = {data_option,
                  {.names = "--service",
                   .value = "NAME",
                   .purpose = "remove the cached results of all methods of this service",
                   .value_kind = ValueKind::service},
                  {"--tag", "TAG",
                   "remove the cached results of all methods that have TAG in their cache_tags"},
                  {.names = "--all", .purpose = "remove all cached results"},
                  dry_run_option},
      .option_sets = request_options | confirmation_options,
      .examples = {"p2p_admin cache invalidate prices.get item=tea",
                   "p2p_admin cache invalidate --tag stock"},
      .description =
          "After a cached result is removed, the next call runs the method again. Exits with status 7 if a "
          "node did not respond, and with status 8 if no node has matching cached results."};
  return {.name = "cache",
          .purpose = "manage cached method results (invalidate)",
          .examples = {"p2p_admin cache invalidate --tag stock"},
          .subcommands = {invalidate}};
}

}  // namespace p2p

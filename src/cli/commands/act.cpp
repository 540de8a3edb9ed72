// Act: calls to methods, and changes to nodes, services and cached results.
#include "cli/commands/groups.hpp"
#include "cli/verbs/verbs.hpp"

namespace p2p {
namespace {

constexpr Argument acted_node[] = {
    {.name = "NODE", .purpose = "name or id of the node", .required = true, .value_kind = ValueKind::node}};
constexpr Option drain_options[] = {
    {.names = "--wait", .purpose = "return when its running calls have finished"}};
constexpr std::string_view drain_examples[] = {"p2p_admin drain web-1 --wait --timeout 5m"};
constexpr std::string_view resume_examples[] = {"p2p_admin resume web-1"};
constexpr Option forget_options[] = {
    {.names = "--remove",
     .purpose = "its certificate ends too, so that it can only return with a new join token"}};
constexpr std::string_view forget_examples[] = {"p2p_admin forget web-1", "p2p_admin forget web-1 --remove"};

constexpr Argument call_arguments[] = {
    {.name = "METHOD",
     .purpose = "service.method or service/method",
     .required = true,
     .value_kind = ValueKind::method},
    {.name = "key=value",
     .purpose = "a parameter, typed by the method's schema; key:=JSON, key=@FILE",
     .takes_rest = true,
     .value_kind = ValueKind::parameter}};
constexpr Option data_option = {.names = "-d,--data",
                                .value = "JSON|@FILE|-",
                                .purpose = "all parameters as one JSON document",
                                .value_kind = ValueKind::file};
constexpr Option no_cache_option = {.names = "--no-cache",
                                    .purpose = "run the method even if a result is cached"};
constexpr Option call_options[] = {
    data_option,
    target_option,
    no_cache_option,
    {.names = "--trace", .purpose = "show the trace id, by which the log can be searched"},
    {.names = "--repeat",
     .value = "N",
     .purpose = "call it N times, one after another",
     .default_value = "1"}};
constexpr std::string_view call_examples[] = {"p2p_admin call system.get_system_info",
                                              "p2p_admin call system.execute_command command='uname -a'",
                                              "p2p_admin call deploy.run -d '{\"version\":\"1.2\"}'",
                                              "p2p_admin call system.get_system_metrics | jq .cpu_percent"};
constexpr std::string_view call_about =
    "The result goes to stdout as JSON; node, path and time go to stderr. Ctrl-C also cancels the call on\n"
    "its node. Selectors must match exactly one node. Without --timeout a call may take as long as its\n"
    "method allows.\n";

constexpr Option broadcast_options[] = {
    data_option,
    {.names = "--batch",
     .value = "N|N%",
     .purpose = "number of nodes called at the same time",
     .default_value = "64"},
    {.names = "--batch-wait", .value = "DUR", .purpose = "pause before the next nodes are called"},
    {.names = "--max-failures",
     .value = "N|N%",
     .purpose = "call no further nodes when more than N have failed; 0: after the first"},
    {.names = "--first", .value = "N", .purpose = "stop after N successes, with exit code 0"},
    {.names = "--quorum", .value = "N|N%|majority", .purpose = "stop when N succeeded, or no longer can"},
    {.names = "--min-ok", .value = "N", .purpose = "exit 0 when at least N nodes succeeded"},
    {.names = "--node-timeout",
     .value = "DUR",
     .purpose = "time limit for the call on each node",
     .default_value = "the method's"},
    {.names = "--include-self", .purpose = "also call the node that you are connected to"},
    {.names = "--idempotency-key",
     .value = "KEY",
     .purpose = "repeating the key within 10 minutes returns the first response"},
    no_cache_option,
    {.names = "--dry-run", .purpose = "show the nodes it would reach, without calling them"}};
constexpr std::string_view broadcast_examples[] = {
    "p2p_admin broadcast system.get_system_info --role worker",
    "p2p_admin broadcast deploy.run version=1.2 --batch 25% --max-failures 0",
    "p2p_admin broadcast system.get_system_info -o json | jq '.results[].result.hostname'"};
constexpr std::string_view broadcast_about =
    "Prints one row for each node: its result or its error. Without selectors it reaches all nodes except\n"
    "the one you are connected to. It ends with the last response, or after --timeout if given; Ctrl-C\n"
    "cancels the calls still running. Exit 7 when a node failed, 8 when no node matched.\n";

constexpr Option bench_options[] = {
    {.names = "-c,--connections",
     .value = "N",
     .purpose = "connections, with one call at a time each",
     .default_value = "1"},
    {.names = "-n,--number", .value = "N", .purpose = "total number of calls, without warm-up"},
    {.names = "--duration",
     .value = "DUR",
     .purpose = "how long to measure",
     .default_value = "5s without -n"},
    {.names = "--warmup",
     .value = "DUR",
     .purpose = "run first, without measuring; 0: off",
     .default_value = "500ms without -n"},
    data_option,
    no_cache_option};
constexpr std::string_view bench_examples[] = {"p2p_admin bench system.ping -c 64 --duration 10s",
                                               "p2p_admin bench system.get_system_info -n 10000 -o json"};

constexpr Argument acted_service[] = {
    {.name = "NAME", .purpose = "name of the service", .required = true, .value_kind = ValueKind::service}};
constexpr std::string_view reload_examples[] = {"p2p_admin service reload hello"};
constexpr std::string_view restart_examples[] = {"p2p_admin service restart hello"};
constexpr std::string_view enable_examples[] = {"p2p_admin service enable hello"};
constexpr std::string_view disable_examples[] = {"p2p_admin service disable hello"};
constexpr Command service_verbs[] = {
    {.name = "reload",
     .group = Group::act,
     .purpose = "load its files again without interruption; also when it has failed",
     .run = &run_service_command,
     .arguments = acted_service,
     .option_sets = confirmable,
     .examples = reload_examples},
    {.name = "restart",
     .group = Group::act,
     .purpose = "stop it, then start the same version; also when it has failed",
     .run = &run_service_command,
     .arguments = acted_service,
     .option_sets = confirmable,
     .examples = restart_examples},
    {.name = "enable",
     .group = Group::act,
     .purpose = "start it again after disable",
     .run = &run_service_command,
     .arguments = acted_service,
     .option_sets = confirmable,
     .examples = enable_examples},
    {.name = "disable",
     .group = Group::act,
     .purpose = "stop it until it is enabled again",
     .run = &run_service_command,
     .arguments = acted_service,
     .option_sets = confirmable,
     .examples = disable_examples},
};

constexpr Argument void_results[] = {
    {.name = "METHOD",
     .purpose = "remove results of this method: all, or those for the given parameters",
     .value_kind = ValueKind::method},
    {.name = "key=value",
     .purpose = "a parameter, as for call",
     .takes_rest = true,
     .value_kind = ValueKind::parameter}};
constexpr Option invalidate_options[] = {
    data_option,
    {.names = "--service",
     .value = "NAME",
     .purpose = "results of all methods of this service",
     .value_kind = ValueKind::service},
    {.names = "--tag", .value = "TAG", .purpose = "results of all methods with this cache_tag"},
    {.names = "--all", .purpose = "all cached results"}};
constexpr std::string_view invalidate_examples[] = {"p2p_admin cache invalidate prices.get item=tea",
                                                    "p2p_admin cache invalidate --tag stock"};
constexpr Command cache_verbs[] = {
    {.name = "invalidate",
     .group = Group::act,
     .purpose = "remove cached results on all nodes",
     .run = &invalidate_cache,
     .arguments = void_results,
     .options = invalidate_options,
     .option_sets = message_options | connection_options | output_options | confirmation_options,
     .examples = invalidate_examples,
     .description = "The next call runs the method again. Exit 7 when a node did not respond, 8 when nothing "
                    "matched.\n"},
};

constexpr Option mcp_options[] = {{.names = "--role",
                                   .value = "ROLE",
                                   .purpose = "viewer, operator or admin; not above your own role",
                                   .default_value = "viewer",
                                   .value_kind = ValueKind::choice,
                                   .choices = "viewer|operator|admin"}};
constexpr std::string_view mcp_examples[] = {"p2p_admin mcp --role operator"};

constexpr Command act_table[] = {
    {.name = "call",
     .group = Group::act,
     .purpose = "call a method:  call system.get_system_info",
     .run = &call,
     .arguments = call_arguments,
     .options = call_options,
     .option_sets = confirmable,
     .examples = call_examples,
     .description = call_about,
     .any_node = true},
    {.name = "broadcast",
     .group = Group::act,
     .purpose = "call a method on many nodes; results as they arrive",
     .run = &broadcast,
     .arguments = call_arguments,
     .options = broadcast_options,
     .option_sets = confirmable,
     .examples = broadcast_examples,
     .description = broadcast_about},
    {.name = "bench",
     .group = Group::act,
     .purpose = "measure latency and throughput of a method",
     .run = &bench,
     .arguments = call_arguments,
     .options = bench_options,
     .option_sets = message_options | connection_options | output_options | confirmation_options,
     .examples = bench_examples,
     .description =
         "Asks for confirmation when the method is not idempotent, because it is called many times.\n"},
    {.name = "drain",
     .group = Group::act,
     .purpose = "stop sending new calls to a node; running ones finish",
     .run = &drain_node,
     .arguments = acted_node,
     .options = drain_options,
     .option_sets = message_options | connection_options | output_options | confirmation_options,
     .examples = drain_examples,
     .description = "Ends with `resume`, or when the node is restarted.\n"},
    {.name = "resume",
     .group = Group::act,
     .purpose = "end a drain: the node takes calls again",
     .run = &resume_node,
     .arguments = acted_node,
     .option_sets = message_options | connection_options | output_options | confirmation_options,
     .examples = resume_examples},
    {.name = "forget",
     .group = Group::act,
     .purpose = "remove a machine that is off from the inventory",
     .run = &forget_node,
     .arguments = acted_node,
     .options = forget_options,
     .option_sets = message_options | connection_options | output_options | confirmation_options,
     .examples = forget_examples},
    {.name = "service",
     .group = Group::act,
     .purpose = "reload | restart | enable | disable",
     .subcommands = service_verbs},
    {.name = "cache",
     .group = Group::act,
     .purpose = "invalidate: remove cached results",
     .subcommands = cache_verbs},
    {.name = "mcp",
     .group = Group::act,
     .purpose = "for the settings of an AI assistant: lets it call methods",
     .run = &serve_assistant,
     .options = mcp_options,
     .option_sets = message_options | connection_options,
     .examples = mcp_examples,
     .description = "Speaks the Model Context Protocol on stdin and stdout; the assistant starts it.\n"
                    "--timeout is for each call, which otherwise may take as long as its method allows.\n"},
};

}  // namespace

std::span<const Command> act_commands() noexcept { return act_table; }

}  // namespace p2p

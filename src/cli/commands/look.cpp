// Look: the commands that only read.
#include "cli/commands/groups.hpp"
#include "cli/verbs/verbs.hpp"

namespace p2p {
namespace {

constexpr Option health_options[] = {
    {.names = "--ready", .purpose = "check that it is ready for calls, not only that it responds"}};
constexpr std::string_view health_examples[] = {"p2p_admin health --timeout 2s",
                                                "p2p_admin health --ready -v"};

constexpr Option sort_option[] = {{.names = "--sort",
                                   .value = "COL",
                                   .purpose = "sort by a member of the API's objects; -COL: descending"}};
constexpr Argument node_argument[] = {
    {.name = "NODE", .purpose = "show the details of this node", .value_kind = ValueKind::node}};
constexpr std::string_view nodes_examples[] = {"p2p_admin nodes", "p2p_admin nodes --status alive -o name",
                                               "p2p_admin nodes web-1 -o json"};
constexpr Argument service_argument[] = {{.name = "NAME",
                                          .purpose = "show the details of this service, and why it failed",
                                          .value_kind = ValueKind::service}};
constexpr std::string_view services_examples[] = {"p2p_admin services", "p2p_admin services hello"};

constexpr Argument method_argument[] = {
    {.name = "METHOD",
     .purpose = "service.method: show its parameters; a service: list its methods",
     .value_kind = ValueKind::method}};
constexpr Option methods_options[] = {{.names = "--service",
                                       .value = "NAME",
                                       .purpose = "only methods of this service",
                                       .value_kind = ValueKind::service},
                                      {.names = "--role-needed",
                                       .value = "ROLE",
                                       .purpose = "only methods that need this role",
                                       .value_kind = ValueKind::choice,
                                       .choices = "viewer|operator|admin"}};
constexpr std::string_view methods_examples[] = {"p2p_admin methods system",
                                                 "p2p_admin methods system.execute_command"};

constexpr Option top_options[] = {
    {.names = "--interval", .value = "DUR", .purpose = "time between two updates", .default_value = "1s"}};
constexpr std::string_view top_command_examples[] = {"p2p_admin top",
                                                     "p2p_admin top -o json | jq .methods[0]"};
constexpr Argument trace_argument[] = {
    {.name = "ID", .purpose = "trace id: show its calls on all nodes as a tree"}};
constexpr Option trace_options[] = {
    {.names = "--slow", .value = "DUR", .purpose = "only calls that took at least this long"},
    {.names = "--errors", .purpose = "only calls that failed"},
    {.names = "--method",
     .value = "METHOD",
     .purpose = "only calls of this method",
     .value_kind = ValueKind::method},
    {.names = "--limit",
     .value = "N",
     .purpose = "show at most N calls, newest first",
     .default_value = "20"}};
constexpr std::string_view trace_examples[] = {
    "p2p_admin trace --slow 100ms", "p2p_admin trace --errors --limit 1 -o name | xargs p2p_admin trace"};

constexpr Argument explained_method[] = {{.name = "METHOD",
                                          .purpose = "service.method or service/method",
                                          .required = true,
                                          .value_kind = ValueKind::method}};
constexpr Option explain_options[] = {target_option};
constexpr std::string_view explain_examples[] = {"p2p_admin explain system.ping",
                                                 "p2p_admin explain deploy.run --target worker"};

constexpr Option logs_options[] = {
    {.names = "-f,--follow", .purpose = "keep printing new lines until Ctrl-C"},
    {.names = "--level",
     .value = "LEVEL",
     .purpose = "this level and above",
     .value_kind = ValueKind::choice,
     .choices = "trace|debug|info|warn|error"},
    {.names = "--since",
     .value = "DUR|TIME",
     .purpose = "start 5m or 1h30m ago, today, or at '2026-11-22 14:30'"},
    {.names = "--tail", .value = "N", .purpose = "the last N lines", .default_value = "100; with -f 10"},
    {.names = "--grep", .value = "TEXT", .purpose = "only lines whose message contains the text"},
    {.names = "--logger",
     .value = "GLOB",
     .purpose = "only these loggers: Http, 'Service.*'; repeatable",
     .repeatable = true}};
constexpr std::string_view logs_examples[] = {"p2p_admin logs --since 5m --level warn",
                                              "p2p_admin logs -f --node 'web-*' --grep timeout",
                                              "p2p_admin logs -f --service hello -o ndjson"};

constexpr Option events_options[] = {
    {.names = "-f,--follow", .purpose = "has no effect: events are always followed, until Ctrl-C"},
    {.names = "--topic",
     .value = "TOPIC",
     .purpose = "nodes, services, samples, calls, logs; repeatable",
     .default_value = "nodes,services",
     .repeatable = true,
     .list = true},
    {.names = "--since",
     .value = "DUR|TIME",
     .purpose = "start with past events: 5m, today, '2026-11-22 14:30'"}};
constexpr std::string_view events_examples[] = {"p2p_admin events --since 10m",
                                                "p2p_admin events --topic services --node web-1",
                                                "p2p_admin events --topic nodes -o ndjson | jq -r .change"};

constexpr Option audit_options[] = {
    {.names = "-f,--follow", .purpose = "keep printing new records until Ctrl-C"},
    {.names = "--since",
     .value = "DUR|TIME",
     .purpose = "start 30m or 2d ago, today, or at '2026-11-22 14:30'"},
    {.names = "--user",
     .value = "NAME",
     .purpose = "only what this user did; 'al*'",
     .value_kind = ValueKind::user},
    {.names = "--action",
     .value = "GLOB",
     .purpose = "only 'deploy*', token.issue, system.execute_command, ..."},
    {.names = "--tail",
     .value = "N",
     .purpose = "the last N records",
     .default_value = "50; with --since all"}};
constexpr std::string_view audit_examples[] = {"p2p_admin audit --since 2h --user alice",
                                               "p2p_admin audit --action 'deploy*' --node web-1 -o json",
                                               "p2p_admin audit verify"};
constexpr std::string_view audit_about =
    "One line for each act that needs the rights of an operator or administrator, the newest last: the\n"
    "command that was run, the unit that was restarted. -o wide adds role, address and trace. Exit 7 when\n"
    "the records of a node are missing.\n";
constexpr Argument audit_file[] = {{.name = "FILE",
                                    .purpose = "check this audit.jsonl of this machine instead",
                                    .value_kind = ValueKind::file}};
constexpr std::string_view audit_verify_examples[] = {"p2p_admin audit verify --node 'web-*'"};
constexpr Argument audit_node[] = {
    {.name = "NODE", .purpose = "whose log it is", .required = true, .value_kind = ValueKind::node}};
constexpr Option audit_acknowledge_options[] = {
    {.names = "--reason", .value = "TEXT", .purpose = "why records are missing or changed; required"}};
constexpr std::string_view audit_acknowledge_examples[] = {
    "p2p_admin audit acknowledge web-1 --reason 'restored from the backup of 3 May'"};
constexpr Command audit_verbs[] = {
    {.name = "verify",
     .group = Group::look,
     .purpose = "check on each node that no record was changed or removed",
     .run = &verify_audit_logs,
     .arguments = audit_file,
     .option_sets = message_options | connection_options | output_options | selector_options,
     .examples = audit_verify_examples,
     .description =
         "Each record has the hash of the one before it, and other nodes remember the last one. Files\n"
         "that audit.max_age, audit.max_size or logrotate removed are named, and are no fault. Exit 7\n"
         "when a log is broken.\n"},
    {.name = "acknowledge",
     .group = Group::look,
     .purpose = "accept the faults that verify has found in a node's log",
     .run = &acknowledge_audit_gap,
     .arguments = audit_node,
     .options = audit_acknowledge_options,
     .option_sets = message_options | connection_options | output_options,
     .examples = audit_acknowledge_examples,
     .description =
         "Records your name, the reason and the faults in that log. Afterwards verify passes and mentions\n"
         "the gap. Any later change of the log is a new fault.\n"},
};

constexpr Command look_table[] = {
    {.name = "status",
     .group = Group::look,
     .purpose = "one screen: health, nodes, services, traffic, problems",
     .run = &show_status,
     .option_sets = message_options | connection_options | output_options | watch_options,
     .any_node = true},
    {.name = "nodes",
     .group = Group::look,
     .purpose = "list nodes, or details of one",
     .run = &show_nodes,
     .arguments = node_argument,
     .options = sort_option,
     .option_sets = message_options | connection_options | output_options | watch_options | selector_options,
     .examples = nodes_examples,
     .any_node = true,
     .label = "nodes [NODE]"},
    {.name = "services",
     .group = Group::look,
     .purpose = "list services, or details of one",
     .run = &show_services,
     .arguments = service_argument,
     .options = sort_option,
     .option_sets = message_options | connection_options | output_options | watch_options | selector_options,
     .examples = services_examples,
     .any_node = true,
     .label = "services [NAME]"},
    {.name = "methods",
     .group = Group::look,
     .purpose = "list public methods, or the parameters of one",
     .run = &show_methods,
     .arguments = method_argument,
     .options = methods_options,
     .option_sets = message_options | connection_options | output_options,
     .examples = methods_examples,
     .any_node = true,
     .label = "methods [METHOD]"},
    {.name = "top",
     .group = Group::look,
     .purpose = "live view of nodes and the busiest methods",
     .run = &show_top,
     .options = top_options,
     .option_sets = message_options | connection_options | output_options,
     .examples = top_command_examples,
     .description =
         "The methods are those of the node you are connected to. Ctrl-C ends it; in a pipe it prints "
         "once.\n"},
    {.name = "logs",
     .group = Group::look,
     .purpose = "show or follow the logs of all nodes",
     .run = &show_logs,
     .options = logs_options,
     .option_sets = message_options | connection_options | output_options | selector_options,
     .examples = logs_examples,
     .description = "Lines of all nodes are merged by time. Nodes that join are followed too.\n",
     .any_node = true},
    {.name = "audit",
     .group = Group::look,
     .purpose = "who did what, on all nodes; verify: is the record complete?",
     .run = &show_audit,
     .options = audit_options,
     .option_sets = message_options | connection_options | output_options | selector_options,
     .examples = audit_examples,
     .subcommands = audit_verbs,
     .description = audit_about},
    {.name = "events",
     .group = Group::look,
     .purpose = "follow changes: nodes join and leave, services start and fail",
     .run = &show_events,
     .options = events_options,
     .option_sets = message_options | connection_options | output_options | selector_options,
     .examples = events_examples,
     .any_node = true},
    {.name = "trace",
     .group = Group::look,
     .purpose = "recent calls, or one call as a tree",
     .run = &show_traces,
     .arguments = trace_argument,
     .options = trace_options,
     .option_sets = message_options | connection_options | output_options,
     .examples = trace_examples,
     .any_node = true,
     .label = "trace [ID]"},
    {.name = "health",
     .group = Group::look,
     .purpose = "check this node and exit 0 or 3, for probes",
     .run = &check_health,
     .options = health_options,
     .option_sets = message_options | connection_options | output_options,
     .examples = health_examples,
     .description =
         "Prints nothing; the exit code is 0 or 3. With -v it prints the reason, with -o json a document.\n"},
    {.name = "explain",
     .group = Group::look,
     .purpose = "show which node would run a call, and why not the others",
     .run = &explain,
     .arguments = explained_method,
     .options = explain_options,
     .option_sets = message_options | connection_options | output_options | selector_options,
     .examples = explain_examples,
     .description = "Does not call the method. Exit 8 when no node can run it.\n",
     .any_node = true},
};

}  // namespace

std::span<const Command> look_commands() noexcept { return look_table; }

}  // namespace p2p

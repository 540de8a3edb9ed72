// The handlers of all commands. The table in commands/ assigns them to the commands.
#pragma once

#include "cli/cli_context.hpp"
#include "cli/invocation.hpp"

namespace p2p {

// run a node: run_node.cpp
Result<int> run_coordinator(const Invocation& args, CliContext& cli);
Result<int> run_worker(const Invocation& args, CliContext& cli);

// run: client.cpp, test.cpp
Result<int> run_client(const Invocation& args, CliContext& cli);
Result<int> run_self_test(const Invocation& args, CliContext& cli);

// look: each in the file of its name; nodes.cpp has nodes and services
Result<int> check_health(const Invocation& args, CliContext& cli);
Result<int> explain(const Invocation& args, CliContext& cli);
Result<int> show_events(const Invocation& args, CliContext& cli);
Result<int> show_logs(const Invocation& args, CliContext& cli);
Result<int> show_methods(const Invocation& args, CliContext& cli);
Result<int> show_nodes(const Invocation& args, CliContext& cli);
Result<int> show_services(const Invocation& args, CliContext& cli);
Result<int> show_status(const Invocation& args, CliContext& cli);
Result<int> show_top(const Invocation& args, CliContext& cli);
Result<int> show_traces(const Invocation& args, CliContext& cli);            // trace.cpp
Result<int> show_audit(const Invocation& args, CliContext& cli);             // audit.cpp
Result<int> verify_audit_logs(const Invocation& args, CliContext& cli);      // audit.cpp
Result<int> acknowledge_audit_gap(const Invocation& args, CliContext& cli);  // audit.cpp

// act: each in the file of its name
Result<int> bench(const Invocation& args, CliContext& cli);
Result<int> broadcast(const Invocation& args, CliContext& cli);
Result<int> call(const Invocation& args, CliContext& cli);
Result<int> run_job(const Invocation& args, CliContext& cli);    // run_job.cpp
Result<int> retry_job(const Invocation& args, CliContext& cli);  // run_job.cpp
Result<int> list_jobs(const Invocation& args, CliContext& cli);  // jobs.cpp, as the next three
Result<int> attach_job(const Invocation& args, CliContext& cli);
Result<int> cancel_job(const Invocation& args, CliContext& cli);
Result<int> show_job_log(const Invocation& args, CliContext& cli);
Result<int> drain_node(const Invocation& args, CliContext& cli);        // node_acts.cpp
Result<int> resume_node(const Invocation& args, CliContext& cli);       // node_acts.cpp
Result<int> forget_node(const Invocation& args, CliContext& cli);       // node_acts.cpp
Result<int> act_on_unit(const Invocation& args, CliContext& cli);       // unit.cpp
Result<int> list_units(const Invocation& args, CliContext& cli);        // unit.cpp
Result<int> invalidate_cache(const Invocation& args, CliContext& cli);  // cache.cpp
Result<int> run_service_command(const Invocation& args, CliContext& cli);
// deploy.cpp
Result<int> deploy_service(const Invocation& args, CliContext& cli);
Result<int> list_deployments(const Invocation& args, CliContext& cli);
Result<int> watch_deployment(const Invocation& args, CliContext& cli);
Result<int> roll_back_deployment(const Invocation& args, CliContext& cli);
Result<int> remove_deployment(const Invocation& args, CliContext& cli);
Result<int> serve_assistant(const Invocation& args, CliContext& cli);  // mcp.cpp

// develop: develop.cpp
Result<int> new_service(const Invocation& args, CliContext& cli);
Result<int> lint_service(const Invocation& args, CliContext& cli);

/// An internal command: `lint` starts this program with it to inspect a service library. `words`: its name
/// and the arguments in hosting/service_description.hpp. It is not in the table, because users do not type
/// it.
inline constexpr std::string_view describe_verb = "__describe";
int describe_library(const std::vector<std::string>& words);

// set up: config.cpp, context.cpp, token.cpp, and the files of their names
Result<int> add_context(const Invocation& args, CliContext& cli);
Result<int> list_contexts(const Invocation& args, CliContext& cli);
Result<int> remove_context(const Invocation& args, CliContext& cli);
Result<int> use_context(const Invocation& args, CliContext& cli);
Result<int> validate_contexts(const Invocation& args, CliContext& cli);
Result<int> config_show(const Invocation& args, CliContext& cli);
Result<int> config_check(const Invocation& args, CliContext& cli);
Result<int> config_init(const Invocation& args, CliContext& cli);
Result<int> config_path(const Invocation& args, CliContext& cli);
Result<int> run_doctor(const Invocation& args, CliContext& cli);
Result<int> issue_join_token(const Invocation& args, CliContext& cli);  // join_token.cpp
Result<int> list_join_tokens(const Invocation& args, CliContext& cli);  // join_token.cpp
Result<int> revoke_token(const Invocation& args, CliContext& cli);      // join_token.cpp
Result<int> log_in(const Invocation& args, CliContext& cli);            // login.cpp
Result<int> log_out(const Invocation& args, CliContext& cli);           // login.cpp
Result<int> show_user(const Invocation& args, CliContext& cli);         // login.cpp
Result<int> add_user(const Invocation& args, CliContext& cli);          // user.cpp
Result<int> list_users(const Invocation& args, CliContext& cli);        // user.cpp
Result<int> remove_user(const Invocation& args, CliContext& cli);       // user.cpp
Result<int> show_ca(const Invocation& args, CliContext& cli);           // keys.cpp
Result<int> rotate_key(const Invocation& args, CliContext& cli);        // keys.cpp
Result<int> issue_token(const Invocation& args, CliContext& cli);
Result<int> show_token(const Invocation& args, CliContext& cli);
Result<int> show_capabilities(const Invocation& args, CliContext& cli);
Result<int> show_cheat(const Invocation& args, CliContext& cli);
Result<int> show_completions(const Invocation& args, CliContext& cli);
Result<int> show_help(const Invocation& args, CliContext& cli);
Result<int> show_version(const Invocation& args, CliContext& cli);

}  // namespace p2p

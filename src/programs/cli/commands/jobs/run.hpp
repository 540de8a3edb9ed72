// How `run` builds the request of POST /jobs and starts the job; `jobs retry` uses parts of it. It refuses a command or a
// script whose meaning is ambiguous.
#pragma once

#include <string>
#include <vector>

#include "cli/cli_context.hpp"
#include "cli/command_line/accepting.hpp"
#include "cli/command_line/invocation.hpp"
#include "cli/connection/node_session.hpp"

namespace p2p {

inline constexpr Option group_option{.names = "--group", .purpose = "group nodes that have identical output"};
inline constexpr Option raw_option{
    .names = "--raw",
    .purpose =
        "write the command's output byte for byte, without the node's name; requires exactly one node"};
inline constexpr Option detach_job_option{.names = "--detach",
                                          .purpose = "print the job id and return without waiting"};
inline constexpr Option plan_job_option{.names = "--dry-run",
                                        .purpose = "print the nodes and batches without running anything"};
inline constexpr Option ignore_services_option{
    .names = "--ignore-services",
    .purpose = "do not wait for deployed services after a restart, or to avoid an accepted outage"};
inline constexpr Option force_restart_option{
    .names = "--force",
    .purpose = "restart despite locks and package managers, and even if the node would not start again"};
inline constexpr Option wait_jobs_option{.names = "--wait-jobs",
                                         .purpose = "wait for other jobs that the restart would end"};

inline constexpr std::chrono::seconds time_for_request{30};  ///< --timeout of `run` is for the nodes

/// The requests of `run`, `reboot` and `patch`.
[[nodiscard]] Result<Value> job_body(const Invocation& args, CliContext& cli);
[[nodiscard]] Result<Value> reboot_body(const Invocation& args);
[[nodiscard]] Result<Value> patch_body(const Invocation& args);

/// The request with the selectors, --batch, --batch-wait, --max-failures and --timeout.
[[nodiscard]] Result<Value> with_targets(const Invocation& args, Value body);

/// The handler of `run --runbook`.
[[nodiscard]] Result<int> run_runbook(const Invocation& args, CliContext& cli);

/// The member `env`: these variables with their values in this process's environment. invalid_params when one is not set.
[[nodiscard]] Result<Value> env_member(const std::vector<std::string>& names);

/// The members `script` or `script_base64` for these bytes. `line_endings`: "auto", "lf" or "keep". invalid_params names
/// the cause.
[[nodiscard]] Result<Value> script_members(std::string script, std::string_view line_endings);

/// invalid_params if stdin has data that no command would get. `cat > FILE` would then empty that file.
[[nodiscard]] Result<void> check_no_input_is_lost(const Invocation& args, const CliContext& cli);

/// Whether the command line obviously reboots the machine.
[[nodiscard]] bool is_reboot_command(std::string_view line);

/// Adds --timeout and --batch-wait to a request.
[[nodiscard]] Result<void> add_job_durations(const Invocation& args, Value& body);

/// POST /jobs, with hints in its errors.
[[nodiscard]] Result<Value> post_job(P2PClient& client, const Value& body);

/// POST /jobs/{id}/retry, likewise.
[[nodiscard]] Result<Value> post_retry(P2PClient& client, const std::string& id, const Value& options);

/// Sets the member `name` to the names of these files, as far as they fit.
void name_job(Value& body, const std::vector<std::string>& paths);

[[nodiscard]] std::vector<std::string> node_ids_in(const Value& rows);

/// Prints the warnings and notes of a plan or job, except those that the plan `shown` has.
void print_job_warnings(CliContext& cli, const Value& job, const Value& shown = {});

/// For --detach. Returns the exit status.
[[nodiscard]] int print_detached(CliContext& cli, const Value& job);

/// Says that no node matches, and returns the exit status.
[[nodiscard]] int report_no_match(const Invocation& args, CliContext& cli);

/// Replaces the selectors of a request by these node ids.
void select_exactly(Value& body, const std::vector<std::string>& nodes);

struct JobSubmission {
  Value shown_plan{};  ///< its warnings are not repeated
  std::function<Result<Value>(P2PClient& client, const Value& body)> post = &post_job;
  RiskConsent* consent = nullptr;  ///< of an earlier request of the same command
};

/// Starts the job, or prints its plan for --dry-run. Follows its output unless --detach was given, and sends it standard
/// input if the request has `stdin`. Returns the exit status.
[[nodiscard]] Result<int> start_and_follow(const Invocation& args, CliContext& cli, NodeSession& session,
                                           const Value& body, const JobSubmission& how = {});

/// Adds --force, --wait-jobs, --keep-available and --ignore-services to a request, as far as the command has them.
void add_restart_options(const Invocation& args, Value& body);

/// The request with the member `accept`, unless that would be empty.
[[nodiscard]] Value with_acceptance(Value body, const Acceptance& accepted);

/// Gets the plan of a request, asking about its risks, and prints its warnings.
[[nodiscard]] Result<Value> show_job_plan(CliContext& cli, P2PClient& client, const Value& body,
                                          const JobSubmission& how, RiskConsent& consent);

/// Like `start_and_follow`, but asks first on every context, and then starts exactly the machines that were shown.
[[nodiscard]] Result<int> confirm_and_follow(const Invocation& args, CliContext& cli, NodeSession& session,
                                             std::string_view verb, Value body,
                                             const JobSubmission& how = {});

}  // namespace p2p

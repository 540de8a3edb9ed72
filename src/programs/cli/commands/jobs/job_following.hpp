// Shows the output of a job, for `run` and `jobs`. When the connection is lost or goes silent, the job continues; this
// connects again and resumes where it was.
#pragma once

#include "cli/commands/jobs/job_input.hpp"
#include "cli/commands/jobs/job_output.hpp"
#include "cli/connection/node_session.hpp"

namespace p2p {

enum class OnInterrupt { cancel_job, leave_job };

/// Prints the output until the job ends, and then its summary. `job`: its document. Returns the exit status: 0 when the
/// command succeeded on every node and all output was printed, else 7. `input` gets the states of the nodes.
/// With `cancel_job`, it also returns 7 as soon as the job only waits for machines that are off.
[[nodiscard]] Result<int> follow_job(const Invocation& args, CliContext& cli, NodeSession& session,
                                     const Value& job, OnInterrupt on_interrupt, JobInput* input = nullptr);

/// POST /jobs, with the output in the same response, where `follow_job` finds it. Returns the job.
[[nodiscard]] Result<Value> post_followed_job(P2PClient& client, const Value& body);

/// By this, the node recognises a reader that reconnects, and one that writes to a terminal.
[[nodiscard]] const std::string& job_reader_name();

/// Tells the node that a terminal has shown the end of a job that this command has started. If that fails, the job counts as unwatched.
void confirm_job_watched(P2PClient& client, const std::string& job);

/// Prints the output so far. Returns 0, or 7 when some of it is missing.
[[nodiscard]] Result<int> print_job_log(const Invocation& args, CliContext& cli, NodeSession& session,
                                        const Value& job);

/// Whether --raw was given. The command need not have that option.
[[nodiscard]] bool wants_raw_view(const Invocation& args);

/// Whether the command prints a list after the job, in a format that has no place for the job's output.
[[nodiscard]] bool wants_only_rows(const Invocation& args, const CliContext& cli);

/// invalid_params when --raw was given but cannot work with the other options, or for this job or plan.
[[nodiscard]] Result<void> check_raw_view(const Invocation& args, const CliContext& cli, const Value& job);

/// The job's document once it has ended, or as it is after `longest`.
[[nodiscard]] Result<Value> await_job(P2PClient& client, const std::string& job,
                                      std::chrono::milliseconds longest);

[[nodiscard]] std::string job_path(std::string_view job);

/// Names the nodes whose jobs are missing from `document`, a response of GET /jobs.
void warn_of_incomplete_job_list(CliContext& cli, const Value& document);

}  // namespace p2p

// Act: `run` and `jobs`, shell commands on many machines.
#include "cli/commands/groups.hpp"
#include "cli/verbs/verbs.hpp"

namespace p2p {
namespace {

constexpr Argument run_arguments[] = {
    {.name = "COMMAND", .purpose = "for the shell of each node; write -- before it", .takes_rest = true}};
constexpr Option group_option = {.names = "--group", .purpose = "group nodes that have identical output"};
constexpr Option raw_option = {.names = "--raw", .purpose = "write the exact bytes of one node's output"};
constexpr Option detach_job_option = {.names = "--detach", .purpose = "print the id of the job and return"};
constexpr Option plan_job_option = {.names = "--dry-run",
                                    .purpose = "print the nodes and batches, and run nothing"};
constexpr Option run_options[] = {
    {.names = "--batch",
     .value = "N|N%",
     .purpose = "number of nodes at the same time; stops at the first failure",
     .default_value = "all"},
    {.names = "--batch-wait", .value = "DUR", .purpose = "pause before the next nodes begin"},
    {.names = "--max-failures",
     .value = "N|N%",
     .purpose = "begin on no further nodes when more than N have failed"},
    plan_job_option,
    {.names = "--exec", .purpose = "pass the words of COMMAND exactly; no shell interprets them"},
    group_option,
    raw_option,
    {.names = "--timeout",
     .value = "DUR",
     .purpose = "time limit on each node: 10m, 2h",
     .default_value = "none"},
    detach_job_option,
    {.names = "--script",
     .value = "FILE|-",
     .purpose = "run this script, by its #! line; COMMAND is its arguments",
     .value_kind = ValueKind::file},
    {.names = "--line-endings",
     .value = "auto|lf|keep",
     .purpose = "of the script; auto converts CRLF and refuses a mix",
     .default_value = "auto",
     .value_kind = ValueKind::choice,
     .choices = "auto|lf|keep"},
    {.names = "--env",
     .value = "NAME",
     .purpose = "pass this variable of your environment; its value is not stored",
     .repeatable = true},
    {.names = "--dir", .value = "PATH", .purpose = "folder in which it runs", .default_value = "/"}};
constexpr std::string_view run_examples[] = {
    "p2p_admin run --node 'web-*' -- systemctl is-active nginx",
    "p2p_admin run --role worker --batch 25% -- 'apt-get update && apt-get -y upgrade'",
    "p2p_admin run --group -- uname -r",
    "p2p_admin run --node web-1 --exec -- rm -r '/srv/shop old'",
    "p2p_admin run --node db-1 --raw -- tar -cz /etc > etc.tar.gz",
    "p2p_admin run --node db-1 --env PGPASSWORD -- pg_dump -f /srv/shop.sql shop",
    "p2p_admin run --script patch.sh --timeout 2h -- --reboot"};
constexpr std::string_view run_about =
    "Prints each line as it comes, with its node in front, and then the nodes that did not succeed.\n"
    "Without selectors it runs on all machines; add --status alive to leave out those that are off.\n"
    "The job continues if this terminal is lost: reattach with `jobs attach`. Ctrl-C cancels it.\n"
    "Exits with 0 when it succeeded on every selected machine and all output was printed, else with 7.\n";

constexpr Argument known_job[] = {
    {.name = "ID", .purpose = "of the job; its first letters are enough", .required = true}};
constexpr Option attach_options[] = {group_option, raw_option};
constexpr Option jobs_ls_options[] = {{.names = "--limit",
                                       .value = "N",
                                       .purpose = "number of jobs; running ones are always listed",
                                       .default_value = "100"}};
constexpr Option retry_options[] = {
    {.names = "--unknown", .purpose = "also where the outcome is unknown; the command may then run twice"},
    plan_job_option,
    group_option,
    raw_option,
    detach_job_option};
constexpr std::string_view jobs_retry_examples[] = {"p2p_admin jobs retry k7m2xq --dry-run",
                                                    "p2p_admin jobs retry k7m2xq"};
constexpr std::string_view jobs_examples[] = {"p2p_admin jobs", "p2p_admin jobs attach k7m2xq"};
constexpr std::string_view jobs_ls_examples[] = {"p2p_admin jobs ls -o wide"};
constexpr std::string_view jobs_attach_examples[] = {"p2p_admin jobs attach k7m2xq"};
constexpr std::string_view jobs_cancel_examples[] = {"p2p_admin jobs cancel k7m2xq"};
constexpr std::string_view jobs_log_examples[] = {"p2p_admin jobs log k7m2xq --group"};
constexpr OptionSets job_option_sets = message_options | connection_options | output_options;
constexpr Command job_verbs[] = {
    {.name = "ls",
     .group = Group::act,
     .purpose = "the jobs of all nodes, newest first",
     .run = &list_jobs,
     .options = jobs_ls_options,
     .option_sets = job_option_sets,
     .examples = jobs_ls_examples},
    {.name = "attach",
     .group = Group::act,
     .purpose = "show its output from the beginning, and follow it",
     .run = &attach_job,
     .arguments = known_job,
     .options = attach_options,
     .option_sets = job_option_sets,
     .examples = jobs_attach_examples,
     .description = "Ends with the job, with the exit code of `run`. Ctrl-C leaves the job alone.\n"},
    {.name = "cancel",
     .group = Group::act,
     .purpose = "end it on all nodes",
     .run = &cancel_job,
     .arguments = known_job,
     .option_sets = job_option_sets | confirmation_options,
     .examples = jobs_cancel_examples,
     .description = "Waits until the nodes confirm. Exits with 7 if one does not; it gets the cancel when it "
                    "returns.\n"},
    {.name = "retry",
     .group = Group::act,
     .purpose = "run it again where it failed or did not run",
     .run = &retry_job,
     .arguments = known_job,
     .options = retry_options,
     .option_sets = job_option_sets | confirmation_options,
     .examples = jobs_retry_examples,
     .description = "Starts a new job with the same command and options. Nodes where an earlier retry "
                    "succeeded are\nleft out. Variables of --env are read from your environment again.\n"
                    "The exit status is that of `run`.\n"},
    {.name = "log",
     .group = Group::act,
     .purpose = "its output so far",
     .run = &show_job_log,
     .arguments = known_job,
     .options = attach_options,
     .option_sets = job_option_sets,
     .examples = jobs_log_examples,
     .description = "Exits with 7 when part of the output is missing.\n"},
};

constexpr Command job_table[] = {
    {.name = "run",
     .group = Group::act,
     .purpose = "a shell command on many nodes:  run -- uptime",
     .run = &run_job,
     .arguments = run_arguments,
     .options = run_options,
     .option_sets = confirmable,
     .examples = run_examples,
     .description = run_about},
    {.name = "jobs",
     .group = Group::act,
     .purpose = "ls | attach | cancel | retry | log: what `run` has started",
     .run = &list_jobs,
     .options = jobs_ls_options,
     .option_sets = job_option_sets,
     .examples = jobs_examples,
     .subcommands = job_verbs},
};

}  // namespace

std::span<const Command> job_commands() noexcept { return job_table; }

}  // namespace p2p

// Run: the built-in service `system`. Metrics come from a background thread, commands and systemctl run in
// threads of their own, and other blocking work runs on the thread pool, so no method blocks the loop.
//
// main.cpp has start, end and metrics; run_commands.cpp, run_jobs.cpp, run_processes.cpp, run_records.cpp and
// run_units.cpp have the rest.
//
// Threads: the home loop.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <p2p/service.hpp>
#include <system/api.hpp>

#include "admin_work.hpp"
#include "cgroup_limits.hpp"
#include "command_guard.hpp"
#include "command_pool.hpp"
#include "disk_usage.hpp"
#include "job_commands.hpp"
#include "machine_load.hpp"
#include "node_jobs.hpp"
#include "node_records.hpp"
#include "process_reports.hpp"
#include "process_signal.hpp"
#include "processes.hpp"
#include "sample_age.hpp"
#include "sampler.hpp"
#include "service_reports.hpp"
#include "settings.hpp"
#include "steady.hpp"
#include "unit_texts.hpp"

namespace system_service {

class Run : public p2p::BaseService {
  template <class T = void>
  using Task = p2p::Task<T>;
  using Value = p2p::Value;
  /// By node, so that a broadcast may have one for each: where the rows end that the caller has.
  using Positions = std::map<std::string, std::string>;

 public:
  static constexpr auto SERVICE_NAME = "system";

  Run();
  ~Run() override;
  Task<> initialize() override;
  Task<> cleanup() override;
  Task<> config_changed() override;
  Task<Value> health_check() override;
  void set_records(NodeRecords& records) { records_ = &records; }
  void set_reports(const ServiceReports& reports) { reports_ = &reports; }
  void set_reports(const ProcessReports& reports) { process_reports_ = &reports; }
  void set_jobs(NodeJobs& jobs);
  void set_load_listener(LoadListener listener) { load_listener_ = std::move(listener); }

  // ---- metrics

  SERVICE_METHOD(
      get_system_info, (),
      description =
          "Returns the machine's name, operating system, CPUs, memory, disks and network interfaces",
      public = true, role = "viewer", cache_ttl = 60);
  Task<SystemInfo> get_system_info();

  SERVICE_METHOD(get_system_metrics, (),
                 description = "Returns CPU, memory, disk and network metrics for the last second",
                 public = true, role = "viewer", idempotent = true);
  Value get_system_metrics();

  SERVICE_METHOD(
      get_activity, (),
      description =
          "Returns the node's load: CPU, memory, calls and errors per second, and recent call durations",
      public = true, role = "viewer", idempotent = true);
  Value get_activity() { return records().load(); }

  SERVICE_METHOD(
      get_problems, (),
      description = "Lists the problems of the node and its services, and the version of each service",
      public = true, role = "viewer", idempotent = true);
  Task<Value> get_problems() { co_return records().problems((co_await p2p::this_call()).caller.role); }

  SERVICE_METHOD(read_services, (service = ""),
                 description = "Returns the state, health and metrics of the node's services", public = true,
                 role = "viewer", idempotent = true);
  Task<Value> read_services(std::string service) {
    co_return reports().copies(service, (co_await p2p::this_call()).caller.role);
  }

  SERVICE_METHOD(read_activity, (service = "", steps = 360, width = 1),
                 description = "Returns the calls, errors and latency of the last hour, newest first",
                 public = true, role = "viewer", idempotent = true);
  Value read_activity(std::string service, std::int64_t steps, std::int64_t width);

  SERVICE_METHOD(read_usage, (service, step_seconds, first, steps),
                 description = "Returns the CPU and memory of a service's processes over time, oldest first",
                 public = true, role = "viewer", idempotent = true);
  Value read_usage(std::string service, std::int64_t step_seconds, std::int64_t first, std::int64_t steps);

  SERVICE_METHOD(read_crashes, (service),
                 description = "Returns the recent crashes of a service on the node, with their last lines",
                 public = true, role = "operator", idempotent = true);
  Value read_crashes(std::string service) { return process_reports().crashes(service); }

  SERVICE_METHOD(ping, (), description = "Responds immediately, to check the connection", public = true,
                 role = "viewer", idempotent = true, threadsafe = true);
  Pong ping() { return {true, std::string(node_id()), timestamp()}; }

  // ---- commands

  // A command has a time limit of its own (command_time.hpp); the method's timeout is only a safeguard.
  SERVICE_METHOD(
      execute_command, (command, timeout = null, working_dir = null),
      description =
          "Runs a shell command as the node's user; each output stream is truncated at system.output_max",
      public = true, role = "admin", timeout = 600, failed_if = "!success");
  Task<Value> execute_command(std::string command, std::optional<std::int64_t> timeout,
                              std::optional<std::string> working_dir);

  SERVICE_METHOD(execute_simple_test, (),
                 description = "Runs echo 'Hello World' to check that this node can start commands",
                 public = true, role = "operator", failed_if = "!success");
  Task<Value> execute_simple_test() { return run_command("echo 'Hello World'", 5, "/"); }

  // ---- jobs: commands on many nodes, POST /jobs

  // Called by the job's node for each of its nodes.
  SERVICE_METHOD(start_command,
                 (job, command = "", script = "", arguments = [], timeout_ms = 0, working_dir = null,
                  script_base64 = "", env = null, user = "", input = false, reboot = null, credential = null,
                  patch = null, restart = null, secrets = [], service = "", may_fill_lost_data = false),
                 description = "Starts a job's command on this node, at most once per job", public = true,
                 role = "admin", timeout = 30, broadcastable = false, max_body = 2097152, secret = "env");
  Task<Value> start_command(std::string job, std::string command, std::string script,
                            std::vector<std::string> arguments, std::int64_t timeout_ms,
                            std::optional<std::string> working_dir, std::string script_base64,
                            std::optional<Value> env, std::string user, bool input,
                            std::optional<Value> reboot, std::optional<Value> credential,
                            std::optional<Value> patch, std::optional<Value> restart,
                            std::vector<std::string> secrets, std::string service, bool may_fill_lost_data);

  SERVICE_METHOD(read_command,
                 (job, after = 0, max_bytes = 65536, attach = false, release = false, await_start = false),
                 description =
                     "Returns the output of a job's command on this node from byte offset `after`, and how "
                     "the command ended. Waits up to 5 s for new output or the end",
                 public = true, role = "admin", idempotent = true, timeout = 60, broadcastable = false);
  Task<Value> read_command(std::string job, std::int64_t after, std::int64_t max_bytes, bool attach,
                           bool release, bool await_start);

  SERVICE_METHOD(follow_command, (job, after = 0),
                 description =
                     "Streams the output lines of a job's command on this node, skipping the first `after` "
                     "lines, and then how the command ended",
                 public = true, role = "admin", idempotent = true, stream = true, timeout = 600,
                 broadcastable = false);
  p2p::Stream<Value> follow_command(std::string job, std::int64_t after);

  SERVICE_METHOD(stop_command, (job), description = "Terminates a job's command on this node", public = true,
                 role = "admin", idempotent = true, broadcastable = false);
  Task<Value> stop_command(std::string job);

  // The jobs that this node keeps, for /jobs of any node.
  SERVICE_METHOD(list_jobs, (node = ""),
                 description =
                     "Lists the jobs that were started from this node, newest first; with `node`, only those "
                     "that selected it",
                 public = true, role = "admin", idempotent = true);
  Task<std::vector<Value>> list_jobs(std::string node);

  SERVICE_METHOD(get_job, (job, with_request = false),
                 description = "Returns a job that was started from this node, with its nodes", public = true,
                 role = "admin", idempotent = true);
  Task<Value> get_job(std::string job, bool with_request);

  SERVICE_METHOD(read_job, (job, after = 0, node = "", follow = false, format = "lines", reader = ""),
                 description =
                     "Returns a job's output as lines or chunks, from the position `after` (0 is the start); "
                     "with `follow`, keeps streaming until the job finishes",
                 public = true, role = "admin", idempotent = true, stream = true, timeout = 600);
  p2p::Stream<Value> read_job(std::string job, std::int64_t after, std::string node, bool follow,
                              std::string format, std::string reader);

  SERVICE_METHOD(cancel_job, (job), description = "Cancels a job on all of its nodes", public = true,
                 role = "admin", idempotent = true);
  Task<Value> cancel_job(std::string job);

  SERVICE_METHOD(retry_job, (job, options),
                 description = "Runs a job of this node again where no attempt has succeeded", public = true,
                 role = "admin", broadcastable = false, secret = "options");
  Task<Value> retry_job(std::string job, Value options);

  // ---- processes

  SERVICE_METHOD(
      list_processes, (filter_name = null, limit = 1000, sort = "pid"),
      description = "Lists processes; filter_name matches part of the name, and sort is cpu, memory or pid",
      public = true, role = "operator", idempotent = true);
  Task<Value> list_processes(std::optional<std::string> filter_name, std::int64_t limit, std::string sort);

  SERVICE_METHOD(get_process_info, (pid), description = "Returns the details of one process", public = true,
                 role = "operator", idempotent = true);
  Task<ProcessInfo> get_process_info(std::int64_t pid);

  SERVICE_METHOD(
      terminate_process, (pid, force = false, create_time = null, grace = 5),
      description =
          "Sends SIGTERM to a process (SIGKILL with force) and waits up to `grace` seconds for it to exit; "
          "with create_time (from list_processes), refuses if the pid now belongs to another process",
      public = true, role = "admin", timeout = 45, broadcastable = false, failed_if = "!success");
  Task<Termination> terminate_process(std::int64_t pid, bool force, std::optional<double> create_time,
                                      std::int64_t grace);

  // ---- units of systemd

  SERVICE_METHOD(list_services, (pattern = "*.service", limit = 500),
                 description = "Lists systemd units and their states", public = true, role = "operator",
                 cache_ttl = 5, idempotent = true);
  Task<UnitList> list_services(std::string pattern, std::int64_t limit);

  SERVICE_METHOD(service_action, (service_name, action),
                 description =
                     "Starts, stops, restarts, reloads, enables or disables a unit listed in "
                     "system.services_allow and waits for the new state; status works for any unit",
                 public = true, role = "admin", timeout = 300, failed_if = "!success");
  Task<ServiceActionResult> service_action(std::string service_name, std::string action);

  // ---- what the node has recorded, for GET /cluster/logs, /cluster/audit and /cluster/traces of any node

  SERVICE_METHOD(read_log,
                 (level = "trace", logger = [], service = [], text = "", grep = "", since = "", tail = 100,
                  before = {}, follow = false, after = ""),
                 description =
                     "Returns the last lines of the node's log, and new ones with `follow`; takes the same "
                     "filters as GET /logs",
                 public = true, role = "operator", idempotent = true, stream = true, timeout = 600);
  p2p::Stream<Value> read_log(std::string level, std::vector<std::string> logger,
                              std::vector<std::string> service, std::string text, std::string grep,
                              std::string since, std::int64_t tail, Positions before, bool follow,
                              std::string after);

  SERVICE_METHOD(read_journal,
                 (unit = [], priority = "", grep = "", since = "", until = "", tail = 100, before = {},
                  follow = false, after = ""),
                 description =
                     "Returns the last entries of the machine's systemd journal, and new ones with `follow`; "
                     "takes the same filters as GET /cluster/journal",
                 public = true, role = "admin", idempotent = true, stream = true, timeout = 600);
  p2p::Stream<Value> read_journal(std::vector<std::string> unit, std::string priority, std::string grep,
                                  std::string since, std::string until, std::int64_t tail, Positions before,
                                  bool follow, std::string after);

  SERVICE_METHOD(read_audit,
                 (text = "", limit = 100, before = {}, user = "", action = "", since = "", until = "",
                  about = "", command = ""),
                 description = "Returns the latest records of the node's audit log, newest first",
                 public = true, role = "admin", idempotent = true);
  Task<std::vector<Value>> read_audit(std::string text, std::int64_t limit, Positions before,
                                      std::string user, std::string action, std::string since,
                                      std::string until, std::string about, std::string command);

  SERVICE_METHOD(verify_audit, (),
                 description = "Checks that no record of the node's audit log was changed or removed",
                 public = true, role = "admin", idempotent = true, timeout = 600, failed_if = "!success");
  Task<Value> verify_audit();

  SERVICE_METHOD(read_calls,
                 (method = "", errors = false, slow = "", text = "", limit = 100, before = {}, sort = ""),
                 description =
                     "Lists the latest calls that reached the node, newest first; `sort` sets another order, "
                     "such as -duration_ms for the slowest first",
                 public = true, role = "viewer", idempotent = true);
  std::vector<Value> read_calls(std::string method, bool errors, std::string slow, std::string text,
                                std::int64_t limit, Positions before, std::string sort);

  // ---- cached results

  // Called by other nodes. Services use `cache.invalidate(...)`, operators `p2p_admin cache invalidate`.
  SERVICE_METHOD(
      invalidate_results, (results),
      description =
          "Invalidates cached results on this node; `results` is an object, or a list of objects, with one "
          "of the fields method (optionally with params), service, tag or all (set to true)",
      public = true, role = "operator", idempotent = true);
  InvalidatedResults invalidate_results(Value results) {
    return {runtime().invalidate_results(results, false).get<std::vector<std::string>>()};
  }

 private:
  void describe();
  [[nodiscard]] NodeRecords& records() const;
  [[nodiscard]] const ServiceReports& reports() const;
  [[nodiscard]] const ProcessReports& process_reports() const;
  [[nodiscard]] NodeJobs& jobs() const;
  Task<std::string> write_script(std::string text);
  Task<std::string> write_script_to_disk(std::string text);
  [[nodiscard]] std::shared_ptr<JobCommands::Running> command_of(const std::string& job) const;
  [[nodiscard]] DetachedCommands* detached_for(const std::string& job) const;
  Task<Value> await_reply(std::function<void(DetachedCommands::Reply)> ask);
  Task<> refuse_if_revoked(Value credential);
  [[nodiscard]] DetachedCommands& detached_for_job(const p2p::Context& call) const;
  Task<Value> check_restart(Value options);
  Task<> start_detached(DetachedOrder order);
  Task<> wake_command_readers();
  [[nodiscard]] std::string position_in(const Positions& positions) const;
  void read_config();
  Task<> refresh_disks();
  Task<> query_mounts();
  Task<> check_sampler();
  void report_load() const;
  bool is_sampler_late(std::int64_t age_ms);
  [[nodiscard]] std::int64_t sample_age_ms() const;
  [[nodiscard]] Machine machine() const;
  [[nodiscard]] KillRules kill_rules() const;

  Task<Value> run_command(std::string command, std::optional<std::int64_t> timeout, std::string working_dir);
  Task<CommandOutcome> run_to_end(CommandPool& pool, CommandRequest request);
  Task<CommandOutcome> run_systemd_tool(const char* tool, std::vector<std::string> arguments, bool only_looks,
                                        std::int64_t ms, std::size_t output);
  Task<CommandOutcome> run_systemctl(std::vector<std::string> arguments, std::size_t output);
  Task<CommandOutcome> act_on_unit(std::string action, std::string unit);
  Task<UnitState> read_unit_state(std::string unit);
  Task<UnitState> watch_start(std::string unit, UnitState first);
  Task<std::vector<std::string>> read_unit_log(std::string unit, std::string since);
  Task<bool> was_skipped(std::string unit, UnitState state, std::string since);
  Task<std::string> failed_dependencies(UnitState state);

  NodeRecords* records_ = nullptr;
  const ServiceReports* reports_ = nullptr;
  const ProcessReports* process_reports_ = nullptr;
  NodeJobs* jobs_ = nullptr;
  LoadListener load_listener_;
  Settings settings_;
  Sampler sampler_;
  SampleAge sample_age_;
  AdminWork admin_work_;
  CommandGuard guard_;
  CommandPool commands_, systemctl_, job_pool_;
  JobCommands job_commands_{job_pool_};
  std::uint64_t last_script_ = 0;
  DiskUsage disks_;
  std::optional<Limits> limits_;
  std::shared_ptr<Processes> processes_;  // shared with pool jobs, which may outlive a call
};

}  // namespace system_service

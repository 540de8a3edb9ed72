// The contract (p2p/contract.hpp) of the built-in service `system`: information about the machine, its
// processes and its systemd units.
//
//   #include <system/api.hpp>
//   auto system = proxy.contract<system_service::System>();      // of another node: contract<...>("worker-1")
//   auto info = co_await system.get_system_info();               // info.hostname
//
// Names and units are those of psutil: sizes in bytes, percentages from 0 to 100, points in time in seconds
// since the epoch, disk times in milliseconds. `timestamp` is RFC 3339 in UTC. Fields may be added; none is
// renamed.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <p2p/contract.hpp>

namespace system_service {

struct DiskSpace {
  std::int64_t total = 0, used = 0, free = 0;
};

struct SystemInfo {
  std::string hostname, platform, architecture;
  std::int64_t cpu_count = 0, memory_total = 0, boot_time = 0;
  std::map<std::string, DiskSpace> disk_usage;  ///< by mount point
  std::vector<std::string> stale_mounts;  ///< mounts that do not respond; disk_usage has their last values
  std::vector<std::string> network_interfaces;
  std::string kernel, os;
  std::string node_id, node_version;
  std::string timestamp;
};

struct Memory {
  double percent = 0;
  std::int64_t available = 0, used = 0, total = 0;
};

/// The sum over all whole disks since boot; never decreases.
struct DiskIo {
  std::int64_t read_count = 0, write_count = 0, read_bytes = 0, write_bytes = 0;
  std::int64_t read_time = 0, write_time = 0, read_merged_count = 0, write_merged_count = 0, busy_time = 0;
};

/// The sum over all network interfaces except `lo` since boot; never decreases.
struct NetworkIo {
  std::int64_t bytes_sent = 0, bytes_recv = 0, packets_sent = 0, packets_recv = 0;
  std::int64_t errin = 0, errout = 0, dropin = 0, dropout = 0;
};

/// The limits of the node's cgroup; a member is absent unless the limit is below what the machine has.
struct Limits {
  std::optional<std::int64_t> memory;
  std::optional<double> cpus;
};

struct SystemMetrics {
  double cpu_percent = 0;
  Memory memory;
  double memory_percent = 0;
  DiskIo disk_io;
  NetworkIo network_io;
  std::vector<double> load_average;  ///< over 1, 5 and 15 minutes
  std::int64_t process_count = 0;
  std::string timestamp;
  std::vector<double> cpu_percent_per_core;
  std::int64_t sample_age_ms = 0;     ///< age of the figures
  std::int64_t sample_window_ms = 0;  ///< period that the CPU percentages cover
  std::string node_id;
  std::optional<Limits> limits;  ///< absent when nothing is limited
};

struct CommandResult {
  std::string command;
  std::optional<std::int64_t>
      return_code;  ///< negative signal number when a signal ended the command; null after a timeout
  std::string stdout, stderr;
  bool success = false;
  std::string working_dir;
  std::int64_t timeout_used = 0;
  std::string platform = "Unix", method = "async_subprocess";
  std::string timestamp;
  std::int64_t duration_ms = 0;
  bool stdout_truncated = false, stderr_truncated = false;
  std::int64_t stdout_bytes = 0, stderr_bytes = 0;  ///< length of the whole output, before truncation
  std::optional<std::string> error;                 ///< present only after a timeout
  std::optional<std::string>
      note;  ///< present only when there is something to say about a time limit, jobs that were ended or the output
  std::optional<p2p::Bytes> stdout_base64,
      stderr_base64;  ///< the bytes of output that is not UTF-8, else absent
};

struct ProcessRow {
  std::int64_t pid = 0;
  std::string name, username;
  std::string status;      ///< as in psutil: "running", "sleeping", "disk-sleep", "stopped", "zombie", ...
  double cpu_percent = 0;  ///< of one core, since the previous request if at most 60 s ago, else since start
  double memory_percent = 0;
  double create_time = 0;  ///< seconds since the epoch
};

struct ProcessList {
  std::vector<ProcessRow> processes;
  std::int64_t total = 0;     ///< number of matching processes, including those beyond `limit`
  std::int64_t not_read = 0;  ///< number of processes that were skipped: only the first 10,000 are read
  std::string timestamp;
  bool truncated = false;  ///< `limit` or `not_read` has left processes out
};

struct MemoryInfo {
  std::int64_t rss = 0, vms = 0;
};

struct ProcessInfo {
  std::int64_t pid = 0;
  std::string name, username, status;
  double cpu_percent = 0, memory_percent = 0;
  MemoryInfo memory_info;
  double create_time = 0;
  std::int64_t num_threads = 0;
  std::vector<std::string> cmdline;     ///< truncated to 4 KiB
  std::optional<std::string> exe, cwd;  ///< null when not readable
  std::int64_t ppid = 0;
  std::optional<std::int64_t> open_files;   ///< number of open file descriptors; null when not readable
  std::optional<std::int64_t> connections;  ///< number of open sockets; null when not readable
  std::string timestamp;
};

struct Termination {
  std::int64_t pid = 0;
  std::string name, signal;                  ///< "SIGTERM" or "SIGKILL"
  bool terminated = false;                   ///< the process ended within the grace period
  std::optional<std::int64_t> exit_seen_ms;  ///< time from signal to exit; null when the process still runs
  bool success = false;
  std::string timestamp;
};

/// A systemd unit, with the columns of `systemctl list-units`.
struct UnitRow {
  std::string name, load, active, sub, description;
};

struct UnitList {
  std::vector<UnitRow> services;
  std::int64_t total = 0;  ///< number of matching units, including those beyond `limit`
  std::string timestamp;
  bool truncated = false;  ///< `limit` has left units out
};

struct ServiceActionResult {
  std::string service_name, action;
  bool success =
      false;  ///< the unit has the state asked for; for `status`: its state is known, whatever it is
  std::int64_t return_code = 0;
  std::string stdout, stderr;
  std::string active_state, sub_state;  ///< after the action; empty when systemd does not report them
  std::string reason;            ///< why the unit has not the state asked for, or has failed; else empty
  std::vector<std::string> log;  ///< then: its last lines in the journal
  std::string timestamp;
  std::string unit_file_state;  ///< "enabled", "disabled", "static", "masked", ...
  std::string warning;  ///< what the user should know even after a success, such as a needed daemon-reload
};

struct Pong {
  bool pong = true;
  std::string node_id, timestamp;
};

struct InvalidatedResults {
  std::vector<std::string> methods;  ///< methods of this node whose cached results were invalidated
};

struct System : p2p::Contract {
  static constexpr std::string_view SERVICE_NAME = "system";
  p2p::Method<"get_system_info()", SystemInfo()> get_system_info{this};
  p2p::Method<"get_system_metrics()", SystemMetrics()> get_system_metrics{this};
  p2p::Method<"ping()", Pong()> ping{this};
  p2p::Method<"execute_simple_test()", CommandResult()> execute_simple_test{this};
  p2p::Method<"execute_command(command, timeout, working_dir)",
              CommandResult(std::string, std::int64_t, std::optional<std::string>)>
      execute_command{this};
  p2p::Method<"list_processes(filter_name, limit, sort)",
              ProcessList(std::optional<std::string>, std::int64_t, std::string)>
      list_processes{this};
  p2p::Method<"get_process_info(pid)", ProcessInfo(std::int64_t)> get_process_info{this};
  p2p::Method<"terminate_process(pid, force, create_time, grace)",
              Termination(std::int64_t, bool, std::optional<double>, std::int64_t)>
      terminate_process{this};
  p2p::Method<"list_services(pattern, limit)", UnitList(std::string, std::int64_t)> list_services{this};
  p2p::Method<"service_action(service_name, action)", ServiceActionResult(std::string, std::string)>
      service_action{this};
};

}  // namespace system_service

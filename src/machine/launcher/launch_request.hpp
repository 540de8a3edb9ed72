// What a node asks the launcher, what it gets back, and the names that follow from a request. Text in, text out.
// A connection to `socket_path` carries one line in each direction:
//
//   start PORT SERVICE SLOT MEMORY_MIB CPU_PERCENT TASKS    fails if that unit exists
//   keep ... TASKS STOP_SECONDS                             the same for a program, which systemd gives time to stop
//   end PORT SERVICE SLOT                                   has systemd stop the unit gracefully, and does not wait
//   stop PORT SERVICE SLOT                                  kills the unit's processes, and waits until they are gone
//   show PORT SERVICE SLOT
//   purge PORT SERVICE                                      deletes account and data; fails while the service runs
//   data PORT SERVICE                                       asks whether its data folder has files
//
//   ok UID PID CGROUP [data]
//   error MESSAGE
//
// SLOT is a number. For the unit of a task it is task-NUMBER, so that no node takes that unit for a copy of the service.
//
// A unit runs `p2p_runner SOCKET NODE_UID STATE CACHE PRIVATE`, from the launcher's own folder. `Names` explains these.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <string>
#include <string_view>

namespace p2p::launcher {

inline constexpr const char* socket_path = "/run/p2p-admin-launch.sock";  ///< missing while the socket is off
inline constexpr const char* socket_unit = "p2p-admin-launch.socket";
inline constexpr const char* enable_command = "systemctl enable --now p2p-admin-launch.socket";
inline constexpr const char* state_root = "/var/lib/p2p_admin-services";
inline constexpr const char* cache_root = "/var/cache/p2p_admin-services";
inline constexpr const char* units_folder = "/run/systemd/transient";  ///< has a file while a unit exists
inline constexpr const char* account_prefix = "p2ps-";
inline constexpr std::size_t max_line_bytes = 2048;

template <class T>
using Outcome = std::expected<T, std::string>;

enum class Verb : std::uint8_t { start, stop, show, purge, keep, end, data };

struct Request {
  Verb verb = Verb::show;
  std::uint16_t port = 0;  ///< of the node; two nodes on one machine share no account
  std::string service{};
  std::uint32_t slot = 0;  ///< distinguishes the units of one service, which share its account and data
  /// 0 sets no limit.
  std::uint32_t memory_mib = 0, cpu_percent = 0, tasks = 0;
  std::uint32_t stop_seconds = 0;
  bool is_task = false;  ///< the unit runs a task in the service's environment, and not the service

  friend bool operator==(const Request&, const Request&) = default;
};

struct Answer {
  std::uint32_t uid = 0;  ///< 0: there is no such account
  std::int32_t pid = 0;   ///< of the runner; 0: it does not run
  std::string cgroup{};   ///< as in /proc/PID/cgroup; empty if the unit has none
  bool has_data = false;
  bool is_disk_full = false;  ///< of its data folder

  friend bool operator==(const Answer&, const Answer&) = default;
};

/// The three folders belong to the account, have mode 0700, and may contain programs.
struct Names {
  std::string account;         ///< p2ps-DIGEST
  std::string unit;            ///< p2p-admin-service-SERVICE@PORT-SLOT.service
  std::string all_units;       ///< a pattern for every slot
  std::string runner_socket;   ///< where the node listens: an abstract address, without its leading NUL
  std::string state_folder;    ///< kept until `purge`
  std::string cache_folder;    ///< likewise; also HOME
  std::string private_folder;  ///< of this unit alone: empty at first, and deleted after the unit has ended
};

[[nodiscard]] Names names_of(const Request& request);
/// The request to `end` this unit, if it is one of a service and not of a task.
[[nodiscard]] Outcome<Request> parse_unit_name(std::string_view unit);

/// Lines include their newline.
[[nodiscard]] std::string encode_request(const Request& request);
[[nodiscard]] Outcome<Request> parse_request(std::string_view line);
[[nodiscard]] std::string encode_answer(const Outcome<Answer>& answer);
/// The error is the launcher's message, or says that the line is no answer.
[[nodiscard]] Outcome<Answer> parse_answer(std::string_view line);

}  // namespace p2p::launcher

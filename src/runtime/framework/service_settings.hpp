// ServiceSettings: the operator's settings for one service, from its service.toml; for the built-in `system`,
// from the node's configuration. hosting reads the file; a service without one has the defaults below.
//
// Changes are applied to the running object (LiveService::apply), except for `enabled`, `entry` and `build`,
// which decide what is loaded, and `role` and `process`, which are fixed at the start.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <p2p/value.hpp>

#include "framework/program_settings.hpp"
#include "model/var_type.hpp"
#include "registry/method_override.hpp"

namespace p2p {

enum class ReloadMode {
  overlap,     ///< the new generation starts while the old one serves, for services without state on disk
  stop_first,  ///< the old one ends before the new one starts, for services that own a port or a lock
  manual,      ///< a changed folder is loaded only when the operator reloads it; then as with `pause`
  pause  ///< new calls wait while the new generation starts, so it finds all that the old one has written
};

/// The account that a service asks for. hosting/accounts/account_choice.hpp decides which one it gets.
enum class Isolation {
  unstated,  ///< its own on a packaged node, and otherwise the node's
  shared,    ///< the node's
  account,   ///< its own
  automatic  ///< its own where the launcher exists, and otherwise the node's
};

/// How long a service with `start = "debug"` may stay at a breakpoint.
inline constexpr std::chrono::hours debugging_time{1};

/// For a service in a process of its own: how it is started, its environment and its limits.
struct ProcessSettings {
  /// 0: no limit.
  struct Limits {
    std::int64_t memory_mib = 512;
    std::int64_t cpu_percent = 0;  ///< of one core, averaged over 10 s
    std::int64_t processes = 64;
    std::int64_t tasks = 512;  ///< processes and threads together; only under its own account
    std::int64_t open_files = 256;
    /// concurrent calls into the service and out of it; twice as many are accepted, the rest waits
    std::int64_t in_flight = 256;
    std::chrono::milliseconds hang_timeout{30'000};
    std::int64_t threads = 4;           ///< of Python, for plain methods and `run_blocking`
    std::int64_t stream_threads = 256;  ///< of Python, one for each plain generator
    [[nodiscard]] bool operator==(const Limits&) const = default;
  };

  bool own_process = false;          ///< for services in C++, which otherwise run inside the node
  bool manual = false;               ///< the process is started manually, for example under a debugger
  bool is_debugged = false;          ///< implies `manual`; its start and its calls may take `debugging_time`
  std::vector<std::string> command;  ///< for a host in another language; starts with the program
  std::string python = "python3";
  std::string nodejs{};          ///< the interpreter of a service for the Node.js SDK; empty: it is none
  std::vector<std::string> env;  ///< names of variables that are passed on from the node's environment
  Limits limits;
  Isolation isolation = Isolation::unstated;  ///< `automatic` once such a service has got its own account
  std::optional<ProgramSettings> program{};
  [[nodiscard]] bool asks_for_account() const noexcept {
    return isolation == Isolation::account || isolation == Isolation::automatic;
  }
  [[nodiscard]] bool operator==(const ProcessSettings&) const = default;
};

struct ServiceSettings {
  /// Options of the C++ build. The paths are absolute, or folders of the service's own.
  struct Build {
    std::vector<std::string> flags, include, link;
    [[nodiscard]] bool operator==(const Build&) const = default;
  };
  /// When failed starts make the service `failed`, after which it is tried only every 30 s.
  struct Restart {
    int max_failures = 5;
    std::chrono::milliseconds window{60'000};       ///< plus the time that the starts themselves may take
    bool counts_failures = true;                    ///< false in a debugger: the pause never grows
    std::chrono::milliseconds if_unhealthy_for{0};  ///< 0: an unhealthy copy is not restarted
    [[nodiscard]] bool operator==(const Restart&) const = default;
  };
  struct Health {
    std::optional<std::chrono::milliseconds> interval;  ///< none: the node's setting; 0: only during rollouts
    std::chrono::milliseconds timeout{5'000};
    std::chrono::milliseconds warm_up{0};  ///< after a start, until the check must have passed
    [[nodiscard]] bool operator==(const Health&) const = default;
  };

  bool enabled = true;
  bool interchangeable = false;  ///< any copy can answer any call
  bool exclusive = false;        ///< at most one copy runs in the cluster
  bool stateful = false;         ///< its data folder belongs to its machine, and to one process at a time
  bool is_stateless = false;     ///< has `stateful = false`, so the files in its data folder are disposable
  bool asks_for_promotion = false;  ///< has `promote_late_calls = true`, which has no effect
  std::string entry;                ///< the file to run; empty: there is only one candidate
  ReloadMode reload = ReloadMode::pause;
  Role role = Role::operator_;  ///< of the service's own identity
  std::string domain;           ///< empty: as declared by the service
  std::chrono::milliseconds start{30'000}, stop{10'000};
  Restart restart;
  Health health;
  Build build;
  ProcessSettings process;
  MethodOverrides methods;
  Value config = Value::object();
  std::map<std::string, std::string> vars;   ///< by key of `config`: the variable that gives its value
  std::map<std::string, VarType> var_types;  ///< by key of `vars`; without one, the value is text
  /// By key of `vars` that declares no type: that of its value in the file's `config`, unless that is text. They are in
  /// `var_types` too, except in a version that has InheritedTypes.
  std::map<std::string, VarType> implied_types;
  std::map<std::string, std::string> events;  ///< by event: the method that handles it

  std::string file;  ///< "my_service/service.toml", for messages; empty: there is none
  std::string hash;  ///< SHA-256 of the file in hexadecimal; empty: there is none

  /// Whether no other version may run beside one with these settings.
  [[nodiscard]] bool runs_alone() const noexcept { return exclusive || stateful; }
  /// Whether replacing `other` by this needs no action.
  [[nodiscard]] bool operator==(const ServiceSettings& other) const = default;
};

}  // namespace p2p

// ServiceReport: the state of a deployed service on one node. Nodes exchange it in this form.
#pragma once

#include <chrono>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "base/result.hpp"
#include "deploy/releases/release_run.hpp"
#include "deploy/reports/readiness.hpp"

namespace p2p {

enum class ServiceState {
  absent,
  waiting,   ///< the package could not be installed yet; `error` says why
  fetching,  ///< or being unpacked
  starting,
  running,
  failed
};
[[nodiscard]] std::string_view service_state_name(ServiceState state) noexcept;

/// A node that is `leaving` wants its copies moved. An `idle` one also refuses calls, and runs none.
enum class DrainStage { none, leaving, idle };

/// The message about a failed program has the cause in its first line, and then the program's last lines.
[[nodiscard]] inline std::string lines_after_cause(const std::string& message) {
  const std::size_t end = message.find('\n');
  return end == std::string::npos ? std::string() : message.substr(end + 1);
}

inline constexpr std::string_view crash_of_node =
    "the node went down while the new version was running in its process; see its log for the cause";

struct ServiceReport {
  std::string service;
  std::string package{};  ///< that is installed; empty: none
  std::string
      wanted{};  ///< that this node tries to run, as far as it knows; empty: none, or it keeps what it has
  ServiceState state = ServiceState::absent;
  std::string error{};  ///< one line
  /// How long it has been running without a problem in its `health_check`. Only known during a rollout.
  std::chrono::milliseconds healthy_for{0};
  bool is_by_hand = false;  ///< its folder was put there by hand
  std::string edits{};      ///< the files that were edited on the node, as one line
  /// `Deployment::at` of the deployment that this report is about. Nodes of protocol level 1 do not say.
  std::string attempt{};
  bool is_up = false;                           ///< some deployed version runs, healthy or not
  std::optional<Readiness> stated_readiness{};  ///< none from a node of an earlier release
  std::string readiness_detail{};
  std::string name{};                ///< by which it is called, if that differs from `service`, its folder
  std::string why_shared{};          ///< as in Confinement
  std::int64_t fetch_progress = 0;   ///< as in ServiceVersions
  bool waits_for_calls = false;      ///< the previous version finishes long calls, which `error` names
  std::optional<bool> has_data{};    ///< whether its data folder has files; none if that is not known
  bool is_node_stopping = false;     ///< the report says nothing about the version then
  bool inherits_account = false;     ///< it shares the node's account, as it did before the upgrade
  bool inherits_types = false;       ///< it gets its variables as text, as it did before the upgrade
  bool is_changing_account = false;  ///< a rollback would have to give it that account again, or is doing so
  std::set<std::string> inherited_versions{};  ///< the packages that get the node's account there
  bool is_in_process = false;  ///< it runs in the process of its node, so its crash would end the node
  std::string impairment{};    ///< as in HealthChecker; it may be ready all the same
  // Only of programs.
  std::string output{};         ///< the last lines of one that has failed
  bool is_stopping = false;     ///< some version still lingers or stops
  bool ends_with_node = false;  ///< it runs, and would not survive a restart of its node
  bool is_program = false;
  bool is_recovering = false;   ///< it is starting a version that has run there before, with a growing limit
  std::string late_traffic{};   ///< a warning about a version that was replaced since this deployment began
  std::string proxy_failure{};  ///< as in ProgramListings
  std::optional<ReleaseRun> release{};  ///< that this node runs, until the table has its outcome
  // Only of stateful services.
  /// A warning that a version was killed at `timeouts.stop` since this deployment began.
  std::string killed{};

  /// For an earlier release, as far as its other members tell.
  [[nodiscard]] Readiness readiness() const;
  /// "it is unhealthy: no database"; empty if it is ready.
  [[nodiscard]] std::string unready_reason() const;
  [[nodiscard]] Value to_value() const;
  /// invalid_params when it is not one.
  [[nodiscard]] static Result<ServiceReport> parse(const Value& value);
};

}  // namespace p2p

// VarReport: what a machine tells a coordinator about its variables. It has no values.
//
// Pure. Threads: any.
#pragma once

#include <map>

#include "vars/var_rollout.hpp"

namespace p2p {

struct VarReport {
  /// One variable of one service.
  struct Use {
    std::string service{}, name{};
    std::int64_t version = 0;  ///< with which the service runs; 0: none
    std::string problem{};     ///< why that is not the current one
    std::string type{};        ///< the type in which the service gets it; empty for text
    std::string
        replaces{};  ///< of a service that has inherited text: the type of the value in its `[config]`
    bool is_untried =
        false;  ///< from release 1.5.0: it has no config_changed(), and is not reloaded for that
    bool is_running = false;  ///< release 1.4.0 does not say
    static const DocumentType document;
  };

  /// An entry of the machine that the writer has lost.
  struct Lost {
    std::string key{};
    std::int64_t stamp = 0;
    std::string
        source{};  ///< the key of the writer's entry that has the same value, and that it has replaced
    static const DocumentType document;
  };

  std::int64_t table_version = 0;  ///< the version that the machine has last fetched
  std::int64_t newest_stamp = 0;
  bool is_busy = true, has_failed = false;  ///< with the latest change
  std::string note{};
  std::vector<Use> uses{};
  std::vector<std::string> newer{};        ///< the keys of its entries that the writer has lost
  std::chrono::milliseconds extra_time{};  ///< as in VarProgress
  bool stops_first = false;                ///< likewise
  bool is_about_service = false;           ///< likewise
  std::string proxy_failure{};             ///< likewise
  std::vector<Lost> lost{};                ///< details of `newer`, which release 1.4.0 does not send

  /// The variables of a service that is still loading are unknown.
  [[nodiscard]] bool may_read(const VarEntries& entries) const;
  /// Also limits its note and its stamp.
  [[nodiscard]] static Result<VarReport> read(const Value& received);
  static const DocumentType document;
};
using VarReports = std::map<std::string, Result<VarReport>>;  ///< by machine

/// False for a machine without a report, which is asked again before the change is accepted.
[[nodiscard]] bool may_read_vars(const std::string& machine, const VarEntries& entries,
                                 const VarReports& reports);

}  // namespace p2p

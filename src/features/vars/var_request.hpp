// VarRequest: the body of POST /vars, and the change that follows from it. Its errors never quote a value.
//
// Pure. Threads: any.
#pragma once

#include "fleet/fan_out.hpp"
#include "vars/var_report.hpp"

namespace p2p {

struct VarRequest {
  static constexpr std::size_t max_entries = 500, max_services = 64;

  VarEntries entries{};  ///< at least one, all with the same selection
  bool keeps_services = true;
  Batch batch{.number = 25, .percent = true};
  std::chrono::milliseconds healthy_for{5'000};
  bool is_forced = false, is_dry_run = false;

  [[nodiscard]] static Result<VarRequest> read(const Value& body);

  struct Cluster {
    std::vector<RuleMachine> machines{};
    VarReports reports{};  ///< of the selected machines that are on
    std::int64_t now_ms = 0;
    std::string user{};
    Value credential{};
  };
  /// Adds the change to `table`, and returns warnings for the user.
  [[nodiscard]] Result<std::vector<std::string>> plan(VarTable& table, const Cluster& cluster) const;
};

}  // namespace p2p

// The response of GET /vars: the entries, where they apply, and which versions the services use.
//
// Pure. Threads: any.
#pragma once

#include "vars/var_report.hpp"

namespace p2p {

struct VarListing {
  struct Use {
    std::string machine{}, service{}, name{};
    std::optional<std::string> selection{};
    std::optional<std::int64_t> version{};
    std::string problem{};
    bool is_running = false;
    static const DocumentType document;
  };

  std::vector<VarRow> vars{};
  std::vector<Use> uses{};
  std::vector<std::string> unreachable{}, skipped{};
  std::optional<VarChangePage> change{};
  static const DocumentType document;
};

/// `machines` has one member if `explains`.
[[nodiscard]] VarListing var_listing(const VarTable& table, const std::vector<RuleMachine>& machines,
                                     const VarReports& reports, const std::string& service, bool explains);

}  // namespace p2p

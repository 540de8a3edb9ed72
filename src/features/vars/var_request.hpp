// VarRequest: the body of POST /vars, and the change that follows from it. Its errors never quote a value.
//
// Pure. Threads: any.
#pragma once

#include "model/batch.hpp"
#include "vars/var_report.hpp"

namespace p2p {

struct VarRequest {
  static constexpr std::size_t max_entries = 500;
  struct Setting {
    std::string name{}, value{};
    bool is_secret = true;
    static const DocumentType document;
  };

  std::vector<Setting> set{};
  std::vector<std::string> keep{}, remove{};
  Selection selection{};
  std::optional<std::vector<std::string>> services{};
  static constexpr Batch batch_for_null{.number = 64};
  std::optional<Batch> batch = Batch{.number = 25, .percent = true};
  std::chrono::milliseconds healthy_for{5'000};
  bool is_forced = false, is_dry_run = false, reloads = false, replaces_services = false;
  VarEntries entries{};    ///< `validate` makes at least one
  std::string if_match{};  ///< from the query: a digest for each of `entries`, separated by commas

  [[nodiscard]] Result<void> validate();
  [[nodiscard]] std::string audit_object() const { return var_names_text(entries); }
  [[nodiscard]] bool keeps(const std::string& name) const;
  /// In the form of `if_match`.
  [[nodiscard]] std::string digests_in(const VarTable& table) const;
  static const DocumentType document;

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

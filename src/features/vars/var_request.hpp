// VarRequest: the body of POST /vars, and the change that follows from it. Its errors never quote a value.
//
// Pure. Threads: any.
#pragma once

#include <set>

#include "model/batch.hpp"
#include "model/risk.hpp"
#include "vars/var_report.hpp"

namespace p2p {

/// What a user should know about a change that is not refused. None quotes a value.
struct VarRemarks {
  std::vector<std::string> warnings{};  ///< harm may follow
  std::vector<std::string> notes{};
};

struct VarRequest {
  static constexpr std::size_t max_entries = 500, max_joined_entries = 5'000;
  struct Setting {
    std::string name{}, value{};
    bool is_secret = true;
    static const DocumentType document;
  };
  struct Source {
    Selection selection{};
    static const DocumentType document;
  };

  std::vector<Setting> set{};
  std::vector<std::string> keep{}, move{}, remove{};  ///< `validate` sorts `keep`
  Selection selection{};
  std::optional<Source> from{};
  std::optional<std::vector<std::string>> services{};
  static constexpr Batch batch_for_null{.number = 64};
  std::optional<Batch> batch = Batch{.number = 25, .percent = true};
  std::chrono::milliseconds healthy_for{5'000};
  bool is_forced = false, is_dry_run = false, reloads = false, replaces_services = false;
  Acceptance accept{};
  VarEntries entries{};      ///< `validate` makes at least one
  std::string if_match{};    ///< from the query: a digest for each of `entries`, separated by commas
  std::string if_version{};  ///< from the query: the `version` of its only entry

  [[nodiscard]] Result<void> validate();
  [[nodiscard]] std::string audit_object() const { return var_names_text(entries); }
  /// Whether the variable keeps its stored value, as in `keep` and `move`.
  [[nodiscard]] bool keeps(const std::string& name) const;
  /// The stored entry whose place `entry` takes although it has other selectors, or null if the request moves none.
  [[nodiscard]] Result<const VarEntry*> source_of(const VarEntry& entry, const VarEntries& stored) const;
  /// Those of the request, followed by those of its sources.
  [[nodiscard]] std::vector<Selection> selections_in(const VarEntries& stored) const;
  /// In the form of `if_match`.
  [[nodiscard]] std::string digests_in(const VarTable& table) const;
  /// One change for the parts of a batch. They only `set` and `keep` different names, have `if_match`, and are alike but for `for` and `accept`.
  [[nodiscard]] static Result<VarRequest> joined(const std::vector<VarRequest>& parts);
  static const DocumentType document;

  struct Cluster {
    std::vector<RuleMachine> machines{};
    VarReports reports{};  ///< of the machines of `selections_in` that are on
    std::int64_t now_ms = 0;
    std::string user{};
    Value credential{};
    bool is_by_owner = false;
    std::set<std::string> roaming{};  ///< of `machines`
  };
  /// Adds the change to `table`.
  [[nodiscard]] Result<VarRemarks> plan(VarTable& table, const Cluster& cluster) const;
};

[[nodiscard]] bool any_selects(const std::vector<Selection>& selections, const RuleMachine& machine);

}  // namespace p2p

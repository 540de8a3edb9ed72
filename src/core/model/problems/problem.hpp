// Something that an administrator has to fix. A feature gives the code and the arguments of its text, and the rest follows
// from problem_table.cpp:
//
//   all.push_back(make_problem(ProblemCode::tunnel_down, {hub, error}));
//   all.push_back(make_problem("notify", ProblemCode::row_skipped, {"receiver ops", why}));
//
// Decide by a problem's ProblemIdentity, never by its text.
//
// Pure. Threads: any.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "model/problems/problem_code.hpp"

namespace p2p {

struct DocumentType;

/// What a problem concerns.
struct ProblemScope {
  /// Each machine that reports it has a problem of its own. Otherwise coordinators report it for the cluster.
  bool machine = true;
  std::string service{}, runbook{}, receiver{}, hub{};

  bool operator==(const ProblemScope&) const = default;
  static const DocumentType document;
};

/// What a problem can follow from. It is not sent while muted or restarting machines alone account for that.
enum class ProblemCause : std::uint8_t {
  none,
  missing_machines,
  missing_coordinators,
  missing_majority,
  missing_hub,      ///< of the scope
  missing_holders,  ///< machines with a copy of the scope's service
  all_holders_missing,
  partial_upgrade,
};
/// Empty for `none`.
[[nodiscard]] std::string_view problem_cause_name(ProblemCause cause);

struct ProblemIdentity {
  std::string kind{};  ///< a group of codes
  std::string code{};  ///< a name, because nodes of later releases have more codes
  /// Tells problems of one kind, service and node apart, and stays the same while their numbers and causes change.
  std::string subject{};
  ProblemScope scope{};
  ProblemCause caused_by = ProblemCause::none;

  [[nodiscard]] bool is(ProblemCode wanted) const;
  bool operator==(const ProblemIdentity&) const = default;
  static const DocumentType document;
};

struct FeatureProblem {
  ProblemIdentity id;
  std::string reason;
  bool is_warning = false;  ///< shown, but fails no check
};

using ProblemArguments = std::initializer_list<std::string_view>;

[[nodiscard]] FeatureProblem make_problem(ProblemCode code, ProblemArguments arguments = {});
/// For the codes that have no kind of their own.
[[nodiscard]] FeatureProblem make_problem(std::string_view kind, ProblemCode code,
                                          ProblemArguments arguments);
void append_problems(std::vector<FeatureProblem>& all, std::vector<FeatureProblem> more);

/// The first clause of `text` without its numbers: "disk /data2 is 97% full; ..." becomes "disk /data2 is full".
[[nodiscard]] std::string problem_subject(std::string text);

}  // namespace p2p

// The one table of problems. docs/reference/problems.md is generated from it.
//
// Never change the `kind`, `subject` or `is_of_cluster` of a released code: open notifications are keyed by them, so receivers
// would get a false "resolved".
//
// Constant. Threads: any.
#pragma once

#include <span>

#include "model/problems/problem.hpp"

namespace p2p {

struct ProblemType {
  ProblemCode code;
  const char* name;
  const char* kind = "";  ///< empty: that of the feature that reports it
  bool is_warning = false;
  bool is_of_cluster = false;
  std::string ProblemScope::* names = nullptr;  ///< what the first argument is the name of
  ProblemCause caused_by = ProblemCause::none;
  /// {0} to {9} stand for the arguments. Without a text, ProblemTexts words it from the rows of nodes and services.
  const char *subject = "", *text = "";
  const char *meaning, *remedy;
  std::span<const char* const> actions{};  ///< that may help, the most likely first; see the reference
};

[[nodiscard]] std::span<const ProblemType> problem_types();
[[nodiscard]] const ProblemType& problem_type(ProblemCode code);
/// Null for a code of a later release.
[[nodiscard]] const ProblemType* find_problem_type(std::string_view name);

}  // namespace p2p

// The documents of system.get_problems, in which a node reports about itself, and of GET /cluster/problems.
//
// Pure. Threads: any.
#pragma once

#include <optional>

#include "model/documents/document.hpp"
#include "model/problems/problem.hpp"

namespace p2p {

/// Why a service does not run or was not updated.
struct ReportedFailure {
  std::optional<std::string> step{};
  std::string file{};
  int line = 0, column = 0;
  std::string log{}, message{};
  static const DocumentType document;
};

/// In JSON, the failure if there is one, and otherwise the sentence.
struct ProblemReason {
  std::string sentence{};
  std::optional<ReportedFailure> failure{};

  /// One escaped line.
  [[nodiscard]] std::string text() const;
  [[nodiscard]] bool empty() const { return sentence.empty() && !failure; }
};

struct ReportedUpdate {
  bool pending = false;
  ProblemReason reason{};
  static const DocumentType document;
};

/// The members of a row of /services that say what is wrong with it. Other problems have only `reason`.
struct ReportedState {
  std::string status{};
  ProblemReason reason{};
  ReportedUpdate update{};
  std::string problem{}, step{};
  bool waits_long = false;

  /// None if nothing is wrong with the service.
  [[nodiscard]] std::optional<ProblemCode> service_code() const;
  static const DocumentType document;
};

struct ReportedVersion {
  std::optional<std::string> version{};  ///< a copy that has failed has none
  std::string program{};
  std::vector<std::string> nodes{};
  std::string package{};  ///< empty: it was installed by hand, or its node runs an earlier release
  static const DocumentType document;
};

/// A row of `problems` or `warnings`.
struct ProblemRow {
  ProblemIdentity id{};
  std::string service{};  ///< part of a notification's key, so not every row with `id.scope.service` has it
  ReportedState state{};
  std::optional<std::string> detail{};
  std::string since{}, about{};
  std::vector<ReportedVersion> versions{};
  std::vector<std::string> nodes{};

  [[nodiscard]] static ProblemRow of(FeatureProblem problem);
  /// With `service` and `detail`. Clients of earlier releases show only `reason`, so it names the service too.
  [[nodiscard]] static ProblemRow of_service(const FeatureProblem& problem);
  /// Of a row of /services; none if nothing is wrong with it.
  [[nodiscard]] static std::optional<ProblemRow> of_state(const std::string& name, const Value& service);
  static const DocumentType document;
};

struct ProblemFix {
  std::string command{}, when{};
  static const DocumentType document;
};

/// A row of `summary`.
struct Problem {
  enum class Severity : std::uint8_t { problem, warning };

  std::string what{}, hint{};
  ProblemIdentity id{};
  std::string service{};
  std::vector<std::string> nodes{};
  Severity severity = Severity::problem;
  std::string short_text{}, remedy{};
  std::vector<std::string> actions{};
  std::map<std::string, std::string> muted{};  ///< until when, by node
  std::vector<ProblemFix> fixes{};

  /// It is shown, but fails no check.
  [[nodiscard]] bool is_warning() const { return severity == Severity::warning; }
  static const DocumentType document;
};

// The `read` functions accept every release. A row that cannot be read becomes the problem `problems_unreadable`.

struct ProblemReport {
  std::vector<ProblemRow> problems{}, warnings{};
  std::map<std::string, ReportedVersion> programs{};  ///< by service
  std::optional<std::vector<std::string>> running{};  ///< folders; earlier releases do not report them
  std::map<std::string, std::string> starting{};      ///< the step of each folder whose service is starting

  [[nodiscard]] static ProblemReport read(const Value& given);
  static const DocumentType document;
};

struct ProblemList {
  std::vector<ProblemRow> problems{}, warnings{};
  Array nodes{};  ///< as `read_nodes` gives them
  std::vector<Problem> summary{};
  std::vector<std::string> starting{};  ///< folders of which some copy is starting; not in the document

  [[nodiscard]] static ProblemList read(const Value& given);
  static const DocumentType document;
};

}  // namespace p2p

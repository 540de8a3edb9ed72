// ApplyPlan: the requests that make the cluster match a file, and the differences that no request can remove.
//
// Pure. Threads: any.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "bridge/node_selector.hpp"
#include "model/differences.hpp"
#include "model/documents/document.hpp"
#include "model/node_row.hpp"
#include "model/risk.hpp"
#include "model/rule.hpp"
#include "model/selection.hpp"

namespace p2p {

class FileSection;

/// In the order of execution. Whoever loses access goes first, and nothing else is removed until all that replaces it works.
enum class ApplyPhase : std::uint8_t {
  take_access,
  title,
  labels,
  settings,
  variables,
  deployments,
  runbooks,
  receivers,
  give_access,
  remove_receivers,
  remove_runbooks,
  remove_deployments,
  remove_variables,
  remove_settings
};

/// How a step relates to the others. Each entry names a thing, such as "labels of web-1" or "variable DB_HOST".
struct StepDependencies {
  std::set<std::string> changes{};
  std::set<std::string> needs{};   ///< if a change of one of these is held back, so is this step
  std::set<std::string> guards{};  ///< these must stay as they are unless this step is taken
};

/// Shown only if its step is taken. Those with the same text are joined, and their machines follow it.
struct StepWarning {
  std::string text{};
  std::set<std::string> machines{};
};

/// Consecutive steps with equal ones may share a request (step_batches.hpp).
struct StepBatch {
  std::string path{};  ///< of the batch route; empty: the step is always sent alone
  std::string kind{};

  bool operator==(const StepBatch&) const = default;
};

/// One request, or one part of a batch. Within a phase, steps run in the order in which they were planned.
struct ApplyStep {
  ApplyPhase phase = ApplyPhase::labels;
  std::string title{};  ///< "deploy shop"
  std::string path{};
  Value body{};  ///< null: DELETE
  /// What `digest` is of: "user eve". A later step for the same object sends the digest of this one's response instead.
  std::string object{};
  std::string digest{};  ///< for `if_match`; empty: none is sent
  Differences differences{};
  /// The route takes the query parameter `dry_run`, and its `warnings` then name the services that would lose ready copies.
  bool has_impact = false;
  Risks risks{};  ///< as far as its section knows them
  StepDependencies dependencies{};
  std::vector<StepWarning> warnings{};
  StepBatch batch{};
  FileSection* section = nullptr;  ///< set by ClusterDescription::compare
};

/// Why the cluster would still not be known to match the file.
struct Remainder {
  enum class Kind : std::uint8_t {
    differs,  ///< such as a removed user, or a secret that the file does not list
    unknown   ///< a machine is off or has not joined, so it cannot be compared
  };
  Kind kind = Kind::differs;
  std::string object{}, reason{};
  std::string command{};  ///< that an administrator can run; may be empty
  static const DocumentType document;
};

/// An object that cannot be applied. A remainder says why.
struct RefusedObject {
  std::string object{};
  StepDependencies dependencies{};
};

struct ApplyPlan {
  std::vector<ApplyStep> steps{};
  std::vector<Remainder> remainders{};
  std::vector<std::string> warnings{};  ///< they do not affect the exit status
  std::vector<std::string> notes{};     ///< they only inform
  Risks risks{};                        ///< of the steps that were refused because of them
  Acceptance accept{};                  ///< by the entries of the file
  std::vector<RefusedObject> refused{};
  /// About the first secret or URL that the cluster lacks. The plan is then shown, but not run.
  std::optional<Error> missing_secret{};
};

/// What one section must know of the others, for the cluster as it is, or as it will be.
struct ClusterModel {
  struct Variable {
    std::string name{};
    Selection selection{};
    std::vector<std::string> services{};
    bool is_secret = false;
  };
  struct Grant {
    std::string user{};
    Rule rule{};
  };

  NodeRows machines{};  ///< sorted by id; all of the inventory, with their labels
  std::vector<Variable> variables{};
  std::vector<std::string> skipped_variables{};  ///< as `skipped_var_names`
  /// By service, the variables that its copies report to read; only for the present.
  std::map<std::string, std::set<std::string>> read_variables{};
  std::vector<Grant> rules{};
  std::set<std::string> runbooks{}, services{};
  std::map<std::string, NodeSelector>
      selectors{};                         ///< of the file's deployments, by service; only for the future
  std::set<std::string> event_runbooks{};  ///< those that a receiver can use

  /// Null if it has not joined.
  [[nodiscard]] const NodeRow* find_machine(std::string_view id) const;
};

struct PlanInput {
  ClusterModel now{}, future{};
  bool prunes = false;
  std::string caller{};  ///< the subject of the token
  /// The commands that set the secrets and URLs which the file names and the cluster lacks.
  std::vector<std::string> secret_commands{};
};

/// For a dry run that is repeated to learn what else its step would do.
[[nodiscard]] Acceptance acceptance_of_all(const Risks& risks);

/// Adds the remainder for a machine that is off, or unknown if `row` is null. The plan names each machine once.
void add_absent_machine(const std::string& id, const NodeRow* row, ApplyPlan& plan);

}  // namespace p2p

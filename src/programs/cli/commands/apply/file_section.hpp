// FileSection: one section of cluster.toml, such as [users]. It reads its part of the file and of the cluster, and plans the
// requests between them. The calls come in this order:
//
//   read -> fetch -> describe -> preview -> plan -> prepare and finish for each step -> from fetch to plan again
//
// `export` calls only `fetch` and `exported`. `read`, `describe`, `plan` and `exported` never talk to the cluster.
#pragma once

#include <filesystem>
#include <memory>
#include <string>
#include <vector>

#include "base/text/toml.hpp"
#include "cli/commands/apply/plan.hpp"
#include "cli/connection/node_session.hpp"

namespace p2p {

struct ApplyConnection {
  const Invocation& args;
  CliContext& cli;
  NodeSession& session;      ///< to a coordinator, as an administrator; its timeout applies to each request
  bool is_networked = true;  ///< false: local mode, which has neither users nor labels
  bool is_export = false;
  bool has_changed_labels = false;  ///< copies may be moving because of this run
};

class FileSection {
 public:
  FileSection() = default;
  FileSection(const FileSection&) = delete;
  FileSection& operator=(const FileSection&) = delete;
  virtual ~FileSection() = default;

  /// Its key in the file.
  [[nodiscard]] virtual std::string_view name() const = 0;
  /// The JSON Schema of its value. `named`: as for `document_schema`.
  [[nodiscard]] virtual Value schema(Value& named) const = 0;

  /// Only if the file has the section. `node` outlives this object, and errors come from `invalid_at`. `folder`: the file's.
  [[nodiscard]] virtual Result<void> read(const TomlNode& node, const std::filesystem::path& folder,
                                          CliContext& cli) = 0;
  /// Whether `fetch` and `describe` are needed even if the file lacks the section.
  [[nodiscard]] virtual bool informs_others() const { return false; }
  /// Replaces what it has fetched before. `machines`: as in ClusterModel.
  [[nodiscard]] virtual Result<void> fetch(const ApplyConnection& connection, const NodeRows& machines) = 0;
  /// Whether the `describe` of an earlier section needs this one's objects.
  [[nodiscard]] virtual bool is_described_first() const { return false; }
  /// Adds its objects to both models. `input.prunes` is false if the file lacks the section.
  virtual void describe(PlanInput& /*input*/) const {}
  /// Only if the file has the section. Asks the node for the dry runs that `plan` needs.
  virtual void preview(const ApplyConnection& /*connection*/, const PlanInput& /*input*/) {}
  /// Only if the file has the section. Pure. An error refuses the whole file.
  [[nodiscard]] virtual Result<void> plan(const PlanInput& input, ApplyPlan& plan) const = 0;

  /// For a step without `has_impact`: asks the node what else the plan should say. It must change nothing.
  virtual void add_warnings(const ApplyStep& /*step*/, const ApplyConnection& /*connection*/,
                            std::vector<std::string>& /*warnings*/) const {}
  /// Before the step's request, for example to upload a package.
  [[nodiscard]] virtual Result<void> prepare(const ApplyStep& /*step*/,
                                             const ApplyConnection& /*connection*/) {
    return {};
  }
  /// The body of that request, which may have more than the plan has compared.
  [[nodiscard]] virtual Value request_body(const ApplyStep& step) const { return step.body; }
  /// After it: waits until the change has taken effect. An error stops the run. It may add the machines that lack the change,
  /// and warnings, to `outcome`. Those in the response's `unreachable` and `warnings` are added anyway. For a batch it
  /// is called once, with the first step.
  [[nodiscard]] virtual Result<void> finish(const ApplyStep& /*step*/, const Value& /*response*/,
                                            const ApplyConnection& /*connection*/, ApplyPlan& /*outcome*/) {
    return {};
  }

  /// What it has fetched as TOML, beginning with an empty line. It adds what it had to leave out to `gaps`.
  [[nodiscard]] virtual std::string exported(const ClusterModel& now, ApplyPlan& gaps) const = 0;
};

using FileSections = std::vector<std::unique_ptr<FileSection>>;

/// In the order of an exported file.
[[nodiscard]] FileSections make_file_sections();

[[nodiscard]] std::unique_ptr<FileSection> make_title_section();
[[nodiscard]] std::unique_ptr<FileSection> make_color_section();
[[nodiscard]] std::unique_ptr<FileSection> make_labels_section();
[[nodiscard]] std::unique_ptr<FileSection> make_settings_section();
[[nodiscard]] std::unique_ptr<FileSection> make_vars_section();
[[nodiscard]] std::unique_ptr<FileSection> make_deployments_section();
[[nodiscard]] std::unique_ptr<FileSection> make_runbooks_section();
[[nodiscard]] std::unique_ptr<FileSection> make_receivers_section();
[[nodiscard]] std::unique_ptr<FileSection> make_users_section();

}  // namespace p2p

// ClusterDescription: cluster.toml, read into its sections, and the plan that follows from it (ADR 0073).
//
//   Result<ClusterDescription> file = ClusterDescription::read(text, folder, cli);
//   Result<ApplyPlan> plan = file->compare(connection, prunes);
#pragma once

#include "cli/commands/apply/file_section.hpp"

namespace p2p {

/// What every section needs to know about the cluster.
struct ClusterFacts {
  std::string cluster_id{}, caller{};
  bool is_networked = true;
  NodeRows machines{};  ///< as in ClusterModel

  /// Fails unless the node is a coordinator, the caller an administrator or, with `only_reads`, a reviewer, and all coordinators have this release.
  [[nodiscard]] static Result<ClusterFacts> fetch(P2PClient& client, bool only_reads);
};

class ClusterDescription {
 public:
  static constexpr std::int64_t format = 1;
  /// Reading takes about fifty times as much memory.
  static constexpr std::size_t max_bytes = std::size_t{16} << 20;

  /// Makes the checks that need no cluster. Errors have the detail `line`.
  [[nodiscard]] static Result<ClusterDescription> read(std::string_view text,
                                                       const std::filesystem::path& folder, CliContext& cli);

  /// Fetches the cluster's state, and returns the steps in their order. They point to the sections of this object.
  [[nodiscard]] Result<ApplyPlan> compare(ApplyConnection& connection, bool prunes);

 private:
  [[nodiscard]] bool has(const FileSection& section) const { return root_->find(section.name()) != nullptr; }
  [[nodiscard]] Result<void> check_cluster(const ClusterFacts& facts) const;

  std::unique_ptr<const TomlNode> root_;
  FileSections sections_ = make_file_sections();
};

/// The whole cluster as such a file. `gaps` gets what could not be included.
[[nodiscard]] Result<std::string> export_cluster(ApplyConnection& connection, ApplyPlan& gaps);

/// Keeps one remainder for each object and reason, and each warning once.
void drop_repetitions(ApplyPlan& plan);

}  // namespace p2p

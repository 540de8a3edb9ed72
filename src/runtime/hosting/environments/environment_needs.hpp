// EnvironmentNeeds: decides which virtual environments the services of one node need. A version's files are here only while
// it is installed, so the names of its environment are recorded then, and forgotten when the version is no longer kept.
//
// Pure. Threads: any.
#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/time/clock.hpp"
#include "hosting/environments/environment_holds.hpp"
#include "hosting/environments/kept_versions.hpp"
#include "model/documents/document.hpp"

namespace p2p {

/// Stands for an environment whose name is not known, usually because an earlier release has chosen it. That can be any of
/// EnvironmentRecord::inherited, or any in the cache of the service's account.
inline constexpr const char* unknown_environment = "*";

struct ServiceEnvironments {
  std::vector<std::string> folder{};                           ///< for the files that are in its folder now
  std::map<std::string, std::vector<std::string>> versions{};  ///< by package
  std::vector<std::string> needed{};  ///< all of these, and what was needed a moment ago
  UnknownMembers unknown{};

  static const DocumentType document;
};

/// The file venv/PORT.json in the state directory. The other nodes of that directory read it too.
struct EnvironmentRecord {
  std::map<std::string, ServiceEnvironments> services{};
  std::vector<std::string> inherited{};  ///< what the state directory had when a name was not known
  std::vector<std::string> unswept{};    ///< services whose account may have environments to remove
  UnknownMembers unknown{};

  /// What must stay in the state directory.
  [[nodiscard]] std::set<std::string> needed() const;

  static const DocumentType document;
};

/// What a service's folder asks for.
struct FolderEnvironment {
  std::string service;
  std::string package{};                            ///< empty: it was installed by hand
  std::optional<std::vector<std::string>> names{};  ///< none: its service.toml has an error
};

/// What is on the disk.
struct EnvironmentSurvey {
  std::optional<std::set<std::string>> folders{};  ///< none: the services folder cannot be read
  std::vector<FolderEnvironment> changed{};        ///< since the last survey; all in the first
  std::set<std::string> present{};                 ///< the environments in the state directory
  std::set<std::string> has_run{};                 ///< services that have left a data folder or an account
};

class EnvironmentNeeds {
 public:
  /// A need lasts this much longer, which covers a folder that is being replaced.
  static constexpr std::chrono::seconds grace{20};

  /// `saved`: none at the first start of this release.
  EnvironmentNeeds(std::optional<EnvironmentRecord> saved, Instant now);

  /// Returns the services that have ceased to need an environment.
  [[nodiscard]] std::set<std::string> update(const EnvironmentSurvey& survey, const KeptVersions& kept,
                                             const std::vector<EnvironmentHold>& holds, Instant now);
  [[nodiscard]] const EnvironmentRecord& record() const noexcept { return record_; }

 private:
  void note_folder(const FolderEnvironment& found);
  /// Returns whether there were any.
  [[nodiscard]] bool note_unknown_versions(const EnvironmentSurvey& survey, const KeptVersions& kept);
  void note_hold(const EnvironmentHold& hold, Instant now);
  void forget_ended(const std::string& service, const EnvironmentSurvey& survey, const KeptService& kept);
  /// Returns whether a name has left `needed`.
  [[nodiscard]] bool update_needed(const std::string& service, bool is_changing, Instant now);

  bool is_first_;
  EnvironmentRecord record_;
  std::map<std::string, std::string> installed_;                     // service -> package, from its folder
  std::map<std::string, std::map<std::string, Instant>> needed_at_;  // service -> name -> the last time
};

}  // namespace p2p

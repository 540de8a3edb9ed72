// DataWatch: knows whether the data folders of the deployed services on this node have files. It looks from time to time, and
// at once for a plan. For a plan, it also looks at the folder of a service that the table does not know on this node.
//
// Threads:  the main loop.
// Lifetime: the constructor's arguments outlive it.
#pragma once

#include <chrono>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "deploy/data/data_record.hpp"
#include "deploy/deploy_context.hpp"
#include "hosting/service_loader.hpp"

namespace p2p {

class DataWatch {
 public:
  /// For `refresh`. No service has this name.
  static constexpr std::string_view all_services = "*";

  explicit DataWatch(DeployContext& node) : node_(node) {}

  /// Call it once a second, and after each change of the table before any service is installed.
  void watch(const DeploymentTable& table);
  /// Looks at the folder of this service now. `done` runs within a second, even if that look takes longer.
  void refresh(std::string_view service, Job done);
  /// Has no `has_files` unless the service is loaded here, or had data here.
  [[nodiscard]] DataSight sight(const std::string& service) const;
  /// For the other services that `refresh` has looked at lately: whether their folders have files.
  [[nodiscard]] std::map<std::string, bool, std::less<>> found_files() const;

 private:
  struct Folder {
    std::optional<bool> has_files;
    bool began_empty = false, was_unprotected = false;  // as in DataSight
    bool had_files = false, is_stateful = false;
    bool is_costly = false;     // as in DataLook
    bool may_write = false;     // the copy has run since the look that followed its last stop
    bool is_last_look = false;  // that look is under way
    bool is_looking = false, has_failed = false;
    bool has_other_name = false;  // its data folder is named after the service, which differs from its folder
    Instant looked_at{}, changed_at{};
    Instant started_at{};                       // of the copy
    std::vector<std::shared_ptr<Job>> waiting;  // for the next look; each runs when no folder has it any more
  };

  [[nodiscard]] static std::chrono::nanoseconds pause_after_look(const Folder& folder);
  [[nodiscard]] bool is_running(const std::string& service) const;
  void begin_search(std::string_view service);
  void note_name(const std::string& service, Folder& folder) const;
  void look(const std::string& service, Folder& folder);
  void note_emptying(const std::string& service, Folder& folder, bool has_files);
  void take(const std::string& service, Folder& folder, const Result<ServiceLoader::DataLook>& found);

  DeployContext& node_;
  std::map<std::string, Folder, std::less<>> folders_, searched_;  // for `sight`, and for `found_files`
  const std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

}  // namespace p2p

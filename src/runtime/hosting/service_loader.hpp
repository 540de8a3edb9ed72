// ServiceLoader: loads and stops the services of this node, by the name of their folder. ServicesFolder implements it with
// files and processes. Features and ServiceActions use only this interface, so that a simulation can supply the services.
//
// Threads: the main loop.
#pragma once

#include <functional>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "framework/service_registry.hpp"
#include "hosting/accounts/inherited_versions.hpp"
#include "hosting/environments/kept_versions.hpp"

namespace p2p {

class ProcessFence;

class ServiceLoader {
 public:
  /// Loads the service of this folder again, even if nothing has changed.
  virtual void force_load(const std::string& folder) = 0;
  /// The same on the operator's request. Also loads a version that has crashed a node while loading, or that
  /// waits because of reload = "manual". False when the folder does not exist.
  [[nodiscard]] virtual bool reload(const std::string& folder) = 0;
  /// A deployment has changed the folder. Its files are loaded once, whoever notices them first (installation_load.hpp).
  /// False when the folder is not known yet; it is then loaded when it is found.
  [[nodiscard]] virtual bool load_installed(const std::string& folder) = 0;
  /// A deployment is about to change single files of the folder. Only a load from now on counts for `load_installed`.
  virtual void expect_change(const std::string& folder) = 0;
  /// Stops the service until it is loaded again, because another node is to run it.
  virtual void stand_by(const std::string& folder, const std::string& why) = 0;

  /// Stops the service until `enable`, also across restarts of the node. Fails when that cannot be saved.
  [[nodiscard]] virtual Result<void> disable(const std::string& folder) = 0;
  [[nodiscard]] virtual Result<void> enable(const std::string& folder) = 0;
  [[nodiscard]] virtual bool is_disabled(std::string_view folder) const = 0;
  /// Whether a backup or a restore keeps the service stopped for now.
  [[nodiscard]] virtual bool is_held(std::string_view folder) const = 0;

  /// Whether the folder is being examined or built, or is about to be.
  [[nodiscard]] virtual bool is_busy(std::string_view folder) const = 0;
  /// Whether a unit that the registry does not know still runs, such as an old version from before the node's start.
  [[nodiscard]] virtual bool has_stopping_unit(const std::string& folder) const = 0;
  /// Whether the registry knows all services that were in the folder at the start.
  [[nodiscard]] virtual bool first_scan_done() const = 0;

  /// As in account_choice.hpp and owned_service.hpp.
  [[nodiscard]] virtual bool gives_accounts() const = 0;
  [[nodiscard]] virtual Result<void> require_own_account(const std::string& folder) = 0;

  // As in inherited_versions.hpp.
  [[nodiscard]] virtual bool shares_inherited_account(const std::string& /*folder*/) const { return false; }
  /// The folders for which that is true.
  [[nodiscard]] virtual std::vector<std::string> inherited_services() const { return {}; }
  [[nodiscard]] virtual std::set<std::string> inherited_versions(const std::string& /*folder*/) const {
    return {};
  }
  /// Whether a service runs under its own account, and could not be started again because the launcher is off.
  [[nodiscard]] virtual bool misses_launcher() const { return false; }
  /// Returns true if the service has to be loaded again, because its account or the types of its variables change.
  [[nodiscard]] virtual bool follow_renewal(const std::string& /*folder*/, Renewal /*step*/,
                                            const std::string& /*package*/) {
    return false;
  }
  [[nodiscard]] virtual bool is_renewing(const std::string& /*folder*/) const { return false; }

  // As in inherited_types.hpp.
  /// Whether the version in the folder, which has these settings, gets text in place of its implied types.
  [[nodiscard]] virtual bool keeps_text_vars(const std::string& /*folder*/,
                                             const ServiceSettings& /*settings*/) const {
    return false;
  }
  /// The same for the running version.
  [[nodiscard]] virtual bool has_inherited_types(const std::string& /*folder*/) const { return false; }

  struct DataLook {
    bool has_files = false;
    bool is_costly = false;     ///< the launcher had to be asked
    bool is_disk_full = false;  ///< only the launcher reports that
  };
  using DataDone = std::move_only_function<void(Result<DataLook>)>;
  /// Finds out whether the service has data on this node right now, under whichever account. It need not run, or even be
  /// installed. `done` runs in a later turn. After an error, the answer is not known.
  virtual void look_for_data(const std::string& folder, DataDone done) = 0;

  /// With a `fence` the service starts. Otherwise it waits, stands by or, with Lease::none, fails.
  struct LeaseAnswer {
    ServiceSlot::Lease lease{};
    std::string reason{};
    std::shared_ptr<ProcessFence> fence{};
    bool may_pass =
        false;  ///< the failure may end without a change of the service, so the start is tried again
  };
  /// Asked before a process of an exclusive service is started, and repeatedly while it waits.
  std::function<LeaseAnswer(const std::string& folder)> ask_lease;
  /// Asked before a folder is loaded of which no version runs. After true, the loader does nothing until the next request for a load.
  std::function<bool(const std::string& folder)> defers_start;
  static constexpr const char* deferred_start_step = "waiting for the current version";
  /// Says whose virtual environments must stay. Unless it is set before the loader starts, none is removed.
  std::function<KeptVersions()> kept_versions;

 protected:
  ~ServiceLoader() = default;
};

}  // namespace p2p

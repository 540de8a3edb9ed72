// ServiceVersions: the services that were deployed to this node: their folders, and the packages they came from.
//
//   versions.install("web_check", hash, false, [](Result<void> done) { ... });
//
// Threads:  the main loop; `done` runs there, in a later turn.
// Lifetime: after its destruction no callback runs.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "base/result.hpp"

namespace p2p {

enum class Removal : std::uint8_t {
  of_folder,
  of_deployment  ///< undoes a first one: a folder that people had put there before stays, and is theirs again
};

class ServiceVersions {
 public:
  using Done = std::move_only_function<void(Result<void>)>;
  struct Installed {
    std::string service, package;
    std::vector<std::string> previous;  ///< packages that ran before and are kept, the last one first
    std::string edits{};                ///< the files that were edited here, as one line; a few seconds old
    std::string
        program_digest{};  ///< what a program runs if it has the files of `package`; empty: unknown, or no program
  };

  ServiceVersions() = default;
  ServiceVersions(const ServiceVersions&) = delete;
  ServiceVersions& operator=(const ServiceVersions&) = delete;
  virtual ~ServiceVersions() = default;

  /// Gets the package, from another node that has it if it is not here, checks it, and exchanges the folder in one
  /// step. Succeeds when this version is installed already. Errors: conflict when there is a folder that was put there
  /// by hand, and `replace` is false; not_found when no node that can be reached has the package; unavailable when the
  /// disk is full or read-only, or another node of this machine is writing: try again later.
  virtual void install(std::string service, std::string package, bool replace, Done done) = 0;
  /// Installs `package` again if its files were edited here; the edited folder is kept. The result says whether they were.
  /// With `gets_account`, it fails with conflict if the service has written into its folder.
  using Restored = std::move_only_function<void(Result<bool>)>;
  virtual void restore(std::string service, std::string package, bool gets_account, Restored done) = 0;
  /// Removes the folder of a deployed service; succeeds when there is none. A folder that was put there by hand stays:
  /// conflict.
  virtual void remove(std::string service, Removal what, Done done) = 0;
  [[nodiscard]] virtual std::vector<Installed> installed() const = 0;
  /// Changes for as long as the download of this package advances; 0 if there is none.
  [[nodiscard]] virtual std::uint64_t fetch_progress(const std::string& /*package*/) const { return 0; }
};

}  // namespace p2p

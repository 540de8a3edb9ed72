// InheritedTypes: the versions of services whose variables were text before the upgrade from release 1.5.0, although their
// `[config]` has values of other types. They keep getting text until they are deployed again
// (docs/adr/0104-a-variable-takes-effect.md).
//
// A version is the hash of its package. For a folder that was not deployed it is the hash of its service.toml, so that
// editing that file counts as a deployment.
//
// Threads: any.
#pragma once

#include <memory>
#include <string>

#include "hosting/accounts/inherited_versions.hpp"

namespace p2p {

struct ServiceSettings;

class InheritedTypes {
 public:
  /// Lists nothing, and saves nothing.
  InheritedTypes();
  /// Reads the file, or creates it. Call it before the node makes its folders `run` and `data`.
  InheritedTypes(const AccountPolicy& policy, Log& log);

  /// `package`: empty for a folder that was not deployed.
  [[nodiscard]] bool keeps_text(const std::string& service, const std::string& package,
                                const ServiceSettings& settings) const;
  /// As in InheritedVersions.
  [[nodiscard]] bool follow_renewal(const std::string& service, Renewal step,
                                    const std::string& package) const {
    return versions_->follow_renewal(service, step, package);
  }
  [[nodiscard]] bool is_being_renewed(const std::string& service) const {
    return versions_->is_being_renewed(service);
  }

 private:
  std::shared_ptr<InheritedVersions> versions_;
};

}  // namespace p2p

// Decides under which account a service runs: its own, the node's, or none.
//
// Threads: any. `find_account_facts` reads the disk.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "framework/service_settings.hpp"
#include "hosting/accounts/inherited_versions.hpp"
#include "hosting/hosting_result.hpp"

namespace p2p {

/// The node's part in the decision. With these defaults, as in `lint`, every service runs as a plain process.
struct AccountPolicy {
  bool require_account = false;
  bool allow_shared_account = true;
  std::uint16_t port = 0;
  std::string python_sdk{};  ///< its place tells whether this node is the installed one
  std::string folder{};      ///< nodes/PORT in the state directory
  std::string services_dir{};
  bool is_packaged = false;                        ///< the node runs in the package's systemd unit
  std::shared_ptr<InheritedVersions> inherited{};  ///< null unless it does
};

enum class LauncherState : std::uint8_t {
  unusable,  ///< no systemd, or this is not the package's program and user
  off,
  away,  ///< enabled, but its socket is missing at the moment
  ready
};

struct AccountFacts {
  LauncherState launcher = LauncherState::unusable;
  std::string record{};       ///< the path of its AccountRecord, if the service has run under its account
  std::string own_data{};     ///< the data folder of that account
  std::string stale_data{};   ///< its data_dir from before, if that still has files
  std::string requirement{};  ///< the path of its account_requirement_file, if that exists
  bool is_inherited = false;  ///< this version is one of the InheritedVersions
};

struct AccountChoice {
  bool is_own = false;
  std::string why_shared{};   ///< as in Confinement
  bool is_inherited = false;  ///< it shares the node's account only because it did so before the upgrade
  bool returns_data = false;  ///< its data has to be copied back from its own account
};

[[nodiscard]] bool is_launcher_enabled();
/// Whether this node can use the launcher, at least once that is on.
[[nodiscard]] bool can_have_units(const AccountPolicy& policy);
/// Whether a service that asks for its own account gets one, or waits for it, instead of sharing the node's.
[[nodiscard]] bool gives_accounts(const AccountPolicy& policy);

/// Whether the launcher has created the account, and has not purged it. Any unit would create it again.
[[nodiscard]] bool has_service_account(const AccountPolicy& policy, const std::string& service);

/// `version`: as in InheritedVersions; empty for one that is not installed.
[[nodiscard]] AccountFacts find_account_facts(const AccountPolicy& policy, const std::string& service,
                                              const std::string& version);

[[nodiscard]] HostingResult<AccountChoice> choose_account(Isolation asked, const AccountPolicy& policy,
                                                          const AccountFacts& facts);

/// Gives a service that states no `isolation` the settings of one under its own account. Fails if it has others that would
/// defeat that account.
[[nodiscard]] HostingResult<void> settle_on_own_account(ServiceSettings& settings);

}  // namespace p2p

// The dry run of `config set` and `config unset`. Each machine makes its usual checks, and says which values it would have.
//
// Threads: the main loop, except for `preview_own_settings`.
#pragma once

#include "config/managed_settings.hpp"
#include "feature/feature.hpp"
#include "model/differences.hpp"

namespace p2p {

/// Takes {config}, and changes nothing. Responds with {settings}, or with {error} if the machine would refuse the change.
inline constexpr PeerRoute preview_settings_route{.verb = "POST",
                                                  .pattern = "/peer/config/preview",
                                                  .scope = "admin:nodes",
                                                  .timeout = std::chrono::seconds(5)};

/// The response of that route for `changes` that `check_setting_changes` has accepted. Passwords are masked. Blocks.
[[nodiscard]] Value preview_own_settings(const ManagedStore& store, const Value& changes);

/// The same for the audit log, without the values of settings that can hold a secret. Empty if the change would be refused.
[[nodiscard]] Differences own_setting_differences(const ManagedStore& store, const Value& changes);

struct SettingsPreview {
  Value changes{};  ///< as Differences reports them; machines with the same values share their rows
  std::vector<std::string> warnings{};
};

/// Asks the machines, which must be on.
void preview_settings(Executor& loop, Peers& peers, std::vector<std::string> nodes, const Value& changes,
                      std::function<void(SettingsPreview)> done);

}  // namespace p2p

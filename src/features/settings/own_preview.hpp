// What a change of settings would do on this machine: its part of the dry run of `config set` and `config unset`.
//
// Threads: any. Both functions read files.
#pragma once

#include "config/managed_settings.hpp"
#include "model/differences.hpp"

namespace p2p {

/// The response of `preview_settings_route` for `changes` that `check_setting_changes` has accepted. Passwords are masked. Blocks.
[[nodiscard]] Value preview_own_settings(const ManagedStore& store, const Value& changes);

/// The same for the audit log, without the values of settings that can hold a secret. Empty if the change would be refused.
[[nodiscard]] Differences own_setting_differences(const ManagedStore& store, const Value& changes);

}  // namespace p2p

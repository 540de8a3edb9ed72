// A coordinator that is not the writer copies the stores with a delay, so a backup waits for it first.
#pragma once

#include <filesystem>
#include <optional>

#include "base/time/clock.hpp"

namespace p2p::backup {

/// Waits up to five seconds until the stores in the state directory have every write that was confirmed before this call,
/// and returns whether they do. Empty if no coordinator responds there, or it does not track its lag.
[[nodiscard]] std::optional<bool> wait_for_stores(const std::filesystem::path& folder, const Clock& clock);

}  // namespace p2p::backup

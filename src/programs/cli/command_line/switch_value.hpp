// The value in `--force=false`, as scripts write it with `--force=$FORCE`.
#pragma once

#include <string>
#include <string_view>

#include "base/result.hpp"

namespace p2p {

/// Whether the switch is on. invalid_params for a word that means neither yes nor no.
[[nodiscard]] Result<bool> switch_value(std::string_view key, std::string_view value);

}  // namespace p2p

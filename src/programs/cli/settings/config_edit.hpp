// Changes one setting in the text of a configuration file, and keeps everything else: other settings, comments and layout.
#pragma once

#include <string>
#include <string_view>

#include "base/result.hpp"

namespace p2p {

/// `name`: "node.address". The text is returned unchanged if the setting has that value already. Fails if the text is not
/// TOML, or the setting cannot be added to it.
[[nodiscard]] Result<std::string> with_setting(std::string_view text, std::string_view name,
                                               const Value& value);

}  // namespace p2p

#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace p2p {

/// Encodes all characters except letters, digits and -._~ as %XX.
[[nodiscard]] std::string percent_encoded(std::string_view text);
/// As in a query or a form, where + stands for a space. Nothing for a broken escape.
[[nodiscard]] std::optional<std::string> percent_decoded(std::string_view text);

}  // namespace p2p

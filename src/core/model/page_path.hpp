// Names and paths of the files that browsers get from a node. They need no decoding, and lead out of no folder.
#pragma once

#include <string_view>

namespace p2p {

/// Letters, digits, '.', '_' and '-', not beginning with a '.'.
[[nodiscard]] bool is_page_name(std::string_view name) noexcept;
/// Such names, separated by '/': "img/logo.svg". May be empty, and end with '/'.
[[nodiscard]] bool is_page_path(std::string_view path) noexcept;

}  // namespace p2p

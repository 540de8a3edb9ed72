// The web page that a service may bring: the files in its folder `ui`. Whoever can open the page gets them, so nothing
// else is read: no links, and names of letters, digits, '.', '_' and '-' that do not begin with a '.'.
//
// Threads: any; it reads from the disk, so use it on the pool.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "base/result.hpp"

namespace p2p {

/// Bytes of one file. More would need as much memory for each browser that loads it.
inline constexpr std::size_t max_page_file = 4 * 1024 * 1024;

/// The file `path` of the folder `ui` of the service in `folder`; for a folder, "" or "img/", its index.html.
/// not_found, or too_large.
[[nodiscard]] Result<std::string> read_page_file(const std::string& services_folder,
                                                 const std::string& folder, std::string_view path);

}  // namespace p2p

// The folders that systemd's PrivateTmp and ProtectHome replace for a node. A command such as `rm -f /tmp/x` succeeds
// there without touching the machine's folder, so its user is warned.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace system_service {

/// `mountinfo` has the format of /proc/self/mountinfo.
[[nodiscard]] std::vector<std::string> private_folders(std::string_view mountinfo);

/// Whether shell text names `folder` or a path in it, other than in a comment line or an argument of p2p_as_root.
[[nodiscard]] bool names_folder(std::string_view text, std::string_view folder);

/// Empty unless the text names a private folder of this process.
[[nodiscard]] std::string private_folder_warning(std::string_view text);

}  // namespace system_service

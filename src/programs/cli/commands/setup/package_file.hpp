// Recognises the kinds of package in which p2p_admin is released.
#pragma once

#include <string>
#include <string_view>

#include "base/result.hpp"

namespace p2p {

/// "deb", "rpm" or "tar.gz", by the file's first bytes. `path` is only for the error.
[[nodiscard]] inline Result<std::string_view> package_file_kind(std::string_view bytes,
                                                                const std::string& path) {
  if (bytes.starts_with("!<arch>\ndebian-binary")) return std::string_view("deb");
  if (bytes.starts_with("\xed\xab\xee\xdb")) return std::string_view("rpm");
  if (bytes.starts_with("\x1f\x8b")) return std::string_view("tar.gz");
  return fail(Errc::invalid_params, path + ": is not a Debian package, an rpm or a .tar.gz archive");
}

}  // namespace p2p

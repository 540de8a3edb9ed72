// `deploy --file`: another file of a service's folder takes the place of service.toml in the package.
//
// Threads: any; reads the disk.
#pragma once

#include "archive/package.hpp"

namespace p2p {

inline constexpr const char* settings_file_rule =
    "a path inside the service's folder, such as worker.toml, made of letters, digits and _ - . /";

/// Whether `path` follows `settings_file_rule`. Such a path needs no quotes in a printed command.
[[nodiscard]] bool is_settings_file(std::string_view path);

/// As `pack_folder`, but the package's service.toml has the content and the mode of `file`, which .deployignore may list.
/// If `file` is empty or "service.toml", nothing is replaced.
[[nodiscard]] Result<Package> pack_with_settings(const std::filesystem::path& folder, const std::string& file,
                                                 const PackageSink& sink);

}  // namespace p2p

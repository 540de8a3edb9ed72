// What the collectors of packages, updates and units share.
//
// Threads: any; the functions block.
#pragma once

#include "facts/collector.hpp"
#include "facts/system_texts.hpp"

namespace p2p {

/// Differs after each change of the file; empty if it is missing or has no content.
[[nodiscard]] std::string change_stamp(const std::filesystem::path& path);
/// The same for the databases of installed packages.
[[nodiscard]] std::string dpkg_stamp(const std::filesystem::path& root);
[[nodiscard]] std::string rpm_stamp(const std::filesystem::path& root);

/// Empty if the folder cannot be read.
[[nodiscard]] std::set<std::filesystem::path> folder_entries(const std::filesystem::path& folder);
[[nodiscard]] Result<DpkgPackages> read_dpkg_packages(const std::filesystem::path& root);

/// Runs a program until it ends. It is killed at the time limit, or when the node stops. `home`: its HOME, if any.
[[nodiscard]] Result<std::string> output_of_program(const std::vector<std::string>& argv,
                                                    const CollectorSettings& settings,
                                                    const CollectOrder& order,
                                                    std::chrono::seconds limit = Collector::time_limit -
                                                                                 std::chrono::seconds(1),
                                                    const std::string& home = {});

}  // namespace p2p

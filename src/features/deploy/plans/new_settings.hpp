// The keys of service.toml on which plans depend, and those that the previous release refuses. A deployment checks the latter
// before its rollout starts, which would otherwise fail at the first such node.
//
// Pure. Threads: any.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "archive/archive_file.hpp"
#include "base/result.hpp"
#include "deploy/plans/program_facts.hpp"
#include "model/node_row.hpp"

namespace p2p {

/// These two are listed beside the key if its value is true.
inline constexpr std::string_view exclusive_setting = "exclusive=true";
inline constexpr std::string_view stateful_setting = "stateful=true";
/// Also listed for the relay of release 1.5.0.
inline constexpr std::string_view stateless_setting = "stateful=false";
inline constexpr std::string_view stop_first_setting = "reload=stop-first";
/// This is not a key of service.toml. It is listed if the package takes long to check and to copy.
inline constexpr std::string_view large_package_setting = "large_package";

/// Empty if the package has none that can be read.
[[nodiscard]] std::string packaged_service_toml(const ArchiveFile& archive);
/// invalid_params if no node would load these settings. The message is that of `lint`. `file`: its name in the user's folder.
[[nodiscard]] Result<void> check_service_toml(std::string_view text, const std::string& service,
                                              const std::string& file);
/// invalid_params if the package's service.toml is too large to be read.
[[nodiscard]] Result<void> check_service_toml_size(const ArchiveFile& archive);
/// Those that the package uses. None if its service.toml cannot be read.
[[nodiscard]] std::vector<std::string> new_settings_in(const ArchiveFile& archive);
[[nodiscard]] std::vector<std::string> new_settings_of(std::string_view service_toml);
[[nodiscard]] std::optional<ProgramFacts> program_facts_in(const ArchiveFile& archive);

/// The variables that the service reads, sorted.
[[nodiscard]] std::vector<std::string> variables_of(std::string_view service_toml);

/// Whether the previous release refuses one of them. As the writer it ignores them, so the client checks them too.
[[nodiscard]] bool has_new_settings(const std::vector<std::string>& keys);

/// conflict, naming the nodes that would refuse one of these keys.
[[nodiscard]] Result<void> check_settings_known(const std::vector<std::string>& keys, const NodeRows& rows);

}  // namespace p2p

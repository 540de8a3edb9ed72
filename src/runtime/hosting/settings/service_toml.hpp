// Reads service.toml, the operator's settings for one service, into ServiceSettings.
//
// Unknown keys are errors, with a suggestion. The first error in the file is reported with its line and
// column.
//
// It does not check that the file of `entry` exists (detect_source does), or that the service has the methods
// in [methods.*] (LiveService does).
//
// Threads: any.
#pragma once

#include <string>
#include <string_view>

#include "base/text/toml.hpp"
#include "framework/service_settings.hpp"
#include "hosting/hosting_result.hpp"

namespace p2p {

inline constexpr std::string_view service_toml_name = "service.toml";
inline constexpr std::size_t service_toml_limit = 64 * 1024;  ///< bytes; larger files are rejected

/// Whether the file has `stateful = false`, or is that of the packaged relay.
[[nodiscard]] bool states_no_data(const TomlNode& file);

/// `folder`: of the service, for messages: "my_service/service.toml:3:5".
[[nodiscard]] HostingResult<ServiceSettings> read_service_toml(const std::string& folder,
                                                               std::string_view text);

}  // namespace p2p

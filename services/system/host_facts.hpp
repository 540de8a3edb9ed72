// HostFacts: name and operating system of the machine. Read for each request, on the thread pool, since a
// host may be renamed.
#pragma once

#include <string>
#include <string_view>

#include <system/api.hpp>

namespace system_service {

/// The value of a variable in the text of os-release(5), without its quotes and escapes; empty if it is missing.
[[nodiscard]] std::string os_release_value(std::string_view os_release, std::string_view name);

/// PRETTY_NAME in the text of os-release, without quotes; "Linux" if it is missing.
[[nodiscard]] std::string pretty_name(std::string_view os_release);

/// hostname, platform, architecture, kernel, os, network_interfaces.
[[nodiscard]] SystemInfo read_host_facts();

}  // namespace system_service

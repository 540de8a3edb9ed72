// `vars` of service.toml: which variables a service reads, and as what types.
//
// Pure. Threads: any.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/text/toml.hpp"
#include "framework/service_settings.hpp"

namespace p2p {

class TomlReader;

/// Reads `vars` from the whole file, which also has the `config` that they replace.
void read_service_vars(TomlReader& reader, const TomlNode& file, ServiceSettings& into);

/// One for each variable without a type that replaces a boolean or a number of `[config]`.
[[nodiscard]] std::vector<std::string> untyped_var_warnings(const ServiceSettings& settings);
/// The same for the text of a service.toml, whatever mistakes its other keys have.
[[nodiscard]] std::vector<std::string> untyped_var_warnings_of(std::string_view service_toml);

}  // namespace p2p

// `vars` of service.toml: which variables a service reads, and as what types.
//
// Pure. Threads: any.
#pragma once

#include "base/text/toml.hpp"
#include "framework/service_settings.hpp"

namespace p2p {

class TomlReader;

/// Reads `vars` from the whole file, which also has the `config` that they replace.
void read_service_vars(TomlReader& reader, const TomlNode& file, ServiceSettings& into);

/// Whether a variable takes its type from `[config]`, whatever mistakes the file's other keys have.
[[nodiscard]] bool has_implied_var_types(const TomlNode& file);

}  // namespace p2p

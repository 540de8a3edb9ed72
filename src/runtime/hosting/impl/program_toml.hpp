// The table [program] of service.toml.
#pragma once

#include <string>

#include "framework/service_settings.hpp"
#include "hosting/impl/toml_reader.hpp"

namespace p2p {

/// The settings of a program whose service.toml says nothing else.
[[nodiscard]] ServiceSettings program_defaults();

void read_program(TomlReader& reader, const TomlNode& node, const std::string& path, ServiceSettings& into);

/// Checks the keys against each other, and chooses the reload mode. Call it when `file` was read without errors.
void complete_program(TomlReader& reader, const TomlNode& file, ServiceSettings& settings);

/// The NAME of each `${NAME}`.
[[nodiscard]] std::vector<std::string> variables_named_in(std::string_view text);

}  // namespace p2p

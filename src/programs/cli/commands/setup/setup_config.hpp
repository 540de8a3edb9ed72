// The settings that `setup` writes to /etc/p2p_admin/config.toml.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "cli/command_line/invocation.hpp"
#include "cli/settings/config_reader.hpp"
#include "model/differences.hpp"

namespace p2p {

struct Assignment {
  std::string_view key;
  Value value;
};

/// Those that the options of `setup` stand for.
[[nodiscard]] std::vector<FlagSetting> settings_of_setup(const Invocation& args);
/// Those that a machine gets at its first `setup`, unless it has values of its own.
[[nodiscard]] std::vector<Assignment> settings_of_new_machine();

/// Returns whether the file has changed. With a `preview`, it only adds the changes to that.
[[nodiscard]] Result<bool> write_assignments(const std::vector<Assignment>& assignments,
                                             const Preview& preview, CliContext& cli);
/// The file's name in a dry run.
[[nodiscard]] std::string config_file_object();

}  // namespace p2p

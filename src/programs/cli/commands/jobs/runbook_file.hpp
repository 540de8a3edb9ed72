// The file of `runbook export` and `runbook apply`: a TOML table for each definition (docs/reference/runbooks.md).
#pragma once

#include <string>
#include <string_view>

#include "base/result.hpp"

namespace p2p {

/// A node accepts less, but comments and escapes make a file longer than its request.
inline constexpr std::size_t max_runbook_file_bytes = std::size_t{6} << 20;

/// Equal definitions give equal text, and each line of a script is a line of the file.
[[nodiscard]] std::string runbook_file_text(const Array& definitions);

/// The list of definitions in that TOML, or in the JSON of GET /runbooks?export=1. The node checks their members.
[[nodiscard]] Result<Value> read_runbook_file(std::string_view text);

}  // namespace p2p

// Finds in the output of pip why it failed, for the status of the service and for who reloads it.
#pragma once

#include <string>
#include <string_view>

namespace p2p {

/// In pip's own words, in one line: "No matching distribution found for nope". If the output has no errors, its last
/// lines; empty without output.
[[nodiscard]] std::string pip_error(std::string_view output);

}  // namespace p2p

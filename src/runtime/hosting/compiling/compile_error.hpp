// Extracts from the output of compiler and linker what the author needs first: the first line with `error:`,
// and the position in the author's own files that caused it.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "hosting/hosting_result.hpp"

namespace p2p {

/// `folder`: of the service; paths in `output` start with it, or with `services_dir` in messages of the
/// linker. Without a line with `error:` the result has an empty message.
[[nodiscard]] FailureReason compile_error(std::string_view output, std::string_view folder,
                                          std::string_view services_dir);

/// The warnings about the author's own files, with their positions.
[[nodiscard]] std::vector<FailureReason> compile_warnings(std::string_view output, std::string_view folder,
                                                          std::string_view services_dir);

/// Whether the build failed because a header was not found. It may be a header of another service that is
/// added later.
[[nodiscard]] bool lacks_header(const FailureReason& reason);

}  // namespace p2p

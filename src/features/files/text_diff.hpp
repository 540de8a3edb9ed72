// The differences between two texts, in the unified format of diff -u. No I/O. Threads: any.
#pragma once

#include <string>
#include <string_view>

namespace p2p {

/// Larger files are not compared line by line. Both versions are held in memory, with 16 bytes for each line.
inline constexpr std::size_t max_diffed_file = std::size_t{512} << 10;
/// More than the diff of two such files can have.
inline constexpr std::size_t max_diff_text = 8 * max_diffed_file;

/// The hunks, without the two lines that name the files. Empty for equal texts, and one sentence for binary data.
[[nodiscard]] std::string unified_diff(std::string_view before, std::string_view after);

}  // namespace p2p

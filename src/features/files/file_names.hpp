// File names in the messages of a copy. A name may have any bytes but / and NUL, while JSON has only UTF-8.
// No I/O. Threads: any.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace p2p {

/// As Linux limits a path. It also limits the depth of a tree, and the memory for one entry.
inline constexpr std::size_t max_copied_path = 4095;

/// Writes % and each byte that is not UTF-8 as %XX.
[[nodiscard]] std::string encode_file_name(std::string_view bytes);
/// None for an invalid escape, a NUL, or more than `max_copied_path` bytes.
[[nodiscard]] std::optional<std::string> decode_file_name(std::string_view text);
/// For people: each byte that is not UTF-8 becomes \xNN. Control characters stay.
[[nodiscard]] std::string shown_bytes(std::string_view bytes);

/// Whether the path stays below a folder: it is relative, and no part of it is empty, . or ..
[[nodiscard]] bool is_path_below(std::string_view path);
[[nodiscard]] bool has_wildcard(std::string_view name);

/// What precedes the last slash; empty without one.
[[nodiscard]] std::string parent_of_path(std::string_view path);
/// What follows the last slash.
[[nodiscard]] std::string name_of_path(std::string_view path);
/// Either may be empty.
[[nodiscard]] std::string joined_path(std::string_view folder, std::string_view name);
/// Whether a source stands for the contents of a folder: it ends with a slash, . or ..
[[nodiscard]] bool means_contents(std::string_view source);
/// Whether it starts with ~USER.
[[nodiscard]] inline bool names_other_home(std::string_view path) {
  return path.size() > 1 && path[0] == '~' && path[1] != '/';
}

}  // namespace p2p

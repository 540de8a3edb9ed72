// Reads a file written by others, up to a limit.
#pragma once

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <string>

namespace p2p {

/// At most `max_bytes` bytes. The default is one more than the 4 MiB that callers accept, so that they notice
/// a file that is too long. Empty when it cannot be read. Never throws, unlike stream iterators when a
/// process ends while its file in /proc is read.
[[nodiscard]] inline std::string read_text(const std::filesystem::path& path,
                                           std::size_t max_bytes = 4 * 1024 * 1024 + 1) {
  std::string text;  // grows with the file, since pool threads keep freed memory
  std::ifstream file(path, std::ios::binary);
  char part[16 * 1024];
  do {
    file.read(part, sizeof part);
    text.append(part, std::min(max_bytes - text.size(), static_cast<std::size_t>(file.gcount())));
  } while (file && text.size() < max_bytes);
  return text;
}

}  // namespace p2p

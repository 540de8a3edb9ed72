#include "files/file_names.hpp"

#include <charconv>

#include "base/secrets/digest.hpp"
#include "base/text/utf8.hpp"

namespace p2p {
namespace {

std::string with_escaped_bytes(std::string_view bytes, std::string_view escape) {
  std::string text;
  while (!bytes.empty()) {
    const std::size_t length = bytes.starts_with('%') && escape == "%" ? 0 : utf8_length(bytes);
    if (length == 0) text.append(escape).append(hex(bytes.substr(0, 1)));
    text.append(bytes.substr(0, length));
    bytes.remove_prefix(length == 0 ? 1 : length);
  }
  return text;
}

}  // namespace

std::string encode_file_name(std::string_view bytes) { return with_escaped_bytes(bytes, "%"); }
std::string shown_bytes(std::string_view bytes) { return with_escaped_bytes(bytes, "\\x"); }

std::optional<std::string> decode_file_name(std::string_view text) {
  std::string bytes;
  for (std::size_t at = 0; at < text.size(); ++at) {
    auto byte = static_cast<unsigned char>(text[at]);
    if (byte == '%') {
      const std::string_view digits = text.substr(at + 1, 2);
      if (digits.size() < 2 || std::from_chars(digits.begin(), digits.end(), byte, 16).ptr != digits.end())
        return std::nullopt;
      at += 2;
    }
    if (byte == 0 || bytes.size() == max_copied_path) return std::nullopt;
    bytes += static_cast<char>(byte);
  }
  return bytes;
}

bool is_path_below(std::string_view path) {
  const std::string enclosed = '/' + std::string(path) + '/';
  return !enclosed.contains("//") && !enclosed.contains("/./") && !enclosed.contains("/../") &&
         !enclosed.contains('\0');
}

bool has_wildcard(std::string_view name) { return name.find_first_of("*?[") != name.npos; }

std::string parent_of_path(std::string_view path) {
  const std::size_t slash = path.rfind('/');
  return slash == path.npos ? std::string() : std::string(path.substr(0, slash == 0 ? 1 : slash));
}

std::string name_of_path(std::string_view path) { return std::string(path.substr(path.rfind('/') + 1)); }

std::string joined_path(std::string_view folder, std::string_view name) {
  const bool needs_slash = !folder.empty() && !name.empty() && !folder.ends_with('/');
  return std::string(folder).append(needs_slash ? "/" : "").append(name);
}

bool means_contents(std::string_view source) { return !is_path_below(name_of_path(source)); }

}  // namespace p2p

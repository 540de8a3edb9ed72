#include "model/page_path.hpp"

#include <algorithm>

namespace p2p {
namespace {

constexpr std::size_t longest_name = 255;  // of a file on Linux
constexpr std::size_t longest_path = 1024;

}  // namespace

bool is_page_name(std::string_view name) noexcept {
  return !name.empty() && name.size() <= longest_name && name.front() != '.' &&
         std::ranges::all_of(name, [](char c) {
           return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' ||
                  c == '_' || c == '-';
         });
}

bool is_page_path(std::string_view path) noexcept {
  if (path.size() > longest_path) return false;
  while (!path.empty()) {
    const auto slash = std::min(path.find('/'), path.size());
    if (!is_page_name(path.substr(0, slash))) return false;
    path.remove_prefix(std::min(slash + 1, path.size()));
  }
  return true;
}

}  // namespace p2p

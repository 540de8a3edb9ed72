#include "archive/secret_files.hpp"

#include <algorithm>
#include <initializer_list>
#include <string_view>

#include <fcntl.h>

#include "archive/ignore_rules.hpp"
#include "base/files/file_io.hpp"
#include "base/files/unique_fd.hpp"
#include "base/text/lower_case.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_key_file_bytes =
    std::size_t{64} * 1024;  // a key with its chain of certificates is far smaller

bool has_secret_name(std::string_view path) {
  const std::string name = lower_case(path.substr(path.rfind('/') + 1));
  const auto ends_with_any = [&](std::initializer_list<std::string_view> ends) {
    return std::ranges::any_of(ends, [&](std::string_view end) { return name.ends_with(end); });
  };
  if (ends_with_any({".example", ".sample", ".template", ".dist"})) return false;
  return name.starts_with(".env.") || name.starts_with(".env-") || name.starts_with(".env_") ||
         ends_with_any({".env", ".envrc", ".flaskenv", ".key", ".p12", ".pfx", ".ppk", ".jks", ".keystore",
                        "id_rsa", "id_dsa", "id_ecdsa", "id_ed25519"});
}

/// In PEM, also inside a JSON string. Code that only mentions the header has no key after it.
bool contains_private_key(std::string_view text) {
  constexpr std::string_view begin = "-----BEGIN ", dashes = "-----";
  constexpr std::size_t max_label = 40;
  for (std::size_t at = text.find(begin); at != std::string_view::npos; at = text.find(begin)) {
    text.remove_prefix(at + begin.size());
    const std::size_t end = text.substr(0, max_label + dashes.size()).find(dashes);
    if (end == std::string_view::npos || !text.substr(0, end).contains("PRIVATE KEY")) continue;
    const std::string_view after = text.substr(end + dashes.size());
    if (after.starts_with('\n') || after.starts_with('\r')) return true;
    if (after.size() > 2 && after.starts_with("\\n") && lower_case(after[2]) >= 'a' &&
        lower_case(after[2]) <= 'z')
      return true;
  }
  return false;
}

/// Packing reports a file that cannot be read.
bool is_private_key(const std::filesystem::path& folder, const PackageEntry& entry) {
  if (entry.type != S_IFREG || entry.size == 0 || entry.size > max_key_file_bytes) return false;
  const UniqueFd file(::open((folder / entry.path).c_str(), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
  return file && contains_private_key(read_at(file.get(), 0, entry.size, entry.path).value_or(""));
}

/// Published packages have keys for their tests.
bool is_in_node_modules(std::string_view path) {
  return path.starts_with("node_modules/") || path.contains("/node_modules/");
}

}  // namespace

Result<std::vector<std::string>> find_secret_files(const std::filesystem::path& folder) {
  const Result<std::vector<PackageEntry>> entries = list_unread_entries(folder);
  if (!entries) return fail(entries.error());
  const Result<IgnoreRules> rules = IgnoreRules::of_folder(folder);
  if (!rules) return fail(rules.error());
  std::vector<std::string> paths;
  for (const PackageEntry& entry : *entries) {
    if (entry.type == S_IFDIR || is_in_node_modules(entry.path)) continue;
    if ((has_secret_name(entry.path) || is_private_key(folder, entry)) && !rules->includes(entry.path))
      paths.push_back(entry.path);
  }
  return paths;
}

}  // namespace p2p

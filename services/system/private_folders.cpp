#include "private_folders.hpp"

#include <algorithm>

#include "base/files/read_text.hpp"
#include "base/text/trimmed.hpp"
#include "text_scan.hpp"

namespace system_service {

std::vector<std::string> private_folders(std::string_view mountinfo) {
  std::vector<std::string> folders;
  while (!mountinfo.empty()) {
    std::string_view line = next_line(mountinfo);
    for (int skipped = 0; skipped < 3; ++skipped) (void)next_word(line);
    const std::string_view source = next_word(line), mount = next_word(line);
    const bool is_private = source.contains("/systemd-private-") || source.ends_with("/inaccessible/dir");
    if (is_private && !mount.empty() && std::ranges::count(folders, mount) == 0) folders.emplace_back(mount);
  }
  return folders;
}

bool names_folder(std::string_view text, std::string_view folder) {
  constexpr std::string_view separators = " \t\r\"'=:,{}*;|&<>()`", command_ends = ";|&<>()`";
  if (!text.contains(folder)) return false;
  while (!text.empty()) {
    std::string_view line = p2p::trimmed(next_line(text));
    if (line.starts_with('#')) continue;
    for (bool is_outside = false; !line.empty();) {
      const std::string_view word = line.substr(0, line.find_first_of(separators));
      if (!is_outside && word.starts_with(folder) && (word == folder || word[folder.size()] == '/'))
        return true;
      if (word.size() == line.size()) break;
      const char next = line[word.size()];
      is_outside = (is_outside || word.ends_with("p2p_as_root")) && !command_ends.contains(next);
      line.remove_prefix(word.size() + 1);
      // In ${APP}/tmp, "$APP"/tmp and /srv/*/tmp the path continues.
      const bool continues = std::string_view("})*").contains(next) || (next == '"' && !word.empty());
      if (continues && line.starts_with('/')) line.remove_prefix(1);
    }
  }
  return false;
}

std::string private_folder_warning(std::string_view text) {
  static const std::vector<std::string> folders = private_folders(p2p::read_text("/proc/self/mountinfo"));
  std::string named;
  for (const std::string& folder : folders)
    if (names_folder(text, folder)) named += (named.empty() ? "" : ", ") + folder;
  if (named.empty()) return {};
  return named +
         ": the command sees a private folder of the node's sandbox, not the machine's; "
         "use `run` with --as root or --as USER";
}

}  // namespace system_service

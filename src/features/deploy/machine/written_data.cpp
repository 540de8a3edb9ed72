#include "deploy/machine/written_data.hpp"

#include <algorithm>

#include "deploy/machine/folder_edits.hpp"

namespace p2p {

launcher::WrittenFiles written_data(const std::filesystem::path& folder, const FolderContent& content,
                                    std::int64_t deployed_at, bool is_as_deployed) {
  if (is_program_folder(folder)) return {};
  return launcher::find_written_files(folder, [&](const std::string& path, const struct stat& facts) {
    if (path == deployed_mark || path.starts_with(".git/") ||
        launcher::nanoseconds_of(facts.st_ctim) <= deployed_at)
      return false;
    if (!std::ranges::binary_search(content.entries, path, {}, &PackageEntry::path)) return true;
    return !is_as_deployed && !is_code_or_settings(path);
  });
}

}  // namespace p2p

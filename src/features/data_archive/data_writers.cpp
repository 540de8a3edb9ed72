#include "data_archive/data_writers.hpp"

#include <filesystem>

#include <fmt/format.h>
#include <sys/stat.h>

#include "archive/folder_tar.hpp"
#include "base/files/read_text.hpp"
#include "launcher/data_folder.hpp"

namespace p2p {

std::vector<std::string> processes_with_data(const std::string& path) {
  namespace fs = std::filesystem;
  constexpr std::size_t max_environment = std::size_t{2} << 20;
  const std::string variable = '\0' + ("DATA_DIR=" + path) + '\0';
  std::vector<std::string> found;
  std::error_code error, ignored;
  for (fs::directory_iterator each("/proc", error), end; !error && each != end; each.increment(error)) {
    const std::string pid = each->path().filename();
    // Tasks such as this one have the variable too, but only their commands use it.
    if (pid.find_first_not_of("0123456789") != std::string::npos ||
        fs::equivalent(each->path() / "exe", "/proc/self/exe", ignored))
      continue;
    if (!('\0' + read_text((each->path() / "environ").string(), max_environment)).contains(variable))
      continue;
    const std::string name = read_text((each->path() / "comm").string(), 64);
    found.push_back(fmt::format("{} (pid {})", shown_tar_path(name.substr(0, name.find('\n'))), pid));
  }
  return found;
}

/// An entry that cannot be read is left out, since it makes the backup fail anyway.
DataStamp stamp_of_data(const std::string& path) {
  namespace fs = std::filesystem;
  DataStamp stamp;
  std::pair<std::int64_t, std::int64_t> newest{};
  std::error_code error;
  for (fs::recursive_directory_iterator entry(path, fs::directory_options::skip_permission_denied, error),
       end;
       !error && entry != end; entry.increment(error)) {
    if (entry.depth() == 0 && !launcher::is_data(entry->path().filename().native())) {
      entry.disable_recursion_pending();
      continue;
    }
    struct stat facts{};
    if (::lstat(entry->path().c_str(), &facts) != 0) continue;
    const std::pair<std::int64_t, std::int64_t> changed{facts.st_ctim.tv_sec, facts.st_ctim.tv_nsec};
    stamp.digest +=
        std::hash<std::string>()(fmt::format("{} {} {} {} {}", entry->path().native(), facts.st_ino,
                                             facts.st_size, changed.first, changed.second));
    if (changed < newest) continue;
    newest = changed;
    stamp.newest = shown_tar_path(entry->path().lexically_relative(path).native());
  }
  return stamp;
}

}  // namespace p2p

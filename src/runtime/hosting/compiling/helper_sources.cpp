#include "hosting/compiling/helper_sources.hpp"

#include <algorithm>
#include <filesystem>
#include <set>
#include <string_view>

namespace p2p {
namespace {

namespace fs = std::filesystem;

std::string_view without_spaces(std::string_view text) {
  const auto first = text.find_first_not_of(" \t");
  return first == text.npos ? std::string_view() : text.substr(first);
}

/// "util/text.hpp" for each `#include "util/text.hpp"`, also with <>.
std::vector<std::string_view> includes_in(std::string_view text) {
  std::vector<std::string_view> names;
  for (std::size_t begin = 0; begin < text.size();) {
    const std::size_t end = std::min(text.find('\n', begin), text.size());
    std::string_view line = without_spaces(text.substr(begin, end - begin));
    begin = end + 1;
    if (!line.starts_with('#')) continue;
    line = without_spaces(line.substr(1));
    if (!line.starts_with("include")) continue;
    line = without_spaces(line.substr(7));
    if (!line.starts_with('"') && !line.starts_with('<')) continue;
    const std::size_t close = line.find(line[0] == '<' ? '>' : '"', 1);
    if (close != line.npos) names.push_back(line.substr(1, close - 1));
  }
  return names;
}

bool is_source(std::string_view path) { return path.ends_with(".cpp"); }

/// Follows the includes from the sources to all files that they need.
class SourceSearch {
 public:
  SourceSearch(const Snapshot& files, const std::string& folder, const std::vector<std::string>& include)
      : files_(files), own_(folder + '/'), include_(include) {
    for (const Snapshot::File& file : files.files())
      if (is_source(file.path) && is_own(file.path) && file.bytes.find("EXPORT_SERVICE(") == file.bytes.npos)
        candidates_.push_back(file.path);
  }

  void add(const std::string& path) {
    const Snapshot::File* file = files_.find(path);
    if (file == nullptr || !reached_.insert(path).second) return;
    for (const std::string_view name : includes_in(file->bytes)) {
      const std::string found = find(path, name);
      if (found.empty() || !is_own(found)) continue;
      if (is_source(found)) included_.insert(found);
      add(found);
      if (!is_source(found)) add_sources_of(found);
    }
  }

  [[nodiscard]] std::vector<std::string> sources() const {
    std::vector<std::string> all;
    std::ranges::copy_if(reached_, std::back_inserter(all), [&](const std::string& path) {
      return is_source(path) && !included_.contains(path);
    });
    return all;
  }

 private:
  [[nodiscard]] bool is_own(std::string_view path) const { return path.starts_with(own_); }

  /// Where the compiler finds the file: beside the one that includes it, or in a folder for headers.
  [[nodiscard]] std::string find(const fs::path& from, std::string_view name) const {
    std::string path = (from.parent_path() / name).lexically_normal().string();
    for (std::size_t i = 0; files_.find(path) == nullptr; ++i) {
      if (i > include_.size()) return {};
      path = (fs::path(i == 0 ? std::string() : include_[i - 1]) / name).lexically_normal().string();
    }
    return path;
  }

  void add_sources_of(const fs::path& header) {
    for (const std::string& candidate : candidates_) {
      const fs::path path(candidate);
      const bool in_src = candidate.find("/src/") != candidate.npos;
      if (path.parent_path() == header.parent_path() || (in_src && path.stem() == header.stem()))
        add(candidate);
    }
  }

  const Snapshot& files_;
  const std::string own_;
  const std::vector<std::string>& include_;
  std::vector<std::string> candidates_;
  std::set<std::string> reached_, included_;
};

}  // namespace

std::vector<std::string> with_helper_sources(const Snapshot& files, const std::string& folder,
                                             std::vector<std::string> sources,
                                             const std::vector<std::string>& include) {
  SourceSearch search(files, folder, include);
  for (const std::string& source : sources) search.add(source);
  for (std::string& found : search.sources())
    if (std::ranges::find(sources, found) == sources.end()) sources.push_back(std::move(found));
  std::ranges::sort(sources);
  return sources;
}

}  // namespace p2p

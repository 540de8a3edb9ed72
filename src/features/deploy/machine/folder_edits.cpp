#include "deploy/machine/folder_edits.hpp"

#include <algorithm>
#include <array>
#include <string_view>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>

#include "archive/ignore_rules.hpp"
#include "base/files/unique_fd.hpp"
#include "base/text/text_encoding.hpp"

namespace p2p {
namespace {

namespace fs = std::filesystem;

/// Whether a package would contain it, unless the ignore rules name it.
bool is_packable(const fs::directory_entry& file) {
  std::error_code error;
  return file.path().filename() != deployed_mark && !file.is_socket(error) &&
         !is_virtual_environment(file.path());
}

/// Unless it must be exact, a stricter mode is no edit, as long as an executable stays one.
bool has_wrong_mode(mode_t mode, mode_t packed, bool must_be_exact) {
  if (must_be_exact) return mode != packed;
  return (mode & ~packed) != 0 || (packed & ~mode & S_IXUSR) != 0;
}

bool has_content(const fs::path& path, const struct stat& facts, const PackageEntry& entry) {
  if ((facts.st_mode & S_IFMT) != entry.type) return false;
  std::error_code error;
  if (entry.type == S_IFLNK) return fs::read_symlink(path, error).native() == entry.content;
  if (entry.type == S_IFDIR) return true;
  if (static_cast<std::size_t>(facts.st_size) != entry.size) return false;
  const UniqueFd file(::open(path.c_str(), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
  if (!file) return false;
  return sha256_of_file(file.get(), entry.size, path.native()) == entry.content;
}

}  // namespace

bool is_code_or_settings(const fs::path& file) {
  constexpr std::array<std::string_view, 13> extensions{".py", ".js",  ".mjs", ".cjs", ".ts", ".sh",  ".c",
                                                        ".cc", ".cpp", ".h",   ".hpp", ".so", ".toml"};
  return std::ranges::count(extensions, file.extension().native()) > 0 ||
         file.filename() == "requirements.txt" || file.filename() == "package.json";
}

std::vector<FolderEdit> FolderEdits::find(const fs::path& folder) {
  std::vector<FolderEdit> all;
  changed_bytes_ = 0;
  for (std::size_t i = 0; i < entries_.size(); ++i) {
    const PackageEntry& entry = entries_[i];
    const fs::path path = folder / entry.path;
    struct stat facts{};
    if (::lstat(path.c_str(), &facts) != 0) {
      all.push_back({entry.path, FolderEdit::Kind::deleted});
      continue;
    }
    Seen& seen = seen_[i];
    const decltype(seen.stamp) stamp{facts.st_ino, facts.st_size, facts.st_ctim.tv_sec,
                                     facts.st_ctim.tv_nsec};
    if (seen.stamp != stamp) {
      if (seen.stamp != Seen().stamp) changed_bytes_ += entry.size;
      seen = {.stamp = stamp};
      if (!has_content(path, facts, entry))
        seen.edits.push_back({entry.path, FolderEdit::Kind::changed});
      else if (has_wrong_mode(package_mode(facts.st_mode), entry.mode, is_program_))
        seen.edits.push_back({entry.path, FolderEdit::Kind::mode});
      if (entry.type == S_IFDIR && find_added(folder, entry.path, seen.edits)) seen.stamp = {};
    }
    all.insert(all.end(), seen.edits.begin(), seen.edits.end());
  }
  std::ranges::sort(all, {}, &FolderEdit::path);
  return all;
}

bool FolderEdits::find_added(const fs::path& folder, const std::string& inside,
                             std::vector<FolderEdit>& edits) const {
  std::vector<std::string> added;
  std::error_code error;
  for (fs::directory_iterator file(folder / inside, error), end;
       !error && file != end && added.size() < max_package_files; file.increment(error)) {
    std::string path = (fs::path(inside) / file->path().filename()).native();
    if (std::ranges::binary_search(entries_, path, {}, &PackageEntry::path)) continue;
    if (is_program_ ? is_packable(*file) : is_code_or_settings(path)) added.push_back(std::move(path));
  }
  if (added.empty()) return false;
  const IgnoreRules rules = IgnoreRules::of_folder(folder).value_or(IgnoreRules());
  for (const std::string& path : added)
    if (!rules.ignores(path, fs::is_directory(fs::symlink_status(folder / path, error))))
      edits.push_back({path, FolderEdit::Kind::added});
  return true;
}

std::string summarise_edits(const std::vector<FolderEdit>& edits) {
  constexpr std::size_t most_named = 3, longest_name = 120;  // it is part of every report of the node
  constexpr std::array<std::string_view, 4> remarks{"", " (deleted)", " (mode)", " (added)"};
  std::string text;
  for (std::size_t i = 0; i < std::min(edits.size(), most_named); ++i) {
    const std::string path = edits[i].path.empty() ? "." : edits[i].path;
    const std::string_view start = std::string_view(path).substr(0, longest_name);
    const std::string_view name = start.substr(0, valid_utf8_bytes(start));
    text += fmt::format("{}{}{}{}", i == 0 ? "" : ", ", name, name.size() < path.size() ? "..." : "",
                        remarks.at(static_cast<std::size_t>(edits[i].kind)));
  }
  return edits.size() > most_named ? fmt::format("{} and {} more", text, edits.size() - most_named) : text;
}

}  // namespace p2p

#include "launcher/set_aside.hpp"

#include <algorithm>
#include <charconv>
#include <fstream>
#include <sstream>

#include <fcntl.h>
#include <sys/file.h>

#include "launcher/written_files.hpp"
#include "root_helper/connection.hpp"

namespace p2p::launcher {
namespace {

namespace fs = std::filesystem;
using root_helper::errno_failure;

constexpr std::uint64_t least_bytes_of_file = 4096;  // so that the bound also limits their number
constexpr std::uint64_t disk_share = 10;
constexpr std::size_t max_report_bytes = 4096, max_named_sets = 2;

/// 0 for a name that is no set's.
std::uint64_t number_of_set(std::string_view name) {
  std::uint64_t number = 0;
  (void)std::from_chars(name.begin(), name.end(), number);
  return std::to_string(number) == name ? number : 0;
}

std::optional<FileSet> read_set(const fs::path& folder) {
  FileSet set{.number = number_of_set(folder.filename().native()), .files = folder / "files"};
  struct stat facts{};
  std::error_code error;
  if (set.number == 0 || !fs::is_directory(set.files, error) ||
      ::stat((folder / "report").c_str(), &facts) != 0)
    return std::nullopt;
  if (fs::path target = fs::read_symlink(set.files, error); !error) set.files = std::move(target);
  set.time = nanoseconds_of(facts.st_mtim);
  std::string text(max_report_bytes, '\0');
  std::ifstream file(folder / "report");
  text.resize(static_cast<std::size_t>(file.read(text.data(), std::ssize(text)).gcount()));
  std::istringstream lines(text);
  (lines >> set.bytes).ignore();
  std::getline(lines, set.names);
  std::getline(lines, set.dropped);
  return set;
}

/// The sets of one service, locked against other launchers and nodes.
class LockedPlace {
 public:
  /// Others may pass through to their own files, but cannot open the place, which would let them hold its lock.
  static Outcome<LockedPlace> open(const fs::path& path, bool is_for_account) {
    const mode_t mode = is_for_account ? 0751 : 0700;
    for (const fs::path& folder : {path.parent_path(), path})
      if (::mkdir(folder.c_str(), mode) != 0 && errno != EEXIST) return errno_failure(folder.native());
    UniqueFd lock(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    if (!lock || ::flock(lock.get(), LOCK_EX) != 0) return errno_failure(path.native());
    return LockedPlace(path, mode, std::move(lock));
  }

  /// Returns the set's folder. The set counts once that has `files`.
  [[nodiscard]] Outcome<fs::path> begin_set(const FileSet& set) const {
    fs::path folder = path_ / std::to_string(last_number_ + 1);
    const fs::path report = folder / "report";
    if (::mkdir(folder.c_str(), mode_) != 0) return errno_failure(folder.native());
    const std::string text = std::to_string(set.bytes) + '\n' + set.names + '\n' + set.dropped + '\n';
    const UniqueFd file(::open(report.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode_ & 0640));
    if (!file || ::write(file.get(), text.data(), text.size()) != std::ssize(text) ||
        ::fsync(file.get()) != 0)
      return errno_failure(report.native());
    return folder;
  }

  void remove(std::uint64_t number) const {
    std::error_code ignored;  // the next change tries again
    fs::remove_all(path_ / std::to_string(number), ignored);
  }

  std::vector<FileSet> sets;

 private:
  LockedPlace(fs::path path, mode_t mode, UniqueFd lock)
      : sets(list_sets(path)), path_(std::move(path)), mode_(mode), lock_(std::move(lock)) {
    std::error_code error;
    for (fs::directory_iterator entry(path_, error), end; !error && entry != end; entry.increment(error)) {
      const std::uint64_t number = number_of_set(entry->path().filename().native());
      last_number_ = std::max(last_number_, number);
      if (number != 0 && std::ranges::count(sets, number, &FileSet::number) == 0) remove(number);
    }
  }

  fs::path path_;
  mode_t mode_;
  UniqueFd lock_;
  std::uint64_t last_number_ = 0;
};

/// Takes the largest files out of `written` until the rest fits, and returns them. Sets `bytes` to the size of the rest.
WrittenFiles take_oversized(WrittenFiles& written, std::uint64_t limit, bool is_copied,
                            std::uint64_t& bytes) {
  const auto cost = [is_copied](const WrittenFile& file) {
    return std::max(is_copied ? file.size : file.bytes_on_disk, least_bytes_of_file);
  };
  std::ranges::sort(written.files, {}, cost);
  auto first = written.files.begin();
  for (bytes = 0; first != written.files.end() && cost(*first) <= limit - bytes; ++first)
    bytes += cost(*first);
  WrittenFiles oversized{{first, written.files.end()}, std::exchange(written.unlisted, 0)};
  written.files.erase(first, written.files.end());
  return oversized;
}

/// The oldest sets make room for a new one, but the largest goes last:
///
///  1. A service has kept its database beside its code for a year. A restart sets that aside.
///  2. It now crashes again and again, and leaves an empty database each time. Those must not displace the real one.
std::vector<FileSet> sets_to_drop(std::vector<FileSet> sets, std::uint64_t room) {
  if (const auto largest = std::ranges::max_element(sets, {}, &FileSet::bytes); largest != sets.end())
    std::rotate(largest, largest + 1, sets.end());
  std::uint64_t bytes = 0;
  for (const FileSet& set : sets) bytes += set.bytes;
  std::size_t dropped = 0;
  for (; dropped < sets.size() && (sets.size() - dropped >= max_sets || bytes > room); ++dropped)
    bytes -= sets[dropped].bytes;
  sets.resize(dropped);
  return sets;
}

std::string describe_dropped(WrittenFiles oversized, const std::vector<FileSet>& sets, std::uint64_t limit) {
  std::string text = names_of_files(std::move(oversized));
  if (!text.empty()) text += " (too large for " + std::to_string(limit >> 20) + " MiB)";
  for (std::size_t i = 0; i < std::min(sets.size(), max_named_sets); ++i)
    text += (text.empty() ? "" : ", and ") + ("the earlier set " + std::to_string(sets[i].number)) +
            (sets[i].names.empty() ? "" : " (" + sets[i].names + ')');
  if (sets.size() > max_named_sets) text += ", and " + std::to_string(sets.size() - max_named_sets) + " more";
  return text;
}

Outcome<void> move_into_set(const fs::path& working, const fs::path& set, std::optional<UserIds> owner) {
  const fs::path files = set / "files", copy = set / "copy";
  if (::rename(working.c_str(), files.c_str()) == 0) return {};
  // chmod removes the inherited S_ISGID, which a unit cannot copy.
  if (errno != EXDEV || ::mkdir(copy.c_str(), S_IRWXU) != 0 || ::chmod(copy.c_str(), S_IRWXU) != 0 ||
      (owner && ::chown(copy.c_str(), owner->uid, owner->gid) != 0))
    return errno_failure(files.native());
  std::error_code error;
  {
    const ActingAs account(owner);
    fs::copy(working, copy, fs::copy_options::recursive | fs::copy_options::copy_symlinks, error);
  }
  if (error) return std::unexpected(files.native() + ": " + error.message());
  const UniqueFd disk(::open(set.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (::rename(copy.c_str(), files.c_str()) != 0 || ::syncfs(disk.get()) != 0)
    return errno_failure(files.native());
  return {};
}

bool is_on_other_disk(const fs::path& one, const fs::path& other) {
  struct stat first{}, second{};
  return ::lstat(one.c_str(), &first) != 0 || ::lstat(other.c_str(), &second) != 0 ||
         first.st_dev != second.st_dev;
}

}  // namespace

Outcome<void> set_aside(const fs::path& working, const fs::path& place, const SetAsideOptions& options) {
  WrittenFiles written = [&] {
    const ActingAs account(options.owner);
    return keep_only_written_files(working);
  }();
  if (written.files.empty()) return {};
  if (options.create_parent != nullptr)
    if (auto created = options.create_parent(); !created) return created;
  const Outcome<LockedPlace> locked = LockedPlace::open(place, options.owner.has_value());
  if (!locked) return std::unexpected(locked.error());
  std::error_code error;
  const std::uint64_t capacity = fs::space(place, error).capacity;  // 0 if the disk has no fixed size
  const std::uint64_t limit =
      capacity == 0 ? options.max_bytes : std::min(options.max_bytes, capacity / disk_share);
  FileSet set;
  const WrittenFiles oversized = take_oversized(written, limit, is_on_other_disk(working, place), set.bytes);
  const std::vector<FileSet> dropped = sets_to_drop(locked->sets, limit - set.bytes);
  set.names = names_of_files(std::move(written));
  set.dropped = describe_dropped(oversized, dropped, limit);
  {
    const ActingAs account(options.owner);
    for (const WrittenFile& file : oversized.files) fs::remove_all(working / file.path, error);
  }
  const Outcome<fs::path> folder = locked->begin_set(set);
  if (!folder) return std::unexpected(folder.error());
  if (auto moved = move_into_set(working, *folder, options.owner); !moved) {
    fs::remove_all(*folder, error);
    return moved;
  }
  for (const FileSet& each : dropped) locked->remove(each.number);
  return {};
}

Outcome<void> link_set(const fs::path& place, const FileSet& set) {
  const Outcome<LockedPlace> locked = LockedPlace::open(place, /*is_for_account=*/false);
  if (!locked) return std::unexpected(locked.error());
  for (const FileSet& earlier : locked->sets)
    if (earlier.files == set.files) locked->remove(earlier.number);
  const Outcome<fs::path> folder = locked->begin_set(set);
  if (!folder) return std::unexpected(folder.error());
  if (::symlink(set.files.c_str(), (*folder / "files").c_str()) != 0) return errno_failure(folder->native());
  return {};
}

std::vector<FileSet> list_sets(const fs::path& place) {
  std::vector<FileSet> sets;
  std::error_code error;
  for (fs::directory_iterator entry(place, error), end; !error && entry != end; entry.increment(error))
    if (std::optional<FileSet> set = read_set(entry->path())) sets.push_back(*std::move(set));
  std::ranges::sort(sets, {}, &FileSet::number);
  return sets;
}

}  // namespace p2p::launcher

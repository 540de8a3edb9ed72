#include "launcher/written_files.hpp"

#include <algorithm>
#include <array>
#include <optional>
#include <sstream>
#include <tuple>

#include <poll.h>

#include "launcher/open_folder.hpp"

namespace p2p::launcher {
namespace {

namespace fs = std::filesystem;

constexpr std::size_t max_written_files = 1'000'000, max_walk_depth = 100;
constexpr std::size_t max_named_files = 5, max_named_bytes = 60;
constexpr int max_waits_for_tick = 20;  // of one millisecond
constexpr std::int64_t longest_unpacking_pause_ns = 250'000'000;

/// Interpreters and tools fill these whenever they run, and can do so again.
bool is_disposable(std::string_view name, bool is_folder) {
  constexpr auto caches = std::to_array<std::string_view>(
      {"__pycache__", ".cache", ".mypy_cache", ".pytest_cache", ".ruff_cache"});
  if (is_folder) return std::ranges::count(caches, name) > 0;
  return name.ends_with(".pyc") || name.ends_with(".pid");
}

struct Period {
  std::int64_t first = INT64_MIN, last = INT64_MAX;
};

std::string stamp_of(const fs::path& folder) { return folder.native() + ".shipped"; }

/// If this fails, `estimate_period` takes the stamp's place.
void write_stamp(const fs::path& folder, Period period) {
  std::error_code ignored;
  fs::remove(stamp_of(folder), ignored);
  fs::create_symlink(std::to_string(period.first) + ' ' + std::to_string(period.last), stamp_of(folder),
                     ignored);
}

std::optional<Period> read_stamp(const fs::path& folder) {
  std::error_code ignored;
  std::istringstream text(fs::read_symlink(stamp_of(folder), ignored));
  if (Period period; text >> period.first >> period.last) return period;
  return std::nullopt;
}

/// The time that the file system would give to a file now. Its clock advances only every few milliseconds.
std::int64_t time_of_file_system(const fs::path& folder) {
  struct stat facts{};
  if (::utimensat(AT_FDCWD, folder.c_str(), nullptr, 0) != 0 || ::stat(folder.c_str(), &facts) != 0) return 0;
  return nanoseconds_of(facts.st_mtim);
}

class WrittenWalk {
 public:
  WrittenWalk(IsWritten is_written, bool prunes) : is_written_(std::move(is_written)), prunes_(prunes) {}

  WrittenFiles run(const fs::path& folder) && {
    if (prunes_) (void)::chmod(folder.c_str(), S_IRWXU);
    if (OpenFolder top(AT_FDCWD, folder.c_str()); top) visit_folder(top, {}, 0, false);
    return std::move(found_);
  }

 private:
  void visit_folder(OpenFolder& folder, const std::string& prefix, std::size_t depth, bool is_cache) {
    while (const char* const name = folder.next()) {
      struct stat facts{};
      if (::fstatat(folder.get(), name, &facts, AT_SYMLINK_NOFOLLOW) != 0) continue;
      const bool is_unwanted = is_cache || is_disposable(name, S_ISDIR(facts.st_mode));
      if (is_unwanted && !prunes_) continue;
      const std::string path = prefix + name;
      if (!S_ISDIR(facts.st_mode)) {
        visit_file(folder.get(), name, path, facts, is_unwanted);
        continue;
      }
      allow(folder.get(), name, facts, S_IRWXU);
      if (OpenFolder inner(folder.get(), name); inner && depth < max_walk_depth)
        visit_folder(inner, path + '/', depth + 1, is_unwanted);
      else if (!is_unwanted)
        (void)add(path, facts);                                         // nobody knows what is in it
      if (prunes_) (void)::unlinkat(folder.get(), name, AT_REMOVEDIR);  // unless it has written files
    }
  }

  void visit_file(int folder, const char* name, const std::string& path, const struct stat& facts,
                  bool is_unwanted) {
    const bool has_content = S_ISREG(facts.st_mode) || S_ISLNK(facts.st_mode);
    if (!is_unwanted && has_content && is_written_(path, facts) && add(path, facts))
      allow(folder, name, facts, S_IRUSR);
    else if (prunes_)
      (void)::unlinkat(folder, name, 0);
  }

  void allow(int folder, const char* name, const struct stat& facts, mode_t needed) const {
    if (prunes_ && (facts.st_mode & needed) != needed)
      (void)::fchmodat(folder, name, (facts.st_mode & ACCESSPERMS) | needed, 0);
  }

  bool add(const std::string& path, const struct stat& facts) {
    if (found_.files.size() == max_written_files) {
      ++found_.unlisted;
      return false;
    }
    found_.files.push_back({path, static_cast<std::uint64_t>(facts.st_blocks) * S_BLKSIZE,
                            static_cast<std::uint64_t>(facts.st_size)});
    return true;
  }

  const IsWritten is_written_;
  const bool prunes_;
  WrittenFiles found_;
};

/// For a folder without a stamp, such as that of a program that release 1.5.0 has started. The shipped files were written
/// one right after the other, and service.toml is among them.
Period estimate_period(const fs::path& folder) {
  struct stat settings{};
  if (::lstat((folder / "service.toml").c_str(), &settings) != 0) return {};
  std::vector<std::int64_t> times;
  (void)find_written_files(folder, [&times](const std::string&, const struct stat& facts) {
    if (times.size() < max_written_files) times.push_back(nanoseconds_of(facts.st_mtim));
    return false;
  });
  std::ranges::sort(times);
  Period period{nanoseconds_of(settings.st_mtim), nanoseconds_of(settings.st_mtim)};
  for (const std::int64_t time : times)
    if (time > period.last && time - longest_unpacking_pause_ns <= period.last) period.last = time;
  std::ranges::reverse(times);
  for (const std::int64_t time : times)
    if (time < period.first && time + longest_unpacking_pause_ns >= period.first) period.first = time;
  return period;
}

}  // namespace

std::int64_t begin_unpacking(const fs::path& folder) {
  write_stamp(folder, {});
  return time_of_file_system(folder.parent_path());
}

void end_unpacking(const fs::path& folder, std::int64_t began) {
  const std::int64_t ended = time_of_file_system(folder.parent_path());
  write_stamp(folder, {began, ended});
  // Whatever the service writes must have a later time.
  for (int waits = 0; waits < max_waits_for_tick && time_of_file_system(folder.parent_path()) == ended;
       ++waits)
    (void)::poll(nullptr, 0, 1);
}

WrittenFiles find_written_files(const fs::path& folder, const IsWritten& is_written) {
  return WrittenWalk(is_written, /*prunes=*/false).run(folder);
}

WrittenFiles keep_only_written_files(const fs::path& folder) {
  if (std::error_code ignored; !fs::is_directory(fs::symlink_status(folder, ignored))) return {};
  const std::optional<Period> stamp = read_stamp(folder);
  const Period shipped = stamp ? *stamp : estimate_period(folder);
  // If this is interrupted, the next attempt lacks the files for an estimate.
  if (!stamp) write_stamp(folder, shipped);
  const auto is_written = [shipped](const std::string&, const struct stat& facts) {
    const std::int64_t time = nanoseconds_of(facts.st_mtim);
    return time < shipped.first || time > shipped.last;
  };
  return WrittenWalk(is_written, /*prunes=*/true).run(folder);
}

std::string names_of_files(WrittenFiles written) {
  std::vector<WrittenFile>& files = written.files;
  const std::size_t named = std::min(files.size(), max_named_files);
  std::ranges::partial_sort(
      files, files.begin() + static_cast<std::ptrdiff_t>(named), {}, [](const WrittenFile& file) {
        return std::tuple(std::ranges::count(file.path, '/'), ~file.size, std::string_view(file.path));
      });
  std::string text;
  for (std::size_t i = 0; i < named; ++i) {
    const std::string& path = files[i].path;
    text +=
        (i == 0 ? "" : ", ") + path.substr(0, max_named_bytes) + (path.size() > max_named_bytes ? "..." : "");
  }
  std::ranges::replace_if(text, [](char c) { return c < ' ' || c > '~'; }, '?');
  if (const std::uint64_t more = files.size() - named + written.unlisted; more > 0)
    text += named == 0 ? std::to_string(more) + " files" : " and " + std::to_string(more) + " more";
  return text;
}

}  // namespace p2p::launcher

#include "state/state_dir.hpp"

#include <algorithm>
#include <cerrno>
#include <string>

#include <fcntl.h>
#include <unistd.h>

#include "base/files/disk_wait.hpp"
#include "base/files/file_io.hpp"
#include "base/files/staged_file.hpp"
#include "base/files/write_queue.hpp"
#include "state/ownership.hpp"

namespace p2p {
namespace {

namespace fs = std::filesystem;

constexpr int open_folder = O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC;

bool is_part(std::string_view part) {
  return !part.empty() && part.size() <= 200 && part.front() != '.' && std::ranges::all_of(part, [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' ||
           c == '_' || c == '-';
  });
}

Result<fs::path> checked_name(std::string_view name) {
  for (std::string_view rest = name;;) {
    const std::size_t slash = rest.find('/');
    if (!is_part(rest.substr(0, slash))) {
      return fail(Errc::internal, "'" + std::string(name) + "' is not a valid name in the state directory");
    }
    if (slash == std::string_view::npos) return fs::path(name);
    rest.remove_prefix(slash + 1);
  }
}

Result<void> make_folders(const fs::path& path) {
  fs::path so_far;
  for (const fs::path& part : path) {
    so_far /= part;
    if (::mkdir(so_far.c_str(), 0700) == 0 || errno == EEXIST) continue;
    // mkdir may report EACCES or EROFS for an existing parent; only the last directory matters.
    if (struct stat facts{}; ::stat(so_far.c_str(), &facts) == 0) continue;
    return system_failure(so_far.native(), "mkdir");
  }
  return {};
}

Result<UniqueFd> open_checked(const fs::path& path) {
  struct stat facts{};
  if (::lstat(path.c_str(), &facts) != 0) return system_failure(path.native(), "stat");
  if (auto checked = check_directory(facts, path.native()); !checked) return fail(std::move(checked.error()));
  UniqueFd folder(::open(path.c_str(), open_folder));
  if (!folder) return system_failure(path.native(), "open");
  // Checked again on the open directory, since the name may have been replaced meanwhile.
  if (::fstat(folder.get(), &facts) != 0) return system_failure(path.native(), "stat");
  if (auto checked = check_directory(facts, path.native()); !checked) return fail(std::move(checked.error()));
  return folder;
}

Result<UniqueFd> open_part(int folder, const fs::path& part, const fs::path& so_far, bool make) {
  if (make && ::mkdirat(folder, part.c_str(), 0700) != 0 && errno != EEXIST) {
    return system_failure(so_far.native(), "mkdir");
  }
  struct stat facts{};
  if (::fstatat(folder, part.c_str(), &facts, AT_SYMLINK_NOFOLLOW) != 0) {
    if (errno == ENOENT) return fail(Errc::not_found, so_far.native() + ": there is no such directory");
    return system_failure(so_far.native(), "stat");
  }
  if (auto checked = check_directory(facts, so_far.native()); !checked)
    return fail(std::move(checked.error()));
  UniqueFd next(::openat(folder, part.c_str(), open_folder));
  if (!next) return system_failure(so_far.native(), "open");
  return next;
}

std::unexpected<Error> lock_timed_out(const std::string& path) {
  if (const Result<void> responds = check_disk_responds(); !responds) return fail(responds.error());
  return fail(Errc::unavailable,
              path + ": locked by another process for more than " +
                  std::to_string(StateDir::lock_timeout.count()) + " s; run: fuser -v " + shell_quote(path),
              {{"hint", "fuser -v " + shell_quote(path)}});
}

}  // namespace

Result<StateDir> StateDir::open(const fs::path& path) {
  // With a trailing slash the kernel would follow a symbolic link.
  fs::path absolute = fs::absolute(path).lexically_normal();
  if (!absolute.has_filename()) absolute = absolute.parent_path();
  if (auto made = make_folders(absolute); !made) return fail(std::move(made.error()));
  auto folder = open_checked(absolute);
  if (!folder) return fail(std::move(folder.error()));
  StateDir state(std::move(absolute), std::move(*folder));
  const auto held = state.lock();  // so that no half-created state is checked
  if (!held) return fail(held.error());
  if (auto checked = scan_state(state.folder_.get(), state.path_); !checked)
    return fail(std::move(checked.error()));
  if (auto finished = state.finish_changes_locked(); !finished) return fail(std::move(finished.error()));
  return state;
}

Result<UniqueFd> StateDir::lock(LockKind kind) const {
  if (auto earlier = WriteQueue::finish_all(); !earlier) return fail(std::move(earlier.error()));
  const std::string path = path_ / ".lock";
  UniqueFd file(::openat(folder_.get(), ".lock", O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600));
  if (!file) return system_failure(path, "open");
  if (lock_file(file.get(), lock_timeout, kind)) return file;
  if (errno != EWOULDBLOCK && errno != EINTR) return system_failure(path, "flock");
  return lock_timed_out(path);
}

/// A write waits for the disk twice, and must not hold up writes in other directories meanwhile.
Result<StateDir::FileLock> StateDir::lock_for_one_file(std::string_view name) const {
  if (auto earlier = WriteQueue::finish_all(); !earlier) return fail(std::move(earlier.error()));
  auto at = locate(name, true);
  if (!at) return fail(at.error());
  const bool has_folder =
      lock_file(at->folder.get(), lock_timeout);  // not every file system can lock a directory
  if (!has_folder && (errno == EWOULDBLOCK || errno == EINTR)) return lock_timed_out(at->path.parent_path());
  auto whole = lock(has_folder ? LockKind::shared : LockKind::exclusive);
  if (!whole) return fail(whole.error());
  return FileLock{std::move(at->folder), *std::move(whole)};
}

Result<UniqueFd> StateDir::folder_of(const fs::path& relative, bool make) const {
  UniqueFd folder(::openat(folder_.get(), ".", open_folder));
  if (!folder) return system_failure(path_.native(), "open");
  fs::path so_far = path_;
  for (const fs::path& part : relative) {
    so_far /= part;
    auto next = open_part(folder.get(), part, so_far, make);
    if (!next) return next;
    folder = std::move(*next);
  }
  return folder;
}

Result<StateDir::Location> StateDir::locate(std::string_view name, bool make) const {
  const auto relative = checked_name(name);
  if (!relative) return fail(relative.error());
  auto folder = folder_of(relative->parent_path(), make);
  if (!folder) return fail(std::move(folder.error()));
  return Location{std::move(*folder), path_ / *relative, relative->filename().native()};
}

Result<Secret> StateDir::read(std::string_view name) const {
  const auto at = locate(name, false);
  if (!at) return fail(at.error());
  // Non-blocking, in case the name is a pipe.
  const UniqueFd file(
      ::openat(at->folder.get(), at->name.c_str(), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
  struct stat facts{};
  if (!file) {
    if (errno == ENOENT) return fail(Errc::not_found, at->path.native() + ": there is no such file");
    const auto error = system_failure(at->path.native(), "open");
    if (::fstatat(at->folder.get(), at->name.c_str(), &facts, AT_SYMLINK_NOFOLLOW) != 0) return error;
    if (auto checked = check_file(facts, at->path.native()); !checked)
      return fail(std::move(checked.error()));
    return error;
  }
  if (::fstat(file.get(), &facts) != 0) return system_failure(at->path.native(), "stat");
  if (auto checked = check_file(facts, at->path.native()); !checked) return fail(std::move(checked.error()));
  auto bytes = read_at(file.get(), 0, std::min(static_cast<std::size_t>(facts.st_size), max_file_bytes + 1),
                       at->path.native());
  if (!bytes) return fail(std::move(bytes.error()));
  if (bytes->size() > max_file_bytes)
    return fail(Errc::too_large,
                at->path.native() + ": is larger than 16 MiB, the limit for a file in the state directory");
  return Secret(std::move(*bytes));
}

Result<void> StateDir::write(std::string_view name, std::string_view bytes) const {
  const auto held = lock_for_one_file(name);
  if (!held) return fail(held.error());
  const auto at = locate(name, true);
  if (!at) return fail(at.error());
  return replace(*at, bytes);
}

Result<void> StateDir::append(std::string_view name, std::size_t size, std::string_view bytes) const {
  const auto held = lock_for_one_file(name);
  if (!held) return fail(held.error());
  const auto at = locate(name, false);
  if (!at) return fail(at.error());
  const std::string& path = at->path.native();
  const UniqueFd file(
      ::openat(at->folder.get(), at->name.c_str(), O_WRONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
  if (!file) return system_failure(path, "open");
  const auto end = static_cast<off_t>(size);
  if (::lseek(file.get(), 0, SEEK_END) != end)
    return fail(Errc::unavailable, path + ": was changed by another program; try again");
  Result<void> written = write_all(file.get(), bytes, path);
  if (written) written = sync_file(file.get(), path);
  if (!written && ::ftruncate(file.get(), end) != 0) return system_failure(path, "truncate");
  return written;
}

Result<Secret> StateDir::read_or_create(std::string_view name, const std::function<Secret()>& make) const {
  const auto held = lock();
  if (!held) return fail(held.error());
  auto found = read(name);
  if (found || found.error().code() != Errc::not_found) return found;
  const auto at = locate(name, true);
  if (!at) return fail(at.error());
  Secret made = make();
  if (auto written = replace(*at, made.reveal()); !written) return fail(std::move(written.error()));
  return made;
}

Result<void> StateDir::update(std::string_view name,
                              const std::function<Result<Secret>(std::string_view)>& change) const {
  const auto held = lock_for_one_file(name);
  if (!held) return fail(held.error());
  const auto found = read(name);
  if (!found && found.error().code() != Errc::not_found) return fail(found.error());
  const auto changed = change(found ? found->reveal() : std::string_view());
  if (!changed) return fail(changed.error());
  const auto at = locate(name, true);
  if (!at) return fail(at.error());
  return replace(*at, changed->reveal());
}

Result<void> StateDir::remove(std::string_view name) const {
  const auto at = locate(name, false);
  if (!at && at.error().code() == Errc::not_found) return {};
  if (!at) return fail(at.error());
  if (::unlinkat(at->folder.get(), at->name.c_str(), 0) != 0 && errno != ENOENT)
    return system_failure(at->path.native(), "unlink");
  return sync_file(at->folder.get(), at->path.native());
}

Result<void> StateDir::replace(const Location& at, std::string_view bytes) const {
  Result<StagedFile> staged = StagedFile::write(at.folder.get(), at.path, bytes);
  return staged ? staged->publish() : fail(std::move(staged.error()));
}

Result<std::vector<std::string>> StateDir::names_in(std::string_view directory) const {
  std::vector<std::string> names;
  const auto relative = checked_name(directory);
  if (!relative) return fail(relative.error());
  const auto folder = folder_of(*relative, false);
  if (!folder && folder.error().code() == Errc::not_found) return names;
  if (!folder) return fail(folder.error());
  std::error_code error;
  for (fs::directory_iterator at(path_ / *relative, error), end; !error && at != end; at.increment(error)) {
    const std::string name = at->path().filename().native();
    if (is_part(name)) names.push_back(*relative / name);
  }
  if (error) return fail(Errc::unavailable, (path_ / *relative).native() + ": " + error.message());
  std::ranges::sort(names);
  return names;
}

Result<fs::path> StateDir::directory(std::string_view relative) const {
  const auto name = checked_name(relative);
  if (!name) return fail(name.error());
  if (auto folder = folder_of(*name, true); !folder) return fail(std::move(folder.error()));
  return path_ / *name;
}

}  // namespace p2p

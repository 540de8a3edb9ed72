#include "shell/recording_files.hpp"

#include <algorithm>
#include <cerrno>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/stat.h>

#include "base/files/file_io.hpp"
#include "base/files/staged_file.hpp"
#include "shell/cast_events.hpp"
#include "shell/recorder.hpp"
#include "state/disk_space.hpp"
#include "state/spare_files.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_shell_id = 64;
constexpr std::uint64_t first_recorded_bytes = std::uint64_t{256} << 10;  // allocated when a shell starts

struct StoredRecording {
  std::string id;
  WallTime changed;
  std::uint64_t size = 0;
};

std::string owner_line(const Caller& user) { return fmt::format("{} {}\n", user.subject, user.user_id); }

/// The oldest first.
std::vector<StoredRecording> list_recordings(const std::filesystem::path& folder) {
  std::vector<StoredRecording> all;
  std::error_code error;
  for (std::filesystem::directory_iterator at(folder, error), end; !error && at != end; at.increment(error)) {
    struct stat facts{};
    if (at->path().extension() != ".cast" || ::lstat(at->path().c_str(), &facts) != 0) continue;
    all.push_back({at->path().stem(), std::chrono::system_clock::from_time_t(facts.st_mtime),
                   static_cast<std::uint64_t>(facts.st_size)});
  }
  std::ranges::sort(all, {}, &StoredRecording::changed);
  return all;
}

}  // namespace

bool is_shell_id(std::string_view id) {
  const auto is_allowed = [](char c) { return std::isalnum(static_cast<unsigned char>(c)) != 0; };
  return !id.empty() && id.size() <= max_shell_id && std::ranges::all_of(id, is_allowed);
}

Result<UniqueFd> RecordingFiles::create(const std::string& id) const {
  UniqueFd file(::open(path(id).c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
  const bool is_full =
      file ? !allocate_blocks(file.get(), 0, first_recorded_bytes) : errno == ENOSPC || errno == EDQUOT;
  if (is_full) {
    (void)SpareFiles(folder_).take(path(id));  // without one, the shell starts only if its header fits
    file.reset(::open(path(id).c_str(), O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600));
  }
  // It waits only while `is_running` tests the lock.
  if (!file || ::flock(file.get(), LOCK_EX) != 0) return system_failure(path(id).native(), "creating");
  return file;
}

Result<void> RecordingFiles::set_owner(const std::string& id, const Caller& user) const {
  const std::string line = owner_line(user);
  return SpareFiles(folder_).retry(write_atomically(owner_path(id), line, {.is_durable = false}),
                                   owner_path(id), line);
}

bool RecordingFiles::belongs_to(const std::string& id, const Caller& user) const {
  constexpr std::size_t max_owner_line = 1024;
  return user.user_id != 0 && read_text(owner_path(id), max_owner_line) == owner_line(user);
}

Result<UniqueFd> RecordingFiles::open(const std::string& id) const {
  UniqueFd file(::open(path(id).c_str(), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
  if (file) return file;
  if (errno != ENOENT) return system_failure(path(id).native(), "open");
  return fail(Error(Errc::not_found, "there is no recording " + id)
                  .with("hint", "list the removed recordings: p2p_admin audit --action recording.removed"));
}

bool RecordingFiles::is_running(const std::string& id) const {
  const Result<UniqueFd> file = open(id);
  if (!file) return file.error().code() != Errc::not_found;
  return ::flock(file->get(), LOCK_SH | LOCK_NB) != 0;
}

std::optional<std::string> RecordingFiles::end_of(const std::string& id) const {
  const Result<UniqueFd> file = open(id);
  struct stat facts{};
  if (!file || ::fstat(file->get(), &facts) != 0) return std::nullopt;
  const auto size = static_cast<std::uint64_t>(facts.st_size);
  if (size == 0) return "it did not start";
  const std::uint64_t tail = std::min(size, Recorder::marker_room);
  return recorded_end(read_at(file->get(), size - tail, tail, id).value_or(""));
}

std::vector<RemovedRecording> RecordingFiles::prune(const RecordingLimits& limits, WallTime now) const {
  const std::vector<StoredRecording> all = list_recordings(folder_);
  std::size_t count = all.size();
  std::uint64_t size = 0;
  for (const StoredRecording& each : all) size += each.size;
  std::vector<RemovedRecording> removed;
  for (const StoredRecording& each : all) {
    std::string reason;
    if (count > limits.count) reason = fmt::format("there were more than {} recordings", limits.count);
    if (size > limits.size) reason = fmt::format("the recordings exceeded {} MiB", limits.size >> 20);
    if (now - each.changed > limits.age)
      reason = fmt::format("it was older than {} days", limits.age.count());
    if (reason.empty() || is_running(each.id)) continue;
    const bool has_failed = ::unlink(path(each.id).c_str()) != 0;
    if (has_failed) reason = system_failure(path(each.id).native(), "removing").error().message();
    if (!has_failed) (void)::unlink(owner_path(each.id).c_str());
    removed.push_back({each.id, std::move(reason), has_failed});
    --count;
    size -= each.size;
  }
  return removed;
}

}  // namespace p2p

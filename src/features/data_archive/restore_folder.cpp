#include "data_archive/restore_folder.hpp"

#include <algorithm>
#include <cstdio>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "archive/folder_tar.hpp"
#include "base/files/file_io.hpp"
#include "hosting/folder/remove_tree.hpp"
#include "launcher/data_folder.hpp"

namespace p2p {
namespace {

constexpr int own_folder_flags = O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC;
constexpr std::string_view replaced_prefix = "replaced-";
/// Each may be as large as the service's data.
constexpr int max_replaced_folders = 5;

/// Moving a folder rewrites its entry "..", which needs the permission to write to it.
int rename_read_only_folder(int from, const char* name, int to, const char* new_name) {
  // O_PATH also opens a folder that cannot be read, but fchmod refuses such a descriptor.
  const UniqueFd folder(::openat(from, name, own_folder_flags | O_PATH));
  const std::string path = "/proc/self/fd/" + std::to_string(folder.get());
  struct stat facts{};
  if (!folder || ::fstat(folder.get(), &facts) != 0 || ::chmod(path.c_str(), facts.st_mode | S_IWUSR) != 0)
    return EACCES;
  const int error = ::renameat(from, name, to, new_name) == 0 ? 0 : errno;
  return ::chmod(path.c_str(), facts.st_mode) == 0 ? error : errno;
}

}  // namespace

RestoreFolder::RestoreFolder(std::string data_path, UniqueFd data, UniqueFd work)
    : data_path_(std::move(data_path)), data_(std::move(data)), work_(std::move(work)) {}

Result<RestoreFolder> RestoreFolder::open(const std::string& data_path) {
  UniqueFd data(::open(data_path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!data) return system_failure(data_path, "open");
  const std::string path = data_path + '/' + launcher::restore_folder_name;
  for (;;) {
    if (::mkdirat(data.get(), launcher::restore_folder_name, S_IRWXU) != 0 && errno != EEXIST)
      return system_failure(path, "create");
    UniqueFd work(::openat(data.get(), launcher::restore_folder_name, own_folder_flags));
    struct stat facts{};
    if (!work || ::flock(work.get(), LOCK_EX) != 0 || ::fstat(work.get(), &facts) != 0)
      return system_failure(path, "open");
    // Otherwise the previous holder of the lock has deleted the folder.
    if (facts.st_nlink > 0) return RestoreFolder(data_path, std::move(data), std::move(work));
  }
}

std::string RestoreFolder::path_of(std::string_view name) const {
  return data_path_ + '/' + launcher::restore_folder_name + '/' + std::string(name);
}

/// The descriptor is empty if the folder does not exist.
Result<UniqueFd> RestoreFolder::open_part(const char* name) const {
  UniqueFd folder(::openat(work_.get(), name, own_folder_flags));
  if (!folder && errno != ENOENT) return system_failure(path_of(name), "open");
  return folder;
}

bool RestoreFolder::has_part(const std::string& name) const {
  struct stat facts{};
  return ::fstatat(work_.get(), name.c_str(), &facts, AT_SYMLINK_NOFOLLOW) == 0;
}

Result<void> RestoreFolder::discard(const char* name) const {
  std::error_code error;
  // Through the descriptor, in case the folder's name has become a link.
  remove_tree("/proc/self/fd/" + std::to_string(work_.get()) + '/' + name, error);
  if (error) return fail(Errc::unavailable, path_of(name) + ": delete failed: " + error.message());
  return {};
}

/// Never replaces an entry. RENAME_NOREPLACE would do that too, but NFS lacks it.
Result<void> RestoreFolder::rename_entry(int from, const std::string& name, int to,
                                         const std::string& new_name) const {
  int error = 0;
  if (struct stat facts{}; ::fstatat(to, new_name.c_str(), &facts, AT_SYMLINK_NOFOLLOW) == 0)
    error = EEXIST;
  else if (before_rename && !before_rename())
    error = EIO;
  else if (::renameat(from, name.c_str(), to, new_name.c_str()) != 0)
    error = errno == EACCES ? rename_read_only_folder(from, name.c_str(), to, new_name.c_str()) : errno;
  errno = error;
  return error == 0 ? Result<void>() : system_failure(name, "move");
}

Result<void> RestoreFolder::rename_part(const char* name, const char* new_name) const {
  if (auto renamed = rename_entry(work_.get(), name, work_.get(), new_name); !renamed) return renamed;
  return sync_file(work_.get(), path_of(""));
}

Result<void> RestoreFolder::remove_empty_part(const char* name) const {
  if (::unlinkat(work_.get(), name, AT_REMOVEDIR) != 0) return system_failure(path_of(name), "delete");
  return sync_file(work_.get(), path_of(""));
}

Result<void> RestoreFolder::move_entries(int from, int to) const {
  const auto names = names_in_folder(from, data_path_);
  if (!names) return fail(names.error());
  for (const std::string& name : *names)
    if (launcher::is_data(name))
      if (auto moved = rename_entry(from, name, to, name); !moved) return moved;
  if (auto synced = sync_file(to, data_path_); !synced) return synced;
  return sync_file(from, data_path_);
}

bool RestoreFolder::is_interrupted() const {
  const Result<UniqueFd> outgoing = open_part("outgoing");
  return !outgoing || static_cast<bool>(*outgoing);
}

Result<void> RestoreFolder::check_room_for_replaced() const {
  if (!has_part("former") || launcher::has_files(data_path_) == false) return {};
  for (int number = 1; number <= max_replaced_folders; ++number)
    if (!has_part(std::string(replaced_prefix) + std::to_string(number))) return {};
  return fail(
      Errc::conflict,
      fmt::format("{} already has the data that {} earlier restores have replaced, which is the limit; "
                  "delete one that you do not need, for example with `p2p_admin run --in SERVICE "
                  "--node NODE -- 'rm -r \"$DATA_DIR/{}/{}1\"'`, and keep `former`, which has the "
                  "original data",
                  path_of(""), max_replaced_folders, launcher::restore_folder_name, replaced_prefix));
}

Result<UniqueFd> RestoreFolder::begin() {
  // This saves the upload. With `proven`, only `exchange` knows whether the folders may be deleted.
  if (!has_part("proven"))
    if (auto room = check_room_for_replaced(); !room) return fail(room.error());
  if (auto discarded = discard("incoming"); !discarded) return fail(discarded.error());
  if (::mkdirat(work_.get(), "incoming", S_IRWXU) != 0) return system_failure(path_of("incoming"), "create");
  return open_part("incoming");
}

Result<void> RestoreFolder::sync_incoming() const {
  return ::syncfs(work_.get()) == 0 ? Result<void>() : system_failure(path_of("incoming"), "sync");
}

Result<void> RestoreFolder::exchange(bool was_running) {
  const Result<UniqueFd> incoming = open_part("incoming");
  if (!incoming) return fail(incoming.error());
  if (!*incoming)
    return fail(Errc::conflict,
                path_of("incoming") + ": the service has deleted it; disable the service, and try again");
  const auto names = names_in_folder(incoming->get(), path_of("incoming"));
  if (!names) return fail(names.error());
  archive_names_ = *names;
  may_delete_former_ = was_running && has_part("proven");
  if (!may_delete_former_)
    if (auto room = check_room_for_replaced(); !room) return room;
  if (auto discarded = discard("proven"); !discarded) return discarded;
  if (::mkdirat(work_.get(), "outgoing", S_IRWXU) != 0) return system_failure(path_of("outgoing"), "create");
  const Result<UniqueFd> outgoing = open_part("outgoing");
  if (!outgoing) return fail(outgoing.error());
  if (auto synced = sync_file(work_.get(), path_of("")); !synced) return synced;
  if (auto moved = move_entries(data_.get(), outgoing->get()); !moved) return moved;
  if (auto renamed = rename_part("incoming", "placing"); !renamed) return renamed;
  const Result<void> placed = move_entries(incoming->get(), data_.get());
  // If even the way back fails, `placing` remains, and `settle` tries to go forward again.
  if (!placed && move_entries(data_.get(), incoming->get())) (void)rename_part("placing", "incoming");
  return placed;
}

Result<RestoreFolder::Settled> RestoreFolder::settle() {
  const Result<UniqueFd> incoming = open_part("incoming"), placing = open_part("placing"),
                         outgoing = open_part("outgoing");
  for (const Result<UniqueFd>* const part : {&incoming, &placing, &outgoing})
    if (!*part) return fail(part->error());
  if (!*outgoing) return Settled{};
  if (*incoming) {
    if (auto moved = move_entries(outgoing->get(), data_.get()); !moved) return fail(moved.error());
    if (auto removed = remove_empty_part("outgoing"); !removed) return fail(removed.error());
    return Settled{};
  }
  if (*placing) {
    if (auto moved = move_entries(placing->get(), data_.get()); !moved) return fail(moved.error());
    if (auto removed = remove_empty_part("placing"); !removed) return fail(removed.error());
  }
  return keep_former(outgoing->get());
}

Result<RestoreFolder::Settled> RestoreFolder::keep_former(int outgoing) const {
  const auto names = names_in_folder(outgoing, path_of("outgoing"));
  const Result<UniqueFd> earlier = open_part("former");
  if (!names || !earlier) return fail(names ? earlier.error() : names.error());
  if (names->empty()) {
    if (auto removed = remove_empty_part("outgoing"); !removed) return fail(removed.error());
    return Settled{.is_replaced = true};
  }
  if (*earlier && !may_delete_former_) {
    std::string name;
    for (int number = 1; name.empty() || has_part(name); ++number)
      name = std::string(replaced_prefix) + std::to_string(number);
    if (auto renamed = rename_part("outgoing", name.c_str()); !renamed) return fail(renamed.error());
    return Settled{.is_replaced = true, .former = path_of(name), .kept = path_of("former")};
  }
  if (*earlier) {
    if (auto discarded = discard("outdated"); !discarded) return fail(discarded.error());
    if (auto renamed = rename_part("former", "outdated"); !renamed) return fail(renamed.error());
  }
  if (auto renamed = rename_part("outgoing", "former"); !renamed) return fail(renamed.error());
  return Settled{.is_replaced = true, .former = path_of("former")};
}

bool RestoreFolder::is_unlike_archive(const std::string& path) const {
  if (path.empty()) return false;
  const UniqueFd folder(::open(path.c_str(), own_folder_flags));
  const auto names = names_in_folder(folder.get(), path);
  return !names || std::ranges::none_of(*names, [&](const std::string& name) {
    return std::ranges::binary_search(archive_names_, name);
  });
}

Result<void> RestoreFolder::note_proven() const {
  if (!has_part("former")) return {};
  const UniqueFd file(
      ::openat(work_.get(), "proven", O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, S_IRUSR | S_IWUSR));
  return file ? Result<void>() : system_failure(path_of("proven"), "create");
}

Result<void> RestoreFolder::tidy() const {
  if (may_delete_former_ && has_part("outdated")) {
    const auto names = names_in_folder(work_.get(), path_of(""));
    if (!names) return fail(names.error());
    for (const std::string& name : *names)
      if (name.starts_with(replaced_prefix))
        if (auto discarded = discard(name.c_str()); !discarded) return discarded;
  }
  for (const char* const name : {"incoming", "outdated"})
    if (auto discarded = discard(name); !discarded) return discarded;
  (void)::unlinkat(data_.get(), launcher::restore_folder_name, AT_REMOVEDIR);  // unless it has former data
  return {};
}

}  // namespace p2p

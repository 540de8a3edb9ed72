#include "database/store_snapshot.hpp"

#include <fcntl.h>
#include <fmt/format.h>

#include "base/files/staged_file.hpp"
#include "model/method_path.hpp"
#include "state/disk_space.hpp"

namespace p2p {
namespace {

/// A file also holds indexes, the marks of deleted keys, and pages that are partly empty.
constexpr std::size_t max_snapshot_bytes = 16 * store_size_limit.bytes;

std::filesystem::path snapshot_path(const StateDir& state, const std::string& name) {
  return state.path() / "stores" / (name + ".snapshot");
}

/// A snapshot that fills the disk, even for a moment, would make commits, etcd and the audit log fail.
Result<void> check_room_for_snapshot(const std::filesystem::path& file) {
  struct stat facts{};
  if (::stat(file.c_str(), &facts) != 0) return {};  // opening it will say why
  if (DiskSpace::of(file).available >= 2 * static_cast<std::uint64_t>(facts.st_size)) return {};
  return fail(Errc::unavailable,
              "the disk has less room than twice the size of " + file.native() + "; free some space",
              Value{{"reason", "disk_full"}});
}

Result<std::string> image_for_snapshot(const std::filesystem::path& file) {
  if (auto has_room = check_room_for_snapshot(file); !has_room) return fail(has_room.error());
  Result<StoreDatabase> database = StoreDatabase::open(file);
  return database ? database->serialize() : fail(database.error());
}

Result<void> use_snapshot(const StateDir& state, StoreFolder& folder, const std::string& name,
                          const Error& cause) {
  const std::string path = snapshot_path(state, name);
  const UniqueFd file(::open(path.c_str(), O_RDONLY | O_NOFOLLOW | O_CLOEXEC));
  struct stat facts{};
  if (!file || ::fstat(file.get(), &facts) != 0) return system_failure(path, "open");
  const auto size = std::min(static_cast<std::size_t>(facts.st_size), max_snapshot_bytes);
  const Result<std::string> image = read_at(file.get(), 0, size, path);
  Result<StoreDatabase> snapshot = image ? StoreDatabase::deserialize(*image, path) : fail(image.error());
  if (!snapshot) return fail(snapshot.error());
  const std::string notice = fmt::format(
      "the store of {} was restored from its snapshot of {}, because its database was {}; later writes are "
      "lost unless "
      "another coordinator has them",
      name, rfc3339(WallTime(std::chrono::seconds(facts.st_mtim.tv_sec))),
      is_store_damage(cause) ? "damaged (it is kept as " + store_database_file(name) + ".damaged)"
                             : "missing");
  if (auto noted = state.write(store_fallback_file(name), notice); !noted) return noted;
  return folder.replace(name, *snapshot);
}

}  // namespace

Result<void> write_store_snapshot(const StateDir& state, const std::string& name) {
  const std::filesystem::path path = snapshot_path(state, name);
  const std::string lock_path = path.parent_path() / ".snapshots.lock";
  const UniqueFd folder(::open(path.parent_path().c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  const UniqueFd lock(::open(lock_path.c_str(), O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600));
  if (!folder || !lock || !lock_file(lock.get(), StateDir::lock_timeout))
    return system_failure(lock_path, "lock");
  const Result<std::string> image = image_for_snapshot(state.path() / store_database_file(name));
  if (!image) return fail(image.error());
  Result<StagedFile> staged = StagedFile::write(folder.get(), path, *image);
  return staged ? staged->publish() : fail(staged.error());
}

std::optional<std::filesystem::file_time_type> store_snapshot_time(const StateDir& state,
                                                                   const std::string& name) {
  std::error_code error;
  const auto time = std::filesystem::last_write_time(snapshot_path(state, name), error);
  if (error) return std::nullopt;
  return time;
}

Result<std::set<std::string>> expected_store_databases(const StateDir& state) {
  const auto files = state.names_in("stores");
  if (!files) return fail(files.error());
  std::set<std::string> names;
  for (const std::string& file : *files) {
    std::string name = std::filesystem::path(file).stem();
    const bool is_marker =
        file.ends_with(".json") && state.read(file).value_or(Secret()).reveal() == converted_store;
    if (is_service_name(name) && (is_marker || file == store_database_file(name)))
      names.insert(std::move(name));
  }
  return names;
}

Result<bool> check_or_fall_back(const StateDir& state, StoreFolder& folder, const std::string& name) {
  const Result<StoreDatabase*> database = folder.open(name);
  const Result<void> checked = database ? (*database)->check() : fail(database.error());
  if (checked) return false;
  const Error& cause = checked.error();
  if (cause.code() != Errc::not_found && !is_store_damage(cause)) return fail(cause);
  const Result<void> used = use_snapshot(state, folder, name, cause);
  if (used) return true;
  return fail(cause.code(), cause.message() + ", and its snapshot cannot be used: " + used.error().message(),
              cause.detail());
}

}  // namespace p2p

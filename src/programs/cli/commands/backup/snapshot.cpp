#include "cli/commands/backup/snapshot.hpp"

#include <algorithm>
#include <cerrno>
#include <iterator>
#include <set>
#include <system_error>

#include <fcntl.h>
#include <sys/resource.h>
#include <sys/stat.h>

#include "base/files/file_io.hpp"
#include "cli/commands/backup/layout.hpp"
#include "cli/commands/backup/torn_data.hpp"
#include "deploy/chunks/chunk_index.hpp"
#include "state/state_dir.hpp"

namespace p2p::backup {
namespace {

namespace fs = std::filesystem;

/// Smaller files are read at once, which saves a file descriptor each.
constexpr std::uint64_t max_held_bytes = std::uint64_t{64} * 1024;
constexpr int max_snapshot_tries = 5;
constexpr std::string_view chunks_folder = "packages/chunks/";

/// Sorted; empty when the folder has just been removed.
Result<std::vector<std::string>> names_below(const fs::path& root, const std::string& folder) {
  std::vector<std::string> names;
  std::error_code error;
  for (fs::directory_iterator at(root / folder, error), end; !error && at != end; at.increment(error))
    names.push_back(fs::path(folder) / at->path().filename());
  if (error && error != std::errc::no_such_file_or_directory)
    return fail(Errc::unavailable, (root / folder).native() + ": " + error.message());
  std::ranges::sort(names);
  return names;
}

bool is_audit_log(const std::string& name) {
  return fs::path(name).filename().native().starts_with("audit") && name.ends_with(".jsonl");
}

/// Opens a file of the node. False when it is gone.
Result<bool> hold_file(SnapshotFile& held, const std::string& path) {
  held.file = UniqueFd(::open(path.c_str(), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
  if (!held.file && errno == ENOENT) return false;
  struct stat facts{};
  if (!held.file || ::fstat(held.file.get(), &facts) != 0) return system_failure(path, "open");
  held.entry.size = static_cast<std::uint64_t>(facts.st_size);
  if (held.entry.size > max_held_bytes || is_audit_log(held.entry.name)) return true;
  Result<std::string> bytes = read_at(held.file.get(), 0, held.entry.size, path);
  if (!bytes) return fail(std::move(bytes.error()));
  held.entry.size = bytes->size();
  held.bytes = *std::move(bytes);
  held.file = UniqueFd();
  return true;
}

Result<void> add_folder(Snapshot& snapshot, const std::string& folder, Part part);

Result<void> add_name(Snapshot& snapshot, const std::string& name, Part part) {
  const fs::path path = snapshot.folder / name;
  struct stat facts{};
  if (::lstat(path.c_str(), &facts) != 0)
    return errno == ENOENT ? Result<void>() : system_failure(path.native(), "stat");
  if (snapshot.files.size() + 1 >= max_entries || archive_folder.size() + name.size() + 2 > max_name_bytes)
    return fail(Errc::too_large, path.native() +
                                     ": cannot be backed up: there are too many files, or a name is too "
                                     "long; remove files or shorten the name");
  SnapshotFile added{{.name = name, .mode = facts.st_mode & 0700U, .modified = facts.st_mtim.tv_sec}};
  std::error_code ignored;
  if (S_ISLNK(facts.st_mode)) added.entry.target = fs::read_symlink(path, ignored);
  if (S_ISDIR(facts.st_mode)) {
    added.entry.type = Entry::Type::folder;
    snapshot.files.push_back(std::move(added));
    return name.starts_with(chunks_folder) ? Result<void>() : add_folder(snapshot, name, part);
  }
  if (is_link_within_service(name, added.entry.target)) {
    added.entry.type = Entry::Type::symbolic_link;
  } else if (!S_ISREG(facts.st_mode)) {
    snapshot.skipped_files.push_back(name);
    return {};
  } else if (part == Part::state && !is_database_file(name) && !name.starts_with(chunks_folder)) {
    const Result<bool> is_there = hold_file(added, path);
    if (!is_there) return fail(is_there.error());
    if (!*is_there) return {};
  }
  snapshot.files.push_back(std::move(added));
  return {};
}

/// Adds what belongs to `part` below `folder`.
Result<void> add_folder(Snapshot& snapshot, const std::string& folder, Part part) {
  const Result<std::vector<std::string>> names = names_below(snapshot.folder, folder);
  if (!names) return fail(names.error());
  for (const std::string& name : *names)
    if (part_of(name) == part)
      if (auto added = add_name(snapshot, name, part); !added) return added;
  return {};
}

/// Audit logs are measured last, so that no other file refers to a record that they lack, and end with a whole record.
/// False when one was rotated meanwhile, which the lock does not prevent.
Result<bool> measure_audit_log(SnapshotFile& log, const std::string& path) {
  struct stat opened{}, named{};
  if (::fstat(log.file.get(), &opened) != 0) return system_failure(path, "stat");
  if (::lstat(path.c_str(), &named) != 0 || named.st_ino != opened.st_ino) return false;
  const auto size = static_cast<std::uint64_t>(opened.st_size),
             tail_begin = size - std::min(size, max_held_bytes);
  const Result<std::string> tail = read_at(log.file.get(), tail_begin, size - tail_begin, path);
  if (!tail) return fail(tail.error());
  const std::size_t line_end = tail->rfind('\n');
  log.entry.size = line_end == tail->npos ? size : tail_begin + line_end + 1;
  return true;
}

/// The names of the audit logs of all nodes.
std::vector<std::string> audit_logs_in(const fs::path& folder) {
  std::vector<std::string> logs;
  for (const std::string& node : names_below(folder, "nodes").value_or(std::vector<std::string>()))
    std::ranges::copy_if(names_below(folder, node).value_or(std::vector<std::string>()),
                         std::back_inserter(logs), &is_audit_log);
  return logs;
}

/// False when it has to be repeated.
Result<bool> add_state_files(Snapshot& snapshot) {
  const std::string lock_path = snapshot.folder / ".lock";
  const UniqueFd lock(::open(lock_path.c_str(), O_RDONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600));
  if (!lock || !lock_file(lock.get(), StateDir::lock_timeout)) return system_failure(lock_path, "lock");
  const std::vector<std::string> logs = audit_logs_in(snapshot.folder);
  if (auto added = add_folder(snapshot, "", Part::state); !added) return fail(std::move(added.error()));
  for (SnapshotFile& each : snapshot.files) {
    if (!each.file || !is_audit_log(each.entry.name)) continue;
    if (auto measured = measure_audit_log(each, snapshot.folder / each.entry.name); !measured || !*measured)
      return measured;
  }
  return logs == audit_logs_in(snapshot.folder);
}

/// A damaged index names no chunks; `lost_versions` reports it if its package is needed.
Result<void> add_chunks(Snapshot& snapshot) {
  std::set<std::string> names;
  for (const SnapshotFile& each : snapshot.files) {
    if (!each.entry.name.starts_with("packages/") || !each.entry.name.ends_with(".index")) continue;
    const Result<std::string> bytes = each.read(max_index_bytes);
    if (!bytes) return fail(bytes.error());
    const Result<ChunkIndex> index = read_chunk_index(*bytes);
    if (!index) continue;
    for (const Chunk& chunk : index->chunks)
      names.insert(std::string(chunks_folder) + index->owner + '/' + name_of_chunk(chunk.id));
  }
  for (const std::string& name : names)
    if (auto added = add_name(snapshot, name, Part::state); !added) return added;
  return {};
}

void allow_many_open_files() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
  limit.rlim_cur = limit.rlim_max;
  ::setrlimit(RLIMIT_NOFILE, &limit);
}

}  // namespace

Result<std::string> SnapshotFile::read(std::size_t max_bytes) const {
  if (!file) return bytes.value_or("").substr(0, max_bytes);
  return read_at(file.get(), 0, std::min<std::uint64_t>(entry.size, max_bytes), entry.name);
}

const SnapshotFile* Snapshot::find(std::string_view name) const {
  const auto found =
      std::ranges::find_if(files, [name](const SnapshotFile& each) { return each.entry.name == name; });
  return found == files.end() ? nullptr : &*found;
}

Result<Snapshot> take_snapshot(const fs::path& folder) {
  if (struct stat facts{}; ::stat((folder / "cluster.json").c_str(), &facts) != 0) {
    if (errno != ENOENT) return system_failure(folder.native(), "open");
    return fail(Errc::not_found, folder.native() + ": no node has run with this state directory",
                Value{{"hint",
                       "specify the node's state directory with --state-dir; for a node installed from the "
                       "package, run this command as root"}});
  }
  allow_many_open_files();
  for (int tries = 0; tries < max_snapshot_tries; ++tries) {
    Snapshot snapshot{folder, {}, {}};
    const Result<bool> is_whole = add_state_files(snapshot);
    if (!is_whole) return fail(is_whole.error());
    if (!*is_whole) continue;
    snapshot.began_ns = file_time_ns();
    for (std::size_t i = 0, of_nodes = snapshot.files.size(); i < of_nodes; ++i) {
      if (snapshot.files[i].entry.type != Entry::Type::folder) continue;
      const std::string name = snapshot.files[i].entry.name;
      if (auto added = add_folder(snapshot, name, Part::service_data); !added)
        return fail(std::move(added.error()));
    }
    if (auto added = add_chunks(snapshot); !added) return fail(std::move(added.error()));
    return snapshot;
  }
  return fail(Errc::unavailable, folder.native() + ": the audit log keeps being rotated; try again later");
}

}  // namespace p2p::backup

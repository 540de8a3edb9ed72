#include "cli/commands/backup/restore_state.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <set>
#include <system_error>
#include <utility>

#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#include "access/table/access_store.hpp"
#include "base/files/file_io.hpp"
#include "base/files/read_text.hpp"
#include "base/json/json.hpp"
#include "base/secrets/random.hpp"
#include "base/time/units.hpp"
#include "cli/commands/backup/layout.hpp"
#include "cli/commands/backup/restore_accounts.hpp"
#include "cli/commands/backup/torn_data.hpp"
#include "database/store_snapshot.hpp"
#include "pki/ca_bundle.hpp"
#include "state/cluster_keys.hpp"
#include "state/generation.hpp"
#include "state/network_files.hpp"
#include "state/restore_mark.hpp"
#include "state/running_node.hpp"
#include "state/superseded.hpp"

namespace p2p::backup {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view incoming_folder = ".restoring";
/// StateDir::open refuses a directory in which this file is not a list of changes, and says to restore a backup.
constexpr std::string_view unfinished_file = "unfinished.json";

/// The entries that a restore replaces. Builds and virtual environments are named by their inputs, so they stay.
Result<std::vector<std::string>> replaceable_names(const fs::path& folder) {
  std::vector<std::string> names;
  std::error_code error;
  for (fs::directory_iterator at(folder, error), end; !error && at != end; at.increment(error))
    if (std::string name = at->path().filename(); part_of(name) != Part::left_out)
      names.push_back(std::move(name));
  if (error) return fail(Errc::unavailable, folder.native() + ": " + error.message());
  return names;
}

/// Removes the unpacked files when it ends, and the state directory if that was created for a restore that failed.
class Workspace {
 public:
  explicit Workspace(fs::path folder) : folder_(std::move(folder)) {}
  Workspace(const Workspace&) = delete;
  Workspace& operator=(const Workspace&) = delete;
  ~Workspace() {
    std::error_code ignored;
    if (running_) fs::remove_all(incoming(), ignored);
    if (!is_new_ || !running_ || fs::exists(folder_ / "cluster.json", ignored)) return;
    for (const fs::path& path : {folder_ / ".lock", folder_ / ".running", folder_}) fs::remove(path, ignored);
  }

  Result<void> open() {
    std::error_code ignored;
    is_new_ = !fs::exists(folder_, ignored);
    if (!is_new_ && !is_state_dir())
      return fail(Errc::invalid_params,
                  folder_.native() + ": is neither empty nor a state directory of p2p_admin",
                  Value{{"hint", "check --state-dir"}});
    Result<UniqueFd> locked = lock_out_nodes();
    if (!locked) return fail(std::move(locked.error()));
    running_ = *std::move(locked);
    fs::remove_all(incoming(), ignored);  // of a restore that was killed
    if (::mkdir(incoming().c_str(), 0700) != 0) return system_failure(incoming().native(), "mkdir");
    return {};
  }

  [[nodiscard]] fs::path incoming() const { return folder_ / incoming_folder; }

 private:
  /// A wrong --state-dir must not move the user's other files away.
  [[nodiscard]] bool is_state_dir() const {
    std::error_code ignored;
    for (const char* sign : {".lock", "cluster.json", "cluster.key"})
      if (fs::exists(folder_ / sign, ignored)) return true;
    const auto names = replaceable_names(folder_);
    return names && names->empty();
  }

  /// A directory that StateDir refuses is a usual reason for a restore, so that is not an error here.
  [[nodiscard]] Result<UniqueFd> lock_out_nodes() const {
    const Result<StateDir> state = StateDir::open(folder_);
    if (state) return keep_nodes_out(*state);
    std::error_code ignored;
    if (!fs::is_directory(fs::symlink_status(folder_, ignored))) return fail(state.error());
    const std::string path = folder_ / ".running";
    UniqueFd file(::open(path.c_str(), O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600));
    if (!file) return system_failure(path, "open");
    struct flock all{};
    all.l_type = F_WRLCK;
    if (::fcntl(file.get(), F_OFD_SETLK, &all) == 0) return file;
    return fail(Errc::conflict,
                folder_.native() + ": a node is running with this state directory; stop it, and try again");
  }

  fs::path folder_;
  UniqueFd running_;
  bool is_new_ = false;
};

/// Replaces a file in memory by one on the disk that has no name.
Result<void> spill_archive(UniqueFd& held, off_t size, const std::string& path) {
  UniqueFd copy(::open(path.c_str(), O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
  if (!copy || ::unlink(path.c_str()) != 0) return system_failure(path, "open");
  for (off_t at = 0; at < size;)
    if (::sendfile(copy.get(), held.get(), &at, static_cast<std::size_t>(size - at)) <= 0)
      return system_failure(path, "write");
  held = std::move(copy);
  return {};
}

/// A copy of a pipe's content, since the archive is read twice. It may have just been decrypted, so it stays in memory if it can.
Result<UniqueFd> spool_archive(int pipe, const std::string& path, Restored& restored) {
  constexpr std::uint64_t max_in_memory = std::uint64_t{256} << 20;
  UniqueFd copy(::memfd_create("archive", MFD_CLOEXEC));
  if (!copy) return system_failure("the archive", "memfd_create");
  std::array<char, std::size_t{64} * 1024> piece{};
  for (std::uint64_t total = 0; total <= max_unpacked_bytes;) {
    const ssize_t count = ::read(pipe, piece.data(), piece.size());
    if (count == 0) return copy;
    if (count < 0 && errno == EINTR) continue;
    if (count < 0) return system_failure("the archive", "read");
    const std::string_view bytes(piece.data(), static_cast<std::size_t>(count));
    if (total <= max_in_memory && total + bytes.size() > max_in_memory) {
      if (auto moved = spill_archive(copy, static_cast<off_t>(total), path); !moved)
        return fail(moved.error());
      restored.warnings.push_back("the archive has more than " + size_text(max_in_memory) +
                                  ", so it was buffered in the state directory; that copy has been deleted");
    }
    if (auto written = write_all(copy.get(), bytes, path); !written) return fail(std::move(written.error()));
    total += bytes.size();
  }
  return fail(Errc::invalid_params, "the archive has more than " + size_text(max_unpacked_bytes));
}

/// A descriptor for reading the archive from its beginning, as often as needed.
Result<UniqueFd> rewindable_archive(int archive, const fs::path& incoming, Restored& restored) {
  if (::lseek(archive, 0, SEEK_CUR) != 0) return spool_archive(archive, incoming / "archive", restored);
  UniqueFd same(::fcntl(archive, F_DUPFD_CLOEXEC, 0));
  if (!same) return system_failure("the archive", "open");
  return same;
}

Result<Contents> unpack_state(int archive, const fs::path& incoming) {
  ::lseek(archive, 0, SEEK_SET);
  Result<Contents> contents = read_contents(archive);
  if (!contents) return contents;
  Result<void> done = check_room(incoming, contents->bytes, incoming.parent_path());
  if (done) done = unpack_trees(archive, {{&*contents, incoming}});
  if (!done) return fail(std::move(done.error()));
  return contents;
}

/// What a node checks first when it starts. A plain tar archive has no checksum of its files.
Result<void> check_restored_keys(const StateDir& state, Restored& restored) {
  SystemRandom random;
  const Result<ClusterKeys> keys = load_cluster_keys(state, random);
  if (!keys) return fail(keys.error());
  restored.cluster_id = keys->cluster_id;
  Result<CaFiles> ca = read_ca(state);
  if (!ca && ca.error().code() == Errc::not_found &&
      !restored.contents.entries.contains(std::string(access_file)))
    return {};
  if (!ca) return fail(std::move(ca.error()));
  restored.is_networked = true;
  restored.has_ca_key = ca->private_key.has_value();
  if (ca->private_key)
    if (auto loaded =
            ClusterCa::load(split_certificates(ca->certificate).front(), *std::move(ca->private_key));
        !loaded)
      return fail(loaded.error());
  const Result<Secret> table = state.read(access_file);
  if (!table) return fail(table.error());
  if (auto verified = AccessStore::verify(table->reveal(), ca->certificate); !verified)
    return fail(verified.error());
  return {};
}

/// The replaced access tables may know of removals that the backup lacks. The node merges them when it starts.
Result<void> keep_access_tables(const fs::path& old, const StateDir& state, Restored& restored) {
  const Result<CaFiles> ca = read_ca(state);
  if (!ca) return {};
  std::vector<std::string> names{std::string(access_file)};
  for (std::size_t number = 1; number <= max_other_access_files; ++number)
    names.push_back(other_access_file(number));
  std::set<std::string> kept;  // their contents
  for (std::size_t number = 1; number <= max_other_access_files; ++number)
    if (const Result<Secret> own = state.read(other_access_file(number))) kept.emplace(own->reveal());
  std::size_t next = 1;
  for (const std::string& name : names) {
    std::error_code ignored;
    if (!fs::exists(old / name, ignored)) continue;
    const Secret document(read_text(old / name, StateDir::max_file_bytes));
    if (!kept.emplace(document.reveal()).second) continue;
    while (next <= max_other_access_files && fs::exists(state.path() / other_access_file(next), ignored))
      ++next;
    const bool is_usable = AccessStore::verify(document.reveal(), ca->certificate).has_value();
    if (!is_usable || next > max_other_access_files) {
      restored.warnings.push_back(fmt::format(
          "the replaced state's list of users, machines and tokens ({}) will not be merged into the restored "
          "state, because {}; check that any that you removed or revoked since the backup are still gone, "
          "and remove them again if not",
          name,
          is_usable ? fmt::format("earlier restores left {} such lists to merge, which is the limit",
                                  max_other_access_files)
                    : "it is not signed by the restored cluster's CA"));
    } else if (auto written = state.write(other_access_file(next), document.reveal()); !written) {
      return written;
    }
  }
  return {};
}

/// They stay reported until an administrator deletes them.
Result<void> keep_superseded_files(const fs::path& old, const StateDir& state) {
  std::error_code missing;
  for (const fs::directory_entry& file : fs::directory_iterator(old / superseded_folder, missing)) {
    if (file.path().extension() != ".json" || file.is_symlink(missing) || !file.is_regular_file(missing))
      continue;
    const fs::path name = fs::path(superseded_folder) / file.path().filename();
    if (auto written = state.write(name.native(), read_text(file.path(), StateDir::max_file_bytes)); !written)
      return written;
  }
  return {};
}

/// Programs with their own accounts run while their node is stopped. Without these records, its next start would replace them.
Result<void> keep_program_records(const fs::path& old, const StateDir& state) {
  std::error_code missing;
  for (const fs::directory_entry& node : fs::directory_iterator(old / "nodes", missing))
    for (const fs::directory_entry& file : fs::directory_iterator(node.path() / "run", missing)) {
      if (file.path().extension() != ".program" || file.is_symlink(missing) || !file.is_regular_file(missing))
        continue;
      const std::string name = file.path().lexically_relative(old);
      if (auto written = state.write(name, read_text(file.path(), StateDir::max_file_bytes)); !written)
        return written;
    }
  return {};
}

/// A node starts no further commands for the jobs of a folder whose `origin` is not the one that it wrote.
Result<void> mark_jobs_as_restored(const StateDir& state, const Contents& contents) {
  for (const auto& [name, entry] : contents.entries)
    if (entry.type == Entry::Type::folder && name.starts_with("nodes/") && name.ends_with("/jobs") &&
        part_of(name) == Part::state)
      if (auto written = state.write(name + "/origin", "restored\n"); !written) return written;
  return {};
}

/// A store that is lost must not prevent the return of the cluster's keys, but it never replaces a good copy.
Result<void> check_restored_stores(const fs::path& old, const StateDir& state, Restored& restored) {
  const auto names = expected_store_databases(state);
  if (!names) return fail(names.error());
  const SystemClock clock;
  StoreFolder stores(state, clock);
  for (const std::string& name : *names) {
    const Result<bool> has_fallen_back = check_or_fall_back(state, stores, name);
    if (has_fallen_back) {
      if (*has_fallen_back)
        restored.warnings.emplace_back(
            read_text(state.path() / store_fallback_file(name), StateDir::max_file_bytes));
      continue;
    }
    if (const Error& error = has_fallen_back.error();
        error.code() != Errc::not_found && !is_store_damage(error))
      return fail(error);
    const std::string what =
        "the store of " + name + " is damaged or missing in the archive, and has no usable snapshot";
    const fs::path own = old / store_database_file(name);
    if (Result<StoreDatabase> database = StoreDatabase::open(own); database && database->check())
      return fail(Errc::invalid_params, what + ", while " + own.native() + " is intact",
                  Value{{"hint", "use another backup, or move that file away, restore, and put it back"}});
    restored.warnings.push_back(what +
                                "; copy its .snapshot file from another coordinator, use another backup, or "
                                "empty it with 'p2p_admin store rm " +
                                name + "'");
  }
  return {};
}

Result<void> prepare_incoming(const fs::path& folder, const fs::path& incoming, Restored& restored) {
  const Result<StateDir> state = StateDir::open(incoming);
  if (auto checked = state ? check_restored_keys(*state, restored) : fail(state.error()); !checked)
    return fail(Errc::invalid_params,
                "the state in the archive cannot be used: " + checked.error().message());
  std::error_code ignored;
  if (!restored.has_ca_key && fs::exists(folder / ca_key_file, ignored))
    return fail(Errc::conflict,
                folder.native() + ": belongs to a coordinator, but the archive is not a coordinator's",
                Value{{"hint",
                       "check that you chose the right archive; to replace the coordinator anyway, first "
                       "move its state directory elsewhere"}});
  if (auto checked = check_restored_stores(folder, *state, restored); !checked) return checked;
  if (restored.has_ca_key)
    if (auto raised = raise_generation(*state, WallTime::clock::now()); !raised) return raised;
  if (auto marked = mark_jobs_as_restored(*state, restored.contents); !marked) return marked;
  const Result<bool> pauses = mark_schedules_as_restored(*state, std::to_string(SystemRandom().next()));
  if (!pauses) return fail(pauses.error());
  if (*pauses)
    restored.warnings.emplace_back(
        "all schedules are paused, because they may have run or changed since the backup, and so are the "
        "grants of runbooks to services; check them with "
        "'p2p_admin runbook ls', and resume each with 'p2p_admin runbook resume NAME'");
  const Value old_id =
      json::parse(read_text(folder / "cluster.json", max_pem_bytes)).value_or(Value())["cluster_id"];
  if (!old_id.is_string() || old_id == Value(restored.cluster_id)) {
    if (auto kept = keep_superseded_files(folder, *state); !kept) return kept;
    if (auto kept = keep_program_records(folder, *state); !kept) return kept;
    return keep_access_tables(folder, *state, restored);
  }
  restored.warnings.push_back("the replaced state belongs to another cluster, with the id " +
                              shown_name(old_id.as_string()));
  return {};
}

Result<fs::path> make_replaced_folder(const fs::path& folder, WallTime now) {
  std::string time = rfc3339(now).substr(0, std::string_view("2026-12-26T07:00:00").size()) + 'Z';
  std::erase(time, ':');
  fs::path path = folder / replaced_folder;
  if (::mkdir(path.c_str(), 0700) != 0 && errno != EEXIST) return system_failure(path.native(), "mkdir");
  path /= time;
  for (int number = 2; ::mkdir(path.c_str(), 0700) != 0; ++number) {
    if (errno != EEXIST) return system_failure(path.native(), "mkdir");
    path.replace_filename(fmt::format("{}-{}", time, number));
  }
  path /= "state";  // deep enough that a starting node does not check the modes of its files
  if (::mkdir(path.c_str(), 0700) != 0) return system_failure(path.native(), "mkdir");
  return path;
}

using Moves = std::vector<std::pair<fs::path, fs::path>>;

/// Makes all moves, or takes them back.
Result<void> move_all(const Moves& moves, int folder) {
  for (auto move = moves.begin(); move != moves.end(); ++move) {
    const bool is_last = move + 1 == moves.end();
    if ((!is_last || ::syncfs(folder) == 0) && ::rename(move->first.c_str(), move->second.c_str()) == 0)
      continue;
    const Error error = system_failure(move->first.native(), "rename").error();
    while (move != moves.begin()) {
      --move;
      if (::rename(move->second.c_str(), move->first.c_str()) != 0)
        return fail(Errc::unavailable,
                    error.message() + "; the state directory is incomplete now, so restore again");
    }
    return fail(Errc::unavailable, error.message() + "; the previous state was put back");
  }
  return {};
}

Result<void> swap_in(const fs::path& folder, const fs::path& incoming, WallTime now, AccountRestore& accounts,
                     Restored& restored) {
  const std::string lock_path = folder / ".lock", barrier = incoming / ".barrier";
  const UniqueFd lock(::open(lock_path.c_str(), O_RDONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600));
  if (!lock || !lock_file(lock.get(), StateDir::lock_timeout)) return system_failure(lock_path, "lock");
  auto old_names = replaceable_names(folder);
  const auto new_names = replaceable_names(incoming);
  if (!old_names || !new_names) return fail(old_names ? new_names.error() : old_names.error());
  if (!old_names->empty()) {
    Result<fs::path> made = make_replaced_folder(folder, now);
    if (!made) return fail(std::move(made.error()));
    restored.replaced = *std::move(made);
  }
  Moves moves;
  if (std::erase(*old_names, unfinished_file) > 0)
    moves.emplace_back(folder / unfinished_file, restored.replaced / unfinished_file);
  moves.emplace_back(barrier, folder / unfinished_file);
  for (const std::string& name : *old_names) moves.emplace_back(folder / name, restored.replaced / name);
  for (const std::string& name : *new_names) moves.emplace_back(incoming / name, folder / name);
  const UniqueFd empty(::open(barrier.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600));
  if (!empty || ::chmod(folder.c_str(), 0700) != 0 || ::syncfs(lock.get()) != 0)
    return system_failure(folder.native(), "write");
  if (auto moved = move_all(moves, lock.get()); !moved) return moved;
  Result<void> done = accounts.put_in_place();
  if (done &&
      (::syncfs(lock.get()) != 0 || ::rename((folder / unfinished_file).c_str(), barrier.c_str()) != 0))
    done = system_failure(folder.native(), "write");
  if (!done)
    return fail(
        Errc::unavailable,
        done.error().message() + "; the restore is incomplete, and no node starts until you restore again");
  if (::syncfs(lock.get()) != 0) return system_failure(folder.native(), "sync");
  return {};
}

/// Without root, it accepts only an archive in which the accounts have no data.
Result<void> unpack_accounts(int archive, Contents& contents, AccountRestore& accounts) {
  if (::getuid() != 0) {
    const auto is_empty = [](const auto& account) { return account.second.entries.empty(); };
    if (std::ranges::all_of(contents.accounts, is_empty)) return {};
    return fail(Errc::forbidden,
                "the archive has data of services with their own accounts, which only root can restore",
                Value{{"hint", "run this command with sudo"}});
  }
  const Result<void> unpacked = accounts.unpack(archive, contents);
  if (unpacked || accounts.stopped.empty()) return unpacked;
  return fail(unpacked.error().code(),
              fmt::format("{}; {} had to be stopped, and will start with the node",
                          unpacked.error().message(), fmt::join(accounts.stopped, ", ")));
}

}  // namespace

Result<Restored> restore_state(int archive, const fs::path& folder, WallTime now, bool with_accounts,
                               const Acceptance& accepted) {
  const auto unchanged = [](const Error& error) {
    return fail(error.code(), error.message() + "; nothing was restored", error.detail());
  };
  Workspace workspace(folder);
  if (auto opened = workspace.open(); !opened) return unchanged(opened.error());
  Restored restored;
  const Result<UniqueFd> file = rewindable_archive(archive, workspace.incoming(), restored);
  if (!file) return unchanged(file.error());
  Result<Contents> contents = unpack_state(file->get(), workspace.incoming());
  if (!contents) return unchanged(contents.error());
  restored.contents = *std::move(contents);
  if (auto ready = prepare_incoming(folder, workspace.incoming(), restored); !ready)
    return unchanged(ready.error());
  AccountRestore accounts;
  if (with_accounts)
    if (auto ready = unpack_accounts(file->get(), restored.contents, accounts); !ready)
      return unchanged(ready.error());
  if (auto disabled = disable_torn(workspace.incoming(), restored.contents, accepted); !disabled)
    return unchanged(disabled.error());
  if (auto swapped = swap_in(folder, workspace.incoming(), now, accounts, restored); !swapped)
    return fail(std::move(swapped.error()));
  restored.stopped_services = accounts.stopped;
  restored.replaced_data = accounts.replaced;
  return restored;
}

}  // namespace p2p::backup

#include "database/store_folder.hpp"

#include <algorithm>
#include <cerrno>

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include "base/files/staged_file.hpp"
#include "model/method_path.hpp"
#include "state/ownership.hpp"

namespace p2p {
namespace {

Result<void> remove_with_suffixes(const std::string& path, std::initializer_list<const char*> suffixes) {
  for (const char* suffix : suffixes)
    if (::unlink((path + suffix).c_str()) != 0 && errno != ENOENT)
      return system_failure(path + suffix, "unlink");
  return {};
}

/// Leaves an empty file, so that the store still counts as damaged after a crash.
Result<void> set_damaged_file_aside(const std::string& path) {
  if (struct stat facts{}; ::stat(path.c_str(), &facts) != 0 || facts.st_size == 0) return {};
  const std::string kept = path + ".damaged";
  if (auto removed = remove_with_suffixes(kept, {"", "-wal"}); !removed) return removed;
  for (const char* suffix : {"", "-wal"})
    if (::link((path + suffix).c_str(), (kept + suffix).c_str()) != 0 && errno != ENOENT)
      return system_failure(kept + suffix, "link");
  return write_atomically(path, "");
}

}  // namespace

void StoreFolder::close(const std::string& name) {
  damaged_.erase(name);
  open_.remove_if([&](const OpenFile& each) { return each.name == name; });
}

/// The mark stays ahead until the notice is on the disk, so the loss is never forgotten.
Result<void> StoreFolder::report_lost_commits(OpenFile& file) const {
  const Result<StoreState> state = file.database.state();
  if (!state) return fail(state.error());
  if (state->number >= file.mark.number()) return {};
  const std::string notice = fmt::format(
      "the store of {} has lost confirmed writes: on {}, its database ended at commit {} instead of {}, "
      "probably because its write-ahead log was damaged or missing; the later writes are lost unless another "
      "coordinator has them",
      file.name, rfc3339(std::chrono::floor<std::chrono::seconds>(clock_.wall())), state->number,
      file.mark.number());
  if (auto noted = state_.write(store_loss_file(file.name), notice); !noted)
    return fail(Errc::unavailable,
                notice + "; it is not used until this can be recorded: " + noted.error().message(),
                Value{{"sent", false}});
  file.mark.set(state->number);
  return {};
}

/// Commits to a file that has been removed or replaced would be lost, so each use looks at its name again.
Result<StoreDatabase*> StoreFolder::open_file(const std::string& name) {
  if (!is_service_name(name)) return fail(Errc::invalid_params, "store: not a valid name of a service");
  const std::string path = path_of(name);
  struct stat facts{};
  const bool exists = ::lstat(path.c_str(), &facts) == 0;
  if (exists && damaged_.contains(name) && damaged_.at(name).first == facts.st_ino)
    return fail(damaged_.at(name).second);
  if (const auto known = std::ranges::find(open_, name, &OpenFile::name);
      known != open_.end() && exists && known->inode == facts.st_ino && facts.st_size > 0) {
    open_.splice(open_.begin(), open_, known);
  } else {
    close(name);
    if (auto is_private = exists ? check_file(facts, path) : Result<void>(); !is_private)
      return fail(is_private.error());
    ConfirmedMark mark(mark_path(name));  // first, because another process may commit in between
    Result<StoreDatabase> opened = StoreDatabase::open(path);
    if (!opened) return fail(opened.error());
    OpenFile file{name, facts.st_ino, *std::move(opened), std::move(mark)};
    if (auto reported = report_lost_commits(file); !reported) return fail(reported.error());
    if (open_.size() == max_open) open_.pop_back();  // closing it copies its WAL into the file
    open_.push_front(std::move(file));
  }
  StoreDatabase& database = open_.front().database;
  if (const std::optional<Error>& damage = database.damage()) {
    damaged_.try_emplace(name, facts.st_ino, *damage);
    return fail(*damage);
  }
  database.set_time(clock_.wall());
  return &database;
}

Result<StoreDatabase*> StoreFolder::open(const std::string& name, IfMissing missing) {
  used_.insert(name);
  Result<StoreDatabase*> found = open_file(name);
  if (found || found.error().code() != Errc::not_found || missing == IfMissing::fail) return found;
  Result<StoreDatabase> empty = StoreDatabase::in_memory();
  if (!empty) return fail(empty.error());
  return &empty_.emplace(*std::move(empty));
}

Result<UniqueFd> StoreFolder::lock() const {
  const auto folder = state_.directory("stores");
  if (!folder) return fail(folder.error());
  const std::string path = *folder / ".lock";
  UniqueFd file(::open(path.c_str(), O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600));
  if (!file || !lock_file(file.get(), StateDir::lock_timeout)) return system_failure(path, "lock");
  return file;
}

/// SQLite would apply the WAL of an earlier file to the new one, so that is durably removed first.
Result<void> StoreFolder::write_file(const std::string& name, StoreDatabase& source) {
  const std::filesystem::path path = path_of(name);
  const Result<std::string> image = source.serialize();
  if (!image) return fail(image.error());
  const UniqueFd folder(::open(path.parent_path().c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!folder) return system_failure(path.parent_path().native(), "open");
  Result<StagedFile> staged = StagedFile::write(folder.get(), path, *image);
  if (!staged) return fail(staged.error());
  close(name);
  Result<void> ready = set_damaged_file_aside(path);
  if (ready) ready = remove_with_suffixes(path, {"-wal", "-shm", "-journal"});
  if (ready) ready = sync_file(folder.get(), path.native());
  return ready ? staged->publish() : ready;
}

Result<void> StoreFolder::replace(const std::string& name, StoreDatabase& source) {
  const Result<UniqueFd> held = lock();
  if (!held) return fail(held.error());
  const Result<StoreDatabase*> old = open(name);
  // The source may end at an earlier commit.
  if (old)
    open_.front().mark.set(0);
  else
    ConfirmedMark(mark_path(name)).set(0);
  Result<void> copied = old ? (*old)->assign(source) : fail(old.error());
  if (copied || (copied.error().code() != Errc::not_found && !is_store_damage(copied.error()))) return copied;
  return write_file(name, source);
}

Result<void> StoreFolder::rebuild(const std::string& name,
                                  const std::function<Result<void>(StoreDatabase&)>& fill) {
  const auto folder = state_.directory("stores");
  Result<StoreDatabase> draft = folder ? StoreDatabase::temporary(*folder) : fail(folder.error());
  if (!draft) return fail(draft.error());
  draft->set_time(clock_.wall());
  if (auto filled = fill(*draft); !filled) return filled;
  return replace(name, *draft);
}

Result<void> StoreFolder::checkpoint(const std::string& name) {
  const Result<UniqueFd> held = lock();
  const Result<StoreDatabase*> database = held ? open(name) : fail(held.error());
  return database ? (*database)->checkpoint() : fail(database.error());
}

Result<void> StoreFolder::sync_marks() {
  Result<void> all;
  for (OpenFile& file : open_)
    if (auto synced = file.mark.sync(); !synced) all = synced;
  return all;
}

StoreStates StoreFolder::take_states() {
  StoreStates states;
  for (const std::string& name : std::exchange(used_, {})) {
    const Result<StoreDatabase*> database = open_file(name);
    Result<StoreState> state = database ? (*database)->state() : fail(database.error());
    // A power cut may undo commits that were not synced. Copying another coordinator's store may lower the number.
    if (state && ((*database)->is_synced() || state->number < open_.front().mark.number()))
      open_.front().mark.set(state->number);
    states.emplace(name, std::move(state));
  }
  open_.remove_if([](const OpenFile& each) { return each.database.excludes_others(); });
  return states;
}

}  // namespace p2p

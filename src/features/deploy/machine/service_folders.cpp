// Whenever the program ends in the middle of a change, services/NAME is the old or the new version, and what lies in
// `swap` is the other one. Both cases are finished in the same way: by put_away, which deletes a folder only if it is
// exactly what a package contained.
#include "deploy/machine/service_folders.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <functional>
#include <set>
#include <system_error>
#include <utility>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/files/file_io.hpp"
#include "base/json/json.hpp"
#include "base/processes/user_name.hpp"
#include "deploy/machine/written_data.hpp"
#include "deploy/plans/new_settings.hpp"
#include "hosting/folder/remove_tree.hpp"
#include "launcher/set_aside.hpp"
#include "model/method_path.hpp"

namespace p2p {
namespace {

namespace fs = std::filesystem;

constexpr std::chrono::seconds folder_lock_timeout{10};  // a holder unpacks at most one package
constexpr std::size_t max_mark = 4096;
constexpr const char* set_aside = ".old";  // no name of a service has a dot

bool is_there(const fs::path& path) {
  struct stat facts{};
  return ::lstat(path.c_str(), &facts) == 0;
}

std::unexpected<Error> not_writable(const fs::path& services, int error) {
  errno = error;
  if (error == ENOSPC || error == EDQUOT) return system_failure(services.native(), "write");
  return fail(Errc::unavailable, "services folder " + services.string() +
                                     ": cannot be written: " + std::generic_category().message(error) +
                                     "; make it writable for " + user_in_words(::geteuid()));
}

/// Reads errno.
std::unexpected<Error> move_failure(const fs::path& path) {
  const int error = errno;
  std::error_code ignored;
  struct stat facts{};
  if ((error == EACCES || error == EPERM) && ::lstat(path.c_str(), &facts) == 0 &&
      facts.st_uid != ::geteuid())
    return fail(Errc::unavailable, path.string() + " belongs to " + user_in_words(facts.st_uid) +
                                       " and cannot be replaced; run: chown -R " + name_of_uid(::geteuid()) +
                                       ' ' + fs::absolute(path, ignored).lexically_normal().string());
  const fs::path parent = path.parent_path();
  if (::faccessat(AT_FDCWD, parent.c_str(), W_OK | X_OK, AT_EACCESS) != 0) return not_writable(parent, error);
  errno = error;
  if (error != EXDEV) return system_failure(path.native(), "rename");
  return fail(
      Errc::unavailable,
      path.string() +
          ": cannot be moved because it is part of a container image; mount a volume as the services folder");
}

Result<void> move(const fs::path& from, const fs::path& to) {
  if (::rename(from.c_str(), to.c_str()) != 0) return move_failure(from);
  return {};
}

Result<void> make_private_folder(const fs::path& path) {
  if (::mkdir(path.c_str(), 0700) == 0 || errno == EEXIST) return {};
  return system_failure(path.native(), "mkdir");
}

/// An object in a JSON file; null when there is none.
Value read_object(const fs::path& file) {
  const UniqueFd open(::open(file.c_str(), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
  if (!open) return {};
  const Result<std::string> text = read_at(open.get(), 0, max_mark, file.native());
  const Result<Value> read = text ? json::parse(*text) : fail(text.error());
  return read && read->is_object() ? *read : Value();
}

/// Unpacks it in `scratch`. Empty if that fails.
FolderContent content_of_package(const PackageStore& store, const std::string& package,
                                 const fs::path& scratch) {
  const Result<ArchiveFile> archive = store.load(package);
  if (!archive || !make_private_folder(scratch)) return {};
  FolderContent content = unpack_package(*archive, scratch) ? pack_content(scratch) : FolderContent();
  std::error_code ignored;  // finish_interrupted tries again
  remove_tree(scratch, ignored);
  return content;
}

/// Those to which `next` can be rolled back, once it has replaced `present`.
std::vector<std::string> previous_versions(const std::string& present, std::vector<std::string> before,
                                           const std::string& next) {
  before.insert(before.begin(), present);
  std::erase(before, next);
  if (before.size() > ServiceFolders::max_previous) before.resize(ServiceFolders::max_previous);
  return before;
}

/// How many checks for edits are skipped after one that has read this many bytes.
std::size_t looks_to_skip(std::size_t files, std::size_t bytes) {
  return files / small_package_files + (bytes > small_package_bytes ? bytes >> 20 : 0);
}

/// Moves `path` of `folder` into `backup`, which is created in `kept` at its first use.
Result<void> back_up(const fs::path& folder, const std::string& path, const fs::path& kept,
                     fs::path& backup) {
  if (backup.empty()) {
    if (auto made = make_private_folder(kept); !made) return made;
    std::string name = kept / "edited-XXXXXX";
    if (::mkdtemp(name.data()) == nullptr) return system_failure(name, "mkdir");
    backup = name;
  }
  std::error_code error;
  fs::create_directories((backup / path).parent_path(), error);
  errno = error.value();
  if (error) return system_failure(backup.native(), "mkdir");
  return move(folder / path, backup / path);
}

/// Makes the edited paths of `folder` what they are in `fresh`. `kept` and `backup`: as in back_up.
Result<void> restore_paths(const std::vector<FolderEdit>& edits, const fs::path& fresh,
                           const fs::path& folder, const fs::path& kept, fs::path& backup) {
  std::set<fs::path> replaced;  // with all that is below them
  for (const FolderEdit& edit : edits) {
    fs::path above = edit.path;
    while (!above.empty() && !replaced.contains(above)) above = above.parent_path();
    if (!above.empty()) continue;
    const fs::path original = fresh / edit.path, path = folder / edit.path;
    if (edit.kind == FolderEdit::Kind::mode) {
      struct stat facts{};
      if (::lstat(original.c_str(), &facts) != 0 || ::chmod(path.c_str(), facts.st_mode & ALLPERMS) != 0)
        return system_failure(path.native(), "chmod");
      continue;
    }
    Result<void> done = is_there(path) ? back_up(folder, edit.path, kept, backup) : Result<void>();
    if (done && edit.kind != FolderEdit::Kind::added) done = move(original, path);
    if (!done) return fail(done.error());
    replaced.insert(edit.path);
  }
  return {};
}

}  // namespace

// ---------------------------------------------------------------- marks

std::optional<ServiceFolders::Mark> ServiceFolders::read_mark(const fs::path& folder,
                                                              const std::string& service) const {
  struct stat facts{};
  if (::lstat(folder.c_str(), &facts) != 0) return std::nullopt;
  Value read = S_ISDIR(facts.st_mode) ? read_object(folder / deployed_mark) : Value();
  const fs::path file = read.is_null() ? place("adopted") / service : folder / deployed_mark;
  if (read.is_null()) read = read_object(file);
  if (const Value* inode = read.find("inode");
      inode != nullptr && *inode != Value(std::to_string(facts.st_ino)))
    return std::nullopt;
  const Value &name = read["service"], &package = read["package"], &previous = read["previous"];
  // A deployed folder that was duplicated under another name is not a deployed service.
  if (!name.is_string() || name.as_string() != service || !package.is_string() ||
      !is_package_hash(package.as_string()))
    return std::nullopt;
  const Value &content = read["content"], &files = read["files"], &digest = read["program_digest"];
  Mark mark{service,
            std::string(package.as_string()),
            {},
            std::string(content.is_string() ? content.as_string() : package.as_string()),
            std::string(files.is_string() ? files.as_string() : ""),
            read["by_hand"] == Value(true),
            std::string(digest.is_string() ? digest.as_string() : "")};
  if (::lstat(file.c_str(), &facts) == 0) mark.time = launcher::nanoseconds_of(facts.st_mtim);
  if (previous.is_array())
    for (const Value& hash : previous.as_array())
      if (hash.is_string() && is_package_hash(hash.as_string())) mark.previous.emplace_back(hash.as_string());
  return mark;
}

Result<void> ServiceFolders::write_mark(const fs::path& folder, const Mark& mark) const {
  Value previous = Value::array();
  for (const std::string& hash : mark.previous) previous.push_back(hash);
  Value text{{"service", mark.service},
             {"package", mark.package},
             {"previous", std::move(previous)},
             {"content", mark.content.empty() ? mark.package : mark.content},
             {"by_hand", mark.by_hand}};
  if (!mark.files.empty()) text.set("files", mark.files);
  if (!mark.program_digest.empty()) text.set("program_digest", mark.program_digest);
  fs::path place_of_mark = folder / deployed_mark;
  struct stat facts{};
  if (::lstat(folder.c_str(), &facts) != 0) return system_failure(folder.native(), "lstat");
  if (mark.by_hand && (!S_ISDIR(facts.st_mode) || !is_there(place_of_mark))) {
    place_of_mark = place("adopted") / mark.service;
    text.set("inode", std::to_string(facts.st_ino));
  }
  const fs::path file = place("mark");
  ::unlink(file.c_str());
  const UniqueFd open(::open(file.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644));
  if (!open) return system_failure(file.native(), "open");
  Result<void> done = write_all(open.get(), json::dump(text) + '\n', file.native());
  if (done && ::lstat((folder / deployed_mark).c_str(), &facts) == 0) {  // see Mark::time
    const std::array<timespec, 2> times{facts.st_atim, facts.st_mtim};
    if (::futimens(open.get(), times.data()) != 0) done = system_failure(file.native(), "write");
  }
  if (done) done = sync_file(open.get(), file.native());
  if (done) done = move(file, place_of_mark);
  if (!done) ::unlink(file.c_str());
  return done;
}

std::vector<ServiceVersions::Installed> ServiceFolders::installed() const {
  std::vector<ServiceVersions::Installed> all;
  std::error_code error;
  for (fs::directory_iterator entry(services_, error), end; !error && entry != end; entry.increment(error)) {
    const std::string name = entry->path().filename().native();
    if (!is_service_name(name)) continue;
    if (std::optional<Mark> mark = read_mark(entry->path(), name))
      all.push_back({.service = name,
                     .package = std::move(mark->package),
                     .previous = std::move(mark->previous),
                     .program_digest = std::move(mark->program_digest)});
  }
  std::ranges::sort(all, {}, &ServiceVersions::Installed::service);
  return all;
}

std::string ServiceFolders::edits(const std::string& service, const PackageStore& store,
                                  EditCache& cache) const {
  const fs::path folder = services_ / service;
  const std::optional<Mark> mark = read_mark(folder, service);
  if (!mark) return {};
  if (std::exchange(cache.package, mark->package) != mark->package) {
    cache.edits.reset();
    cache.calls_to_skip = 0;
  }
  if (cache.calls_to_skip > 0) {
    --cache.calls_to_skip;
    return cache.summary;
  }
  cache.summary = "some files";  // unknown, so they must not be overwritten
  if (!cache.edits) {
    Result<std::vector<PackageEntry>> entries;
    bool is_program = false;
    if (const Result<ArchiveFile> archive = store.load(mark->package, FileHashes::included)) {
      entries = list_package(*archive);
      is_program = program_facts_in(*archive).has_value();
    } else {  // a folder that was deployed in its place may never have been a package on this machine
      FolderContent content = pack_content(folder);
      std::size_t bytes = 0;
      for (const PackageEntry& entry : content.entries) bytes += entry.size;
      cache.calls_to_skip = looks_to_skip(content.entries.size(), bytes);
      if (!mark->matches(content)) return cache.summary;
      entries = std::move(content.entries);
      is_program = is_program_folder(folder);
    }
    if (!entries) return cache.summary;
    cache.edits.emplace(*std::move(entries), is_program);
  }
  cache.summary = summarise_edits(cache.edits->find(folder));
  // Without the digest, the program may still run an edit that was undone. A restore records it.
  if (cache.summary.empty() && cache.edits->is_program() && mark->program_digest.empty())
    cache.summary = "unknown, because the program's digest was not recorded";
  cache.calls_to_skip = looks_to_skip(cache.edits->size(), cache.edits->changed_bytes());
  return cache.summary;
}

Result<void> ServiceFolders::check_nothing_written(const std::string& service) const {
  const fs::path folder = services_ / service;
  const std::optional<Mark> mark = read_mark(folder, service);
  if (!mark) return {};
  const FolderContent content = pack_content(folder);
  const std::string names =
      launcher::names_of_files(written_data(folder, content, mark->time, mark->matches(content)));
  if (names.empty()) return {};
  return fail(Errc::conflict,
              "under its own account, every start would reset what it has written beside its code; make "
              "it use data_dir, and move these files there from " +
                  folder.string() + ": " + names);
}

// ---------------------------------------------------------------- changes

Result<UniqueFd> ServiceFolders::lock() const {
  std::error_code error;
  fs::create_directories(services_, error);
  const fs::path folder = services_ / ".deploy", file = folder / "lock";
  UniqueFd lock;
  if (!error && (::mkdir(folder.c_str(), 0700) == 0 || errno == EEXIST))
    lock = UniqueFd(::open(file.c_str(), O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600));
  if (!lock) return not_writable(services_, error ? error.value() : errno);
  if (!lock_file(lock.get(), folder_lock_timeout))
    return fail(Errc::unavailable, file.string() + ": another node is changing the folder; try again later",
                Value{{"reason", "folder_locked"}});
  for (const char* kind : {"new", "swap", "kept", "adopted"})
    if (auto made = make_private_folder(place(kind)); !made) return fail(made.error());
  if (auto finished = finish_interrupted(); !finished) return fail(finished.error());
  return lock;
}

Result<void> ServiceFolders::clean_up(const PackageStore& store) const {
  if (!is_there(services_ / ".deploy")) return {};  // nothing was ever deployed here
  const Result<UniqueFd> locked = lock();
  if (!locked) return fail(locked.error());
  return add_missing_digests(store);
}

Result<void> ServiceFolders::add_missing_digests(const PackageStore& store) const {
  std::string failures;
  for (const ServiceVersions::Installed& each : installed()) {
    const fs::path folder = services_ / each.service;
    std::optional<Mark> mark = read_mark(folder, each.service);
    if (!mark || !mark->program_digest.empty() || !is_program_folder(folder)) continue;
    FolderContent content = pack_content(folder);
    if (!mark->matches(content))
      content = content_of_package(store, mark->package, place("new") / each.service);
    if (!content.hash.empty() && content.program_digest.empty()) continue;  // only an edit made it a program
    mark->program_digest = content.program_digest;
    const Result<void> written =
        content.hash.empty()
            ? fail(Errc::unavailable, "its folder was edited, and its package cannot be read")
            : write_mark(folder, *mark);
    if (!written) failures += each.service + ": " + written.error().message() + "; ";
  }
  if (failures.empty()) return {};
  return fail(Errc::unavailable, failures + "deploy such a program again");
}

Result<void> ServiceFolders::finish_interrupted() const {
  std::error_code error;
  for (fs::directory_iterator entry(place("new"), error), end; !error && entry != end; entry.increment(error))
    remove_tree(entry->path(), error);
  std::vector<std::string> names;
  for (fs::directory_iterator entry(place("swap"), error), end; !error && entry != end;
       entry.increment(error))
    names.push_back(entry->path().filename().native());
  std::ranges::sort(names);  // "name" before "name.old"
  for (std::string& name : names) {
    if (name.ends_with(set_aside)) {  // see exchange
      const fs::path aside = place("swap") / name;
      name.resize(name.size() - std::string_view(set_aside).size());
      const bool is_missing = !is_there(services_ / name);
      if (auto moved = move(aside, is_missing ? services_ / name : place("swap") / name); !moved)
        return moved;
      if (is_missing) continue;
    }
    if (auto done = put_away(name); !done) return fail(done.error());
  }
  return {};
}

Result<ServiceFolders::Change> ServiceFolders::install(const std::string& service, const std::string& package,
                                                       bool replace, const PackageStore& store,
                                                       bool restore) const {
  if (!is_service_name(service) || service == "system")
    return fail(
        Errc::invalid_params,
        "'" + service + "' cannot be deployed: " +
            (service == "system" ? "it is built in" : "a service name must match [a-z][a-z0-9_-]{0,63}"));
  if (!is_package_hash(package))
    return fail(Errc::invalid_params, "a package name must be 64 lowercase hexadecimal digits");
  const Result<UniqueFd> locked = lock();
  if (!locked) return fail(locked.error());
  const fs::path folder = services_ / service;
  Mark next{.service = service, .package = package, .previous = {}};
  if (!is_there(folder)) return replace_folder(next, store);
  const std::optional<Mark> mark = read_mark(folder, service);
  const bool is_same = mark && mark->package == package;
  if (EditCache cache; is_same && (!restore || edits(service, store, cache).empty())) return Change{};
  if (mark) next.previous = previous_versions(mark->package, mark->previous, package);
  if (mark && !is_same) {
    const Result<bool> is_updated = update_unchanged_program(*mark, next, store);
    if (!is_updated) return fail(is_updated.error());
    if (*is_updated) return Change{true, {}};
  }
  const FolderContent content = pack_content(folder);
  if (!mark) next.previous = previous_versions(content.hash, {}, package);
  if (content.hash == package) {  // whoever deploys from the services folder has it there already
    next.by_hand = !is_same || mark->by_hand;
    next.program_digest = content.program_digest;
    if (auto written = write_mark(folder, next); !written) return fail(written.error());
    return Change{true, {}};
  }
  if (std::error_code error; is_same && !fs::is_symlink(folder, error)) return undo_edits(*mark, store);
  if (!mark && !replace)
    return fail(Errc::conflict, folder.string() +
                                    " was installed manually; deploy with --replace to overwrite it (a "
                                    "backup is kept for rollback)");
  return replace_folder(next, store);
}

bool ServiceFolders::lacks_update(const std::string& service, const std::string& package,
                                  const PackageStore& store) const {
  if (!is_service_name(service) || !is_package_hash(package)) return false;
  const std::optional<Mark> mark = read_mark(services_ / service, service);
  return mark && !mark->by_hand && mark->package != package && !store.has(package) &&
         !is_there(place("kept") / service / package);
}

/// The quick way, for a program whose folder is exactly what was unpacked. Returns false, and changes nothing, for any other
/// folder: that may be kept, or its service may be writing to it, so it must share no file with the new version.
///
///  1. Each file is hashed. Those that equal the package's get a second name in the new folder.
///  2. If someone has edited the old folder meanwhile, the new one is deleted again.
///  3. The folders are exchanged. After a power cut, either is complete, and the other one is deleted.
///  4. The old folder is deleted, which leaves each file with one name. The old process runs in its own copy.
Result<bool> ServiceFolders::update_unchanged_program(const Mark& present, const Mark& next,
                                                      const PackageStore& store) const {
  const fs::path folder = services_ / next.service, swap = place("swap") / next.service;
  if (present.by_hand || present.files.empty() || present.program_digest.empty() ||
      is_there(place("kept") / next.service / next.package))
    return false;
  FolderContent content = list_content(folder);
  if (content.files != present.files) return false;
  const EarlierFiles earlier{folder, std::move(content.entries)};
  const std::string stamp = stamp_of_entries(folder, earlier.entries);
  if (auto prepared = prepare(next, store, earlier); !prepared) return fail(prepared.error());
  const bool is_unchanged = stamp_of_entries(folder, earlier.entries) == stamp;
  const Result<void> exchanged = is_unchanged ? exchange(next.service) : Result<void>();
  if (!exchanged) return fail(exchanged.error());
  discard(swap);
  return is_unchanged;
}

Result<ServiceFolders::Change> ServiceFolders::replace_folder(const Mark& next,
                                                              const PackageStore& store) const {
  const std::string& service = next.service;
  if (auto prepared = prepare(next, store, {}); !prepared) return fail(prepared.error());
  if (auto exchanged = exchange(service); !exchanged) return fail(exchanged.error());
  // What fails here is done by the next change.
  Result<fs::path> kept = put_away(service, next.previous.empty() ? std::string() : next.previous.front());
  return Change{true, kept ? *std::move(kept) : fs::path()};
}

/// Puts the new version into `swap`: one that was set aside, or the package.
Result<void> ServiceFolders::prepare(Mark mark, const PackageStore& store,
                                     const EarlierFiles& earlier) const {
  const fs::path kept = place("kept") / mark.service / mark.package;
  const fs::path fresh = place("new") / mark.service, swap = place("swap") / mark.service;
  if (is_there(kept)) {
    const std::optional<Mark> before = read_mark(kept, mark.service);
    if (auto moved = move(kept, swap); !moved) return moved;
    mark.by_hand = !before || before->by_hand;
    if (const FolderContent content = pack_content(swap); content.hash == mark.package)
      mark.program_digest = content.program_digest;
    return write_mark(swap, mark);
  }
  const Result<ArchiveFile> archive = store.load(mark.package, FileHashes::included);
  if (!archive) return fail(archive.error());
  const Result<FolderContent> content = unpack_durably(*archive, fresh, earlier);
  Result<void> done = content ? Result<void>() : fail(content.error());
  if (content) {
    mark.files = content->files;
    mark.program_digest = content->program_digest;
    done = write_mark(fresh, mark);
  }
  if (done) done = sync_path(fresh);  // the name of the mark
  if (done) done = move(fresh, swap);
  std::error_code ignored;  // finish_interrupted tries again
  if (!done) remove_tree(fresh, ignored);
  return done;
}

/// File by file, since an exchange would take the service's own data away. After a crash the remaining edits are reported.
Result<ServiceFolders::Change> ServiceFolders::undo_edits(Mark mark, const PackageStore& store) const {
  const Result<ArchiveFile> archive = store.load(mark.package, FileHashes::included);
  if (!archive) return fail(archive.error());
  Result<std::vector<PackageEntry>> entries = list_package(*archive);
  if (!entries) return fail(entries.error());
  const fs::path folder = services_ / mark.service, fresh = place("new") / mark.service;
  const Result<FolderContent> content = unpack_durably(*archive, fresh, {});
  Result<void> ready = content ? Result<void>() : fail(content.error());
  FolderEdits edited(*std::move(entries), program_facts_in(*archive).has_value());
  const fs::path kept = place("kept") / mark.service;
  if (ready && edited.is_program() && mark.program_digest.empty()) {
    mark.program_digest = content->program_digest;
    ready = write_mark(folder, mark);
  }
  fs::path backup;
  if (ready) ready = restore_paths(edited.find(folder), fresh, folder, kept, backup);
  if (ready) {  // edited ignore rules may have hidden added files
    std::vector<FolderEdit> added = edited.find(folder);
    std::erase_if(added, [](const FolderEdit& edit) { return edit.kind != FolderEdit::Kind::added; });
    ready = restore_paths(added, fresh, folder, kept, backup);
  }
  std::error_code ignored;  // finish_interrupted tries again
  remove_tree(fresh, ignored);
  if (!ready) return fail(ready.error());
  return Change{true, std::move(backup)};
}

/// Exchanges services/NAME and swap/NAME; the first may be missing.
Result<void> ServiceFolders::exchange(const std::string& service) const {
  const fs::path folder = services_ / service, swap = place("swap") / service;
  if (::renameat2(AT_FDCWD, swap.c_str(), AT_FDCWD, folder.c_str(), RENAME_NOREPLACE) == 0) return {};
  if (errno == EEXIST && ::renameat2(AT_FDCWD, swap.c_str(), AT_FDCWD, folder.c_str(), RENAME_EXCHANGE) == 0)
    return {};
  if (errno != EINVAL) return move_failure(folder);
  // This file system, such as NFS, has no exchange. The node does not stop a service whose folder is missing so briefly.
  const fs::path aside = swap.native() + set_aside;
  if (is_there(folder))
    if (auto moved = move(folder, aside); !moved) return moved;
  if (auto moved = move(swap, folder); !moved) return moved;
  return is_there(aside) ? move(aside, swap) : Result<void>();
}

Result<ServiceFolders::Change> ServiceFolders::remove(const std::string& service, Removal what) const {
  const fs::path folder = services_ / service;
  if (!is_service_name(service) || !is_there(folder)) return Change{};
  const Result<UniqueFd> locked = lock();
  if (!locked) return fail(locked.error());
  if (!is_there(folder)) return Change{};
  const std::optional<Mark> mark = read_mark(folder, service);
  if (!mark)
    return fail(Errc::conflict,
                folder.string() + " was installed manually, so it is not removed; remove it yourself");
  if (what == Removal::of_deployment && mark->by_hand && ::unlink((place("adopted") / service).c_str()) == 0)
    return Change{};
  if (auto moved = move(folder, place("swap") / service); !moved) return fail(moved.error());
  Result<fs::path> kept = put_away(service);
  return Change{true, kept ? *std::move(kept) : fs::path()};
}

/// Deletes what is in `swap` if it is as it was unpacked, else keeps it. Returns where. `name`: by which a rollback finds
/// a folder that people put there; its service may have written to it since.
Result<fs::path> ServiceFolders::put_away(const std::string& service, const std::string& name) const {
  const fs::path old = place("swap") / service;
  if (!is_there(old)) return fs::path();
  const FolderContent content = pack_content(old);
  const std::optional<Mark> mark = read_mark(old, service);
  launcher::WrittenFiles written;
  if (mark) written = written_data(old, content, mark->time, mark->matches(content));
  if (mark && !mark->by_hand && mark->matches(content) && written.files.empty()) {
    discard(old);
    return fs::path();
  }
  const fs::path folder = place("kept") / service,
                 kept = folder / (mark || name.empty() ? content.hash : name);
  if (auto made = make_private_folder(folder); !made) return fail(made.error());
  fs::path older = kept;  // equal but for files that no package contains
  while (is_there(older)) older += "~";
  if (older != kept)
    if (auto moved = move(kept, older); !moved) return fail(moved.error());
  if (auto moved = move(old, kept); !moved) return fail(moved.error());
  std::error_code ignored;
  launcher::FileSet set{.files = fs::absolute(kept, ignored).lexically_normal(),
                        .dropped = discard_changed(service)};
  for (const launcher::WrittenFile& file : written.files) set.bytes += file.size;
  set.names = launcher::names_of_files(std::move(written));
  // Without the report, the node still logs where the folder is.
  if (!set.names.empty() || !set.dropped.empty())
    (void)launcher::link_set(services_ / launcher::set_aside_in_services / service, set);
  return kept;
}

/// Deployed versions may have been changed afterwards, if only by their own service. Only the latest of those are kept.
/// Returns what the service had written into the others, as FileSet::dropped.
std::string ServiceFolders::discard_changed(const std::string& service) const {
  std::vector<std::pair<std::int64_t, fs::path>> changed;
  std::error_code error;
  for (fs::directory_iterator entry(place("kept") / service, error), end; !error && entry != end;
       entry.increment(error)) {
    const std::optional<Mark> mark = read_mark(entry->path(), service);
    struct stat facts{};
    if (mark && !mark->by_hand && ::lstat(entry->path().c_str(), &facts) == 0)
      changed.emplace_back(launcher::nanoseconds_of(facts.st_ctim), entry->path());
  }
  std::ranges::sort(changed, std::greater());
  std::string dropped;
  for (std::size_t i = max_previous; i < changed.size(); ++i) {
    const fs::path& folder = changed[i].second;
    const FolderContent content = pack_content(folder);
    const Mark mark = read_mark(folder, service).value_or(Mark());
    if (const std::string names =
            launcher::names_of_files(written_data(folder, content, mark.time, mark.matches(content)));
        !names.empty())
      dropped += (dropped.empty() ? "" : ", and ") + ("an earlier folder (" + names + ')');
    discard(folder);
  }
  return dropped;
}

Result<void> ServiceFolders::unpack_for_release(const std::string& service,
                                                const ArchiveFile& archive) const {
  remove_release_folder(service);
  for (const fs::path& folder : {services_ / ".deploy", place("release"), release_folder(service)})
    if (auto made = make_private_folder(folder); !made) return made;
  return unpack_package(archive, release_folder(service));
}

void ServiceFolders::remove_release_folder(const std::string& service) const {
  std::error_code ignored;  // the next release tries again
  remove_tree(release_folder(service), ignored);
}

/// Deletes a folder. It is moved to `new` first, so that what a crash leaves of it is not taken for manual work.
void ServiceFolders::discard(const fs::path& folder) const {
  std::error_code ignored;  // finish_interrupted tries again
  const fs::path rubbish = place("new") / (folder.filename().native() + set_aside);
  remove_tree(rubbish, ignored);
  fs::rename(folder, rubbish, ignored);
  remove_tree(rubbish, ignored);
}

}  // namespace p2p

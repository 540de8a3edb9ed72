#include "cli/commands/backup/write_backup.hpp"

#include <algorithm>
#include <cerrno>
#include <memory>
#include <set>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "archive/libarchive.hpp"
#include "base/files/file_io.hpp"
#include "base/processes/user_name.hpp"
#include "cli/commands/backup/contents.hpp"
#include "cli/commands/backup/layout.hpp"
#include "cli/commands/backup/saved_deployments.hpp"
#include "cli/commands/backup/torn_data.hpp"
#include "database/store_database.hpp"
#include "launcher/account_files.hpp"

namespace p2p::backup {
namespace {

constexpr std::uint64_t copy_piece_bytes = std::uint64_t{1} << 20;
/// A file of a service up to this size is read into memory, and read again if it changes meanwhile.
constexpr std::uint64_t max_reread_bytes = 16 * copy_piece_bytes;
constexpr int max_reads = 5;
/// The data of accounts stops this short of an archive's limits, which leaves room for the headers and the notes of what is lost.
constexpr std::size_t spare_entries = 2000;
constexpr std::uint64_t spare_bytes = std::uint64_t{4} << 30;

bool has_changed(int file, const struct stat& before) {
  struct stat now{};
  return ::fstat(file, &now) != 0 || now.st_size != before.st_size ||
         now.st_mtim.tv_sec != before.st_mtim.tv_sec || now.st_mtim.tv_nsec != before.st_mtim.tv_nsec;
}

std::string database_of(const Entry& entry) {
  return std::filesystem::path(entry.name).replace_extension(".db");
}

Result<std::string> image_of_database(const std::string& path) {
  Result<StoreDatabase> database = StoreDatabase::open(path);
  if (!database) return fail(database.error());
  return database->serialize();
}

class TarWriter {
 public:
  TarWriter(int file, std::string path)
      : file_(file), path_(std::move(path)), archive_(libarchive.write_new(), libarchive.write_free) {}

  Result<Written> write(const Snapshot& snapshot, const std::vector<std::string>& lost_versions,
                        const std::set<std::string>& accounts) {
    const Result<void> done = write_all_entries(snapshot, lost_versions, accounts);
    if (done) return written_;
    is_abandoned_ = true;  // freeing the archive would append its end
    return fail(done.error());
  }

 private:
  static la_ssize_t write_for(archive* /*writer*/, void* self, const void* bytes, std::size_t size) {
    auto& writer = *static_cast<TarWriter*>(self);
    if (writer.is_abandoned_ || !writer.output_) return -1;
    writer.output_ = write_all(writer.file_, {static_cast<const char*>(bytes), size}, writer.path_);
    return writer.output_ ? static_cast<la_ssize_t>(size) : -1;
  }

  Result<void> write_all_entries(const Snapshot& snapshot, std::vector<std::string> lost,
                                 const std::set<std::string>& accounts) {
    // This format takes names as bytes, whatever the locale is.
    if (libarchive.write_set_format_gnutar(archive_.get()) != ARCHIVE_OK ||
        libarchive.write_add_filter_gzip(archive_.get()) != ARCHIVE_OK ||
        libarchive.write_set_bytes_in_last_block(archive_.get(), 1) != ARCHIVE_OK ||
        libarchive.write_open(archive_.get(), this, nullptr, &write_for, nullptr) != ARCHIVE_OK)
      return failure();
    const std::int64_t modified = snapshot.files.empty() ? 0 : snapshot.files.front().entry.modified;
    if (auto top = header({.name = {}, .type = Entry::Type::folder, .mode = 0700, .modified = modified});
        !top)
      return top;
    if (auto added = add_state(snapshot); !added) return added;
    for (const SnapshotFile& each : snapshot.files)
      if (each.entry.name.starts_with("stores/") && each.entry.name.ends_with(".json") &&
          each.bytes == converted_store && !whole_databases_.contains(database_of(each.entry)))
        written_.damaged_stores.push_back(database_of(each.entry));
    lost.insert(lost.end(), written_.damaged_stores.begin(), written_.damaged_stores.end());
    for (const std::string& name : accounts)
      if (auto added = add_account(name); !added) return added;
    enter(std::string(archive_folder), {::geteuid(), ::getegid()});
    for (const auto& [folder, why] : written_.lost_accounts)
      lost.push_back(std::string(accounts_folder) + folder.substr(folder.rfind('/')));
    const std::set<std::string> stateless = stateless_services(snapshot);
    std::erase_if(written_.torn, [&](const std::string& name) {
      return stateless.contains(name.substr(0, name.find('@')));
    });
    std::vector<std::string> notes = std::move(lost);
    for (std::string& name : notes) name.insert(0, lost_folder);
    for (const std::string& name : written_.torn) notes.push_back(std::string(torn_folder) + name);
    for (const std::string& name : notes)
      if (auto noted =
              header({.name = name, .type = Entry::Type::folder, .mode = 0700, .modified = modified});
          !noted)
        return noted;
    if (libarchive.write_close(archive_.get()) != ARCHIVE_OK) return failure();
    return output_;
  }

  /// Each data folder is checked right after its last file, because later changes cannot tear it.
  Result<void> add_state(const Snapshot& snapshot) {
    const std::vector<SnapshotFile>& files = snapshot.files;
    began_ns_ = snapshot.began_ns;
    expose_mapped_writes(snapshot.folder);
    for (auto first = files.begin(), next = first; first != files.end(); first = next) {
      const std::filesystem::path data = data_folder_of_file(first->entry.name);
      for (; next != files.end() && data_folder_of_file(next->entry.name) == data; ++next)
        if (auto added = add(*next, snapshot.folder / next->entry.name); !added) return added;
      written_.torn.merge(torn_in_state(snapshot, {first, next}, written_.changed_files));
    }
    return {};
  }

  Result<void> add(const SnapshotFile& each, const std::string& source) {
    if (each.entry.type != Entry::Type::file) return header(each.entry);
    if (each.bytes) return add_bytes(each.entry, *each.bytes);
    if (each.file) return add_stream(each.entry, each.file.get(), source);
    if (is_database_file(each.entry.name)) return add_database_file(each.entry, source);
    return add_file_of_service(each.entry, source);
  }

  /// The entries that follow are in this folder of the archive, and belong to this user.
  void enter(std::string folder, launcher::UserIds user) {
    folder_ = std::move(folder);
    user_ = user;
    owner_ = name_of_uid(user.uid);
  }

  /// Data that cannot be read makes the backup incomplete, but must not cost the cluster its keys.
  Result<void> add_account(const std::string& name) {
    const std::string folder = launcher::state_root + ('/' + name);
    const launcher::Outcome<launcher::Request> service = launcher::parse_folder_name(name);
    if (!service) return {};
    const launcher::ActingAs root(::getuid() == 0 ? std::optional(launcher::UserIds{}) : std::nullopt);
    began_ns_ = file_time_ns();
    expose_mapped_writes(folder);
    const std::size_t changed_before = written_.changed_files.size();
    Result<void> done;
    launcher::read_account_files(*service, [&](const launcher::AccountFile& each) {
      struct stat facts{};
      if (each.file) (void)::fstat(each.file.get(), &facts);  // a failure shows when it is read
      if (entries_ + spare_entries > max_entries ||
          written_.bytes + static_cast<std::uint64_t>(facts.st_size) + spare_bytes > max_unpacked_bytes) {
        written_.lost_accounts.emplace(folder, "it has more files or bytes than fit into a backup");
        return false;
      }
      done = add_account_file(name, each);
      return done.has_value();
    });
    if (!done || written_.lost_accounts.contains(folder)) return done;
    written_.accounts.insert(folder);
    if (written_.changed_files.size() > changed_before || is_account_torn(*service, began_ns_))
      written_.torn.insert(name);
    return done;
  }

  Result<void> add_account_file(const std::string& account, const launcher::AccountFile& each) {
    using Kind = launcher::AccountFile::Kind;
    const std::string folder = launcher::state_root + ('/' + account), source = folder + '/' + each.path;
    Entry entry{.name = each.path, .mode = each.mode & 0700U, .modified = each.modified};
    if (each.kind == Kind::unreadable) {
      written_.lost_accounts.emplace(
          folder, each.path.empty() ? each.text : shown_name(each.path) + ": " + each.text);
      return {};
    }
    if (each.path.empty()) enter(std::string(accounts_folder) + '/' + account, each.owner);
    if (each.kind == Kind::file) return add_open_file(entry, each.file.get(), source, source);
    if (each.kind == Kind::folder) {
      entry.type = Entry::Type::folder;
    } else if (each.kind == Kind::link && each.text.size() <= max_name_bytes &&
               is_link_within_data(each.path, each.text)) {
      entry.type = Entry::Type::symbolic_link;
      entry.target = each.text;
    } else {
      written_.skipped_files.push_back(source);
      return {};
    }
    return header(entry);
  }

  /// A database comes before its WAL and its snapshot, which are needed only if it is damaged.
  Result<void> add_database_file(const Entry& entry, const std::string& source) {
    if (whole_databases_.contains(database_of(entry))) return {};
    if (!entry.name.ends_with(".db")) return add_file_of_service(entry, source);
    const Result<std::string> image = image_of_database(source);
    if (!image)
      return is_store_damage(image.error()) ? add_file_of_service(entry, source) : fail(image.error());
    whole_databases_.insert(entry.name);
    return add_bytes(entry, *image);
  }

  Result<void> add_file_of_service(const Entry& entry, const std::string& source) {
    const UniqueFd file(::open(source.c_str(), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
    if (!file && errno == ENOENT) return {};  // the service has deleted it meanwhile
    if (!file) return system_failure(source, "open");
    return add_open_file(entry, file.get(), source, entry.name);
  }

  /// `shown`: its name if it has to be reported as changed.
  Result<void> add_open_file(Entry entry, int file, const std::string& source, const std::string& shown) {
    for (int reads = 1;; ++reads) {
      struct stat facts{};
      if (::fstat(file, &facts) != 0) return system_failure(source, "open");
      // It may have been written through a mapping since `expose_mapped_writes`.
      if (launcher::changed_ns(facts) >= began_ns_) (void)::fdatasync(file);
      entry.size = static_cast<std::uint64_t>(facts.st_size);
      if (entry.size > max_reread_bytes) {
        const Result<void> added = add_stream(entry, file, source);
        if (has_changed(file, facts)) written_.changed_files.push_back(shown);
        return added;
      }
      const Result<std::string> bytes = read_at(file, 0, entry.size, source);
      if (!bytes) return fail(bytes.error());
      const bool is_torn = has_changed(file, facts);
      if (is_torn && reads < max_reads) continue;
      if (is_torn) written_.changed_files.push_back(shown);
      return add_bytes(entry, *bytes);
    }
  }

  Result<void> add_bytes(Entry entry, const std::string& bytes) {
    entry.size = bytes.size();
    if (auto begun = header(entry); !begun) return begun;
    return data(bytes);
  }

  Result<void> add_stream(const Entry& entry, int file, const std::string& source) {
    if (auto begun = header(entry); !begun) return begun;
    for (std::uint64_t at = 0; at < entry.size;) {
      const Result<std::string> piece =
          read_at(file, at, std::min(copy_piece_bytes, entry.size - at), source);
      if (!piece) return fail(piece.error());
      if (piece->empty()) return end_shortened(source);
      if (auto added = data(*piece); !added) return added;
      at += piece->size();
    }
    return {};
  }

  /// libarchive fills the rest of an entry with zeros.
  Result<void> end_shortened(const std::string& source) {
    if (!folder_.starts_with(accounts_folder))
      return fail(Errc::unavailable, source + ": was shortened while it was copied; try again");
    written_.lost_accounts.emplace(launcher::state_root + folder_.substr(folder_.rfind('/')),
                                   shown_name(source) + " was shortened while it was copied");
    return {};
  }

  Result<void> header(const Entry& entry) {
    const std::unique_ptr<archive_entry, void (*)(archive_entry*)> made(libarchive.entry_new(),
                                                                        libarchive.entry_free);
    const bool is_folder = entry.type == Entry::Type::folder,
               is_link = entry.type == Entry::Type::symbolic_link;
    libarchive.entry_set_pathname(made.get(), (folder_ + '/' + entry.name).c_str());
    libarchive.entry_set_filetype(made.get(), is_folder ? AE_IFDIR : is_link ? AE_IFLNK : AE_IFREG);
    if (is_link) libarchive.entry_set_symlink(made.get(), entry.target.c_str());
    libarchive.entry_set_perm(made.get(), entry.mode);
    libarchive.entry_set_size(made.get(), static_cast<la_int64_t>(entry.size));
    libarchive.entry_set_mtime(made.get(), entry.modified, 0);
    libarchive.entry_set_uid(made.get(), user_.uid);
    libarchive.entry_set_gid(made.get(), user_.gid);
    libarchive.entry_set_uname(made.get(), owner_.c_str());
    if (libarchive.write_header(archive_.get(), made.get()) != ARCHIVE_OK) return failure();
    ++entries_;
    if (!is_folder) ++written_.files;
    written_.bytes += entry.size;
    return {};
  }

  Result<void> data(const std::string& bytes) {
    if (bytes.empty() ||
        libarchive.write_data(archive_.get(), bytes.data(), bytes.size()) == std::ssize(bytes))
      return {};
    return failure();
  }

  [[nodiscard]] std::unexpected<Error> failure() const {
    if (!output_) return fail(output_.error());
    const char* const text = libarchive.error_string(archive_.get());
    return fail(Errc::unavailable, path_ + ": " + (text == nullptr ? "cannot be written" : text));
  }

  const int file_;
  const std::string path_;
  std::string folder_{archive_folder};
  launcher::UserIds user_{::geteuid(), ::getegid()};
  std::string owner_ = name_of_uid(user_.uid);
  std::size_t entries_ = 0;
  std::int64_t began_ns_ = 0;  // of the state, or of the account that is being copied
  Result<void> output_;
  bool is_abandoned_ = false;
  Written written_;
  std::set<std::string> whole_databases_;
  std::unique_ptr<archive, int (*)(archive*)> archive_;  // last: freeing it calls `write_for`
};

}  // namespace

Result<Written> write_backup(const Snapshot& snapshot, const std::vector<std::string>& lost_versions,
                             const std::set<std::string>& accounts, int file, const std::string& path) {
  if (auto loaded = load_libarchive(); !loaded) return fail(loaded.error());
  return TarWriter(file, path).write(snapshot, lost_versions, accounts);
}

Result<void> verify_backup(const Written& written, int file, const std::string& path) {
  if (auto synced = sync_file(file, path); !synced) return synced;
  (void)::posix_fadvise(file, 0, 0, POSIX_FADV_DONTNEED);  // so that it is read from the disk
  if (::lseek(file, 0, SEEK_SET) != 0) return system_failure(path, "seek");
  const Result<Contents> found = read_contents(file);
  if (found && found->all_files() == written.files && found->all_bytes() == written.bytes) return {};
  return fail(Errc::unavailable, path + ": failed its verification and was discarded: " +
                                     (found ? "files are missing" : found.error().message()));
}

}  // namespace p2p::backup

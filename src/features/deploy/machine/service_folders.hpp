// ServiceFolders: exchanges the folders of deployed services, in one step each, so that a service is never without its
// folder and the node loads it once.
//
//   services/web_check/            the service. `.deployed` in it names the package; without it, people put it there
//   services/.deploy/new/NAME      a version that is being unpacked, or removed: rubbish after a crash
//   services/.deploy/swap/NAME     the new version before the exchange, and the old one after it
//   services/.deploy/kept/NAME/ID  folders that people put there or changed, and that a deployment replaced
//   services/.deploy/kept/NAME/edited-*  single files that a restore replaced; never deleted
//   services/.deploy/set-aside/NAME  reports of the kept folders into which their service had written
//   services/.deploy/adopted/NAME  stands for `.deployed` of a folder that people put there and deployed, which may not
//                                  be writable; valid for that folder alone, by its inode
//   services/.deploy/release/NAME  a version whose release command is running
//   services/.deploy/lock          several nodes may share the services folder
//
// The services folder ignores names that begin with a dot.
//
// Threads: any, also in several processes; reads and writes the disk.
#pragma once

#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "base/files/unique_fd.hpp"
#include "deploy/machine/folder_content.hpp"
#include "deploy/machine/folder_edits.hpp"
#include "deploy/machine/service_versions.hpp"
#include "deploy/packages/package_store.hpp"

namespace p2p {

class ServiceFolders {
 public:
  /// Versions before the current one that can be rolled back to.
  static constexpr std::size_t max_previous = 3;

  explicit ServiceFolders(std::filesystem::path services) : services_(std::move(services)) {}

  [[nodiscard]] std::vector<ServiceVersions::Installed> installed() const;

  /// Lets `edits` read only the files that have changed since its last call for the service.
  struct EditCache {
    std::string package;
    std::optional<FolderEdits> edits;
    std::string summary;
    std::size_t calls_to_skip = 0;  ///< a large folder is compared less often
  };
  /// The files of a deployed service that differ from its package, as one line; empty when none do.
  [[nodiscard]] std::string edits(const std::string& service, const PackageStore& store,
                                  EditCache& cache) const;

  struct Change {
    bool was_changed = false;    ///< false: this version was there
    std::filesystem::path kept;  ///< where the replaced folder is, if people made or changed it
  };
  /// As ServiceVersions::install, with a package of `store`; not_found when it is not there. `restore`: when the
  /// folder has this version, undo its edits and leave its other files in place.
  [[nodiscard]] Result<Change> install(const std::string& service, const std::string& package, bool replace,
                                       const PackageStore& store, bool restore = false) const;
  /// Whether a deployed version is here, and the package that is to replace it is not. `install` would read the whole folder
  /// before it says so, because someone may have edited it into the new version.
  [[nodiscard]] bool lacks_update(const std::string& service, const std::string& package,
                                  const PackageStore& store) const;
  [[nodiscard]] Result<Change> remove(const std::string& service, Removal what = Removal::of_folder) const;
  /// conflict if the service has written into its folder. Under its own account, each start would get those files as they are now.
  [[nodiscard]] Result<void> check_nothing_written(const std::string& service) const;

  [[nodiscard]] std::filesystem::path release_folder(const std::string& service) const {
    return place("release") / service;
  }
  /// Replaces the content of `release_folder`.
  [[nodiscard]] Result<void> unpack_for_release(const std::string& service, const ArchiveFile& archive) const;
  void remove_release_folder(const std::string& service) const;

  /// Completes or undoes what a crash has interrupted, as every change does too, and completes older marks.
  [[nodiscard]] Result<void> clean_up(const PackageStore& store) const;

 private:
  /// The file `.deployed`, or the one in `adopted`.
  struct Mark {
    std::string service, package;
    std::vector<std::string> previous;
    /// The folder's hash as a package. Release 1.4.0 knows only this, and has stored it if another tool made the archive.
    std::string content{};
    std::string files{};           ///< as in FolderContent, when it was unpacked; empty in marks of 1.4.0
    bool by_hand = false;          ///< people made or changed the folder: it is kept when it is replaced
    std::string program_digest{};  ///< as in ServiceVersions::Installed
    std::int64_t time = 0;  ///< of the folder's first mark, in nanoseconds: later files are not the package's

    [[nodiscard]] bool matches(const FolderContent& found) const {
      return found.hash == content || (!files.empty() && found.files == files);
    }
  };

  [[nodiscard]] std::optional<Mark> read_mark(const std::filesystem::path& folder,
                                              const std::string& service) const;
  [[nodiscard]] Result<void> write_mark(const std::filesystem::path& folder, const Mark& mark) const;
  [[nodiscard]] Result<UniqueFd> lock() const;
  [[nodiscard]] Result<void> finish_interrupted() const;
  /// To the marks of programs that an earlier version of the node has installed.
  [[nodiscard]] Result<void> add_missing_digests(const PackageStore& store) const;
  [[nodiscard]] Result<bool> update_unchanged_program(const Mark& present, const Mark& next,
                                                      const PackageStore& store) const;
  [[nodiscard]] Result<Change> replace_folder(const Mark& next, const PackageStore& store) const;
  [[nodiscard]] Result<void> prepare(Mark mark, const PackageStore& store, const EarlierFiles& earlier) const;
  [[nodiscard]] Result<Change> undo_edits(Mark mark, const PackageStore& store) const;
  [[nodiscard]] Result<void> exchange(const std::string& service) const;
  [[nodiscard]] Result<std::filesystem::path> put_away(const std::string& service,
                                                       const std::string& name = {}) const;
  [[nodiscard]] std::string discard_changed(const std::string& service) const;
  void discard(const std::filesystem::path& folder) const;

  [[nodiscard]] std::filesystem::path place(const char* kind) const { return services_ / ".deploy" / kind; }

  std::filesystem::path services_;
};

}  // namespace p2p

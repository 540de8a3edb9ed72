// RestoreFolder: replaces the contents of a data folder so that a power cut leaves either the old or the new ones.
//
// The data folder itself cannot be renamed, because it is a mount point in the service's unit. So its entries are moved one by
// one, and the folders in DATA_DIR/.p2p-restore tell how far that has got:
//
//   folders                state                                   `settle`
//   incoming               the archive is being unpacked           deletes it
//   incoming, outgoing     the old entries are moving out          moves them back
//   placing, outgoing      the new entries are moving in           moves the rest
//   outgoing               the exchange is complete                renames it to `former` or `replaced-N`
//
// Data that was set aside is deleted only in favour of data that has proved itself:
//
//  1. A restore sets the good data aside as `former`. The archive is wrong, so the file `proven` is not written.
//  2. The user tries again. `former` stays, and the wrong data becomes `replaced-1`.
//  3. The copy runs with that archive, and `proven` is written. The next restore may delete both folders.
//
// A restore that would need a sixth `replaced-N` is refused, so that repeated attempts cannot fill the disk.
//
// Threads:  any. The calls block.
// Lifetime: it holds a lock, so a second one waits.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "base/files/unique_fd.hpp"
#include "base/result.hpp"

namespace p2p {

class RestoreFolder {
 public:
  [[nodiscard]] static Result<RestoreFolder> open(const std::string& data_path);

  /// Whether an exchange has begun and has not been settled.
  [[nodiscard]] bool is_interrupted() const;
  /// An empty folder for the new data. Not while `is_interrupted`.
  [[nodiscard]] Result<UniqueFd> begin();
  /// Writes the new data to the disk. It may take long, so call it before the service stops.
  [[nodiscard]] Result<void> sync_incoming() const;
  /// The service must have stopped. Call `settle` afterwards, which tells which data counts. `was_running`: with the present data.
  [[nodiscard]] Result<void> exchange(bool was_running);

  struct Settled {
    bool is_replaced = false;
    std::string former{};  ///< the path of the data that was set aside, if there was any
    std::string kept{};    ///< the path of `former`, if it still has what an earlier restore set aside
  };
  /// Completes or undoes whatever has begun. After an error, the service must not start.
  [[nodiscard]] Result<Settled> settle();
  /// Whether that folder of `Settled` has no name at its top in common with the archive that `exchange` has put in place.
  [[nodiscard]] bool is_unlike_archive(const std::string& path) const;
  /// Records that the restored data is good, so that the next restore may delete what has been set aside.
  [[nodiscard]] Result<void> note_proven() const;
  /// Deletes what `settle` has left over. The service may be running.
  [[nodiscard]] Result<void> tidy() const;
  /// Deletes the former data that an earlier `tidy` has failed to delete.
  [[nodiscard]] Result<void> discard_outdated() const { return discard("outdated"); }

  /// For tests: runs before each rename, and makes it fail by returning false.
  std::function<bool()> before_rename{};

 private:
  RestoreFolder(std::string data_path, UniqueFd data, UniqueFd work);

  [[nodiscard]] std::string path_of(std::string_view name) const;
  [[nodiscard]] Result<UniqueFd> open_part(const char* name) const;
  [[nodiscard]] Result<void> discard(const char* name) const;
  [[nodiscard]] Result<void> rename_entry(int from, const std::string& name, int to,
                                          const std::string& new_name) const;
  [[nodiscard]] Result<void> rename_part(const char* name, const char* new_name) const;
  [[nodiscard]] Result<void> remove_empty_part(const char* name) const;
  [[nodiscard]] Result<void> move_entries(int from, int to) const;
  [[nodiscard]] Result<Settled> keep_former(int outgoing) const;

  [[nodiscard]] Result<void> check_room_for_replaced() const;
  [[nodiscard]] bool has_part(const std::string& name) const;

  std::string data_path_;
  UniqueFd data_, work_;
  // Both are unknown after a crash, so a recovery deletes no data.
  bool may_delete_former_ = false;
  std::vector<std::string> archive_names_;
};

}  // namespace p2p

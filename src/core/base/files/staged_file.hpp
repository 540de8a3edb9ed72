// Writes a file atomically: under a temporary name in the same directory, which is then renamed. Readers see the old
// content or the new one, never a part.
//
// `write_atomically` does it in one step. StagedFile separates the steps, for content that is written in pieces or for
// files that change together. A file that was not published is removed again.
//
// Threads: any, one at a time for each object. The calls block.
#pragma once

#include <ctime>
#include <filesystem>
#include <optional>
#include <string>
#include <string_view>

#include <sys/types.h>

#include "base/files/unique_fd.hpp"
#include "base/result.hpp"

namespace p2p {

struct WriteOptions {
  std::optional<mode_t> mode = {};  ///< set exactly, whatever the umask; by default only the owner has access
  bool may_replace = true;          ///< false: `conflict` if the name exists, even as a dangling link
  bool is_durable = true;  ///< false: no fsync, for files that can be made again after a power failure
  std::optional<timespec> modified = {};  ///< the modification time; by default the present
};

/// Errors other than `conflict` are those of `system_failure`. The directory must exist.
[[nodiscard]] Result<void> write_atomically(const std::filesystem::path& path, std::string_view bytes,
                                            const WriteOptions& options = {});

class StagedFile {
 public:
  /// An empty file with a unique name, PATH.partial-XXXXXX. Write it through `descriptor`.
  [[nodiscard]] static Result<StagedFile> create(const std::filesystem::path& path,
                                                 const WriteOptions& options = {});
  /// A complete, synced file in `folder`, the open directory of `path`; so `publish` does not fail for lack of space.
  /// The caller holds a lock on the directory, because the temporary name is fixed: .NAME.new. In return, what a
  /// killed process has left is overwritten by the next write.
  [[nodiscard]] static Result<StagedFile> write(int folder, const std::filesystem::path& path,
                                                std::string_view bytes);

  StagedFile(StagedFile&&) noexcept = default;
  StagedFile& operator=(StagedFile&&) = delete;
  ~StagedFile();

  /// After `create` and before `publish`; open for reading and writing.
  [[nodiscard]] int descriptor() const noexcept { return file_.get(); }
  /// Gives the file its name.
  [[nodiscard]] Result<void> publish();

 private:
  StagedFile(UniqueFd folder, std::filesystem::path path, std::string temporary, const WriteOptions& options);
  [[nodiscard]] Result<void> close_file();
  [[nodiscard]] Result<void> rename_file();

  UniqueFd folder_;  // closed once the file is published
  UniqueFd file_;    // closed once its content is complete
  std::filesystem::path path_;
  std::string temporary_;  // a name in folder_
  WriteOptions options_;
  bool can_sync_folder_ = true;
};

}  // namespace p2p

// StateDir: the directory for everything that outlives the process: keys, node ids, audit logs. All nodes of
// one user on one machine share it.
//
// It must be private: modes 0700 and 0600, owned by the node's user, no symbolic links. Otherwise the error
// names the command that repairs it. Every write is a temporary file, fsync, rename, and fsync of the
// directory, so a file is always either the old or the new one. Unreadable files are never replaced. Several
// files that must fit each other are changed by `write_together`, all or none.
//
// Names are relative: parts of letters, digits, `.`, `_`, `-`, joined by `/`, none starting with a dot.
//
// Threads: any, also in several processes. Writers in one directory wait for each other, and all wait for `open`,
// `write_together` and a backup, at most `lock_timeout` for each lock.
#pragma once

#include <chrono>
#include <filesystem>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <sys/stat.h>

#include "base/files/file_io.hpp"
#include "base/files/unique_fd.hpp"
#include "base/result.hpp"
#include "base/secrets/secret.hpp"

namespace p2p {

struct FileChange {
  std::string name;             ///< as for StateDir::write
  std::optional<Secret> bytes;  ///< the new content; nothing: the file is removed
};

class StateDir {
 public:
  static constexpr std::size_t max_file_bytes = 16 * 1024 * 1024;  ///< bytes of a file that is read
  static constexpr std::chrono::seconds lock_timeout{10};  ///< a holder needs milliseconds, or it hangs

  /// Creates the directory if it is missing and checks its contents. unavailable with the reason and the
  /// repair; the program then ends with exit code 78, before it listens.
  [[nodiscard]] static Result<StateDir> open(const std::filesystem::path& path);

  /// The content; not_found when there is no such file. Returned as a Secret, since most files are.
  [[nodiscard]] Result<Secret> read(std::string_view name) const;

  /// Creates or replaces the file and its directories. Durable when this returns.
  [[nodiscard]] Result<void> write(std::string_view name, std::string_view bytes) const;

  /// For Journal: extends a file that has `size` bytes. Durable when this returns; a crash may leave a part of `bytes`.
  [[nodiscard]] Result<void> append(std::string_view name, std::size_t size, std::string_view bytes) const;

  /// The content. If the file is missing, the result of `make` is written first; of several nodes that start
  /// at once, one creates it and all read the same.
  [[nodiscard]] Result<Secret> read_or_create(std::string_view name,
                                              const std::function<Secret()>& make) const;

  /// Replaces the content by what `change` makes of it; empty when there is no such file. No other process
  /// writes in between. An error of `change` is returned, and the file stays.
  [[nodiscard]] Result<void> update(std::string_view name,
                                    const std::function<Result<Secret>(std::string_view)>& change) const;

  /// Makes all changes or none, whenever the process or the machine fails. A full disk changes nothing. Changes that a
  /// crash has interrupted are finished by the next `open`, `finish_changes` or `write_together`. A reader may find
  /// some files changed and others not while the call runs.
  [[nodiscard]] Result<void> write_together(std::span<const FileChange> changes) const;
  [[nodiscard]] Result<void> finish_changes() const;

  /// The names of what is in a directory, as for `read`: "tls/ca.pem". Empty when there is no such directory.
  [[nodiscard]] Result<std::vector<std::string>> names_in(std::string_view directory) const;

  /// The path of a directory in here, which is created and checked.
  [[nodiscard]] Result<std::filesystem::path> directory(std::string_view relative) const;

  [[nodiscard]] const std::filesystem::path& path() const noexcept { return path_; }

 private:
  StateDir(std::filesystem::path path, UniqueFd folder)
      : path_(std::move(path)), folder_(std::move(folder)) {}

  struct Location {  // an open directory and the last part of a name
    UniqueFd folder;
    std::filesystem::path path;
    std::string name;
  };
  struct FileLock {
    UniqueFd folder, whole;
  };

  [[nodiscard]] Result<UniqueFd> lock(LockKind kind = LockKind::exclusive) const;
  /// Excludes other writers of that file. Locate the file afterwards, since a restore may replace its directory meanwhile.
  [[nodiscard]] Result<FileLock> lock_for_one_file(std::string_view name) const;
  [[nodiscard]] Result<UniqueFd> folder_of(const std::filesystem::path& relative, bool make) const;
  [[nodiscard]] Result<Location> locate(std::string_view name, bool make) const;
  [[nodiscard]] Result<void> replace(const Location& at, std::string_view bytes) const;
  [[nodiscard]] Result<void> remove(std::string_view name) const;
  [[nodiscard]] Result<void> finish_changes_locked() const;

  std::filesystem::path path_;
  UniqueFd folder_;
};

}  // namespace p2p

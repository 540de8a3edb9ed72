// StagedFile: the next content of a file, written and synced under a temporary name in the same directory. Staging needs
// the disk space, so `publish` does not fail for lack of it. A file that was not published is removed again.
//
// Threads: one at a time; the caller holds the lock of the state directory, because the temporary name is fixed.
#pragma once

#include <filesystem>
#include <string>
#include <string_view>

#include "base/result.hpp"
#include "base/unique_fd.hpp"

namespace p2p {

class StagedFile {
 public:
  /// `folder`: the open directory of `path`.
  [[nodiscard]] static Result<StagedFile> write(int folder, std::filesystem::path path,
                                                std::string_view bytes);

  StagedFile(StagedFile&&) noexcept = default;
  StagedFile& operator=(StagedFile&&) = delete;
  ~StagedFile();

  /// Replaces the file. Durable when this returns.
  [[nodiscard]] Result<void> publish();

 private:
  StagedFile(UniqueFd folder, std::filesystem::path path)
      : folder_(std::move(folder)), path_(std::move(path)) {}
  [[nodiscard]] std::string temporary_name() const { return "." + path_.filename().native() + ".new"; }

  UniqueFd folder_;  // closed once the file is published
  std::filesystem::path path_;
};

}  // namespace p2p

// PackageReader: reads the entries of an archive that may come from anywhere, one after the other. Their names are relative
// and without "..". libarchive must have been loaded.
//
// Threads: one at a time.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "archive/libarchive.hpp"
#include "archive/package.hpp"

namespace p2p {

/// invalid_params, about the entry with this name.
[[nodiscard]] std::unexpected<Error> bad_package(std::string_view name, std::string_view why);

class PackageReader {
 public:
  using Take = std::function<Result<void>(std::string_view)>;

  /// `start` is 0, or the `position` of an entry.
  explicit PackageReader(ArchiveFile file, std::uint64_t start = 0);
  PackageReader(const PackageReader&) = delete;
  PackageReader& operator=(const PackageReader&) = delete;
  ~PackageReader() = default;

  /// Moves to the next entry; false at the end of the archive.
  [[nodiscard]] Result<bool> next();
  /// Moves on to that file of the archive's listing.
  [[nodiscard]] Result<void> advance_to(const PackageEntry& file);
  [[nodiscard]] archive_entry* entry() const noexcept { return entry_; }
  /// Empty for the service's folder itself.
  [[nodiscard]] const std::string& name() const noexcept { return name_; }
  /// Of the entry's first header in the archive.
  [[nodiscard]] std::uint64_t position() const;
  /// The content of the entry.
  [[nodiscard]] Result<void> each_piece(const Take& take);

 private:
  static la_ssize_t read_input(archive*, void* reader, const void** bytes);
  [[nodiscard]] std::unexpected<Error> unreadable() const;

  ArchiveFile file_;
  std::uint64_t start_, offset_;
  Result<std::string> input_;
  std::unique_ptr<archive, int (*)(archive*)> archive_;
  archive_entry* entry_ = nullptr;
  std::string name_;
};

}  // namespace p2p

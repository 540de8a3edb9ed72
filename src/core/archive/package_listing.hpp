// PackageListing: the entries of an archive that has been checked as a whole, and where each file is. An ArchiveFile remembers
// its listing, so only the first question about a package reads all of it.
//
// Threads: any.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "archive/package.hpp"

namespace p2p {

/// Whether a listing has the `content` of files. Computing it takes about as long as reading the archive.
enum class FileHashes : std::uint8_t { omitted, included };

struct PackageListing {
  struct File {
    std::size_t entry = 0;       ///< index in `entries`
    std::uint64_t position = 0;  ///< as in PackageReader
  };
  std::vector<PackageEntry> entries;  ///< sorted by path
  std::vector<File> files;            ///< in the order of the archive
  std::size_t unpacked_bytes = 0;
  FileHashes hashes = FileHashes::omitted;
};

/// Errors as for `list_package`.
[[nodiscard]] Result<std::shared_ptr<const PackageListing>> listing_of(const ArchiveFile& archive,
                                                                       FileHashes hashes);

/// The hash of an archive, in hexadecimal. If it is a valid package, the same pass lists it.
[[nodiscard]] Result<std::string> hash_and_list(const ArchiveFile& archive, FileHashes hashes);

}  // namespace p2p

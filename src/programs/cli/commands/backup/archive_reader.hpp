// read_archive: reads a tar archive, plain or compressed with gzip, from its first entry to its last byte. The archive may
// come from anywhere: names that leave the folder, a wrong checksum and a missing end are errors.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "base/result.hpp"

namespace p2p::backup {

/// These bound the memory and the time that an archive can cost.
inline constexpr std::size_t max_entries = 500'000, max_name_bytes = 1024;
inline constexpr std::uint64_t max_unpacked_bytes = std::uint64_t{256} << 30;

struct Entry {
  enum class Type : std::uint8_t { file, folder, symbolic_link, hard_link, special };

  std::string name;  ///< relative, without "." and ".."; empty for the archive's own top folder
  Type type = Type::file;
  std::string target{};  ///< of a link; that of a hard link is a name in the archive
  std::uint64_t size = 0;
  unsigned mode = 0;
  std::int64_t modified = 0;  ///< seconds since 1970
};

/// Writes the content of the current entry to an empty file. The second argument is its name, for errors.
using CopyContent = std::function<Result<void>(int file, const std::string& path)>;
using TakeEntry = std::function<Result<void>(const Entry&, const CopyContent&)>;

/// Reads `file` from its current position. invalid_params for an archive that cannot be used; an error of `take` ends it.
[[nodiscard]] Result<void> read_archive(int file, const TakeEntry& take);

/// invalid_params that says what is wrong with an entry.
[[nodiscard]] std::unexpected<Error> bad_entry(std::string_view name, std::string_view why);
/// A name from an archive or a service, safe to print.
[[nodiscard]] std::string shown_name(std::string_view name);

}  // namespace p2p::backup

// The entries with which an archive of a service's data describes and proves itself (docs/protocol/data-archives.md).
//
// Pure. Threads: any; a TarDigest, one at a time.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <p2p/value.hpp>

#include "base/result.hpp"
#include "base/secrets/digest.hpp"

namespace p2p {

/// Release 1.5.0 leaves this folder out when it restores.
inline constexpr const char* tar_notes_folder = ".p2p-restore/";
inline constexpr const char* tar_manifest_path = ".p2p-restore/manifest.json";
inline constexpr const char* tar_checksum_path = ".p2p-restore/sha256";
/// The group name of every entry, so that no part of an archive passes for one that never had a manifest. No real group has
/// a colon in its name, so tar uses the number.
inline constexpr const char* tar_group_mark = "p2p:archive";
/// Of the manifest and of the checksum, which are read into memory.
inline constexpr std::size_t max_tar_note_bytes = std::size_t{64} * 1024;

struct TarManifest {
  std::string service{}, node{};
  std::string version{};  ///< the hash of its package, "by-hand", or empty if it was not installed
  std::string time{};     ///< RFC 3339
  bool is_live = false;   ///< the copy was not stopped

  /// Ignores unknown members. invalid_params.
  [[nodiscard]] static Result<TarManifest> parse(std::string_view text);
  [[nodiscard]] Value to_value() const;
  bool operator==(const TarManifest&) const = default;
};

/// The checksum of a stream up to a position that becomes known only after the bytes there have been added.
class TarDigest {
 public:
  /// The position may be this far before the last piece. libarchive looks ahead by one header.
  static constexpr std::size_t lag = std::size_t{16} * 1024;

  void add(std::string_view piece);
  /// Call it once. The contents of `tar_checksum_path`, or none if the position is out of reach.
  [[nodiscard]] std::optional<std::string> finish(std::uint64_t position);

 private:
  Sha256 sum_;
  std::uint64_t summed_ = 0;
  std::string rest_;
};

}  // namespace p2p

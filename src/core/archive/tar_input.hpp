// TarInput: the plain bytes of a tar stream that may be compressed with gzip. It also proves that the stream is complete, because
// libarchive accepts an archive that is cut off between two entries, and does not verify the checksum of gzip.
//
// Threads: one at a time. Lifetime: the source outlives it.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "archive/folder_tar.hpp"

struct z_stream_s;

namespace p2p {

class TarInput {
 public:
  explicit TarInput(const TarSource& source);
  TarInput(const TarInput&) = delete;
  TarInput& operator=(const TarInput&) = delete;
  ~TarInput();

  /// As TarSource.
  [[nodiscard]] Result<std::string_view> next();
  /// Reads the rest. From this position on, the stream must consist of at least two blocks of zeros.
  [[nodiscard]] Result<void> check_end(std::uint64_t position);

 private:
  [[nodiscard]] Result<void> begin();
  [[nodiscard]] Result<void> fill();
  [[nodiscard]] Result<std::string_view> next_inflated();

  const TarSource& source_;
  std::string head_, inflated_;
  std::string_view unread_;
  std::unique_ptr<z_stream_s> gzip_;
  bool has_source_ended_ = false, is_within_member_ = false;
  std::uint64_t size_ = 0, content_end_ = 0;  // the latter is after the last byte that is not zero
};

/// invalid_params
[[nodiscard]] std::unexpected<Error> damaged_archive(const std::string& why);

}  // namespace p2p

// An archive for a restore: whatever counts as complete ends with two blocks of zeros, however it is cut into pieces.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <optional>
#include <string>

#include "archive/tar_input.hpp"

namespace {

/// The plain bytes; none after an error.
std::optional<std::string> read_in_pieces(std::string_view rest, std::size_t piece_size) {
  constexpr std::size_t enough = 1 << 20;
  const p2p::TarSource source = [&]() -> p2p::Result<std::string_view> {
    const std::string_view piece = rest.substr(0, piece_size);
    rest.remove_prefix(piece.size());
    return piece;
  };
  p2p::TarInput input(source);
  std::string plain;
  for (;;) {
    const p2p::Result<std::string_view> bytes = input.next();
    if (!bytes || plain.size() + bytes->size() > enough) return std::nullopt;
    if (bytes->empty()) break;
    plain += *bytes;
  }
  const std::size_t end = plain.size() < 1024 ? 0 : plain.size() - 1024;
  if (input.check_end(end).has_value() != plain.ends_with(std::string(1024, '\0'))) std::abort();
  return plain;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view archive(reinterpret_cast<const char*>(data), size);
  if (read_in_pieces(archive, 7) != read_in_pieces(archive, 4096)) std::abort();
  return 0;
}

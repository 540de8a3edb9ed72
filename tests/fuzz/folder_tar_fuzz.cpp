// An archive for a restore, and a manifest: the verdict on an archive does not depend on how it is cut into pieces, and a
// manifest survives being written again.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <optional>
#include <string>

#include "archive/folder_tar.hpp"
#include "base/json/json.hpp"

namespace {

/// None if it is refused, or has no manifest.
std::optional<p2p::TarManifest> verify_in_pieces(std::string_view rest, std::size_t piece_size) {
  const p2p::TarSource source = [&]() -> p2p::Result<std::string_view> {
    const std::string_view piece = rest.substr(0, piece_size);
    rest.remove_prefix(piece.size());
    return piece;
  };
  const p2p::Result<p2p::TarTotals> totals =
      p2p::verify_folder_tar(source, {.warn = [](const std::string&) {}});
  return totals ? totals->manifest : std::nullopt;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  if (verify_in_pieces(bytes, 7) != verify_in_pieces(bytes, 4096)) std::abort();
  if (const p2p::Result<p2p::TarManifest> manifest = p2p::TarManifest::parse(bytes)) {
    const auto again = p2p::TarManifest::parse(p2p::json::dump(manifest->to_value()));
    if (!again || *again != *manifest) std::abort();
  }
  return 0;
}

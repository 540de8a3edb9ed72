// Health checks that count as healthy although they often fail (docs/guide/service-health.md). The node and the C++ test
// kit warn about them; the test kits of Python and Node.js have the same rule.
//
// Pure. Threads: any.
#pragma once

#include <cstdint>
#include <string_view>

namespace p2p {

/// Notices a check that often fails, but not twice in a row.
class CheckHistory {
 public:
  static constexpr std::string_view flapping_text =
      "its health check alternates between passing and failing, which counts as healthy";

  void add(bool has_failed) noexcept { failures_ = (failures_ << 1U) | (has_failed ? 1U : 0U); }
  /// Three single failures in the last ten results.
  [[nodiscard]] bool is_flapping() const noexcept;

 private:
  std::uint32_t failures_ = 0;  // a bit for each result; the lowest is the latest
};

}  // namespace p2p

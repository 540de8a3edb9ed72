// Health checks that count as healthy although they suggest otherwise (docs/guide/service-health.md). The node and the
// C++ test kit warn about them; sdk/python/service_framework/testing_health.py has the same rules.
//
// Pure. Threads: any.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include <p2p/value.hpp>

namespace p2p {

/// Whether this result of health_check makes a copy unhealthy.
[[nodiscard]] bool is_failed_check(const Value& result);
/// Whether it counts as healthy but reads like a failure, such as "down" or {"ok": false}.
[[nodiscard]] bool is_misleading_check(const Value& result);
/// The warning about such a result, which is given as JSON.
[[nodiscard]] std::string misleading_check_text(std::string_view result);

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

#include "auth/epoch.hpp"

#include <algorithm>
#include <string>

#include "base/secrets/digest.hpp"

namespace p2p {
namespace {

/// Smaller epochs are times in seconds.
constexpr std::uint64_t first_derived = std::uint64_t{1} << 52U;

}  // namespace

Epoch Epoch::from_time(WallTime revoked) {
  const auto seconds = std::chrono::floor<std::chrono::seconds>(revoked).time_since_epoch().count();
  return {static_cast<std::uint64_t>(std::max<std::int64_t>(seconds, 1))};
}

bool Epoch::is_from_time() const noexcept { return current < first_derived; }

bool Epoch::follows(const Epoch& other) const noexcept {
  if (is_from_time() && other.is_from_time()) return current >= other.current;
  return other.current == 0 || other.current == current ||
         std::ranges::find(earlier, other.current) != earlier.end();
}

void Epoch::advance(std::string_view cause) {
  Sha256 sum;
  const auto digest = sum.add(std::to_string(current)).add(" ").add(cause).finish();
  std::uint64_t next = 0;
  for (const char byte : as_text(digest).substr(0, sizeof next))
    next = next << 8U | static_cast<unsigned char>(byte);
  if (current != 0) earlier.insert(earlier.begin(), current);
  if (earlier.size() > max_earlier) earlier.resize(max_earlier);
  current = first_derived | (next % first_derived);
}

void Epoch::merge(const Epoch& other) {
  if (follows(other)) return;
  if (other.follows(*this)) {
    *this = other;
    return;
  }
  const std::uint64_t lower = std::min(current, other.current);
  if (current == lower) *this = other;
  earlier.insert(earlier.begin(), lower);
  advance(std::to_string(lower));
}

}  // namespace p2p

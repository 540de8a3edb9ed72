#include "model/check_warnings.hpp"

#include <bit>

namespace p2p {

bool CheckHistory::is_flapping() const noexcept {
  constexpr std::uint32_t last_ten = 0x3ff;
  return std::popcount(failures_ & ~(failures_ << 1U) & ~(failures_ >> 1U) & last_ten) >= 3;
}

}  // namespace p2p

#include "deploy/packages/upload_allowance.hpp"

#include <fmt/format.h>

namespace p2p {

Result<UploadAllowance::Amount> UploadAllowance::used_by(const std::string& user, Instant now) {
  std::erase_if(uses_, [now](const auto& each) { return each.second.until <= now; });
  const auto found = uses_.find(user);
  if (found == uses_.end()) return Amount{};
  const auto& [until, amount] = found->second;
  if (amount.files < max_files && amount.bytes < max_bytes) return amount;
  return fail(
      Errc::too_large,
      fmt::format("upload refused: a user who deploys by a rule may upload {} GiB and {} chunks or "
                  "packages to a node in a day; try again in {} minutes, or ask an administrator to deploy",
                  max_bytes >> 30, max_files, std::chrono::ceil<std::chrono::minutes>(until - now).count()));
}

void UploadAllowance::add(const std::string& user, Amount amount, Instant now) {
  Use& use = uses_.try_emplace(user, Use{.until = now + period}).first->second;
  use.amount.files += amount.files;
  use.amount.bytes += amount.bytes;
}

}  // namespace p2p

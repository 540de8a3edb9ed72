#include "deploy/packages/upload_allowance.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

TEST(UploadAllowance, either_limit_stops_one_user_until_the_day_is_over) {
  using Amount = UploadAllowance::Amount;
  for (const Amount almost_all :
       {Amount{.files = UploadAllowance::max_files - 1}, Amount{.bytes = UploadAllowance::max_bytes - 1}}) {
    UploadAllowance allowance;
    const Instant start{}, later = start + std::chrono::hours(23);
    allowance.add("ann", almost_all, start);
    EXPECT_TRUE(allowance.used_by("ann", later));
    allowance.add("ann", {.files = 1, .bytes = 1}, later);
    const Result<Amount> refused = allowance.used_by("ann", later);
    ASSERT_FALSE(refused);
    EXPECT_TRUE(refused.error().message().contains("try again in 60 minutes"));
    EXPECT_TRUE(allowance.used_by("bob", later));
    EXPECT_EQ(allowance.used_by("ann", start + UploadAllowance::period)->files, 0U);
  }
}

}  // namespace
}  // namespace p2p

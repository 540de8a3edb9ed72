#include "audit/audit_readers.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

TEST(AuditReaders, a_reader_is_recorded_once_in_ten_minutes) {
  AuditReaders readers;
  const Instant start{};
  EXPECT_TRUE(readers.begins_to_read("a", start));
  EXPECT_FALSE(readers.begins_to_read("a", start + std::chrono::minutes(9)));
  EXPECT_TRUE(readers.begins_to_read("b", start + std::chrono::minutes(9)));
  EXPECT_TRUE(readers.begins_to_read("a", start + std::chrono::minutes(10)));
}

}  // namespace
}  // namespace p2p

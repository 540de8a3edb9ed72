#include "model/call.hpp"

#include <set>

#include <gtest/gtest.h>

namespace p2p {
namespace {

TEST(TraceIds, are_never_zero_and_do_not_repeat_soon) {
  TraceIds ids({0, 0});  // the worst seed
  std::set<TraceId> seen;
  for (int i = 0; i < 10'000; ++i) {
    const TraceId id = ids.next();
    EXPECT_NE(id, TraceId{});
    EXPECT_TRUE(seen.insert(id).second) << "after " << i;
  }
}

TEST(TraceIds, differ_between_nodes) { EXPECT_NE(TraceIds({1, 1}).next(), TraceIds({2, 2}).next()); }

}  // namespace
}  // namespace p2p

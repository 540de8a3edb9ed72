#include "files/copy_spread.hpp"

#include <random>

#include <gtest/gtest.h>

namespace p2p {
namespace {

TEST(CopySpread, every_node_starts_once_and_no_source_sends_more_than_its_share) {
  for (unsigned seed = 0; seed < 500; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    const std::size_t nodes = 1 + (random() % 100);
    const bool has_failures = seed % 2 == 1;
    CopySpread spread(nodes, true);
    std::vector<CopySpread::Step> running;
    std::vector<std::size_t> copies(nodes + 1);  // the last is the client
    std::vector<bool> has_files(nodes);
    std::size_t started = 0;
    while (true) {
      while (const auto step = spread.next()) {
        ASSERT_EQ(step->node, started++);
        ASSERT_TRUE(!step->source || has_files[*step->source]);
        running.push_back(*step);
      }
      ASSERT_LE(running.size(), CopySpread::max_running);
      if (running.empty()) break;
      std::swap(running[random() % running.size()], running.back());
      const CopySpread::Step done = running.back();
      running.pop_back();
      const bool used_source = random() % 4 != 0;
      has_files[done.node] = !has_failures || random() % 2 == 0;
      if (used_source) ++copies[done.source.value_or(nodes)];
      spread.finish(done, has_files[done.node], used_source);
    }
    EXPECT_EQ(started, nodes);
    for (std::size_t node = 0; node < nodes; ++node) EXPECT_LE(copies[node], CopySpread::node_copies);
    EXPECT_LE(copies[nodes], has_failures ? nodes : CopySpread::client_copies);
  }
}

}  // namespace
}  // namespace p2p

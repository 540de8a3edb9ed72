#include "deploy/packages/package_fetches.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "deploy/deploy_kit_test.hpp"
#include "testing/manual_executor.hpp"

namespace p2p {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using namespace test_deploy;

/// A package of three pieces, and nodes that respond as a test says.
struct FakeSources {
  using Read = std::function<Result<std::string>(std::uint64_t offset)>;

  FakeSources() {
    put(temp / "a/main.py", std::string(5 * package_piece / 2, 'x'));
    package = packed(temp / "a");
    fs::create_directories(temp / "store");
  }

  Result<std::string> piece(std::uint64_t offset) const {
    return package.archive.substr(std::min<std::size_t>(offset, package.archive.size()), package_piece);
  }
  void add(const std::string& node, Read read) {
    names.push_back(node);
    reads[node] = std::move(read);
  }
  void add_good(const std::string& node) {
    add(node, [this](std::uint64_t offset) { return piece(offset); });
  }

  /// Fetches the package; the error, or "".
  std::string get() {
    std::string outcome = "pending";
    fetches.get(package.hash, [&](const Result<void>& done) { outcome = message_of(done); });
    for (int turn = 0; turn < 100 && outcome == "pending"; ++turn) loop.run_pool();
    EXPECT_EQ(store.has(package.hash), outcome.empty());
    return outcome;
  }

  PackageSources network() {
    return {[this] { return names; },
            [this](const std::string& node, const std::string&, std::uint64_t offset, auto done) {
              requests.push_back(node + " " + std::to_string(offset / package_piece));
              loop.post([result = reads.at(node)(offset), done = std::move(done)]() mutable {
                done(std::move(result));
              });
            }};
  }

  TempFolder temp;
  Packed package;
  std::vector<std::string> names, requests;
  std::map<std::string, Read> reads;
  ManualClock clock;
  ManualExecutor loop{clock};
  PackageStore store{temp / "store", 8 * package_piece};
  PackageFetches fetches{loop, store, network()};
};

Result<std::string> has_none(std::uint64_t) { return fail(Errc::not_found, "no such package"); }
Result<std::string> is_gone(std::uint64_t) { return fail(Errc::node_unreachable, "b cannot be reached"); }

TEST(PackageFetches, gets_a_package_from_the_first_node_that_has_it) {
  FakeSources at;
  at.add("a", &has_none);
  at.add_good("b");
  EXPECT_EQ(at.get(), "");
  EXPECT_THAT(at.requests, ElementsAre("a 0", "b 0", "b 1", "b 2"));
}

TEST(PackageFetches, goes_on_at_another_node_when_one_is_lost) {
  FakeSources at;
  at.add("a", [&](std::uint64_t offset) { return offset == 0 ? at.piece(0) : is_gone(offset); });
  at.add_good("b");
  EXPECT_EQ(at.get(), "");
  EXPECT_THAT(at.requests, ElementsAre("a 0", "a 1", "b 1", "b 2"));
}

TEST(PackageFetches, says_why_no_node_could_send_it) {
  FakeSources at;
  at.add("a", &has_none);
  EXPECT_THAT(at.get(), HasSubstr("no reachable node has it"));
  at.add("b", &is_gone);
  EXPECT_THAT(at.get(), HasSubstr("cannot be fetched from another node: b cannot be reached"));
}

TEST(PackageFetches, wrong_bytes_of_one_node_do_not_keep_the_right_ones_out) {
  FakeSources at;
  at.add("liar", [&](std::uint64_t offset) {
    return offset == 0 ? std::string(package_piece, '?') : is_gone(offset);
  });
  at.add_good("b");
  EXPECT_EQ(at.get(), "");
  EXPECT_THAT(at.requests, ElementsAre("liar 0", "liar 1", "b 1", "b 2", "b 0", "b 1", "b 2"));
}

TEST(PackageFetches, the_only_source_is_asked_again_as_long_as_the_fetch_advances) {
  FakeSources at;
  at.add("a", [&](std::uint64_t offset) -> Result<std::string> {
    EXPECT_EQ(at.fetches.progress(at.package.hash), offset);
    if (at.requests.size() % 2 == 0) return fail(Errc::timeout, "timed out");
    return at.piece(offset);
  });
  EXPECT_EQ(at.get(), "");
  EXPECT_THAT(at.requests, ElementsAre("a 0", "a 1", "a 1", "a 2", "a 2"));
}

TEST(PackageFetches, a_node_that_never_ends_is_left) {
  FakeSources at;
  at.add("endless", [](std::uint64_t) { return std::string(package_piece, 'x'); });
  at.add("empty", [](std::uint64_t) { return std::string(); });
  at.add_good("b");
  EXPECT_EQ(at.get(), "");
}

TEST(PackageFetches, one_fetch_serves_all_who_wait_for_a_package) {
  FakeSources at;
  at.add_good("a");
  int done = 0;
  for (int i = 0; i < 3; ++i)
    at.fetches.get(at.package.hash, [&](const Result<void>& got) { done += got ? 1 : 0; });
  for (int turn = 0; turn < 20; ++turn) at.loop.run_pool();
  EXPECT_EQ(done, 3);
  EXPECT_EQ(at.requests.size(), 3U);
}

TEST(PackageFetches, few_run_at_a_time_and_the_others_follow) {
  FakeSources at;
  at.add("a", &has_none);
  std::size_t done = 0;
  const std::size_t all = PackageFetches::max_running + 3;
  for (std::size_t i = 0; i < all; ++i)
    at.fetches.get(std::string(63, 'a') + std::to_string(i), [&](const Result<void>&) { ++done; });
  EXPECT_EQ(at.loop.held(), PackageFetches::max_running);
  for (int turn = 0; turn < 20; ++turn) at.loop.run_pool();
  EXPECT_EQ(done, all);
}

}  // namespace
}  // namespace p2p

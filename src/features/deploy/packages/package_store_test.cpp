#include "deploy/packages/package_store.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "deploy/deploy_kit_test.hpp"

namespace p2p {
namespace {

using testing::HasSubstr;
using namespace test_deploy;

struct Upload {
  Upload() {
    put(temp / "a/main.py", "print()");
    put(temp / "a/zeros", std::string(5000, '\0'));
    package = packed(temp / "a");
    fs::create_directories(temp / "store");
  }
  Result<PackageStore::Progress> add(std::size_t from, std::size_t size, bool tells_size = true) const {
    return store.add(package.hash, from, std::string_view(package.archive).substr(from, size),
                     tells_size ? package.archive.size() : 0);
  }
  TempFolder temp;
  Packed package;
  PackageStore store{temp / "store"};
};

TEST(PackageStore, a_package_is_complete_when_its_content_has_its_hash) {
  const Upload at;
  const std::size_t all = at.package.archive.size();
  EXPECT_EQ(at.store.progress(at.package.hash).received, 0U);
  ASSERT_TRUE(at.add(0, 600));
  EXPECT_EQ(at.store.progress(at.package.hash).received, 600U);
  EXPECT_FALSE(at.store.has(at.package.hash));
  EXPECT_EQ(at.store.read(at.package.hash, 0).error().code(), Errc::not_found);
  const auto done = at.add(500, all);  // an overlap: the answer to a piece may have been lost
  ASSERT_TRUE(done) << done.error().message();
  EXPECT_TRUE(done->complete);
  EXPECT_EQ(done->size, all);
  EXPECT_EQ(at.store.load(at.package.hash)->read(0, all + 1), at.package.archive);
  EXPECT_EQ(at.store.read(at.package.hash, all - 5)->size(), 5U);
  EXPECT_EQ(at.store.read(at.package.hash, all)->size(), 0U);
  EXPECT_TRUE(at.add(0, 600)->complete);  // sent again
}

TEST(PackageStore, the_size_need_not_be_told) {
  const Upload at;
  for (std::size_t from = 0; from < at.package.archive.size(); from += 512)
    ASSERT_TRUE(at.add(from, 512, false)) << from;
  EXPECT_TRUE(at.store.has(at.package.hash));
}

TEST(PackageStore, a_gap_is_refused_with_where_to_go_on) {
  const Upload at;
  ASSERT_TRUE(at.add(0, 100));
  const auto refused = at.add(200, 100);
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().code(), Errc::conflict);
  EXPECT_THAT(refused.error().message(), HasSubstr("resume at 100"));
}

TEST(PackageStore, wrong_bytes_are_discarded) {
  const Upload at;
  const std::string wrong(at.package.archive.size(), 'x');
  const auto refused = at.store.add(at.package.hash, 0, wrong, wrong.size());
  ASSERT_FALSE(refused);
  EXPECT_THAT(refused.error().message(), HasSubstr("do not match this hash"));
  EXPECT_EQ(names_in(at.temp / "store"), "lock");
}

TEST(PackageStore, names_and_sizes_are_checked) {
  const Upload at;
  EXPECT_FALSE(at.store.add("../../etc/passwd", 0, "x", 0));
  EXPECT_FALSE(at.store.load("../../etc/passwd"));
  EXPECT_EQ(at.store.add(at.package.hash, max_package_bytes + 1, "x", 0).error().code(), Errc::too_large);
  EXPECT_EQ(at.store.add(at.package.hash, ~std::uint64_t{0}, "x", 0).error().code(), Errc::too_large);
  EXPECT_EQ(at.store.add(at.package.hash, 0, "xx", 1).error().code(), Errc::invalid_request);
}

TEST(PackageStore, a_damaged_package_is_removed_and_can_be_fetched_again) {
  const Upload at;
  ASSERT_TRUE(at.add(0, at.package.archive.size()));
  put(at.temp / ("store/" + at.package.hash + ".tar"), "damaged");
  EXPECT_THAT(message_of(at.store.load(at.package.hash)), HasSubstr("was damaged"));
  EXPECT_FALSE(at.store.has(at.package.hash));
  EXPECT_TRUE(at.add(0, at.package.archive.size())->complete);
}

TEST(PackageStore, what_nobody_needs_for_a_day_is_removed) {
  const Upload at;
  ASSERT_TRUE(at.add(0, at.package.archive.size()));
  put(at.temp / "store/0.part", "");
  const WallTime now = std::chrono::system_clock::now();
  at.store.keep({}, now + std::chrono::hours(23));
  EXPECT_TRUE(at.store.has(at.package.hash));
  at.store.keep({at.package.hash}, now + std::chrono::hours(25));
  EXPECT_EQ(names_in(at.temp / "store"), at.package.hash + ".tar lock");
  at.store.keep({}, now + std::chrono::hours(50));
  EXPECT_EQ(names_in(at.temp / "store"), "lock");
}

}  // namespace
}  // namespace p2p

#include "deploy/machine/package_versions.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "deploy/deploy_kit_test.hpp"
#include "testing/capture_log.hpp"
#include "testing/manual_executor.hpp"

namespace p2p {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using namespace test_deploy;

struct PackageNode {
  PackageNode() {
    fs::create_directories(temp / "store");
    versions.start();
    loop.run_pool();
  }

  /// A package that only another node has.
  std::string package(const std::string& text) {
    put(temp / "source/main.py", text);
    const Packed made = packed(temp / "source");
    elsewhere[made.hash] = made.archive;
    return made.hash;
  }
  std::string wait_for(const std::function<void(ServiceVersions::Done)>& start) {
    std::string outcome = "pending";
    start([&](const Result<void>& done) { outcome = message_of(done); });
    for (int turn = 0; turn < 20 && outcome == "pending"; ++turn) loop.run_pool();
    return outcome;
  }
  std::string install(const std::string& hash) {
    return wait_for([&](auto done) { versions.install("web", hash, false, std::move(done)); });
  }
  PackageSources network() {
    return {[] { return std::vector<std::string>{"b"}; },
            [this](const std::string&, const std::string& hash, std::uint64_t offset, auto done) {
              loop.post([this, hash, offset, done = std::move(done)]() mutable {
                const auto found = elsewhere.find(hash);
                if (found == elsewhere.end()) return done(fail(Errc::not_found, "not here"));
                done(found->second.substr(offset, package_piece));
              });
            }};
  }

  TempFolder temp;
  std::map<std::string, std::string> elsewhere;
  std::vector<std::string> changes;
  ManualClock clock;
  ManualExecutor loop{clock};
  CaptureLog log;
  PackageStore store{temp / "store"};
  PackageVersions versions{loop,
                           log,
                           ServiceFolders(temp / "services"),
                           store,
                           network(),
                           {.changed = [this](const std::string& service, const std::string& package) {
                             changes.push_back(service + ' ' + package);
                           }}};
};

TEST(PackageVersions, a_version_is_fetched_installed_and_removed) {
  PackageNode at;
  const std::string hash = at.package("1");
  EXPECT_EQ(at.install(hash), "");
  EXPECT_EQ(content(at.temp / "services/web/main.py"), "1");
  ASSERT_EQ(at.versions.installed().size(), 1U);
  EXPECT_EQ(at.versions.installed()[0].package, hash);
  EXPECT_EQ(at.install(hash), "");
  EXPECT_EQ(at.wait_for([&](auto done) { at.versions.remove("web", Removal::of_folder, std::move(done)); }),
            "");
  EXPECT_EQ(at.versions.installed().size(), 0U);
  EXPECT_THAT(at.changes, ElementsAre("web " + hash, "web "));
}

TEST(PackageVersions, a_package_that_no_node_has_is_an_error) {
  PackageNode at;
  EXPECT_THAT(at.install(std::string(64, 'a')), HasSubstr("no reachable node has it"));
  EXPECT_TRUE(at.changes.empty());
}

TEST(PackageVersions, changes_run_one_after_another) {
  PackageNode at;
  std::vector<std::string> order;
  for (const char* text : {"1", "2", "3"})
    at.versions.install("web", at.package(text), false,
                        [&, text](const Result<void>& done) { order.push_back(text + message_of(done)); });
  for (int turn = 0; turn < 20; ++turn) at.loop.run_pool();
  EXPECT_EQ(order.size(), 3U);
  EXPECT_EQ(content(at.temp / "services/web/main.py"), order.back());
}

TEST(PackageVersions, what_another_node_of_the_machine_installs_is_seen) {
  PackageNode at;
  const std::string hash = at.package("1");
  const Packed package{{hash}, at.elsewhere[hash]};
  ASSERT_TRUE(at.store.add(hash, 0, package.archive, package.archive.size()));
  ASSERT_TRUE(ServiceFolders(at.temp / "services").install("web", hash, false, at.store));
  EXPECT_EQ(at.versions.installed().size(), 0U);
  at.loop.advance(PackageVersions::look_interval);
  at.loop.run_pool();
  EXPECT_EQ(at.versions.installed().size(), 1U);
  EXPECT_EQ(at.install(hash), "");
  EXPECT_THAT(at.changes, ElementsAre("web " + hash));  // each node records what it runs
}

TEST(PackageVersions, packages_are_kept_as_long_as_a_version_needs_them) {
  PackageNode at;
  const std::string first = at.package("1"), second = at.package("2");
  ASSERT_EQ(at.install(first), "");
  ASSERT_EQ(at.install(second), "");
  put(at.temp / "store/unneeded.tar", "");
  for (const auto& entry : fs::directory_iterator(at.temp / "store"))
    fs::last_write_time(entry.path(), fs::file_time_type::clock::now() - std::chrono::years(1));
  at.loop.advance(PackageVersions::keep_interval);
  at.loop.run_pool();
  EXPECT_FALSE(fs::exists(at.temp / "store/unneeded.tar"));
  EXPECT_TRUE(at.store.has(first) && at.store.has(second));
}

}  // namespace
}  // namespace p2p

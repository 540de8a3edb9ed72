#include "deploy/machine/service_folders.hpp"

#include <thread>

#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include "base/secrets/digest.hpp"
#include "deploy/deploy_kit_test.hpp"
#include "launcher/set_aside.hpp"

namespace p2p {
namespace {

using testing::HasSubstr;
using namespace test_deploy;

struct Services {
  Services() { fs::create_directories(temp / "store"); }

  /// A package whose main.py is `text`, in the store.
  std::string package(const std::string& text) const {
    put(temp / "source/main.py", text);
    const Packed made = packed(temp / "source");
    EXPECT_TRUE(store.add(made.hash, 0, made.archive, made.archive.size()));
    return made.hash;
  }
  std::string package_by_tar() const {
    const std::string command =
        "tar -C " + (temp / "source").native() + " -cf " + (temp / "x.tar").native() + " .";
    EXPECT_EQ(std::system(command.c_str()), 0);
    const std::string archive = content(temp / "x.tar");
    std::string hash = hex(as_text(sha256(archive)));
    EXPECT_TRUE(store.add(hash, 0, archive, archive.size()));
    return hash;
  }
  std::string install(const std::string& hash, bool replace = false) const {
    const auto done = folders.install("web", hash, replace, store);
    kept = done ? done->kept : fs::path();
    return message_of(done);
  }
  [[nodiscard]] std::string running() const { return content(temp / "services/web/main.py"); }
  [[nodiscard]] std::string leftovers() const {
    return names_in(temp / "services/.deploy/new") + names_in(temp / "services/.deploy/swap");
  }

  TempFolder temp;
  PackageStore store{temp / "store"};
  ServiceFolders folders{temp / "services"};
  mutable fs::path kept;
};

TEST(ServiceFolders, a_version_replaces_the_one_before_which_is_remembered) {
  const Services at;
  std::vector<std::string> packages;
  for (const char* text : {"1", "2", "3", "4", "5"}) {
    packages.push_back(at.package(text));
    ASSERT_EQ(at.install(packages.back()), "");
    EXPECT_EQ(at.running(), text);
    EXPECT_EQ(at.leftovers(), "");
    EXPECT_EQ(at.kept, "");
  }
  const auto installed = at.folders.installed();
  ASSERT_EQ(installed.size(), 1U);
  EXPECT_EQ(installed[0].service, "web");
  EXPECT_EQ(installed[0].package, packages[4]);
  EXPECT_THAT(installed[0].previous, testing::ElementsAre(packages[3], packages[2], packages[1]));
}

TEST(ServiceFolders, a_version_that_is_there_is_not_touched) {
  const Services at;
  const std::string hash = at.package("1");
  ASSERT_EQ(at.install(hash), "");
  put(at.temp / "services/web/main.py", "changed on this node");
  const auto again = at.folders.install("web", hash, false, at.store);
  ASSERT_TRUE(again);
  EXPECT_FALSE(again->was_changed);
  EXPECT_EQ(at.running(), "changed on this node");
}

TEST(ServiceFolders, edits_are_named_and_can_be_restored_but_data_of_the_service_is_no_edit) {
  const Services at;
  put(at.temp / "source/util/text.py", "");
  put(at.temp / "source/key", "");
  fs::permissions(at.temp / "source/key", fs::perms(0600));
  const std::string hash = at.package("1");
  ASSERT_EQ(at.install(hash), "");
  const fs::path web = at.temp / "services/web";
  ServiceFolders::EditCache cache;
  const auto edits = [&] { return at.folders.edits("web", at.store, cache); };
  for (const char* file : {"state.json", "__pycache__/main.pyc", "today.log"}) put(web / file, "");
  EXPECT_EQ(edits(), "");
  std::this_thread::sleep_for(
      std::chrono::milliseconds(20));  // the times of files advance in ticks of the kernel
  EXPECT_FALSE(at.folders.install("web", hash, false, at.store, true)->was_changed);
  put(web / "main.py", "22");
  fs::remove(web / "util/text.py");
  fs::permissions(web / "key", fs::perms(0644));
  put(web / "service.toml", "");
  EXPECT_EQ(edits(), "key (mode), main.py, service.toml (added) and 1 more");

  const auto restored = at.folders.install("web", hash, false, at.store, true);
  ASSERT_EQ(message_of(restored), "");
  EXPECT_EQ(at.running(), "1");
  EXPECT_EQ(content(restored->kept / "main.py"), "22");
  EXPECT_EQ(edits(), "");
}

TEST(ServiceFolders, restoring_leaves_the_data_in_place_and_keeps_every_edited_file) {
  const Services at;
  put(at.temp / "source/util/text.py", "shipped");
  const std::string hash = at.package("1");
  ASSERT_EQ(at.install(hash), "");
  const fs::path web = at.temp / "services/web";
  put(web / "util/orders.db", "orders");
  std::vector<fs::path> backups;
  for (int i = 0; i < 6; ++i) {
    put(web / "util/text.py", std::to_string(i));
    backups.push_back(at.folders.install("web", hash, false, at.store, true).value().kept);
  }
  EXPECT_EQ(content(web / "util/text.py"), "shipped");
  EXPECT_EQ(content(web / "util/orders.db"), "orders");
  EXPECT_EQ(content(backups.front() / "util/text.py"), "0");
  EXPECT_EQ(at.leftovers(), "");
}

TEST(ServiceFolders, restoring_does_not_follow_a_link_that_has_replaced_a_folder) {
  const Services at;
  put(at.temp / "source/util/text.py", "shipped");
  const std::string hash = at.package("1");
  ASSERT_EQ(at.install(hash), "");
  put(at.temp / "elsewhere/text.py", "other");
  fs::remove_all(at.temp / "services/web/util");
  fs::create_symlink(at.temp / "elsewhere", at.temp / "services/web/util");
  ASSERT_EQ(message_of(at.folders.install("web", hash, false, at.store, true)), "");
  EXPECT_EQ(content(at.temp / "services/web/util/text.py"), "shipped");
  EXPECT_EQ(content(at.temp / "elsewhere/text.py"), "other");
}

TEST(ServiceFolders, a_folder_that_people_put_there_is_replaced_only_when_told_and_comes_back) {
  const Services at;
  put(at.temp / "services/web/main.py", "by hand");
  put(at.temp / "services/web/.git/config", "history");
  const std::string hash = at.package("1");
  EXPECT_THAT(at.install(hash), HasSubstr("was installed manually; deploy with --replace"));
  EXPECT_EQ(at.folders.remove("web").error().code(), Errc::conflict);
  EXPECT_EQ(at.running(), "by hand");
  EXPECT_EQ(at.folders.installed().size(), 0U);

  ASSERT_EQ(at.install(hash, true), "");
  EXPECT_EQ(at.running(), "1");
  EXPECT_EQ(content(at.kept / ".git/config"), "history");
  const auto previous = at.folders.installed()[0].previous;
  ASSERT_EQ(previous.size(), 1U);

  ASSERT_EQ(at.install(previous[0]), "");  // rolled back
  EXPECT_EQ(at.running(), "by hand");
  EXPECT_EQ(content(at.temp / "services/web/.git/config"), "history");
  ASSERT_EQ(at.install(hash), "");  // and forward again
  EXPECT_EQ(content(at.kept / ".git/config"), "history");
  EXPECT_EQ(at.leftovers(), "");
}

TEST(ServiceFolders, a_folder_that_cannot_be_packed_comes_back_too) {
  const Services at;
  put(at.temp / "services/web/main.py", "by hand");
  fs::create_symlink("/etc/hostname", at.temp / "services/web/link");
  ASSERT_EQ(at.install(at.package("1"), true), "");
  ASSERT_EQ(at.install(at.folders.installed()[0].previous.at(0)), "");
  EXPECT_EQ(at.running(), "by hand");
}

TEST(ServiceFolders, who_deploys_from_the_services_folder_keeps_it_as_it_is) {
  const Services at;
  put(at.temp / "services/web/main.py", "mine");
  put(at.temp / "services/web/.git/config", "history");
  ASSERT_EQ(at.install(packed(at.temp / "services/web").hash), "");
  put(at.temp / "services/web/main.py", "mine, changed");
  ASSERT_EQ(at.install(packed(at.temp / "services/web").hash), "");
  EXPECT_EQ(content(at.temp / "services/web/.git/config"), "history");
  EXPECT_EQ(at.folders.installed()[0].previous.size(), 1U);
  const auto removed = at.folders.remove("web");
  ASSERT_TRUE(removed);
  EXPECT_EQ(content(removed->kept / ".git/config"), "history");
}

TEST(ServiceFolders, a_folder_of_another_user_is_deployed_in_its_place_but_not_replaced) {
  if (::geteuid() != 0) GTEST_SKIP() << "needs root";
  const Services at;
  for (const char* folder : {"", "services", "store"}) {
    fs::create_directories(at.temp / folder);
    ASSERT_EQ(::chown((at.temp / folder).c_str(), 65534, 65534), 0);
  }
  put(at.temp / "services/web/main.py", "of root");
  const std::string other = at.package("1");
  ASSERT_EQ(::chown((at.temp / "store/lock").c_str(), 65534, 65534), 0);
  ASSERT_EQ(::chown((at.temp / ("store/" + other + ".tar")).c_str(), 65534, 65534), 0);
  ASSERT_EQ(::seteuid(65534), 0);
  const std::string adopted = at.install(packed(at.temp / "services/web").hash), replaced = at.install(other);
  ASSERT_EQ(::seteuid(0), 0);
  EXPECT_EQ(adopted, "");
  EXPECT_EQ(names_in(at.temp / "services/web"), "main.py");
  EXPECT_THAT(replaced, HasSubstr("services/web belongs to root"));
  EXPECT_EQ(at.running(), "of root");
  EXPECT_EQ(at.folders.installed().size(), 1U);
}

TEST(ServiceFolders, what_was_changed_in_a_deployed_folder_is_kept_but_not_for_ever) {
  const Services at;
  for (int i = 0; i < 6; ++i) {
    ASSERT_EQ(at.install(at.package(std::to_string(i))), "");
    EXPECT_EQ(at.kept.empty(), i == 0);
    put(at.temp / "services/web/state.txt", "written by the service " + std::to_string(i));
  }
  std::size_t kept = 0;
  for ([[maybe_unused]] const auto& entry : fs::directory_iterator(at.temp / "services/.deploy/kept/web"))
    ++kept;
  EXPECT_EQ(kept, ServiceFolders::max_previous);
}

TEST(ServiceFolders, data_that_packages_ignore_is_kept_through_a_rollback_and_its_loss_is_reported) {
  const Services at;
  put(at.temp / "source/.deployignore", "*.sqlite3");
  const auto sets = [&] { return launcher::list_sets(at.temp / "services/.deploy/set-aside/web"); };
  const auto write = [&](const std::string& name) {
    const fs::path file = at.temp / "services/web" / name;
    do put(file, "rows");  // the file system's clock is coarse
    while (fs::last_write_time(file) <= fs::last_write_time(at.temp / "services/web/.deployed"));
  };
  const std::string first = at.package("1"), second = at.package("2");
  ASSERT_EQ(at.install(first), "");
  write("first.sqlite3");
  ASSERT_EQ(at.install(second), "");
  ASSERT_EQ(at.install(first), "");
  EXPECT_TRUE(sets().empty()) << "the data is back in place";
  for (const char* text : {"3", "4", "5"}) {
    ASSERT_EQ(at.install(at.package(text)), "");
    EXPECT_EQ(sets().at(0).names, "first.sqlite3");
    EXPECT_EQ(sets().back().files, at.kept);
    write("later.sqlite3");
  }
  ASSERT_TRUE(at.folders.remove("web"));
  EXPECT_THAT(sets().back().dropped, testing::MatchesRegex("an earlier folder .*sqlite3.*"));
  EXPECT_EQ(sets().size(), ServiceFolders::max_previous);
}

TEST(ServiceFolders, a_package_that_another_program_has_packed_is_not_taken_for_a_changed_folder) {
  const Services at;
  put(at.temp / "source/main.py", "1");
  put(at.temp / "source/today.log", "which our packages do not have");
  ASSERT_EQ(at.install(at.package_by_tar()), "");
  ASSERT_EQ(at.install(at.package("2")), "");
  EXPECT_EQ(at.kept, "");
}

TEST(ServiceFolders, the_digest_of_a_program_is_known_at_once_however_its_files_arrived) {
  const Services at;
  const auto digest_after = [&](const std::string& package) {
    EXPECT_EQ(at.install(package), "");
    return at.folders.installed().at(0).program_digest;
  };
  for (const char* folder : {"source", "services/web"}) {
    put(at.temp / folder / "service.toml", "[program]\nrun = [\"python3\", \"main.py\"]\n");
    put(at.temp / folder / "main.py", "1");
  }
  const std::string adopted = digest_after(at.package("1"));
  EXPECT_NE(adopted, "");
  EXPECT_THAT(digest_after(at.package("2")), testing::Not(testing::AnyOf(adopted, "")));
  EXPECT_EQ(digest_after(at.package("1")), adopted) << "the folder that was kept";
  put(at.temp / "source/today.log", "which the program's copy does not have");
  const std::string foreign = at.package_by_tar();
  EXPECT_EQ(digest_after(foreign), adopted);
  put(at.temp / "services/web/main.py", "edited");
  EXPECT_EQ(digest_after(foreign), adopted);
  fs::remove(at.temp / "source/service.toml");
  EXPECT_EQ(digest_after(at.package("1")), "") << "no program";
}

TEST(ServiceFolders, only_an_unchanged_program_hands_its_files_on) {
  const Services at;
  const fs::path data = at.temp / "services/web/data";
  put(at.temp / "source/data", "shipped");
  const auto is_handed_on = [&](const std::string& version) {
    const UniqueFd old(::open(data.c_str(), O_RDONLY | O_CLOEXEC));
    EXPECT_EQ(at.install(at.package(version)), "");
    EXPECT_EQ(content(data), "shipped");
    EXPECT_EQ(fs::hard_link_count(data), 1U);
    return fs::equivalent("/proc/self/fd/" + std::to_string(old.get()), data);
  };
  ASSERT_EQ(at.install(at.package("1")), "");
  put(at.temp / "source/service.toml", "[program]\nrun = [\"python3\", \"main.py\"]\n");
  EXPECT_FALSE(is_handed_on("2")) << "the old version may have it open";
  EXPECT_TRUE(is_handed_on("3"));
  put(at.temp / "services/web/main.py", "edited");
  EXPECT_FALSE(is_handed_on("4"));
  EXPECT_EQ(content(at.kept / "main.py"), "edited");
}

TEST(ServiceFolders, the_stamp_of_a_folder_shows_edits_but_no_links) {
  const TempFolder temp;
  put(temp / "web/lib/a", "1");
  const std::vector<PackageEntry> entries = list_content(temp / "web").entries;
  const auto is_noticed = [&](const std::function<void()>& change) {
    for (const char* path : {"web/lib", "web/lib/a"}) fs::last_write_time(temp / path, fs::file_time_type());
    const std::string before = stamp_of_entries(temp / "web", entries);
    change();
    return stamp_of_entries(temp / "web", entries) != before;
  };
  EXPECT_FALSE(is_noticed([&] { fs::create_hard_link(temp / "web/lib/a", temp / "link"); }));
  EXPECT_TRUE(is_noticed([&] { put(temp / "web/lib/a", "2"); }));
  EXPECT_TRUE(is_noticed([&] { put(temp / "web/lib/b", ""); }));
  EXPECT_TRUE(is_noticed([&] { fs::permissions(temp / "web/lib/a", fs::perms::owner_read); }));
}

TEST(ServiceFolders, added_files_are_judged_by_the_current_ignore_rules_and_restored_by_the_deployed_ones) {
  const Services at;
  put(at.temp / "source/service.toml", "[program]\nrun = [\"python3\", \"main.py\"]\n");
  put(at.temp / "source/.deployignore", "");
  const std::string hash = at.package("1");
  ASSERT_EQ(at.install(hash), "");
  const fs::path web = at.temp / "services/web";
  ServiceFolders::EditCache cache;
  const auto edits = [&] { return at.folders.edits("web", at.store, cache); };
  put(web / "tools/bin/python", "");
  put(web / "x.php", "stray");
  EXPECT_EQ(edits(), "tools (added), x.php (added)");
  put(web / "tools/pyvenv.cfg", "");
  put(web / ".deployignore", "x.php\n");
  EXPECT_EQ(edits(), ".deployignore");

  const auto restored = at.folders.install("web", hash, false, at.store, true);
  ASSERT_EQ(message_of(restored), "");
  EXPECT_EQ(content(restored->kept / "x.php"), "stray");
  EXPECT_EQ(edits(), "");
}

TEST(ServiceFolders, a_mark_without_a_digest_gets_that_of_its_package) {
  const Services at;
  put(at.temp / "source/service.toml", "[program]\nrun = [\"python3\", \"main.py\"]\n");
  const std::string package = at.package("1");
  ASSERT_EQ(at.install(package), "");
  const std::string digest = at.folders.installed().at(0).program_digest;
  for (const char* text : {"1", "edited"}) {
    put(at.temp / "services/web/main.py", text);
    put(at.temp / "services/web/.deployed", R"({"service":"web","package":")" + package + "\"}");
    ASSERT_NE(at.folders.installed().at(0).program_digest, digest);
    ASSERT_TRUE(at.folders.clean_up(at.store));
    EXPECT_EQ(at.folders.installed().at(0).program_digest, digest) << text;
    EXPECT_EQ(content(at.temp / "services/web/main.py"), text);
  }
}

TEST(ServiceFolders, a_digest_that_cannot_be_added_is_reported) {
  const Services at;
  put(at.temp / "source/service.toml", "[program]\nrun = [\"python3\", \"main.py\"]\n");
  const std::string package = at.package("1");
  ASSERT_EQ(at.install(package), "");
  put(at.temp / "services/web/main.py", "edited");
  put(at.temp / "services/web/.deployed", R"({"service":"web","package":")" + package + "\"}");
  EXPECT_THAT(message_of(at.folders.clean_up(PackageStore(at.temp / "empty"))),
              HasSubstr("web: its folder was edited"));
  EXPECT_TRUE(at.folders.clean_up(at.store));
}

TEST(ServiceFolders, a_program_without_a_digest_counts_as_edited_until_it_is_restored) {
  const Services at;
  put(at.temp / "source/service.toml", "[program]\nrun = [\"python3\", \"main.py\"]\n");
  const std::string package = at.package("1");
  ASSERT_EQ(at.install(package), "");
  const std::string digest = at.folders.installed().at(0).program_digest;
  const PackageStore empty(at.temp / "empty");
  for (const auto& [text, store] : {std::pair{"1", at.store}, {"1", empty}, {"edited", at.store}}) {
    put(at.temp / "services/web/main.py", text);
    put(at.temp / "services/web/.deployed", R"({"service":"web","package":")" + package + "\"}");
    ServiceFolders::EditCache cache;
    EXPECT_NE(at.folders.edits("web", store, cache), "") << text;
    EXPECT_TRUE(at.folders.install("web", package, false, store, true).value().was_changed) << text;
    EXPECT_EQ(at.folders.installed().at(0).program_digest, digest) << text;
    EXPECT_EQ(at.folders.edits("web", store, cache), "") << text;
    EXPECT_FALSE(at.folders.install("web", package, false, store, true).value().was_changed) << text;
    EXPECT_THAT(content(at.temp / "services/web/.deployed"), HasSubstr(R"("by_hand":false)")) << text;
  }
}

TEST(ServiceFolders, a_deployed_service_is_removed) {
  const Services at;
  ASSERT_EQ(at.install(at.package("1")), "");
  const auto removed = at.folders.remove("web");
  ASSERT_TRUE(removed);
  EXPECT_TRUE(removed->was_changed);
  EXPECT_FALSE(fs::exists(at.temp / "services/web"));
  EXPECT_EQ(at.leftovers(), "");
  EXPECT_FALSE(at.folders.remove("web")->was_changed);
}

TEST(ServiceFolders, a_copy_of_a_deployed_folder_is_no_deployed_service) {
  const Services at;
  ASSERT_EQ(at.install(at.package("1")), "");
  fs::copy(at.temp / "services/web", at.temp / "services/copy", fs::copy_options::recursive);
  EXPECT_EQ(at.folders.installed().size(), 1U);
}

TEST(ServiceFolders, what_a_crash_has_interrupted_is_finished) {
  const Services at;
  const std::string first = at.package("1");
  ASSERT_EQ(at.install(first), "");
  const fs::path deploy = at.temp / "services/.deploy";
  put(deploy / "new/web/main.py", "half unpacked");
  fs::copy(at.temp / "services/web", deploy / "swap/web", fs::copy_options::recursive);
  put(deploy / "swap/other/main.py", "put there by hand, and just replaced");
  ASSERT_EQ(message_of(at.folders.clean_up(at.store)), "");
  EXPECT_EQ(at.leftovers(), "");
  EXPECT_EQ(at.running(), "1");
  std::string kept;
  for (const auto& entry : fs::recursive_directory_iterator(deploy / "kept"))
    if (entry.is_regular_file()) kept += content(entry.path());
  EXPECT_EQ(kept, "put there by hand, and just replaced");
}

TEST(ServiceFolders, a_folder_that_was_moved_where_there_is_no_exchange_comes_back) {
  const Services at;
  ASSERT_EQ(at.install(at.package("1")), "");
  fs::rename(at.temp / "services/web", at.temp / "services/.deploy/swap/web.old");
  ASSERT_EQ(message_of(at.folders.clean_up(at.store)), "");
  EXPECT_EQ(at.running(), "1");
  EXPECT_EQ(at.leftovers(), "");
}

TEST(ServiceFolders, a_package_that_is_not_here_changes_nothing) {
  const Services at;
  ASSERT_EQ(at.install(at.package("1")), "");
  const auto refused = at.folders.install("web", std::string(64, 'a'), false, at.store);
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().code(), Errc::not_found);
  EXPECT_EQ(at.running(), "1");
}

TEST(ServiceFolders, names_that_are_none_are_refused) {
  const Services at;
  const std::string hash = at.package("1");
  for (const char* name : {"../web", "system", "", "Web", ".deploy"})
    EXPECT_EQ(at.folders.install(name, hash, true, at.store).error().code(), Errc::invalid_params) << name;
}

TEST(ServiceFolders, a_folder_that_cannot_be_written_is_named) {
  const Services at;
  put(at.temp / "services", "a file");
  const auto refused = at.folders.install("web", at.package("1"), false, at.store);
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().code(), Errc::unavailable);
  EXPECT_THAT(refused.error().message(), HasSubstr("services: cannot be written: Not a directory"));
}

TEST(ServiceFolders, read_only_folders_of_a_discarded_version_are_deleted_without_following_links) {
  const Services at;
  const bool is_root = ::geteuid() == 0;
  ASSERT_TRUE(!is_root || (::chown((at.temp / "").c_str(), 65534, 65534) == 0 && ::seteuid(65534) == 0));
  const fs::path cache = at.temp / "services/.deploy/new/web.old/cache", outside = at.temp / "outside";
  put(cache / "module/file", "");
  fs::create_directory(outside);
  fs::create_directory_symlink(outside, cache / "link");
  for (const fs::path& folder : {cache / "module", cache, outside}) fs::permissions(folder, fs::perms{0500});
  EXPECT_TRUE(at.folders.clean_up(at.store));
  ASSERT_TRUE(!is_root || ::seteuid(0) == 0);
  EXPECT_EQ(at.leftovers(), "");
  EXPECT_EQ(fs::status(outside).permissions(), fs::perms{0500});
}

TEST(ServiceFolders, a_folder_that_has_become_read_only_is_named) {
  if (::geteuid() != 0) GTEST_SKIP() << "needs root";
  const Services at;
  const std::string first = at.package("1"), second = at.package("2");
  for (const char* folder : {"", "services", "store"}) {
    fs::create_directories(at.temp / folder);
    ASSERT_EQ(::chown((at.temp / folder).c_str(), 65534, 65534), 0);
  }
  for (const auto& entry : fs::directory_iterator(at.temp / "store"))
    ASSERT_EQ(::chown(entry.path().c_str(), 65534, 65534), 0);
  ASSERT_EQ(::seteuid(65534), 0);
  const std::string installed = at.install(first);
  fs::permissions(at.temp / "services", fs::perms{0555});
  const std::string refused = at.install(second);
  ASSERT_EQ(::seteuid(0), 0);
  EXPECT_EQ(installed, "");
  EXPECT_THAT(refused, HasSubstr("services: cannot be written: Permission denied; make it writable for "));
  EXPECT_EQ(at.running(), "1");
}

}  // namespace
}  // namespace p2p

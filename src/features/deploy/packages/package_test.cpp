#include "archive/package.hpp"

#include <map>

#include <archive.h>
#include <archive_entry.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include "deploy/deploy_kit_test.hpp"

namespace p2p {
namespace {

using testing::HasSubstr;
using namespace test_deploy;

TEST(Package, a_file_that_is_written_while_it_is_packed_is_named) {
  const TempFolder temp;
  for (const char* name : {"a/busy", "a/quiet"}) put(temp / name, std::string(package_piece, 'x'));
  const auto append = [&](std::string_view, std::size_t) {
    std::ofstream(temp / "a/busy", std::ios::app) << "more";
    return Result<void>();
  };
  EXPECT_EQ(pack_folder(temp / "a", append).value().changed_paths, std::vector<std::string>{"busy"});
}

TEST(Package, equal_content_has_an_equal_hash_whatever_the_order_and_the_times) {
  const TempFolder temp;
  put(temp / "a/main.py", "one");
  put(temp / "a/util/text.py", "two");
  put(temp / "b/util/text.py", "two");
  put(temp / "b/main.py", "one");
  fs::last_write_time(temp / "b/main.py", fs::file_time_type::clock::now() - std::chrono::hours(99));
  fs::permissions(temp / "b/main.py", fs::perms(0664));
  const Packed package = packed(temp / "a");
  EXPECT_TRUE(is_package_hash(package.hash));
  EXPECT_EQ(package.hash, packed(temp / "b").hash);
  fs::permissions(temp / "b/main.py", fs::perms::owner_exec, fs::perm_options::add);
  EXPECT_NE(package.hash, packed(temp / "b").hash);
}

TEST(Package,
     the_hash_of_a_folder_never_changes) {  // else a new program would not recognise what an old one deployed
  const TempFolder temp;
  put(temp / "a/main.py", "print('hello')\n");
  put(temp / "a/data/ä.txt", "");
  fs::create_symlink("main.py", temp / "a/start");
  EXPECT_EQ(packed(temp / "a").hash, "ddc9f85ede1012e79a805db79e1f7aa86e681a30635ad67fdd18c62c6ac94153");
}

TEST(Package, is_unpacked_as_it_was_packed) {
  const TempFolder temp;
  const std::string long_name(120, 'n');
  put(temp / "a/main.py", "one");
  put(temp / ("a/" + long_name + "/" + long_name), "deep");
  put(temp / "a/run.sh", "#!/bin/sh");
  fs::permissions(temp / "a/run.sh", fs::perms(0775));
  fs::create_directories(temp / "a/empty");
  fs::create_symlink("../main.py", temp / "a/empty/link");
  const Packed package = packed(temp / "a");
  fs::create_directories(temp / "b");
  ASSERT_EQ(message_of(unpack_package(package.archive, temp / "b")), "");
  EXPECT_EQ(names_in(temp / "a"), names_in(temp / "b"));
  EXPECT_EQ(packed(temp / "b").hash, package.hash);
  EXPECT_EQ(fs::status(temp / "b/run.sh").permissions(), fs::perms(0755));
  EXPECT_EQ(fs::status(temp / "b/main.py").permissions(), fs::perms(0644));
  EXPECT_EQ(fs::read_symlink(temp / "b/empty/link"), "../main.py");
}

TEST(Package, private_files_and_folders_stay_private) {
  const TempFolder temp;
  const std::map<std::string, int> modes{{"key", 0600}, {"read_only", 0400}, {"group", 0640}, {"tool", 0700}};
  for (const auto& [name, mode] : modes) {
    put(temp / "a/secrets" / name, name);
    fs::permissions(temp / "a/secrets" / name, fs::perms(mode));
  }
  fs::permissions(temp / "a/secrets", fs::perms(0700));
  fs::permissions(temp / "a", fs::perms(0750));
  const Packed package = packed(temp / "a");
  EXPECT_EQ(package.private_paths.size(), 6U);
  fs::create_directories(temp / "b");
  ASSERT_EQ(message_of(unpack_package(package.archive, temp / "b")), "");
  for (const auto& [name, mode] : modes)
    EXPECT_EQ(fs::status(temp / "b/secrets" / name).permissions(), fs::perms(mode)) << name;
  EXPECT_EQ(fs::status(temp / "b/secrets").permissions(), fs::perms(0700));
  EXPECT_EQ(fs::status(temp / "b").permissions(), fs::perms(0750));
  EXPECT_EQ(packed(temp / "b").hash, package.hash);
}

TEST(Package, what_is_not_the_services_own_stays_out) {
  const TempFolder temp;
  for (const char* file :
       {"main.py", ".deployignore", "__pycache__/main.pyc", ".git/config", "venv/pyvenv.cfg",
        "venv/bin/python", "main.py~", "today.log", ".deployed", "secret/key", "keep/secret.txt"})
    put(temp / "a" / file, "");
  put(temp / "a/.deployignore", "secret/\n");
  fs::create_directories(temp / "b");
  ASSERT_EQ(message_of(unpack_package(packed(temp / "a").archive, temp / "b")), "");
  EXPECT_EQ(names_in(temp / "b"), ".deployignore keep/ keep/secret.txt main.py");
}

TEST(Package, links_that_lead_out_or_to_nothing_are_refused_by_name) {
  const TempFolder temp;
  put(temp / "a/main.py", "");
  put(temp / "outside", "");
  const auto refusal = [&](const fs::path& target) {
    fs::remove(temp / "a/link");
    fs::create_symlink(target, temp / "a/link");
    return message_of(pack_folder(temp / "a"));
  };
  EXPECT_THAT(refusal("../outside"), HasSubstr("a/link is a symbolic link to ../outside, outside"));
  EXPECT_THAT(refusal(temp / "a/main.py"), HasSubstr("outside"));  // not on another machine
  EXPECT_THAT(refusal("missing"), HasSubstr("cannot be followed"));
  put(temp / "a/x.log", "");
  EXPECT_THAT(refusal("x.log"), HasSubstr("not part of the package"));
  EXPECT_EQ(refusal("main.py"), "");
}

TEST(Package, too_much_is_refused_with_what_to_do) {
  const TempFolder temp;
  put(temp / "a/main.py", "");
  put(temp / "a/big", "");
  fs::resize_file(temp / "a/big", max_package_bytes + 1);
  EXPECT_THAT(message_of(pack_folder(temp / "a")),
              testing::AllOf(HasSubstr("contains more than 1 GiB"), HasSubstr(".deployignore")));
}

TEST(Package, packing_yields_the_entries_of_the_archive) {
  const TempFolder temp;
  put(temp / "a/bin/tool", std::string(200'000, 'x'));
  put(temp / "a/-empty", "");
  fs::create_symlink("bin/tool", temp / "a/link");
  for (const int mode : {0755, 0700}) {
    fs::permissions(temp / "a", fs::perms(mode));
    std::vector<PackageEntry> entries;
    ASSERT_TRUE(pack_folder(temp / "a", {}, &entries));
    EXPECT_TRUE(list_package(packed(temp / "a").archive) == entries);
  }
}

TEST(Package, a_file_that_shrinks_while_it_is_packed_is_not_padded) {
  const TempFolder temp;
  put(temp / "big", std::string(package_piece, 'x'));
  const auto shrink = [&](std::string_view, std::size_t) {
    put(temp / "big", "");
    return Result<void>();
  };
  EXPECT_THAT(message_of(pack_folder(temp.path(), shrink)), HasSubstr("big was changed while it was packed"));
}

TEST(Package, a_missing_an_empty_and_a_strange_folder_are_refused) {
  const TempFolder temp;
  EXPECT_THAT(message_of(pack_folder(temp / "a")), HasSubstr("is not a folder"));
  fs::create_directories(temp / "a");
  EXPECT_THAT(message_of(pack_folder(temp / "a")), HasSubstr("is empty"));
  ASSERT_EQ(::mkfifo((temp / "a/pipe").c_str(), 0600), 0);
  EXPECT_THAT(message_of(pack_folder(temp / "a")), HasSubstr("a/pipe is neither a file nor a folder"));
}

// ---------------------------------------------------------------- archives of strangers

struct Strange {
  const char* name;
  mode_t type = AE_IFREG;
  const char* link = nullptr;
  std::string content{};
};

std::string archive_of(const std::vector<Strange>& entries) {
  std::string bytes(std::size_t{4} << 20, '\0');
  std::size_t used = 0;
  archive* const out = archive_write_new();
  archive_write_set_format_gnutar(out);
  archive_write_open_memory(out, bytes.data(), bytes.size(), &used);
  for (const Strange& strange : entries) {
    archive_entry* const entry = archive_entry_new();
    archive_entry_set_pathname(entry, strange.name);
    archive_entry_set_perm(entry, 0666);
    if (strange.type == 0) {
      archive_entry_set_filetype(entry, AE_IFREG);
      archive_entry_set_hardlink(entry, strange.link);
    } else {
      archive_entry_set_filetype(entry, strange.type);
      if (strange.link != nullptr) archive_entry_set_symlink(entry, strange.link);
    }
    archive_entry_set_size(entry, static_cast<la_int64_t>(strange.content.size()));
    archive_write_header(out, entry);
    archive_write_data(out, strange.content.data(), strange.content.size());
    archive_entry_free(entry);
  }
  archive_write_free(out);
  bytes.resize(used);
  return bytes;
}

/// The refusal, after a check that nothing was written outside.
std::string refusal_of(const std::vector<Strange>& entries) {
  const TempFolder temp;
  fs::create_directories(temp / "in/to");
  const std::string refusal = message_of(unpack_package(archive_of(entries), temp / "in/to"));
  fs::remove_all(temp / "in/to");
  EXPECT_EQ(names_in(temp.path()), "in/");
  return refusal;
}

TEST(Package, an_archive_cannot_write_outside_its_folder) {
  for (const char* name : {"../x", "/tmp/x", "a/../../x", "a//x", "a/./x"})
    EXPECT_THAT(refusal_of({{name}}), HasSubstr("is not a valid path inside the service's folder")) << name;
  EXPECT_THAT(refusal_of({{"link", AE_IFLNK, ".."}, {"link/x"}}), HasSubstr("link"));
  EXPECT_THAT(refusal_of({{"link", AE_IFLNK, ".."}, {"link/x", AE_IFLNK, "to"}}), HasSubstr("link"));
  EXPECT_THAT(refusal_of({{"link", AE_IFLNK, ".."}}), HasSubstr("which is not in the service's folder"));
  EXPECT_THAT(refusal_of({{"link", AE_IFLNK, "/etc"}}), HasSubstr("outside"));
  // Each looks as if it stayed inside.
  EXPECT_THAT(refusal_of({{"a/b/up", AE_IFLNK, "../.."}, {"out", AE_IFLNK, "a/b/up/../.."}}),
              HasSubstr("not in the service's folder"));
}

TEST(Package, an_archive_has_files_folders_and_symbolic_links_only) {
  EXPECT_THAT(refusal_of({{"x", 0, "/etc/passwd"}}), HasSubstr("is a hard link"));
  EXPECT_THAT(refusal_of({{"x", AE_IFCHR}}), HasSubstr("is neither"));
  EXPECT_THAT(refusal_of({{"x", AE_IFIFO}}), HasSubstr("is neither"));
  EXPECT_THAT(refusal_of({{".deployed"}}), HasSubstr("must not be"));
}

std::string nested(std::size_t depth) {
  std::string path = "f";
  while (--depth > 0) path.insert(0, "d/");
  return path;
}

TEST(Package, a_folder_that_is_too_deep_is_not_packed) {
  const TempFolder temp;
  put(temp / "a" / nested(max_package_depth), "");
  EXPECT_EQ(message_of(list_package(packed(temp / "a").archive)), "");
  put(temp / "a" / nested(max_package_depth + 1), "");
  EXPECT_THAT(message_of(pack_folder(temp / "a")), HasSubstr("is more than 64 folders deep"));
}

TEST(Package, nothing_is_written_of_an_archive_beyond_the_limits) {
  const TempFolder temp;
  const std::string deep = nested(1500);
  EXPECT_THAT(message_of(unpack_package(archive_of({{"main.py"}, {deep.c_str()}}), temp.path())),
              HasSubstr("is more than 64 folders deep"));
  std::vector<std::string> names(1700);  // of few files in many folders that the archive does not list
  std::vector<Strange> entries;
  for (std::string& name : names) {
    name = std::to_string(entries.size()) + '/' + nested(60);
    entries.push_back({name.c_str()});
  }
  EXPECT_THAT(message_of(unpack_package(archive_of(entries), temp.path())),
              HasSubstr("more than 100000 files"));
  const TempFolder source;
  put(source / "hole", "");
  fs::resize_file(source / "hole", max_package_bytes + 1);
  ASSERT_EQ(std::system(("cd " + source.path().native() + " && tar --sparse -cf x.tar hole").c_str()), 0);
  EXPECT_THAT(message_of(unpack_package(content(source / "x.tar"), temp.path())),
              HasSubstr("expands to more than 1 GiB"));
  EXPECT_EQ(names_in(temp.path()), "");
}

TEST(Package, an_archive_that_is_none_is_refused) {
  const TempFolder temp;
  EXPECT_NE(message_of(unpack_package(std::string(2000, 'x'), temp.path())), "");
}

TEST(Package, an_archive_of_the_program_tar_is_taken) {
  const TempFolder temp;
  ASSERT_EQ(message_of(unpack_package(archive_of({{"./", AE_IFDIR}, {"./main.py"}}), temp.path())), "");
  EXPECT_EQ(names_in(temp.path()), "main.py");
}

}  // namespace
}  // namespace p2p

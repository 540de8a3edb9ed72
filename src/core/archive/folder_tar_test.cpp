#include "archive/folder_tar.hpp"

#include <cstdlib>
#include <filesystem>
#include <fstream>

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/stat.h>

#include "base/files/read_text.hpp"
#include "base/files/unique_fd.hpp"

namespace p2p {
namespace {

namespace fs = std::filesystem;

/// `from` is packed, and `to` is where archives are unpacked.
class FolderTar : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_NE(::mkdtemp(root_.data()), nullptr);
    shell("mkdir from to outside; echo secret >outside/key");
  }
  void TearDown() override { shell("chmod -R u+rwx .; rm -rf \"$PWD\""); }

  void shell(const std::string& script) const {
    // NOLINTNEXTLINE(cert-env33-c,concurrency-mt-unsafe)
    ASSERT_EQ(std::system(("set -e; cd " + root_ + "; " + script).c_str()), 0) << script;
  }
  [[nodiscard]] std::string file(const std::string& path) const { return read_text(root_ + '/' + path); }

  Result<std::string> pack(const std::function<Result<void>()>& meanwhile = {}) {
    written_.clear();
    const UniqueFd folder(::open((root_ + "/from").c_str(), O_RDONLY | O_CLOEXEC));
    const auto sink = [&](std::string_view bytes) {
      written_ += bytes;
      return meanwhile ? meanwhile() : Result<void>();
    };
    if (auto totals = write_folder_tar(folder.get(), manifest_, sink, options_); !totals)
      return fail(totals.error());
    return written_;
  }

  static TarSource in_pieces(std::string_view archive) {
    return [archive]() mutable -> Result<std::string_view> {
      const std::string_view piece = archive.substr(0, 333);
      archive.remove_prefix(piece.size());
      return piece;
    };
  }
  [[nodiscard]] Result<TarTotals> verify(std::string_view archive) const {
    return verify_folder_tar(in_pieces(archive), options_);
  }

  /// The error's message, or "ok".
  std::string unpack(std::string_view archive) {
    shell("chmod -R u+rwx to; rm -rf to; mkdir to");
    const UniqueFd folder(::open((root_ + "/to").c_str(), O_RDONLY | O_CLOEXEC));
    const Result<TarTotals> totals = read_folder_tar(in_pieces(archive), folder.get(), options_);
    return totals ? "ok" : totals.error().message();
  }
  void expect_refusal(std::string_view archive, const std::string& why) {
    const std::string result = unpack(archive);
    EXPECT_TRUE(result.contains(why)) << result << "; expected: " << why;
  }
  void expect_equal_folders() const {
    shell(
        "for side in from to; do (cd $side; find . -mindepth 1 -printf '%p %y %m %n %Ts %l\\n' | sort; "
        "find . -type f -exec cksum {} + | sort) >$side.list; done; diff from.list to.list");
  }

  std::string root_ = testing::TempDir() + "folder-tar-XXXXXX", written_, warnings_;
  const TarManifest manifest_{"db", "db-1", "2fa037b", "2027-01-09T11:30:00.000Z"};
  TarOptions options_{.left_out = {{"skip", "it is reserved"}, {".p2p-restore", ""}},
                      .warn = [this](const std::string& text) { warnings_ += text + '\n'; }};
};

constexpr const char* varied_tar_files =
    "cd from; mkdir -p a/empty ro; seq 90000 >a/large; ln a/large hard; ln -s a/large soft; mkfifo pipe; "
    "echo 1 >ro/file; echo 2 >a/$(printf %0200d 1); echo 3 >gr\xC3\xBC\xC3\x9F; echo 4 >latin\xE4; "
    "truncate -s 3M holes; chmod 640 a/large; chmod 750 a; chmod 555 ro; touch -d 2020-01-01 a hard; cd ..";

TEST_F(FolderTar, gnu_tar_and_we_read_what_we_write) {
  shell(varied_tar_files);
  const Result<std::string> archive = pack();
  ASSERT_TRUE(archive) << archive.error().message();
  std::ofstream(root_ + "/a.tar") << *archive;
  shell("tar -xpf a.tar -C to 2>said; test ! -s said");
  shell("head -c -2048 a.tar | sha256sum | cut -c1-64 | cmp - to/.p2p-restore/sha256; rm -r to/.p2p-restore");
  expect_equal_folders();
  EXPECT_EQ(unpack(*archive), "ok");
  expect_equal_folders();
  EXPECT_EQ(warnings_, "");
}

TEST_F(FolderTar, we_read_what_gnu_tar_writes) {
  shell(varied_tar_files);
  for (const std::string flags : {"", "-z", "--sparse", "--format=posix --sparse -z"}) {
    shell("tar -cf a.tar -C from " + flags + " .");
    EXPECT_EQ(unpack(file("a.tar")), "ok") << flags;
    expect_equal_folders();
  }
  expect_refusal("\xFD\x37zXZ and so on", "compressed with xz");
}

TEST_F(FolderTar, an_archive_that_is_cut_off_or_damaged_is_refused) {
  shell("echo 1 >from/a; echo 2 >from/b");
  const std::string archive = pack().value();
  for (std::size_t size = 0; size < archive.size(); size += 256)
    expect_refusal(archive.substr(0, size), "incomplete or damaged");
  expect_refusal(std::string(archive).replace(2560, 1024, 1024, '\0') + archive, "more data follows");
  shell("tar -czf a.tar -C from .");
  std::string compressed = file("a.tar");
  expect_refusal(compressed.substr(0, compressed.size() - 1), "gzip");
  compressed[compressed.size() - 6] ^= 1;
  expect_refusal(compressed, "incorrect data check");
}

TEST_F(FolderTar, verifying_gives_the_manifest_and_the_totals) {
  shell("cd from; mkdir a; seq 90000 >a/large; ln a/large hard; ln -s a soft");
  const TarTotals totals = verify(pack().value()).value();
  EXPECT_EQ(totals.manifest, manifest_);
  EXPECT_EQ(totals.entries, 4U);
  EXPECT_EQ(totals.bytes, file("from/hard").size());
}

TEST_F(FolderTar, no_changed_byte_before_the_checksum_goes_unnoticed) {
  shell("echo 1 >from/a; ln -s a from/b");
  const std::string archive = pack().value();
  for (std::size_t at = 0; at < archive.size() - 2048; ++at) {
    std::string damaged = archive;
    damaged[at] ^= 1;
    EXPECT_FALSE(verify(damaged)) << at;
  }
  expect_refusal(std::string(archive).replace(2048, 1, "2"), "do not match its checksum");
}

TEST_F(FolderTar, no_part_of_an_archive_passes_for_one_without_a_manifest) {
  shell("echo 1 >from/a; echo 2 >from/b");
  const std::string archive = pack().value(), end(1024, '\0');
  options_.admit = [](const std::optional<TarManifest>& manifest) {
    EXPECT_TRUE(manifest);
    return Result<void>();
  };
  const std::size_t whole = archive.size() - end.size();
  for (std::size_t from = 0; from < whole; from += 512)
    for (std::size_t to = from + 512; to <= whole; to += 512) {
      EXPECT_EQ(verify(archive.substr(from, to - from) + end).has_value(), to - from == whole)
          << from << ' ' << to;
      // Nothing but zeros is an archive without files.
      if (to - from < whole) {
        EXPECT_FALSE(verify(std::string(archive).erase(from, to - from))) << from << ' ' << to;
      }
    }
}

TEST_F(FolderTar, an_archive_may_be_packed_again_without_its_manifest_but_not_extended) {
  shell("echo 1 >from/a");
  std::ofstream(root_ + "/a.tar") << pack().value();
  shell("tar -xf a.tar -C to; echo 2 >to/a; tar -cf again.tar -C to .; tar -rf a.tar -C to a");
  EXPECT_EQ(verify(file("again.tar")).value().manifest, std::nullopt);
  expect_refusal(file("a.tar"), "entries have been added");
}

TEST_F(FolderTar, nothing_is_unpacked_from_an_archive_that_is_not_admitted) {
  shell("echo 1 >from/a; tar -cf a.tar -C from a");
  options_.admit = [](const std::optional<TarManifest>& manifest) -> Result<void> {
    return fail(Errc::conflict, manifest ? manifest->service : "none");
  };
  EXPECT_EQ(unpack(pack().value()), "db");
  EXPECT_EQ(unpack(file("a.tar")), "none");
  EXPECT_TRUE(fs::is_empty(root_ + "/to"));
}

TEST_F(FolderTar, an_archive_that_fails_has_no_end) {
  shell("seq 99999 >from/a");
  EXPECT_FALSE(pack([] { return fail(Errc::timeout, "gone"); }));
  expect_refusal(written_, "incomplete or damaged");
}

TEST_F(FolderTar, no_entry_reaches_beyond_the_folder) {
  shell("cd from; echo x >file; ln file second; ln -s ../outside link");
  for (const auto& [arguments, why] :
       std::map<std::string, std::string>{{"--transform s,file,../outside/key, file", "contains `..`"},
                                          {"--transform s,file,$PWD/outside/key, file", "is absolute"},
                                          {"--transform s,file,link/key, link file", "through a link"},
                                          {"--transform s,file,../outside/key,RS file second", "hard link"},
                                          {"--transform s,file,link/key,RS link file second", "hard link"},
                                          {"-C /dev null", "device"}}) {
    shell("tar -Pcf a.tar -C from " + arguments);
    expect_refusal(file("a.tar"), why);
  }
  shell("ln -s $PWD/outside/key from/key; tar -cf a.tar -C from --transform s,^file,key, key file");
  EXPECT_EQ(unpack(file("a.tar")), "ok");
  EXPECT_EQ(file("to/key"), "x\n");
  EXPECT_EQ(file("outside/key"), "secret\n");
  EXPECT_EQ(fs::hard_link_count(root_ + "/outside/key"), 1U);
}

TEST_F(FolderTar, links_stay_links_and_what_is_left_out_or_altered_is_named) {
  shell("cd from; ln -s ../outside/key key; ln -s ../outside all; mkdir skip; touch tool; chmod 4755 tool");
  ASSERT_EQ(::mknod((root_ + "/from/socket").c_str(), S_IFSOCK | S_IRWXU, 0), 0);
  const std::string archive = pack().value();
  EXPECT_FALSE(archive.contains("secret"));
  EXPECT_EQ(std::exchange(warnings_, {}),
            "all: it is a link to ../outside; only the link is saved, and no data outside the folder\n"
            "key: it is a link to ../outside/key; only the link is saved, and no data outside the folder\n"
            "skip: left out, because it is reserved\nsocket: left out, because it is a socket\n");
  EXPECT_EQ(unpack(archive), "ok");
  EXPECT_EQ(fs::read_symlink(root_ + "/to/key"), "../outside/key");
  EXPECT_TRUE(warnings_.contains("key: it is a link to ../outside/key, which is outside")) << warnings_;
  EXPECT_TRUE(warnings_.contains("tool: restored without its setuid")) << warnings_;
}

TEST_F(FolderTar, files_that_change_or_vanish_are_named) {
  shell("seq 200000 >from/a; touch from/b");
  const Result<std::string> archive = pack([&] {
    shell(": >from/a; rm -f from/b");
    return Result<void>();
  });
  EXPECT_TRUE(warnings_.starts_with("a: it changed while") &&
              warnings_.contains("b: left out, because it vanished"))
      << warnings_;
  EXPECT_EQ(unpack(archive.value()), "ok");
}

}  // namespace
}  // namespace p2p

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/secrets/digest.hpp"
#include "deploy/chunks/chunk_kit_test.hpp"

namespace p2p {
namespace {

using testing::HasSubstr;
using namespace test_deploy;

struct ChunkedVersions {
  ChunkedVersions() { fs::create_directories(temp / "store"); }

  /// Two megabytes, with `line` inserted in the middle.
  Packed version(const std::string& line) const {
    put(temp / "source/data", std::string(data).insert(data.size() / 2, line));
    return packed(temp / "source");
  }
  [[nodiscard]] std::string loaded(const Packed& package) const {
    const Result<ArchiveFile> archive = store.load(package.hash);
    return archive ? archive->read(0, max_package_bytes).value() : archive.error().message();
  }

  TempFolder temp;
  std::string data = random_bytes(2 * package_piece, 1);
  PackageStore store{temp / "store"};
};

TEST(ChunkCutter, cuts_at_the_same_places_however_the_bytes_arrive) {
  const std::string bytes = random_bytes(package_piece, 2) + std::string(package_piece, '\0');
  const ChunkIndex whole = index_of(bytes);
  for (const std::size_t step : {std::size_t{1000}, max_chunk_bytes + 1}) {
    ChunkCutter cutter;
    for (std::size_t offset = 0; offset < bytes.size(); offset += step)
      cutter.add(bytes.substr(offset, step));
    EXPECT_EQ(std::move(cutter).finish(), whole.chunks);
  }
  EXPECT_EQ(whole.package_size(), bytes.size());
  EXPECT_EQ(read_chunk_index(write_chunk_index(whole)).value(), whole);
}

TEST(ChunkCodec, refuses_frames_that_are_too_large_damaged_or_followed_by_others) {
  ChunkCodec codec;
  const std::string frame = codec.compress("text").value();
  EXPECT_EQ(codec.decompress(frame).value(), "text");
  for (const std::string& bad :
       {codec.compress(std::string(max_chunk_bytes + 1, 'x')).value(), codec.compress("").value(),
        frame + frame, frame.substr(0, frame.size() - 1)})
    EXPECT_FALSE(codec.decompress(bad));
}

TEST(ChunkedPackages, a_line_in_the_middle_of_a_large_file_costs_only_a_few_chunks) {
  const ChunkedVersions at;
  const Packed first = at.version(""), second = at.version("one line\n");
  EXPECT_EQ(upload(at.store, first), first.size);
  EXPECT_LT(upload(at.store, second), second.size / 4);
  EXPECT_TRUE(at.loaded(first) == first.archive);
  EXPECT_TRUE(at.loaded(second) == second.archive);
}

TEST(ChunkedPackages, a_node_that_knows_no_chunks_reads_the_whole_package) {
  const ChunkedVersions at;
  const Packed package = at.version("");
  upload(at.store, package);
  std::string whole;
  for (int piece = 0; piece < 4; ++piece) whole += at.store.read(package.hash, whole.size()).value();
  EXPECT_TRUE(whole == package.archive);
}

TEST(ChunkedPackages, the_chunks_of_another_owner_are_neither_reused_nor_readable) {
  const ChunkedVersions at;
  const Packed secret = at.version("password"), guess = at.version("guess");
  upload(at.store, secret, first_owner);
  EXPECT_EQ(upload(at.store, guess, second_owner), guess.size);
  const ChunkIndex index = index_of(secret.archive);
  EXPECT_TRUE(at.store.read_chunks(secret.hash, {digest_of_index(index), {0}}));
  EXPECT_FALSE(at.store.read_chunks(secret.hash, {digest_of_index(index), {index.chunks.size()}}));
  EXPECT_FALSE(at.store.read_chunks(guess.hash, {digest_of_index(index), {0}}));
}

TEST(ChunkedPackages, a_damaged_chunk_is_noticed_and_only_that_one_is_sent_again) {
  const ChunkedVersions at;
  const Packed package = at.version("");
  upload(at.store, package);
  const fs::path file = chunk_files(at.temp / "store").front();
  std::string flipped = content(file);
  flipped[flipped.size() / 2] ^= 1;
  for (const std::string& damaged : {flipped, std::string(), std::string("rubbish")}) {
    const auto time = fs::last_write_time(file);
    put(at.temp / "damaged", damaged);
    fs::last_write_time(at.temp / "damaged", time);
    fs::rename(at.temp / "damaged", file);
    EXPECT_THAT(at.loaded(package), HasSubstr("was damaged and has been removed"));
    EXPECT_FALSE(at.store.has(package.hash));
    EXPECT_THAT(upload(at.store, package), testing::AllOf(testing::Gt(0U), testing::Le(max_chunk_bytes)));
    EXPECT_TRUE(at.loaded(package) == package.archive);
  }
}

TEST(ChunkedPackages, damage_after_the_verification_is_not_read_and_the_package_counts_as_missing) {
  const ChunkedVersions at;
  const Packed package = at.version("");
  upload(at.store, package);
  const ArchiveFile verified = at.store.load(package.hash).value();
  for (const fs::path& file : chunk_files(at.temp / "store")) {
    std::string flipped = content(file);
    flipped[flipped.size() / 2] ^= 1;
    put(file, flipped);
  }
  EXPECT_THAT(message_of(verified.read(0, 100)), HasSubstr("damaged"));
  EXPECT_FALSE(at.store.has(package.hash));
}

TEST(ChunkedPackages, a_damaged_index_is_replaced_by_the_next_upload) {
  const ChunkedVersions at;
  const Packed package = at.version("");
  upload(at.store, package);
  const fs::path index = at.temp / "store" / (package.hash + ".index");
  for (const std::size_t cut : {std::size_t{7}, std::size_t{20}}) {
    fs::resize_file(index, fs::file_size(index) - cut);
    EXPECT_THAT(at.loaded(package), HasSubstr("damaged"));
    EXPECT_EQ(upload(at.store, package), 0U);
  }
}

TEST(ChunkedPackages, chunks_stay_as_long_as_a_kept_package_or_a_recent_transfer_needs_them) {
  const ChunkedVersions at;
  const Packed first = at.version("1"), second = at.version("2");
  upload(at.store, second);
  const std::vector<fs::path> of_second = chunk_files(at.temp / "store");
  upload(at.store, first);
  ASSERT_TRUE(at.store.add_chunks(second_owner, {{id_of_chunk("x"), ChunkCodec().compress("x").value()}}));
  const std::vector<fs::path> all = chunk_files(at.temp / "store");
  const WallTime now = std::chrono::system_clock::now();
  at.store.keep({second.hash}, now + std::chrono::hours(23));
  EXPECT_EQ(chunk_files(at.temp / "store"), all);
  at.store.keep({second.hash}, now + std::chrono::hours(25));
  EXPECT_FALSE(at.store.has(first.hash));
  EXPECT_EQ(chunk_files(at.temp / "store"), of_second);
  EXPECT_TRUE(at.loaded(second) == second.archive);
  at.store.discard(second.hash);
  EXPECT_THAT(chunk_files(at.temp / "store"), testing::IsEmpty());
}

}  // namespace
}  // namespace p2p

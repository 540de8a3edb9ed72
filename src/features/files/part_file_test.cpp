#include "files/part_file.hpp"

#include <filesystem>
#include <random>

#include <fcntl.h>
#include <gtest/gtest.h>

#include "base/files/file_io.hpp"

namespace p2p {
namespace {

/// The first part ends before, at and after the point from which the cache is bypassed.
TEST(PartFile, a_large_file_has_all_its_bytes_wherever_it_was_interrupted_and_resumed) {
  constexpr std::size_t mib = std::size_t{1} << 20, total = 23 * mib + 5;
  std::string path = testing::TempDir() + "part-XXXXXX", whole(total, '\0');
  ASSERT_NE(::mkdtemp(path.data()), nullptr);
  const UniqueFd folder(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  for (std::size_t at = 0; at < total; at += 997) whole[at] = static_cast<char>(1 + at % 251);
  for (const std::size_t cut : {mib + 1, 16 * mib, 18 * mib, 20 * mib + 7}) {
    std::mt19937 random(static_cast<unsigned>(cut));
    UniqueFd file;
    for (const auto& [begin, end] : {std::pair(std::size_t{0}, cut), std::pair(cut, total)}) {
      file.reset();
      PartFile part = PartFile::open(folder.get(), "big", true, begin, "big").value();
      for (std::size_t at = begin, size = 0; at < end; at += size) {
        size = std::min<std::size_t>(end - at, random() % (3 * mib));
        ASSERT_TRUE(part.write(std::string_view(whole).substr(at, size)));
      }
      ASSERT_TRUE(part.finish());
      file = part.keep();
    }
    EXPECT_TRUE(read_at(file.get(), 0, total + 1, "big").value() == whole) << cut;
  }
  std::filesystem::remove_all(path);
}

}  // namespace
}  // namespace p2p

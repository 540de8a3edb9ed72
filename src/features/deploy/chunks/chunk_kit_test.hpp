// Packages in chunks, for tests.
#pragma once

#include <random>
#include <string>
#include <vector>

#include "deploy/deploy_kit_test.hpp"
#include "deploy/packages/package_store.hpp"

namespace p2p::test_deploy {

inline const std::string first_owner(16, '1'), second_owner(16, '2');

inline std::string random_bytes(std::size_t size, std::uint64_t seed) {
  std::mt19937_64 random(seed);
  std::vector<std::uint64_t> words(size / sizeof(std::uint64_t) + 1);
  for (std::uint64_t& word : words) word = random();
  return {reinterpret_cast<const char*>(words.data()), size};
}

inline ChunkIndex index_of(std::string_view archive, const std::string& owner = first_owner) {
  ChunkCutter cutter;
  cutter.add(archive);
  return {owner, std::move(cutter).finish()};
}

/// As a client does. Returns the bytes of the chunks that were missing.
inline std::size_t upload(const PackageStore& store, const Packed& package,
                          const std::string& owner = first_owner) {
  const ChunkIndex index = index_of(package.archive, owner);
  ChunkCodec codec;
  std::size_t sent = 0;
  for (;;) {
    const auto missing = store.assemble(package.hash, index, FileHashes::omitted);
    if (!missing) throw std::runtime_error(missing.error().message());
    if (missing->empty()) return sent;
    std::vector<CompressedChunk> chunks;
    for (const std::size_t number : *missing) {
      const Chunk& chunk = index.chunks[number];
      chunks.push_back({chunk.id, codec.compress(package.archive.substr(chunk.offset, chunk.size)).value()});
      sent += chunk.size;
    }
    if (auto added = store.add_chunks(owner, chunks); !added)
      throw std::runtime_error(added.error().message());
  }
}

inline std::vector<fs::path> chunk_files(const fs::path& store) {
  std::vector<fs::path> files;
  if (!fs::exists(store / "chunks")) return files;
  for (const auto& entry : fs::recursive_directory_iterator(store / "chunks"))
    if (entry.is_regular_file()) files.push_back(entry.path());
  std::ranges::sort(files);
  return files;
}

}  // namespace p2p::test_deploy

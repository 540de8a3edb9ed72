// PackageSources: the requests with which a node gets packages from others. Tests provide only what they use.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "base/result.hpp"
#include "deploy/chunks/chunk_index.hpp"

namespace p2p {

struct PackageSources {
  using Done = std::move_only_function<void(Result<std::string>)>;

  /// Other nodes that are alive, in the order in which they are tried.
  std::function<std::vector<std::string>()> nodes{};
  /// As PackageStore::read does there.
  std::function<void(const std::string& node, const std::string& hash, std::uint64_t offset, Done)> read{};

  std::function<bool(const std::string& node)> is_coordinator = [](const std::string&) { return false; };
  /// As PackageStore::read_index and read_chunks do there.
  std::function<void(const std::string& node, const std::string& hash, Done)> read_index{};
  std::function<void(const std::string& node, const std::string& hash, const ChunkRequest&, Done)>
      read_chunks{};
};

}  // namespace p2p

// PackageAccess: takes in packages for the HTTP API, and passes them on to the nodes to which they are deployed.
//
// Threads:  the loop's; the disk is used on the pool.
// Lifetime: the loop outlives it. After its destruction no callback runs.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "base/result.hpp"
#include "base/threads/executor.hpp"
#include "deploy/packages/package_fetches.hpp"
#include "deploy/packages/package_store.hpp"

namespace p2p {

class PackageAccess final {
 public:
  /// Pieces in memory at a time. A node that is refused one tries another node.
  static constexpr std::size_t max_pieces = 32;

  using Done = std::move_only_function<void(Result<Value>)>;
  using IsDeployed = std::function<bool(std::string_view node, std::string_view hash)>;

  PackageAccess(Executor& loop, PackageStore store, PackageFetches& fetches, IsDeployed is_deployed)
      : loop_(loop), store_(std::move(store)), fetches_(fetches), is_deployed_(std::move(is_deployed)) {}

  /// How much of a package is here: {"package","size","received","complete"}; `size` is null while it is unknown.
  void describe(std::string_view hash, Done done);
  /// Adds a piece that begins at `offset`. `size`: of the whole package, or 0. Responds as `describe`.
  void add(std::string_view hash, std::uint64_t offset, std::uint64_t size, std::string piece, Done done);
  /// Fetches the package from other nodes if it is missing, and offers it to all nodes for so long. Responds as `describe`.
  void share(std::string_view hash, std::chrono::seconds time, Done done);
  /// Reads a piece for another node; not_found unless the package is shared, or deployed to that node.
  void read(std::string_view node, std::string_view hash, std::uint64_t offset,
            std::move_only_function<void(Result<std::string>)> done);

 private:
  [[nodiscard]] Result<void> begin_piece();

  Executor& loop_;
  PackageStore store_;
  PackageFetches& fetches_;
  IsDeployed is_deployed_;
  std::size_t pieces_ = 0;
  std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

}  // namespace p2p

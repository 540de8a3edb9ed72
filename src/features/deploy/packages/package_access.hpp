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
#include "deploy/packages/upload_allowance.hpp"
#include "model/caller.hpp"

namespace p2p {

class PackageAccess final {
 public:
  /// Pieces in memory at a time. A node that is refused one tries another node.
  static constexpr std::size_t max_pieces = 32;

  using Done = std::move_only_function<void(Result<Value>)>;
  using BytesDone = std::move_only_function<void(Result<std::string>)>;
  using IsDeployed = std::function<bool(const Caller& node, std::string_view hash)>;

  PackageAccess(Executor& loop, PackageStore store, PackageFetches& fetches, IsDeployed is_deployed)
      : loop_(loop), store_(std::move(store)), fetches_(fetches), is_deployed_(std::move(is_deployed)) {}

  /// How much of a package is here: {"package","size","received","complete"}; `size` is null while it is unknown.
  void describe(std::string_view hash, Done done);
  /// Adds a piece that begins at `offset`. `size`: of the whole package, or 0. Responds as `describe`.
  void add(const Caller& by, std::string_view hash, std::uint64_t offset, std::uint64_t size,
           std::string piece, Done done);
  /// Takes a client's list of chunks, and completes the package if all are here. Responds as `describe`, and with the numbers
  /// of the chunks that are `missing`.
  void assemble(const Caller& by, std::string_view hash, std::string chunk_list, Done done);
  /// Responds with {"stored": the number of chunks}.
  void add_chunks(const Caller& by, std::string batch, Done done);
  /// Fetches the package from other nodes if it is missing, and offers it to all nodes for so long. Responds as `describe`.
  void share(std::string_view hash, std::chrono::seconds time, Done done);

  /// These read for another node, as PackageStore does; not_found unless the package is shared, or deployed to that node.
  void read(const Caller& node, std::string_view hash, std::uint64_t offset, BytesDone done);
  void read_index(const Caller& node, std::string_view hash, BytesDone done);
  void read_chunks(const Caller& node, std::string_view hash, ChunkRequest request, BytesDone done);

 private:
  using Read = std::function<Result<std::string>(const PackageStore& store, const std::string& hash)>;

  /// Runs `work` on the pool, unless `max_pieces` are running.
  template <class Work, class Then>
  void transfer(Work work, Then done);
  /// The same for work that stores `bytes`, within the user's allowance.
  void upload(const Caller& by, std::size_t bytes, std::move_only_function<Result<Value>()> work, Done done);
  /// `read`, behind the check of the node's rights.
  [[nodiscard]] std::function<Result<std::string>()> if_permitted(const Caller& node, std::string_view hash,
                                                                  Read read) const;

  Executor& loop_;
  PackageStore store_;
  PackageFetches& fetches_;
  IsDeployed is_deployed_;
  UploadAllowance allowance_;
  std::size_t pieces_ = 0;
  std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

}  // namespace p2p

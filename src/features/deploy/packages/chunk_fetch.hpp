// ChunkFetch: gets the index of a package from a coordinator, and then the chunks that this node lacks from any node.
//
// Only a coordinator may send the index. A worker could make one up from guessed chunks, and would see from this node's
// requests which of them its other packages contain.
//
// Threads:  the loop's; the disk is used on the pool.
// Lifetime: the constructor's arguments outlive it. After its destruction no callback runs; `done` may destroy it.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/threads/executor.hpp"
#include "deploy/packages/package_sources.hpp"
#include "deploy/packages/package_store.hpp"

namespace p2p {

class ChunkFetch {
 public:
  /// not_found: the package cannot be had in chunks, but perhaps whole. Another error ends the attempt.
  using Done = std::move_only_function<void(Result<void>)>;

  /// `nodes`: in the order in which they are tried.
  ChunkFetch(Executor& loop, const PackageStore& store, const PackageSources& sources, std::string hash,
             std::vector<std::string> nodes)
      : loop_(loop),
        store_(store),
        sources_(sources),
        hash_(std::move(hash)),
        nodes_(nodes.begin(), nodes.end()) {}

  void start(Done done);
  /// Bytes of the package that are here. It is the same for reused and for fetched chunks.
  [[nodiscard]] std::uint64_t progress() const;

 private:
  void on_index(const Result<std::string>& response);
  void assemble();
  void request_chunks();
  void add_batch(std::string batch);
  void try_next_node(Error why);
  void finish(Result<void> result);

  Executor& loop_;
  const PackageStore& store_;
  const PackageSources& sources_;
  const std::string hash_;
  Done done_;
  std::size_t awaited_indexes_ = 0;
  std::shared_ptr<const ChunkIndex> index_;
  std::string index_digest_;
  std::deque<std::size_t> missing_;  // numbers of chunks
  std::deque<std::string> nodes_;    // not tried yet; the first one is being read from
  bool has_advanced_ = false;        // with the first of `nodes_`, in this turn of it
  int assemblies_ = 0;
  std::optional<Error> problem_;  // with a node that may have the chunks
  std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

}  // namespace p2p

// PackageFetches: gets packages by their hash from other nodes: in chunks if a coordinator has them so (ChunkFetch), and
// otherwise whole, piece by piece. A piece that does not come is requested from the next node, so what has arrived is not
// lost; neither is it when this node restarts.
//
// Threads:  the loop's; the disk is used on the pool.
// Lifetime: the loop outlives it. After its destruction no callback runs.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/threads/executor.hpp"
#include "deploy/packages/chunk_fetch.hpp"
#include "deploy/packages/package_sources.hpp"
#include "deploy/packages/package_store.hpp"

namespace p2p {

class PackageFetches {
 public:
  static constexpr std::size_t max_running = 4;  ///< of different packages

  using Done = std::move_only_function<void(Result<void>)>;

  PackageFetches(Executor& loop, PackageStore store, PackageSources sources)
      : loop_(loop), store_(std::move(store)), sources_(std::move(sources)) {}

  /// `done` runs in a later turn, when the package is in the store. Errors: not_found when no node has it; unavailable
  /// when some cannot be reached, or the disk is full. `holder`: the node to try first, if one is known to have it.
  void get(const std::string& hash, Done done, const std::string& holder = {});
  /// How far the fetch has come, in bytes; 0 if there is none. One that waits for its turn counts the bytes of the others.
  [[nodiscard]] std::uint64_t progress(const std::string& hash) const;

 private:
  struct Fetch {
    std::vector<Done> waiting;
    std::vector<std::string> nodes;                  // not tried yet; the first one is being read from
    std::uint64_t begun_at = 0;                      // the bytes before came from elsewhere
    std::uint64_t received = 0, interrupted_at = 0;  // the furthest offsets
    Result<void> problem{};                          // with a node that may have the package
    std::string holder{};
    std::unique_ptr<ChunkFetch> in_chunks{};  // null until the package is known to be missing
    bool running = false;

    [[nodiscard]] std::uint64_t progress() const {
      return received + (in_chunks ? in_chunks->progress() : 0);
    }
  };
  void start_next();
  void look(const std::string& hash);
  void try_chunks(const std::string& hash);
  void read_piece(const std::string& hash, std::uint64_t offset);
  void add_piece(const std::string& hash, std::uint64_t offset, std::string piece);
  void on_lost_piece(const std::string& hash, std::uint64_t offset, Error why);
  void on_wrong_bytes(const std::string& hash, Error why);
  void try_next_node(const std::string& hash, Error why);
  void finish(const std::string& hash, const Result<void>& result);

  Executor& loop_;
  PackageStore store_;
  PackageSources sources_;
  std::map<std::string, Fetch> fetches_;
  std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

}  // namespace p2p

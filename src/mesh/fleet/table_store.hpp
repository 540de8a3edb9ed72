// TableStore: a node's copy of a replicated table, as ReplicatedTable needs it. TableFile implements it for tables of
// which the highest version wins. A table whose copies can diverge and are merged overrides the second group as well.
//
// Threads: the main loop.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "base/files/write_queue.hpp"
#include "base/result.hpp"

namespace p2p {

class TableStore {
 public:
  using Accepted = std::move_only_function<void(Result<bool>)>;

  /// Its writes in the background. The owner gives it a loop.
  [[nodiscard]] WriteQueue& writes() noexcept { return writes_; }

  [[nodiscard]] virtual std::uint64_t version() const = 0;
  /// The signed table, for other nodes.
  [[nodiscard]] virtual std::string_view document() const = 0;
  /// Takes over another node's table; false when it has nothing new. If it is refused because it cannot be written, the
  /// error has the reason "not_stored".
  [[nodiscard]] virtual Result<bool> accept(std::string_view document) = 0;
  /// The same without waiting for the disk. `done` may run inside the call.
  virtual void accept_later(std::string_view document, Accepted done) { done(accept(document)); }
  /// Whether the table in `document` is valid and has all changes of that in `other`.
  [[nodiscard]] virtual bool includes(std::string_view document, std::string_view other) const = 0;

  /// Distinguishes tables of the same version; empty when there are none.
  [[nodiscard]] virtual std::string_view hash() const { return {}; }
  /// Whether this node holds tables that wait for the leader to merge them.
  [[nodiscard]] virtual bool has_diverged() const { return false; }
  /// The documents of this node that a node with `document` needs.
  [[nodiscard]] virtual std::vector<std::string_view> missing_in(std::string_view /*document*/) const {
    return {};
  }
  /// Why the table is used although it is only in memory; empty: it is on disk.
  [[nodiscard]] virtual std::string_view save_error() const { return {}; }

 protected:
  ~TableStore() = default;

 private:
  WriteQueue writes_;
};

}  // namespace p2p

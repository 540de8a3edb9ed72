// The rows of a service's store, the commits that change them, and their limits (docs/reference/store.md).
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/result.hpp"

namespace p2p {

/// Takes the place of the document once a store is a database. Earlier releases take it for damaged, and leave it alone.
inline constexpr std::string_view converted_store = R"({"format":2})";

struct StoreSize {
  std::size_t keys = 0, bytes = 0;
  bool operator==(const StoreSize&) const = default;
};

/// All stores must fit into etcd's quota, and a new writer may have to list a store's keys.
inline constexpr StoreSize store_size_limit{50'000, std::size_t{32} << 20},
    all_stores_size_limit{4 * store_size_limit.keys, 4 * store_size_limit.bytes};
/// Also of a page. It counts the bytes of keys and values, which must fit into one transaction of etcd.
inline constexpr StoreSize store_commit_limit{256, std::size_t{512} << 10};
/// What a key adds to the size of its store, besides itself and its value.
inline constexpr std::size_t store_row_overhead = 33;

struct StoreRow {
  std::string key{};
  std::string version{};     ///< empty: the key is deleted
  std::string value{};       ///< as JSON
  std::uint64_t number = 0;  ///< of its last commit; in a StoreCommit, 0 stands for that commit

  [[nodiscard]] bool exists() const { return !version.empty(); }
  [[nodiscard]] std::size_t bytes() const {
    return exists() ? key.size() + value.size() + store_row_overhead : 0;
  }
  bool operator==(const StoreRow&) const = default;
};

/// Named texts that are kept with a store.
using StoreNotes = std::map<std::string, std::string>;

struct StoreCommit {
  std::uint64_t number = 0;
  std::string head{};
  std::optional<std::string> previous_head{};  ///< that the store must have; none: any
  bool clears = false;                         ///< all rows are removed first, and leave no marks
  std::vector<StoreRow> rows{};                ///< applied in their order
  StoreNotes notes{};                          ///< those that change; an empty text removes one
  std::optional<std::uint64_t> forgotten{};    ///< of the store from which the rows and marks are copied
};

/// A new store has the number 0 and an empty head.
struct StoreState {
  StoreSize size{};
  std::uint64_t number = 0;
  std::string head{};
  /// Deletions up to this commit may have left no mark. A copy with a lower number cannot catch up.
  std::uint64_t forgotten = 0;
  bool operator==(const StoreState&) const = default;
};

/// What a round reads, from a database or a document.
class StoreRows {
 public:
  /// Returns whether it wants another row. It must not use the store.
  using Visitor = std::function<bool(StoreRow)>;

  [[nodiscard]] virtual Result<StoreState> state() = 0;
  /// An absent key gives a row without a version.
  [[nodiscard]] virtual Result<StoreRow> find(const std::string& key) = 0;
  /// The existing rows from the key `first` on, in the order of their bytes. Values may be left out unless `with_values`.
  [[nodiscard]] virtual Result<void> visit(const std::string& first, bool with_values,
                                           const Visitor& visitor) = 0;

 protected:
  ~StoreRows() = default;
};

}  // namespace p2p

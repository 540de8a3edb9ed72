// StoreImage: a converted store at one commit, as all its rows or as those that changed since an earlier commit. A row has only its
// last change, so no part of an image is a state that the store ever had. It is read at once, sent in pages, and applied at once.
//
// Threads: any. The functions with a database block.
#pragma once

#include "database/store_folder.hpp"

namespace p2p {

struct StoreImage {
  /// Bounds the time that a message takes on the main loop. The last row may exceed the bytes.
  static constexpr StoreSize page_limit{4096, std::size_t{512} << 10};

  StoreState state{};
  StoreNotes notes{};
  bool is_whole = true;
  std::vector<StoreRow> rows{};  ///< with the marks of deleted ones, by number

  /// Whole without `since`, or if the store has forgotten deletions after that commit.
  [[nodiscard]] static Result<StoreImage> read(StoreDatabase& database,
                                               std::optional<std::uint64_t> since = {});
  /// Durable, and all or nothing. Unless it is whole, `conflict` if the store is not the one at `head` that it was read for.
  [[nodiscard]] Result<void> save(StoreFolder& folder, const std::string& name,
                                  const std::string& head = {}) &&;
  /// The message with the rows from `offset` on.
  [[nodiscard]] Value page(std::size_t offset) const;
};

/// Collects the pages of an image, in their order.
struct StorePages {
  StoreImage image{};
  std::size_t bytes = 0;

  /// Whether that was the last one.
  [[nodiscard]] Result<bool> add(const Value& page);
};

}  // namespace p2p

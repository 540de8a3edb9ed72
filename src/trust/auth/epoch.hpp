// Epoch: ends credentials without comparing times. Each revocation of a subject, and each removal of a node, begins a new
// epoch for that name. A token or certificate carries the epoch in which it was issued, and is valid only in that one.
//
// Epochs are compared for equality and have no order, because a coordinator that was restored from a backup does not
// know which ones it has used since.
//
// Threads: any.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "base/time/clock.hpp"

namespace p2p {

struct DocumentType;

struct Epoch {
  /// A merge with a table that is further behind begins a new epoch, which ends the current credentials too.
  static constexpr std::size_t max_earlier = 8;

  std::uint64_t current = 0;             ///< 0: the name was never revoked. Less than 2^53, for JSON
  std::vector<std::uint64_t> earlier{};  ///< the newest first

  /// Stands for a revocation by an earlier release, which recorded only its time.
  [[nodiscard]] static Epoch from_time(WallTime revoked);
  [[nodiscard]] bool is_from_time() const noexcept;

  /// Whether it is known to be `other` or a later one.
  [[nodiscard]] bool follows(const Epoch& other) const noexcept;

  /// Begins a new epoch. `cause` identifies the change: equal causes lead from equal epochs to equal ones.
  void advance(std::string_view cause);
  /// Ends what either has ended. The result does not depend on the order of the two.
  void merge(const Epoch& other);

  static const DocumentType document;
};

}  // namespace p2p

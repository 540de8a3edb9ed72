// StoreReplica: one coordinator's replica of a store, with its Lineage. A full store leaves no room in stores/SERVICE.json, so the lineage
// is in store-lineage/SERVICE.json. That file is written first, and describes both the new text and the one before it.
//
// Threads: any. The functions with a StateDir block.
#pragma once

#include "database/store_rows.hpp"
#include "fleet/lineage.hpp"
#include "service_store/store_document.hpp"
#include "state/state_dir.hpp"

namespace p2p {

/// Precedes the origin after `mark_as_restored`.
inline constexpr std::string_view restored_origin = "restored ";

struct StoreReplica {
  std::string text, hash;
  std::optional<std::size_t> keys;  ///< none: it is damaged
  /// The hash of the text with which the lineage begins; empty if it begins with the store. Replicas with different origins have no order.
  std::string origin;
  Lineage lineage;

  /// A store that does not exist yet.
  StoreReplica();
  /// A text of unknown lineage: from etcd, an earlier release or an administrator.
  explicit StoreReplica(std::string_view content);
  [[nodiscard]] StoreReplica with_text(std::string_view content) const;
  [[nodiscard]] bool is_marker() const { return text == converted_store; }
  /// If it has no lineage, a standby's replica is then presumed to be newer.
  void mark_as_restored();

  /// Between coordinators.
  [[nodiscard]] Value message() const;
  [[nodiscard]] static Result<StoreReplica> read_message(const Value& message);
  /// Equal for replicas with the same text and lineage. It begins with `hash`.
  [[nodiscard]] std::string mark() const;

  /// Whether nothing is lost if this replaces `other`.
  [[nodiscard]] bool includes(const StoreReplica& other) const;
  /// `written`: keys; an empty one stands for all.
  void record(const Lineage::Change& change, const std::string& name, std::span<const std::string> written);
  /// On the writer: adds the changes of the standby's replica, and returns what is superseded. `room`: the most bytes that it may have.
  [[nodiscard]] Object merge(const std::string& name, const StoreReplica& other, std::uint64_t generation,
                             std::size_t room);
};

/// What is superseded if `kept` replaces `lost`. Neither is damaged.
[[nodiscard]] Object lost_to(const std::string& name, const StoreReplica& lost, const StoreReplica& kept);
[[nodiscard]] std::string store_file(const std::string& name);
/// Whether only release 1.3.0 has written these stores. `write_store_replica` always creates the folder of lineages.
[[nodiscard]] bool predates_store_lineages(const StateDir& state);
/// A file that cannot be read gives a damaged replica.
[[nodiscard]] StoreReplica read_store_replica(const StateDir& state, const std::string& name);
[[nodiscard]] Result<void> write_store_replica(const StateDir& state, const std::string& name,
                                               const StoreReplica& replica);

/// Stands for an empty file, which would otherwise look like no store.
inline constexpr std::string_view truncated_store = "damaged";

}  // namespace p2p

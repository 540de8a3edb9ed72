// The Lineage of a converted store, and the merge of two replicas (docs/adr/0058-one-rule-for-going-back.md).
//
// A commit records nothing for it. The store's notes hold the lineage as of one commit, and the run that has made all later ones;
// the numbers of the rows tell the rest. Each writer process renews the notes once. Commits through etcd count as the last run's.
//
// Threads: any. The functions with a database or a StateDir block.
#pragma once

#include "service_store/store_image.hpp"
#include "service_store/store_replica.hpp"

namespace p2p {

/// Without etcd, before each round that may write. The version of `change` is ignored.
[[nodiscard]] Result<void> begin_store_run(StoreDatabase& database, const std::string& name,
                                           const Lineage::Change& change);
/// After `document` has been imported.
[[nodiscard]] Result<void> inherit_store_lineage(StoreDatabase& database, const StoreReplica& document);
/// The image that converting `document` would produce, without a head.
[[nodiscard]] Result<StoreImage> image_of_document(const std::string& name, const StoreReplica& document);

enum class LineageOrder { includes, lacks_changes, unrelated };
/// Whether `replica` includes `other`, lacks some of its changes, or is unrelated. It reads no rows.
[[nodiscard]] LineageOrder compare_lineages(const StoreImage& replica, const StoreImage& other);

struct MergedStore {
  StoreImage image;
  Object superseded;
};
/// On the writer, with two whole images, by the rules of StoreReplica::merge. The result is one commit with the given head.
[[nodiscard]] MergedStore merge_store_images(const std::string& name, StoreImage own, const StoreImage& other,
                                             std::uint64_t generation, StoreSize room,
                                             const std::string& head);
/// What is superseded if `kept` replaces `lost`.
[[nodiscard]] Object lost_to(const std::string& name, const StoreImage& lost, const StoreImage& kept);
/// Saves the superseded entries, in files that are small enough for `status` to read.
[[nodiscard]] Result<void> keep_superseded_rows(const StateDir& state, const std::string& name,
                                                Object entries);

}  // namespace p2p

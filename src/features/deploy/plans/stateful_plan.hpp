// The rules by which plans keep copies with their data, and the two changes by which an administrator
// separates them: accepting a loss, and moving a copy (docs/adr/0084-a-stateful-copy-stays-with-its-data.md).
//
// Pure. Threads: any.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "deploy/placement/placement.hpp"
#include "model/risk.hpp"

namespace p2p {

/// Gives a row that takes the place of `current` its stateful and stateless versions, and the nodes from which copies were moved.
void keep_stateful_record(const Deployment& current, Deployment& next);
/// Advances `last_move` if `next` changes `moved_from`.
void stamp_moves(const Deployment& current, Deployment& next, WallTime now);
/// Repeats in `own` the moves that only another replica knows of.
void merge_moves(const Deployment& other, Deployment& own);
/// Whether a stateful copy was moved away from the node. Unlike `was_moved_from`, it also applies to a removed service.
[[nodiscard]] bool is_outdated_on(const Deployment& current, const std::string& node);
/// Replaces the selector by the ids that match it now, so that no machine gets or loses a copy by its tags or role.
void pin_stateful_copies(Deployment& next, const FleetNodes& fleet);
/// The nodes that `next` prefers to all others for its copies, even if they are off, drained or forgotten: the present holders,
/// and those that still have data.
[[nodiscard]] std::vector<CopySite> sites_with_data(const Deployment& current, const Deployment& next,
                                                    const FleetNodes& fleet);
/// conflict if `next` would start a copy on outdated files, or on the empty folder of one that waits for its data. No request
/// can accept that.
[[nodiscard]] Result<void> check_copies_have_data(const Deployment& current, const Deployment& next,
                                                  const FleetNodes& fleet);
/// If `next` would serve without some of the service's data, while that exists or may exist on another machine.
[[nodiscard]] std::optional<Risk> empty_copy_risk(const Deployment& current, const Deployment& next,
                                                  const FleetNodes& fleet);
/// For rollbacks, which accept no risks: conflict if a copy would start without that data, or one with data would be removed.
[[nodiscard]] Result<void> check_no_data_is_left(const Deployment& current, const Deployment& next,
                                                 const FleetNodes& fleet);
/// Adds to the record of `next` what the machines have reported for its plan.
void record_planned_data(const Deployment& current, Deployment& next, const FleetNodes& fleet);
/// Names options that have no effect, and a version that ends the protection.
[[nodiscard]] std::vector<std::string> stateful_warnings(const Deployment& next);

struct CopyChange {
  Deployment next;
  std::vector<std::string> warnings{};  ///< what follows from it
};

/// Forgets that the node had data. If it is off or forgotten, it also gives up its place among a number of copies.
[[nodiscard]] Result<CopyChange> plan_accepted_loss(const Deployment& current, const std::string& node,
                                                    const FleetNodes& fleet);
/// Places the copy of `from` on `to`, which then counts as having had data. `from` may be empty if it is obvious.
/// `after_restore`: a backup is restored on `to` first. A copy that is not stateful moves only to a folder with files.
[[nodiscard]] Result<CopyChange> plan_move(const Deployment& current, std::string from, const std::string& to,
                                           const FleetNodes& fleet, bool after_restore = false);

/// Whether a service with `--copies all` gets no further copy, because all machines with its data are away.
[[nodiscard]] bool awaits_data_holders(const Deployment& deployment, const FleetNodes& fleet);
/// The nodes that hold a pinned copy, and are off or forgotten.
[[nodiscard]] std::vector<std::string> absent_holders(const Deployment& deployment, const FleetNodes& fleet);

}  // namespace p2p

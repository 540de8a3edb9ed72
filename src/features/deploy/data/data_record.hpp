// What the table of deployments remembers about the data folders of a service, and how that changes.
//
// Pure. Threads: any.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "deploy/table/fleet.hpp"

namespace p2p {

/// What a node tells the writer when the table is wrong about its data folder.
enum class DataNews : std::uint8_t {
  found,    ///< the folder has files
  lost,     ///< the copy has started with an empty folder, although it had data
  emptied,  ///< the node has seen the files being deleted, so its disk was not replaced
  restored  ///< a restore has brought back the data that was lost
};

/// What a node has seen of one data folder since the node has started.
struct DataSight {
  std::optional<bool> has_files{};
  bool began_empty = false;  ///< the first look found nothing, and the table may not know that yet
  bool was_emptied = false;  ///< it had files, and has been empty for long enough
  bool is_running = false;   ///< the copy
  bool was_unprotected =
      false;  ///< since it began empty, the node was to run a version without `stateful = true`
  bool is_being_removed = false;  ///< the copy
  bool is_restored = false;       ///< as in KnownLosses
};

/// Whether the version that this node is to run has `stateful = true`. During a rollout, that differs between nodes.
[[nodiscard]] bool is_stateful_on(const Deployment& deployment, const std::string& node);

/// What the node with this row has to tell the writer.
[[nodiscard]] std::optional<DataNews> data_news(const Deployment& deployment, const NodeRow& node,
                                                const DataSight& sight);
/// Returns whether the row has changed. News that does not apply to it, such as outdated news, is ignored.
bool record_data_news(Deployment& deployment, const NodeRow& node, DataNews news);

/// The table no longer expects data on the node, which also ends the warnings about it. A copy there that has files
/// reports them again.
void forget_data(Deployment& deployment, const std::string& node);
/// The same, and files that are still there no longer count as data.
void give_up_data(Deployment& deployment, const std::string& node);
/// `is_left`: a copy without that data takes its place.
void record_data(Deployment& deployment, const std::string& node, bool is_left);
/// Gives a row that takes the place of `current` what that knows about data.
void keep_data_record(const Deployment& current, Deployment& next);
/// Adds what another replica knows. An entry too many causes a warning, whereas a missing one hides a loss.
void merge_data_record(const Deployment& other, Deployment& own);
/// Adds the data that the holders of `current` report. Their own news might arrive only after `next` has removed their copies.
void record_reported_data(const Deployment& current, const FleetNodes& fleet, Deployment& next);
/// Updates `data_left_on` after the row has changed.
void note_data_left(const Deployment& before, Deployment& after);

}  // namespace p2p

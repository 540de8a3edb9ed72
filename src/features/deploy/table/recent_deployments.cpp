#include "deploy/table/recent_deployments.hpp"

#include <algorithm>
#include <tuple>

#include <fmt/format.h>

#include "base/json/json.hpp"
#include "base/text/cut_text.hpp"
#include "model/documents/fields.hpp"

namespace p2p {

constexpr std::array recent_deployment_fields{
    field<&RecentDeployment::package>("package", "For a removal: the version that was removed").required(),
    field<&RecentDeployment::kind>("kind", "`copies`: the same version with another number of copies")
        .required()
        .one_of("deploy|rollback|canary|copies|remove"),
    field<&RecentDeployment::by>("by"),
    field<&RecentDeployment::at>("at").required(),
    field<&RecentDeployment::finished_at>(
        "finished_at", "Absent while it is running, and if an earlier release has ended it")
        .omit_empty(),
    field<&RecentDeployment::outcome>("outcome",
                                      "`superseded`: another change came before its outcome was known")
        .required()
        .one_of("running|done|failed|rolled_back|superseded"),
    field<&RecentDeployment::is_on_trial>("on_trial", "It is done, but no copy has passed yet").omit_empty(),
    field<&RecentDeployment::error>("error").omit_empty(),
    field<&RecentDeployment::commit>("commit", "The git commit of the folder, as the client has stated it")
        .omit_empty(),
    field<&RecentDeployment::is_commit_dirty>("commit_is_dirty", "The folder had uncommitted changes")
        .omit_empty(),
    field<&RecentDeployment::copies>("copies", "A number, or `all`")
        .omit_empty()
        .schema(R"({"type": ["integer", "string"]})"),
    field<&RecentDeployment::can_roll_back_to>("can_roll_back_to", "A rollback accepts this package as `to`")
        .only_in_responses()};
constinit const DocumentType RecentDeployment::document =
    document_type<RecentDeployment>(recent_deployment_fields, {.response_name = "RecentDeployment"});

namespace {

using RecentList = std::vector<RecentDeployment>;
using RecentKind = RecentDeployment::Kind;
using RecentOutcome = RecentDeployment::Outcome;

bool is_entry_of(const RecentDeployment& entry, const Deployment& row) {
  return entry.at == row.at && entry.by == row.by;
}

/// `removed`: the package of a removal, which its row does not name.
RecentDeployment entry_for_row(const Deployment& row, const std::string& removed) {
  const Rollout& rollout = row.rollout;
  RecentDeployment entry{.package = rollout.package, .by = row.by, .at = row.at};
  if (rollout.is_canary) entry.kind = RecentKind::canary;
  if (rollout.is_rollback) entry.kind = RecentKind::rollback;
  if (rollout.package.empty()) {
    entry.kind = RecentKind::remove;
    entry.package = removed;
  }
  // After a rollback, the row has the number of the version that was restored.
  const bool is_undone = rollout.is_rolling_back || rollout.status == RolloutStatus::rolled_back;
  if (row.copies && !rollout.is_canary && !is_undone)
    entry.copies = row.copies->count > 0 ? Value(row.copies->count) : Value("all");
  return entry;
}

/// A user's rollback replaces the rollout's own error by "by NAME". The entry has both.
std::string error_of_undone(const Rollout& rollout, const std::string& cause) {
  return fmt::format("undone {}{}{}", rollout.error, cause.empty() ? "" : ", after: ", cause);
}

/// `known`: the entry's error so far. It stays if it already tells of the rollout's error.
std::string error_of_rollout(const Rollout& rollout, const std::string& known) {
  if (!rollout.error.empty() && known.starts_with(error_of_undone(rollout, ""))) return known;
  const auto failed = std::ranges::find(rollout.nodes, RolloutNode::Outcome::failed, &RolloutNode::outcome);
  if (!rollout.error.empty() || rollout.status != RolloutStatus::done || failed == rollout.nodes.end())
    return rollout.error;
  return fmt::format("it has failed on {} of {} nodes; {}: {}", rollout.count(RolloutNode::Outcome::failed),
                     rollout.nodes.size(), failed->id, failed->error);
}

RecentOutcome outcome_of_rollout(const Rollout& rollout) {
  switch (rollout.status) {
    case RolloutStatus::done: return RecentOutcome::done;
    case RolloutStatus::failed: return RecentOutcome::failed;
    case RolloutStatus::rolled_back: return RecentOutcome::rolled_back;
    case RolloutStatus::running: break;
  }
  return RecentOutcome::running;
}

void follow_rollout(RecentDeployment& entry, const Rollout& rollout) {
  const RecentOutcome outcome = outcome_of_rollout(rollout);
  if (std::exchange(entry.outcome, outcome) != outcome) entry.finished_at.clear();
  entry.is_on_trial = rollout.is_on_trial && outcome == RecentOutcome::done;
  entry.error = cut_text(error_of_rollout(rollout, entry.error), RecentDeployment::max_error);
}

/// For an entry that is no longer the newest one, and so will get no other outcome.
void supersede_if_open(RecentDeployment& entry) {
  if (std::exchange(entry.is_on_trial, false) || entry.outcome == RecentOutcome::running)
    entry.outcome = RecentOutcome::superseded;
}

void store_recent(const RecentList& entries, Deployment& row) {
  row.recent.clear();
  for (const RecentDeployment& entry : entries)
    if (row.recent.size() < RecentDeployment::max_count) row.recent.push_back(json::dump(to_stored(entry)));
  if (row.recent.size() == RecentDeployment::max_count) row.is_recent_cut = false;
}

/// In the table's file, where a text is quoted twice. Each quote and backslash then takes four bytes.
std::size_t stored_size_of(const std::string& text) {
  constexpr std::size_t framing = 20;
  const auto escaped = std::ranges::count_if(text, [](char each) { return each == '"' || each == '\\'; });
  return framing + text.size() + 3 * static_cast<std::size_t>(escaped);
}

std::size_t recent_bytes(const DeploymentTable& table) {
  std::size_t bytes = 0;
  for (const Deployment& row : table.deployments)
    for (const std::string& text : row.recent) bytes += stored_size_of(text);
  return bytes;
}

/// `other_bytes`: an upper limit for the size of the table without the entries.
void fit_recent(DeploymentTable& table, std::size_t other_bytes) {
  const std::size_t free =
      RecentDeployment::max_table_bytes - std::min(other_bytes, RecentDeployment::max_table_bytes);
  const std::size_t room = std::min(free, RecentDeployment::max_total_bytes);
  std::size_t bytes = recent_bytes(table);
  for (std::size_t longest = RecentDeployment::max_count; longest > 0 && bytes > room; --longest)
    for (Deployment& row : table.deployments)
      while (bytes > room && row.recent.size() >= longest) {
        bytes -= stored_size_of(row.recent.back());
        row.recent.pop_back();
        row.is_recent_cut = true;
      }
}

/// Rows rarely change their position, and a search for each would take quadratic time.
const Deployment* row_like(const DeploymentTable& table, std::size_t position, const std::string& service) {
  const bool is_there = position < table.deployments.size() && table.deployments[position].service == service;
  return is_there ? &table.deployments[position] : table.find(service);
}

std::size_t row_bytes_without_recent(Deployment row) {
  row.recent.clear();
  return json::dump(Value(json::dump(to_stored(row)))).size();
}

}  // namespace

/// Release 1.4.0 keeps the entries when it is the writer, but does not update them.
///
///  1. Version 1 is deployed, and its entry says `running`. A coordinator with 1.4.0 takes over, and ends the rollout.
///  2. The row says how it has ended, so the outcome of the newest entry is always read from there.
///  3. That coordinator deploys version 2. Its entry is made from the row. The outcome of version 1 is lost: it is `superseded`.
std::vector<RecentDeployment> recent_deployments(const Deployment& row) {
  RecentList entries;
  for (const std::string& text : row.recent)
    if (auto entry = from_stored<RecentDeployment>(json::parse(text).value_or(Value())))
      entries.push_back(*std::move(entry));
  if (entries.empty() || !is_entry_of(entries.front(), row)) {
    std::ranges::for_each(entries, &supersede_if_open);
    RecentDeployment newest = entry_for_row(row, entries.empty() ? "" : entries.front().package);
    if (newest.package.empty()) return entries;
    entries.insert(entries.begin(), std::move(newest));
  }
  follow_rollout(entries.front(), row.rollout);
  if (entries.size() > RecentDeployment::max_count) entries.resize(RecentDeployment::max_count);
  return entries;
}

void record_request(const Deployment* current, Deployment& next, const std::string& commit,
                    bool is_commit_dirty, WallTime now) {
  RecentList entries = current == nullptr ? RecentList() : recent_deployments(*current);
  next.is_recent_cut = current != nullptr && current->is_recent_cut;
  // Undoing an unfinished rollout is the outcome of that one, and no new deployment.
  if (next.rollout.is_rolling_back) {
    if (!entries.empty()) {
      entries.front().error = error_of_undone(next.rollout, entries.front().error);
      follow_rollout(entries.front(), next.rollout);
    }
    return store_recent(entries, next);
  }
  std::string removed;
  if (current != nullptr) removed = current->package.empty() ? current->rollout.package : current->package;
  RecentDeployment entry = entry_for_row(next, removed);
  if (entry.kind == RecentKind::deploy && current != nullptr && current->package == next.package &&
      current->canaries.empty() && current->rollout.status != RolloutStatus::failed && next.copies &&
      (!current->copies || current->copies->count != next.copies->count))
    entry.kind = RecentKind::copies;
  entry.commit = commit;
  entry.is_commit_dirty = is_commit_dirty && !commit.empty();
  // These have no folder, but the same files as an earlier entry.
  const auto same = std::ranges::find_if(entries, [&](const RecentDeployment& each) {
    return each.package == entry.package && !each.commit.empty();
  });
  if (commit.empty() && same != entries.end() &&
      (entry.kind == RecentKind::rollback || entry.kind == RecentKind::copies)) {
    entry.commit = same->commit;
    entry.is_commit_dirty = same->is_commit_dirty;
  }
  follow_rollout(entry, next.rollout);
  if (!next.is_rolling()) entry.finished_at = rfc3339(now);
  if (!entries.empty()) {
    RecentDeployment& last = entries.front();
    const bool was_on_trial = last.is_on_trial;
    if (was_on_trial || last.outcome == RecentOutcome::running) last.finished_at = rfc3339(now);
    supersede_if_open(last);
    if (was_on_trial && entry.kind == RecentKind::rollback) last.outcome = RecentOutcome::rolled_back;
    if (was_on_trial && entry.kind == RecentKind::canary) last.outcome = RecentOutcome::done;  // it stays
  }
  if (!entry.package.empty()) entries.insert(entries.begin(), std::move(entry));
  store_recent(entries, next);
}

void record_outcomes(const DeploymentTable& before, std::size_t stored_bytes, DeploymentTable& table,
                     WallTime now) {
  std::size_t other_bytes = stored_bytes - std::min(stored_bytes, recent_bytes(before));
  for (std::size_t position = 0; position < table.deployments.size(); ++position) {
    Deployment& row = table.deployments[position];
    const Deployment* const old = row_like(before, position, row.service);
    if (old == nullptr || old->at != row.at) {
      other_bytes += row_bytes_without_recent(row);
      continue;
    }
    const Rollout &then = old->rollout, &rollout = row.rollout;
    if (then.status == rollout.status && then.is_on_trial == rollout.is_on_trial &&
        then.error == rollout.error)
      continue;
    RecentList entries = recent_deployments(row);
    if (entries.empty()) continue;
    if (!row.is_rolling() && then.status != rollout.status) entries.front().finished_at = rfc3339(now);
    store_recent(entries, row);
  }
  fit_recent(table, other_bytes);
}

/// A merge keeps one of two rows, but the deployments of the other one have happened too.
///
///  1. The writer is restored from a backup with version 1, and a user deploys version 3.
///  2. A worker returns whose replica has version 2. The row with version 3 wins.
///  3. Version 2 is listed between them. If its rollout was still running, it is `superseded`.
void merge_recent_deployments(const DeploymentTable& replica, DeploymentTable& table) {
  std::size_t other_bytes = 0;
  for (Deployment& row : table.deployments) {
    other_bytes += row_bytes_without_recent(row);
    const Deployment* const other = replica.find(row.service);
    if (other == nullptr || (other->recent == row.recent && other->at == row.at)) continue;
    RecentList entries = recent_deployments(row);
    const std::ptrdiff_t own = !entries.empty() && is_entry_of(entries.front(), row) ? 1 : 0;
    for (RecentDeployment& entry : recent_deployments(*other)) {
      supersede_if_open(entry);
      const auto same = std::ranges::find_if(entries, [&](const RecentDeployment& each) {
        return std::tie(each.at, each.by, each.package) == std::tie(entry.at, entry.by, entry.package);
      });
      if (same == entries.end())
        entries.push_back(std::move(entry));
      else if (same - entries.begin() >= own && entry.finished_at > same->finished_at)
        *same = std::move(entry);
    }
    std::ranges::sort(entries.begin() + own, entries.end(), std::greater(), &RecentDeployment::at);
    row.is_recent_cut = row.is_recent_cut || other->is_recent_cut;
    store_recent(entries, row);
  }
  fit_recent(table, other_bytes);
}

}  // namespace p2p

#include "files/commit_batch.hpp"

#include <cerrno>
#include <chrono>
#include <cstdio>
#include <memory>
#include <utility>

#include <fcntl.h>

#include "files/file_names.hpp"

namespace p2p {
namespace {

/// Each costs a descriptor. Beyond them, the batch also waits for what other programs have written to the file system.
constexpr std::size_t max_synced_singly = 16;
/// Large files in a batch. Each costs a descriptor, and needs room on the disk beside its old version.
constexpr std::size_t max_locked_parts = 8;
constexpr std::size_t max_batch_changes = 4096, max_batch_text = std::size_t{1} << 20;
/// Smaller batches would sync more often; larger ones make the wait at the end of the copy longer.
constexpr std::size_t usual_background_changes = 1024;

Result<void> replace_target(ConfinedFolder& root, const CommitBatch::Change& change, bool syncs_file) {
  if (change.part.empty()) return {};
  if (change.file && syncs_file && ::fsync(change.file.get()) != 0)
    return file_failure(change.result.path, "syncing");
  const Result<int> folder = root.folder(parent_of_path(change.path));
  if (!folder) return fail(folder.error());
  if (::renameat(*folder, change.part.c_str(), *folder, name_of_path(change.path).c_str()) != 0)
    return file_failure(change.result.path, "replacing");
  return {};
}

Result<void> sync_entry(ConfinedFolder& root, const CommitBatch::Change& change) {
  const Result<int> folder = root.folder(parent_of_path(change.path));
  if (!folder) return fail(folder.error());
  // A new name is in the folder; attributes that were changed in place are in the entry itself.
  for (const std::string& name : {std::string("."), change.part.empty() ? name_of_path(change.path) : ""}) {
    const UniqueFd fd(::openat(*folder, name.c_str(), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
    if (fd && ::fsync(fd.get()) != 0 && errno != EINVAL) return file_failure(change.result.path, "syncing");
    // A folder may be writable but not readable.
    if (!fd && name == "." && change.file && ::syncfs(change.file.get()) != 0)
      return file_failure(change.result.path, "syncing");
  }
  return {};
}

}  // namespace

bool CommitBatch::Pending::syncs_each() const noexcept { return changes.size() <= max_synced_singly; }

bool CommitBatch::Pending::is_full() const noexcept {
  return changes.size() >= max_batch_changes || locked >= max_locked_parts || text_bytes >= max_batch_text;
}

Result<void> CommitBatch::Pending::sync_file_systems(const ConfinedFolder& root) const {
  if (syncs_each()) return {};
  for (const auto& [device, fd] : file_systems)
    if (fd && ::syncfs(fd.get()) != 0) return file_failure(root.full_path(""), "syncing the file system");
  return {};
}

std::vector<CommitBatch::Change> CommitBatch::Pending::make_durable(ConfinedFolder& root) && {
  std::vector<Result<void>> outcomes(changes.size(), sync_file_systems(root));
  for (std::size_t i = 0; i < changes.size(); ++i) {
    if (outcomes[i]) outcomes[i] = replace_target(root, changes[i], syncs_each());
    if (outcomes[i] || changes[i].part.empty()) continue;
    if (const Result<int> folder = root.folder(parent_of_path(changes[i].path)))
      (void)::unlinkat(*folder, changes[i].part.c_str(), 0);
  }
  const Result<void> synced = sync_file_systems(root);
  for (std::size_t i = 0; i < changes.size(); ++i) {
    Change& change = changes[i];
    if (outcomes[i]) outcomes[i] = syncs_each() ? sync_entry(root, change) : synced;
    if (outcomes[i]) continue;
    change.result = {
        .op = CopyMessage::Op::failed, .path = change.result.path, .text = outcomes[i].error().message()};
    change.diff.clear();
  }
  return std::move(changes);
}

void CommitBatch::add(Change change) {
  const Result<int> folder = target_.parent(change.path);
  if (struct stat facts{}; folder && ::fstat(*folder, &facts) == 0 && !pending_.file_systems[facts.st_dev])
    pending_.file_systems[facts.st_dev].reset(
        change.file ? ::fcntl(change.file.get(), F_DUPFD_CLOEXEC, 0)
                    : ::openat(*folder, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (change.is_locked) ++pending_.locked;
  pending_.text_bytes += change.path.size() + change.diff.size();
  Change& added = pending_.changes.emplace_back(std::move(change));
  if (!pending_.syncs_each() && !added.is_locked) added.file.reset();
  if (pending_.is_full()) return commit();
  if (background_.valid() && background_.wait_for(std::chrono::seconds(0)) != std::future_status::timeout)
    finish_background();
  if (!background_.valid() && pending_.changes.size() >= next_background_changes_) commit_in_background();
}

void CommitBatch::commit() {
  finish_background();
  if (ConfinedFolder* const root = target_.root()) report(std::exchange(pending_, {}).make_durable(*root));
}

void CommitBatch::commit_in_background() {
  next_background_changes_ = std::min(2 * next_background_changes_, usual_background_changes);
  Result<ConfinedFolder> root = target_.root()->duplicate();
  if (!root) return commit();
  // When no thread can be started, the work is deferred until finish_background.
  const auto batch =
      std::make_shared<std::pair<Pending, ConfinedFolder>>(std::exchange(pending_, {}), *std::move(root));
  background_ = std::async(std::launch::async | std::launch::deferred,
                           [batch] { return std::move(batch->first).make_durable(batch->second); });
}

void CommitBatch::finish_background() {
  if (background_.valid()) report(background_.get());
}

void CommitBatch::report(const std::vector<Change>& changes) const {
  for (const Change& change : changes) listener_.on_result(change.result, change.diff);
}

}  // namespace p2p

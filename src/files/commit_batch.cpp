#include "files/commit_batch.hpp"

#include <cerrno>
#include <cstdio>

#include <fcntl.h>

#include "files/file_names.hpp"

namespace p2p {
namespace {

/// Each costs a descriptor. Beyond them, the batch also waits for what other programs have written to the file system.
constexpr std::size_t max_synced_singly = 16;
/// Large files in a batch. Each costs a descriptor, and needs room on the disk beside its old version.
constexpr std::size_t max_locked_parts = 8;
constexpr std::size_t max_batch_changes = 4096, max_batch_text = std::size_t{1} << 20;

}  // namespace

bool CommitBatch::syncs_each() const noexcept { return changes_.size() <= max_synced_singly; }

void CommitBatch::add(Change change) {
  const Result<int> folder = target_.parent(change.path);
  if (struct stat facts{}; folder && ::fstat(*folder, &facts) == 0 && !file_systems_[facts.st_dev])
    file_systems_[facts.st_dev].reset(change.file
                                          ? ::fcntl(change.file.get(), F_DUPFD_CLOEXEC, 0)
                                          : ::openat(*folder, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (change.is_locked) ++locked_;
  text_bytes_ += change.path.size() + change.diff.size();
  changes_.push_back(std::move(change));
  if (!syncs_each() && !changes_.back().is_locked) changes_.back().file.reset();
  if (changes_.size() >= max_batch_changes || locked_ >= max_locked_parts || text_bytes_ >= max_batch_text)
    commit();
}

void CommitBatch::commit() {
  std::vector<Result<void>> outcomes(changes_.size(), sync_file_systems());
  for (std::size_t i = 0; i < changes_.size(); ++i) {
    if (outcomes[i]) outcomes[i] = replace(changes_[i]);
    if (outcomes[i] || changes_[i].part.empty()) continue;
    if (const Result<int> folder = target_.parent(changes_[i].path))
      (void)::unlinkat(*folder, changes_[i].part.c_str(), 0);
  }
  const Result<void> synced = sync_file_systems();
  for (std::size_t i = 0; i < changes_.size(); ++i) {
    const Change& change = changes_[i];
    if (outcomes[i]) outcomes[i] = syncs_each() ? sync_entry(change) : synced;
    if (outcomes[i])
      listener_.on_result(change.result, change.diff);
    else
      listener_.on_result(
          {.op = CopyMessage::Op::failed, .path = change.result.path, .text = outcomes[i].error().message()},
          {});
  }
  changes_.clear();
  file_systems_.clear();
  locked_ = text_bytes_ = 0;
}

Result<void> CommitBatch::sync_file_systems() const {
  if (syncs_each()) return {};
  for (const auto& [device, fd] : file_systems_)
    if (fd && ::syncfs(fd.get()) != 0) return file_failure(target_.full_path(""), "syncing the file system");
  return {};
}

Result<void> CommitBatch::replace(const Change& change) {
  if (change.part.empty()) return {};
  if (change.file && syncs_each() && ::fsync(change.file.get()) != 0)
    return file_failure(change.result.path, "syncing");
  const Result<int> folder = target_.parent(change.path);
  if (!folder) return fail(folder.error());
  if (::renameat(*folder, change.part.c_str(), *folder, name_of_path(change.path).c_str()) != 0)
    return file_failure(change.result.path, "replacing");
  return {};
}

Result<void> CommitBatch::sync_entry(const Change& change) {
  const Result<int> folder = target_.parent(change.path);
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

}  // namespace p2p

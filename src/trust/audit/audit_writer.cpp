#include "audit/audit_writer.hpp"

#include <utility>

#include "base/files/transient_error.hpp"

namespace p2p {

AuditWriter::AuditWriter(std::unique_ptr<AuditStore> store, AuditLink link, std::string date,
                         std::uint64_t file_bytes)
    : store_(std::move(store)),
      link_(std::move(link)),
      synced_link_(link_),
      synced_size_(store_->size()),
      date_(std::move(date)),
      file_bytes_(file_bytes) {}

Result<void> AuditWriter::write(std::span<const std::string> bodies, std::string_view date) {
  if (auto recovered = recover(); !recovered) return recovered;
  if (auto rotated = rotate_if_due(date); !rotated) return rotated;
  std::string lines;
  for (const std::string& body : bodies) lines += seal_audit(body, link_);
  auto written = store_->append(lines);
  if (!written) return roll_back(std::move(written));
  date_ = date;
  is_file_ended_ = false;
  return {};
}

Result<void> AuditWriter::sync() {
  if (auto recovered = recover(); !recovered) return recovered;
  auto done = store_->sync();
  if (!done) return roll_back(std::move(done));
  synced_link_ = link_;
  synced_size_ = store_->size();
  return {};
}

Result<void> AuditWriter::rotate_if_due(std::string_view date) {
  const bool other_day = !date_.empty() && date != date_;
  if (store_->size() == 0 || (store_->size() < file_bytes_ && !other_day && !is_file_ended_)) return {};
  if (auto done = sync(); !done) return done;
  auto rotated = store_->rotate(date_.empty() ? date : date_);
  // Only this file has a reserve, so the log continues in it.
  if (!rotated && store_->size() == synced_size_ && is_full_disk(rotated.error())) return {};
  // The file was renamed, but a new one could not be created: the next write fails, and the attempt after it
  // creates one.
  if (!rotated && store_->size() == synced_size_) return roll_back(std::move(rotated));
  synced_size_ = store_->size();
  ++rotations_;
  return {};
}

Result<bool> AuditWriter::reopen_if_moved() {
  if (damaged_ || link_ != synced_link_)  // not otherwise: a deleted file cannot be synced
    if (auto done = sync(); !done) return fail(std::move(done.error()));
  auto renewed = store_->reopen_if_moved();
  synced_size_ = store_->size();
  return renewed;
}

Result<void> AuditWriter::roll_back(Result<void> failure) {
  link_ = synced_link_;
  damaged_ = !store_->truncate(synced_size_);  // if that fails too, it is repeated before the next attempt
  return failure;
}

Result<void> AuditWriter::recover() {
  if (!damaged_) return {};
  auto truncated = store_->truncate(synced_size_);
  damaged_ = !truncated;
  return truncated;
}

}  // namespace p2p

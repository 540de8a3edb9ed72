// What an AuditLog does when its disk runs out of space: it summarises the calls of services, and rations its reserve.
#include <cerrno>
#include <system_error>
#include <utility>

#include "audit/audit_log.hpp"
#include "audit/open_gap.hpp"
#include "audit/reserve_use.hpp"
#include "base/files/file_io.hpp"

namespace p2p {
namespace {

constexpr std::uint64_t seal_bytes = 180;  // that seal_audit adds to a body, at most
/// With less room the log counts as unwritable, instead of alternating with the sizes of its records.
constexpr std::uint64_t least_audit_room = 4096;
constexpr std::uint64_t room_for_gap_notes = 1024;  // the two at the beginning and the end of a gap

std::string full_disk_problem() { return "disk full (" + std::generic_category().message(ENOSPC) + ')'; }

AuditSpace space_after(AuditSpace before, const AuditRoom& room) {
  if (room.bytes < room.reserve || room.disk.available < room.reserve / 8) return AuditSpace::full;
  const std::uint64_t mark = room.disk.low_mark(), margin = before == AuditSpace::enough ? 0 : mark / 4;
  return room.disk.available < mark + margin ? AuditSpace::low : AuditSpace::enough;
}

}  // namespace

/// The second half of the reserve is for administrators' actions that need their record, and for the ends of their jobs.
/// Their other calls, such as a monitor's polls, get only the first half.
AuditLog::Share AuditLog::share_of(const AuditRecord& record, Durability durability) {
  if (record.decision == "deny" || record.actor.starts_with("service:")) return Share::none;
  const bool is_needed = durability == Durability::now || record.action == "job.end";
  return is_needed && may_use_whole_reserve(record) ? Share::all : Share::half;
}

void AuditLog::count_call(AuditRecord call) {
  const std::unique_lock held(mutex_);
  if (stopping_)
    failed_.fetch_add(1, std::memory_order_relaxed);
  else
    summaries_.add(std::move(call), clock_.now());
}

/// Adds the summaries and the note that ends a gap, once there is space or the node stops. A crash loses their counts.
void AuditLog::add_postponed(std::vector<Item>& batch, bool last) {
  std::unique_lock held(mutex_);
  const bool are_due = last || summaries_.is_due(clock_.now());
  held.unlock();
  if (!are_due && left_out_ == 0) return;
  note_room(writer_.make_room(least_audit_room));
  if (!last && (!writable() || space() == AuditSpace::full || room_.disk.is_nearly_full())) return;
  held.lock();
  const std::vector<AuditRecord> records = are_due ? summaries_.take() : std::vector<AuditRecord>();
  held.unlock();
  for (const AuditRecord& record : records)
    batch.emplace_back(make_item(record, Durability::soon, {})).share = last ? Share::all : Share::half;
  if (last) keep_what_fits(batch);  // no later note could count what this batch loses
  // The note that opened the gap has counted the first record.
  if (left_out_ > 0) batch.push_back(make_gap_note(std::exchange(left_out_, 0) - 1));
}

/// Decides before the write, because a failed write is undone by truncating the file, which releases the reserve.
void AuditLog::keep_what_fits(std::vector<Item>& batch) {
  std::uint64_t wanted = least_audit_room, used = 0;
  for (const Item& item : batch) wanted += item.body.size() + seal_bytes;
  note_room(writer_.make_room(wanted));
  if (room_.bytes < least_audit_room) {
    if (!unsynced_.empty()) sync();
    errno = ENOSPC;
    return fail_items(std::exchange(batch, {}), system_failure(settings_.file.native(), "write").error());
  }
  std::vector<Item> refused;
  for (Item& item : std::exchange(batch, {})) {
    const std::uint64_t bytes = item.body.size() + seal_bytes;
    std::uint64_t untouched = item.share == Share::none ? room_.reserve : room_.reserve / 2;
    if (item.share == Share::all) untouched = room_for_gap_notes;
    if (item.is_own_note) untouched = 0;
    // Such as a job that a service starts: it cannot be summarised, so it is refused before the disk is full.
    const bool must_wait = item.share == Share::none && item.on_done && room_.disk.is_nearly_full();
    if (must_wait || used + bytes + untouched > room_.bytes) {
      refused.push_back(std::move(item));
      continue;
    }
    used += bytes;
    batch.push_back(std::move(item));
  }
  appended_.fetch_add(used, std::memory_order_relaxed);
  if (refused.empty()) return;
  // Written at once, so that the log does not look complete after a crash.
  if (left_out_ == 0) batch.emplace_back(make_item(opening_of_gap(), Durability::now, {})).is_own_note = true;
  leave_out(std::move(refused));
}

void AuditLog::leave_out(std::vector<Item> items) {
  {
    const std::unique_lock held(mutex_);
    problem_ = full_disk_problem();
  }
  if (left_out_ == 0)
    log_.error("Audit",
               "the disk is full, so records are left out to keep room for those of administrators; "
               "an audit.gap record will say how many");
  left_out_ += items.size();
  failed_.fetch_add(items.size(), std::memory_order_relaxed);
  post_results(std::move(items), false);
}

void AuditLog::note_room(const AuditRoom& room) {
  room_ = room;
  const AuditSpace now = space_after(space(), room);
  if (writable()) {
    const std::unique_lock held(mutex_);
    problem_ = now == AuditSpace::full || room.disk.is_nearly_full() ? full_disk_problem() : "";
  }
  const AuditSpace before = space_.exchange(now);
  if (now == before) return;
  if (now == AuditSpace::enough)
    log_.info("Audit", "the disk has enough space again");
  else if (before == AuditSpace::enough)
    log_.warn("Audit",
              "the disk is low on space, so the calls of services are only counted; "
              "free some space");
}

}  // namespace p2p

#include "audit/audit_log.hpp"

#include <algorithm>
#include <iterator>
#include <system_error>
#include <utility>

#include "audit/exec_actions.hpp"
#include "audit/open_gap.hpp"
#include "base/files/transient_error.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds retry_interval{1};  // between attempts to write, and looks at the disk
constexpr std::chrono::hours limits_interval{1};   // for files that have become too old
// A clock that is set back by more begins a new file, so that readers find the records of each file in the order of time.
constexpr std::chrono::seconds tolerated_step{2};
// Calls that end sooner cost one record instead of two. Longer: a crash loses the start of more calls.
constexpr std::chrono::milliseconds start_delay{1};
constexpr std::string_view logger = "Audit";

/// "2026-11-22T..." to "20261122".
std::string date_of(WallTime time) {
  std::string date = rfc3339(time).substr(0, 10);
  std::erase(date, '-');
  return date;
}

}  // namespace

Result<std::unique_ptr<AuditLog>> AuditLog::open(const std::filesystem::path& file, AuditSettings settings,
                                                 Executor& executor, const Clock& clock, Log& log) {
  auto held = AuditFile::open(file);  // keeps others from writing while the end of the log is read
  if (!held) return fail(std::move(held.error()));
  auto start = resume_audit(file);
  if (!start) return fail(std::move(start.error()));
  held->reset();
  auto store = AuditFile::open(file);
  if (!store) return fail(std::move(store.error()));
  settings.file = file;
  return std::make_unique<AuditLog>(std::move(settings), std::move(*store), std::move(*start), executor,
                                    clock, log);
}

AuditLog::AuditLog(AuditSettings settings, std::unique_ptr<AuditStore> store, AuditStart start,
                   Executor& executor, const Clock& clock, Log& log)
    : settings_(std::move(settings)),
      executor_(executor),
      clock_(clock),
      log_(log),
      head_(start.link),
      writer_(std::move(store), std::move(start.link), std::move(start.date), settings_.max_file_bytes) {
  if (start.time > rfc3339(clock_.wall() + tolerated_step)) writer_.end_file();
  for (const AuditRecord& note : start.notes) {
    if (note.action != audit_moved_action)
      log_.warn(logger,
                "the audit log ended with {} line when the node started (recorded as {}); logging continues; "
                "inspect {} in the audit log's folder, and run 'p2p_admin audit verify'",
                note.action == "audit.torn" ? "an incomplete" : "a damaged or changed", note.action,
                note.object);
    queue_.push_back(make_item(note, Durability::now, {}));
  }
  thread_ = std::thread([this] { run(); });
}

AuditLog::~AuditLog() { stop(); }

AuditLog::Item AuditLog::make_item(const AuditRecord& record, Durability durability, OnDone on_done) const {
  Item item = make_item(record, clock_.wall());
  item.durability = durability;
  item.share = share_of(record, durability);
  item.on_done = std::move(on_done);
  return item;
}

AuditLog::Item AuditLog::make_item(const AuditRecord& record, WallTime time) const {
  return {
      .body = audit_body(record, settings_.node, time),
      .time = time,
      .on_done = {},
      .is_routine = record.action == audit_exec_command_action || record.starts == audit_exec_command_action,
      .share = share_of(record, Durability::soon)};
}

void AuditLog::append_start(AuditRecord record) {
  const std::uint64_t call = record.call;
  Start start{.record = std::move(record), .time = clock_.wall(), .due = clock_.now() + start_delay};
  const std::unique_lock held(mutex_);
  if (stopping_ || starts_.size() >= settings_.max_queued_records) {
    failed_.fetch_add(1, std::memory_order_relaxed);
    return;
  }
  starts_.try_emplace(starts_.end(), call, std::move(start));
  has_new_start_ = true;
  if (!std::exchange(watches_starts_, true)) wake_.notify_one();
}

std::vector<AuditLog::Start> AuditLog::take_starts(bool all) {
  std::vector<Start> due;
  due.reserve(starts_.size());
  while (!starts_.empty() && (all || starts_.begin()->second.due <= clock_.now()))
    due.push_back(std::move(starts_.extract(starts_.begin()).mapped()));
  return due;
}

bool AuditLog::withdraw_start(std::uint64_t call) {
  const std::unique_lock held(mutex_);
  return starts_.erase(call) > 0;
}

AuditLink AuditLog::head() const {
  const std::unique_lock held(mutex_);
  return head_;
}

std::uint64_t AuditLog::last_urgent() const {
  const std::unique_lock held(mutex_);
  return head_.seq - routine_records_;
}

void AuditLog::append(AuditRecord record, Durability durability, OnDone on_done) {
  Item item = make_item(record, durability, std::move(on_done));
  const std::unique_lock held(mutex_);
  if (enqueue(item)) {
    // While other calls are starting, the writer wakes after start_delay anyway, and writes their records together.
    if (durability == Durability::soon && !starts_.empty()) return;
    is_queue_due_ = true;
    return wake_.notify_one();
  }
  failed_.fetch_add(1, std::memory_order_relaxed);
  if (item.on_done) {
    executor_.post([done = std::move(item.on_done)]() mutable { done(false); });
  } else if (!stopping_ && (queue_.empty() || !queue_.back().is_own_note)) {
    // No caller learns of this loss, so the log itself must show it.
    queue_.emplace_back(make_item(opening_of_gap(), Durability::now, {})).is_own_note = true;
  }
}

bool AuditLog::enqueue(Item& item) {
  if (stopping_ || queue_.size() >= settings_.max_queued_records ||
      queued_bytes_ + item.body.size() > settings_.max_queued_bytes) {
    return false;
  }
  queued_bytes_ += item.body.size();
  queue_.push_back(std::move(item));
  return true;
}

void AuditLog::deny(AuditRecord record) {
  record.decision = "deny";
  std::unique_lock held(mutex_);
  auto now = denials_.add(std::move(record), clock_.now());
  held.unlock();
  if (now) return append(std::move(*now), Durability::soon);
  folded_.fetch_add(1, std::memory_order_relaxed);
}

AuditCounters AuditLog::counters() const noexcept {
  return {.written = written_.load(std::memory_order_relaxed),
          .failed = failed_.load(std::memory_order_relaxed),
          .folded = folded_.load(std::memory_order_relaxed),
          .bytes = appended_.load(std::memory_order_relaxed)};
}

std::string AuditLog::problem() const {
  const std::unique_lock held(mutex_);
  return problem_;
}

void AuditLog::set_limits(const AuditLimits& limits) {
  const std::unique_lock held(mutex_);
  if (limits_ == limits) return;
  limits_ = limits;
  limits_changed_ = true;
  wake_.notify_one();
}

AuditUsage AuditLog::usage() const {
  const std::unique_lock held(mutex_);
  AuditUsage usage = usage_;
  usage.bytes += in_use_.load(std::memory_order_relaxed);
  return usage;
}

void AuditLog::stop() {
  {
    const std::unique_lock held(mutex_);
    stopping_ = true;
    wake_.notify_one();
  }
  if (thread_.joinable()) thread_.join();
}

void AuditLog::reopen() {
  const std::unique_lock held(mutex_);
  reopening_ = true;
  wake_.notify_one();
}

void AuditLog::run() {
  for (bool last = false; !last;) {
    std::unique_lock held(mutex_);
    wait(held);
    last = stopping_;
    const bool reopen = std::exchange(reopening_, false);
    const bool looks = std::exchange(limits_changed_, false) || reopen;
    auto folded = last ? denials_.flush() : denials_.due(clock_.now());
    std::vector<Item> batch = std::exchange(queue_, {});
    queued_bytes_ = 0;
    is_queue_due_ = false;
    const std::vector<Start> starts = take_starts(last);
    if (watches_starts_ && batch.empty() && starts.empty() && folded.empty() && !looks && !last) continue;
    held.unlock();
    for (const Start& start : starts) batch.push_back(make_item(start.record, start.time));
    for (const AuditRecord& record : folded) batch.push_back(make_item(record, Durability::soon, {}));
    add_postponed(batch, last);
    const bool may_write = !batch.empty() || looks || are_limits_due();
    if ((reopen || (may_write && writer_.is_displaced())) && reopen_if_moved()) {
      log_.info(logger,
                "the audit log file was moved or deleted (for example by logrotate); the audit log continues "
                "in a new file");
      needs_moved_note_ = true;
    }
    process_by_file(std::move(batch), last);
    const bool has_first_record = in_use_.load(std::memory_order_relaxed) == 0 && writer_.size() > 0;
    if (unrecorded_removal_ && writable()) (void)record_removal(AuditRemoval(*unrecorded_removal_));
    if (!settings_.file.empty() && !last && (looks || has_first_record || are_limits_due())) apply_limits();
    in_use_.store(writer_.size(), std::memory_order_relaxed);
  }
}

void AuditLog::wait(std::unique_lock<std::mutex>& held) {
  const auto has_work = [this] {
    return stopping_ || reopening_ || limits_changed_ || !queue_.empty() || has_new_start_;
  };
  watches_starts_ = std::exchange(has_new_start_, false) || !starts_.empty();
  if (watches_starts_) {
    wake_.wait_for(held, start_delay, [this] { return stopping_ || reopening_ || is_queue_due_; });
  } else if (!unsynced_.empty()) {
    // The rest of the interval by our own clock; the actual wait is never longer than the whole interval.
    const auto left = settings_.sync_interval - (clock_.now() - unsynced_since_);
    wake_.wait_for(
        held,
        std::clamp<std::chrono::nanoseconds>(left, std::chrono::nanoseconds(0), settings_.sync_interval),
        has_work);
  } else {
    wake_.wait_for(held, retry_interval, has_work);
  }
}

// ---------------------------------------------------------------- limits

bool AuditLog::are_limits_due() const {
  return writer_.rotations() != seen_rotations_ || clock_.now() - limits_applied_at_ >= limits_interval;
}

void AuditLog::apply_limits() {
  std::unique_lock held(mutex_);
  const AuditLimits limits = limits_;
  held.unlock();
  writer_.set_file_bytes(limits.file_bytes(settings_.max_file_bytes));
  for (const AuditRemoval& old : audit_files_over(settings_.file, limits, clock_.wall()))
    if (!remove_file(old)) break;  // a later one would leave a gap
  limits_applied_at_ = clock_.now();
  seen_rotations_ = writer_.rotations();
  AuditUsage usage = audit_usage(settings_.file);
  usage.bytes -= std::min(usage.bytes, writer_.size());
  held.lock();
  usage_ = std::move(usage);
}

bool AuditLog::record_removal(const AuditRemoval& old) {
  std::vector<Item> batch;
  batch.push_back(make_item(old.record(), Durability::now, {}));
  batch.back().is_own_note = true;
  process_batch(std::move(batch), true);
  if (!writable()) return false;
  last_recorded_removal_ = old.file;
  unrecorded_removal_.reset();  // each record stands for all files up to its own
  return true;
}

/// Recorded first: if the node ends in between, the file is only removed later. On a full disk there is room for the
/// record only afterwards.
bool AuditLog::remove_file(const AuditRemoval& old) {
  const bool is_recorded = old.file == last_recorded_removal_ || record_removal(old);
  if (!is_recorded && !was_disk_full_) return false;
  std::error_code error;
  std::filesystem::remove(old.file, error);
  if (error) {
    log_.error(logger,
               "{}: cannot be removed: {}; the audit log exceeds its limits until this file is removed",
               old.file.native(), error.message());
    return false;
  }
  if (!is_recorded && !record_removal(old)) unrecorded_removal_ = old;
  log_.info(logger, "removed the old audit log file {}, up to record {}, because of the limit {}",
            old.file.filename().native(), old.last.seq, old.limit);
  return true;
}

/// Splits the batch where a new file begins because of the time of its records.
void AuditLog::process_by_file(std::vector<Item> batch, bool last) {
  const auto day_of = [](WallTime time) { return std::chrono::floor<std::chrono::days>(time); };
  std::vector<Item> part;
  part.reserve(batch.size());
  for (Item& item : batch) {
    const bool went_back = item.time + tolerated_step < newest_;
    if (!part.empty() && (went_back || day_of(item.time) != day_of(part.front().time)))
      process_batch(std::exchange(part, {}), true);
    if (went_back) writer_.end_file();
    newest_ = went_back ? item.time : std::max(newest_, item.time);
    part.push_back(std::move(item));
  }
  process_batch(std::move(part), last);
}

void AuditLog::process_batch(std::vector<Item> batch, bool last) {
  const bool nothing_new = batch.empty();
  if (!writable()) batch.insert(batch.begin(), make_gap_note(lost_records_));
  if (needs_moved_note_) batch.insert(batch.begin(), make_moved_note());
  keep_what_fits(batch);
  if (!batch.empty() && !write(batch)) return;
  if (unsynced_.empty()) return;
  const bool urgent =
      std::ranges::any_of(unsynced_, [](const Item& item) { return item.durability == Durability::now; });
  const bool due = nothing_new || clock_.now() - unsynced_since_ >= settings_.sync_interval;
  if (urgent || due || last) sync();
}

bool AuditLog::write(std::vector<Item>& batch) {
  std::vector<std::string> bodies;
  bodies.reserve(batch.size());
  for (Item& item : batch) bodies.push_back(std::move(item.body));
  const auto written = writer_.write(bodies, date_of(batch.front().time));
  if (unsynced_.empty()) unsynced_since_ = clock_.now();
  std::ranges::move(batch, std::back_inserter(unsynced_));
  if (!written) fail_items(std::exchange(unsynced_, {}), written.error());
  return written.has_value();
}

void AuditLog::sync() {
  std::vector<Item> items = std::exchange(unsynced_, {});
  if (const auto done = writer_.sync(); !done) return fail_items(std::move(items), done.error());
  needs_moved_note_ = false;
  if (!writable_.exchange(true, std::memory_order_relaxed)) {
    log_.info(logger, "the audit log is writable again; records lost: {}", lost_records_);
    lost_records_ = 0;
  }
  {
    const std::unique_lock held(mutex_);
    const std::uint64_t before = std::exchange(head_, writer_.synced_link()).seq;
    const bool is_routine =
        head_.seq - before == items.size() && std::ranges::all_of(items, &Item::is_routine);
    routine_records_ = is_routine ? routine_records_ + items.size() : 0;
  }
  written_.fetch_add(items.size(), std::memory_order_relaxed);
  post_results(std::move(items), true);
}

bool AuditLog::reopen_if_moved() {
  if (!unsynced_.empty()) sync();  // to the end of the old file
  if (const auto renewed = writer_.reopen_if_moved(); !renewed)
    log_.error(logger, "{}", renewed.error().message());
  else if (*renewed)
    return true;
  return false;
}

/// The first record of the new file, so that the chain is found there after a restart.
AuditLog::Item AuditLog::make_moved_note() const {
  AuditRecord record;
  record.actor = "node";
  record.action = audit_moved_action;
  Item note = make_item(record, Durability::now, {});
  note.is_own_note = true;
  return note;
}

void AuditLog::fail_items(std::vector<Item> items, const Error& error) {
  was_disk_full_ = is_full_disk(error);
  {
    const std::unique_lock held(mutex_);
    const std::string& text = error.message();  // "FILE: write failed: REASON"
    const auto reason = text.rfind(": ");
    problem_ = reason == text.npos ? text : text.substr(reason + 2);
  }
  if (writable_.exchange(false, std::memory_order_relaxed)) {
    log_.error(logger, "{}; calls that require the admin role are refused until the audit log can be written",
               error.message());
  }
  const auto has_callback = [](const Item& item) { return static_cast<bool>(item.on_done); };
  const auto notes = std::ranges::count_if(items, &Item::is_own_note);
  failed_.fetch_add(items.size() - static_cast<std::size_t>(notes), std::memory_order_relaxed);
  lost_records_ += static_cast<std::uint64_t>(std::ranges::size(items)) - static_cast<std::uint64_t>(notes) -
                   static_cast<std::uint64_t>(std::ranges::count_if(items, has_callback));
  post_results(std::move(items), false);
}

AuditLog::Item AuditLog::make_gap_note(std::uint64_t lost) const {
  AuditRecord record;
  record.actor = "node";
  record.action = "audit.gap";
  record.set_params({{"lost", lost}}, true);
  Item note = make_item(record, Durability::now, {});
  note.is_own_note = true;
  return note;
}

void AuditLog::post_results(std::vector<Item> items, bool written) {
  std::erase_if(items, [](const Item& item) { return !item.on_done; });
  if (items.empty()) return;
  executor_.post([items = std::move(items), written]() mutable {
    for (Item& item : items) item.on_done(written);
  });
}

}  // namespace p2p

// AuditLog: the record of who did what, on disk before the response is sent.
//
// Records go through a bounded queue to a writer thread, since an fsync takes milliseconds. One fsync covers
// all records that waited for it. `on_done(true)` means that the record survives a crash of the machine.
// `on_done(false)` means that it was not recorded, and the caller must respond with audit_unavailable. When
// the disk works again, the log resumes by itself and records how many entries were lost.
//
// Blocks beyond the end of the file are kept allocated, so that administrators can act on a full disk. audit_log_space.cpp
// decides which records may use them.
//
// Threads:  `append` and `deny` from any; `on_done` runs on the executor. `stop` once, by the owner.
// Lifetime: executor, clock and log outlive it. The destructor writes what is queued; callbacks are still
//           posted.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "audit/audit_limits.hpp"
#include "audit/audit_record.hpp"
#include "audit/audit_resume.hpp"
#include "audit/audit_writer.hpp"
#include "audit/call_summaries.hpp"
#include "audit/denial_aggregator.hpp"
#include "base/log/log.hpp"
#include "base/result.hpp"
#include "base/threads/executor.hpp"
#include "base/time/clock.hpp"

namespace p2p {

enum class Durability {
  soon,  ///< written within a millisecond, fsync within `AuditSettings::sync_interval`
  now,   ///< fsync as soon as possible, before the response to an admin
};

struct AuditSettings {
  std::string node;                             ///< the node's id, in every record
  std::chrono::milliseconds sync_interval{50};  ///< longer: fewer fsyncs, but a power failure loses more
  std::uint64_t max_file_bytes = AuditLimits::usual_file_bytes;  ///< beyond it the file is rotated
  std::filesystem::path file{};             ///< set by `open`; without it there are no limits
  std::size_t max_queued_records = 10'000;  ///< queued for the disk; one more fails at once
  std::size_t max_queued_bytes = 16 * 1024 * 1024;
};

struct AuditCounters {
  std::uint64_t written = 0;  ///< on the disk
  std::uint64_t failed = 0;   ///< reported as failed, or lost
  std::uint64_t folded = 0;   ///< denials that were counted instead of written
  std::uint64_t bytes = 0;    ///< appended by this process
};

enum class AuditSpace : std::uint8_t {
  enough,
  low,   ///< the calls of services are summarised
  full,  ///< the log depends on its reserve
};

class AuditLog {
 public:
  using OnDone = std::move_only_function<void(bool)>;

  /// Opens or creates `file` and continues its chain. unavailable when that fails: the program does not
  /// start.
  [[nodiscard]] static Result<std::unique_ptr<AuditLog>> open(const std::filesystem::path& file,
                                                              AuditSettings settings, Executor& executor,
                                                              const Clock& clock, Log& log);

  /// With a store of the caller's; used by `open` and by tests.
  AuditLog(AuditSettings settings, std::unique_ptr<AuditStore> store, AuditStart start, Executor& executor,
           const Clock& clock, Log& log);
  AuditLog(const AuditLog&) = delete;
  AuditLog& operator=(const AuditLog&) = delete;
  ~AuditLog();

  /// `on_done` is called exactly once, never inside this call; it may be empty.
  void append(AuditRecord record, Durability durability, OnDone on_done = {});

  /// Hands the start record of a call to the writer, which writes it a millisecond later. `record.call` identifies it.
  void append_start(AuditRecord record);
  /// Takes that record back if the writer has not begun to write it: a short call needs only the record of its end.
  [[nodiscard]] bool withdraw_start(std::uint64_t call);

  /// The last record that is on disk.
  [[nodiscard]] AuditLink head() const;
  /// The number up to which witnesses should have the log at once. Later records are only those of single commands on an exec
  /// channel, whose opening and summary are records of their own.
  [[nodiscard]] std::uint64_t last_urgent() const;

  /// A refused request: decision "deny", combined to one record per second for each address and `outcome`.
  void deny(AuditRecord record);

  /// The setting audit.service_calls.
  void set_summaries(bool is_on) noexcept { wants_summaries_ = is_on; }
  /// Whether the calls of services go to `count_call` instead of `append`.
  [[nodiscard]] bool summarises() const noexcept { return wants_summaries_ || space() != AuditSpace::enough; }
  void count_call(AuditRecord call);
  /// At most a second old.
  [[nodiscard]] AuditSpace space() const noexcept { return space_; }

  /// Whether the last write succeeded. After a failure writing is retried every second, so this recovers by
  /// itself.
  [[nodiscard]] bool writable() const noexcept { return writable_.load(std::memory_order_relaxed); }
  /// Why the last write failed: "No space left on device". Any thread.
  [[nodiscard]] std::string problem() const;
  [[nodiscard]] AuditCounters counters() const noexcept;

  /// After the file was moved away (logrotate), continues in a new one, with the same chain. Done by the
  /// writer before its next record. The writer also notices by itself that the file was moved or emptied.
  void reopen();

  /// From when on which files go. They do so at once, when the file in use is rotated, and every hour.
  void set_limits(const AuditLimits& limits);
  /// Size and oldest record. Any thread; it reads no file.
  [[nodiscard]] AuditUsage usage() const;

  /// Writes what is queued and ends the thread. Later records fail.
  void stop();

 private:
  /// How much of the reserve a record may use.
  enum class Share : std::uint8_t { none, half, all };

  struct Item {
    std::string body;
    WallTime time;
    Durability durability = Durability::soon;
    OnDone on_done;
    bool is_own_note = false;  // of the log about itself: written again, not lost
    bool is_routine = false;   // see `last_urgent`
    Share share = Share::half;
  };

  struct Start {
    AuditRecord record;
    WallTime time;
    Instant due;
  };

  [[nodiscard]] Item make_item(const AuditRecord& record, Durability durability, OnDone on_done) const;
  [[nodiscard]] Item make_item(const AuditRecord& record, WallTime time) const;
  [[nodiscard]] bool enqueue(Item& item);                  // under mutex_
  [[nodiscard]] std::vector<Start> take_starts(bool all);  // likewise
  void run();
  void wait(std::unique_lock<std::mutex>& held);
  void process_by_file(std::vector<Item> batch, bool last);
  void process_batch(std::vector<Item> batch, bool last);
  [[nodiscard]] bool write(std::vector<Item>& batch);
  void sync();
  [[nodiscard]] bool reopen_if_moved();
  [[nodiscard]] Item make_moved_note() const;
  [[nodiscard]] bool are_limits_due() const;
  void apply_limits();
  [[nodiscard]] bool record_removal(const AuditRemoval& old);
  [[nodiscard]] bool remove_file(const AuditRemoval& old);
  void fail_items(std::vector<Item> items, const Error& error);
  void post_results(std::vector<Item> items, bool written);
  [[nodiscard]] Item make_gap_note(std::uint64_t lost) const;
  [[nodiscard]] static Share share_of(const AuditRecord& record, Durability durability);
  void add_postponed(std::vector<Item>& batch, bool last);
  void keep_what_fits(std::vector<Item>& batch);
  void leave_out(std::vector<Item> items);
  void note_room(const AuditRoom& room);

  const AuditSettings settings_;
  Executor& executor_;
  const Clock& clock_;
  Log& log_;
  std::atomic<bool> writable_{true}, wants_summaries_{false};
  std::atomic<AuditSpace> space_{AuditSpace::enough};
  std::atomic<std::uint64_t> written_{0}, failed_{0}, folded_{0}, in_use_{0}, appended_{0};

  mutable std::mutex mutex_;  // guards the members up to the next blank line
  std::string problem_;
  std::condition_variable wake_;
  std::vector<Item> queue_;
  std::map<std::uint64_t, Start> starts_;  // by their call
  bool has_new_start_ = false;
  bool is_queue_due_ = false;    // a record in queue_ must not wait for start_delay
  bool watches_starts_ = false;  // the writer looks at them soon, and need not be woken
  AuditLink head_;
  std::uint64_t routine_records_ = 0;  // at the end of the log
  std::size_t queued_bytes_ = 0;
  DenialAggregator denials_;
  CallSummaries summaries_;
  bool stopping_ = false, reopening_ = false, limits_changed_ = true;
  AuditLimits limits_;
  AuditUsage usage_;  // without the file in use, whose size is in_use_

  // Only used by the writer thread.
  AuditWriter writer_;
  std::vector<Item> unsynced_;
  WallTime newest_{};  // of the records in the file in use that this process has written
  Instant unsynced_since_{};
  Instant limits_applied_at_{};  // when the files were compared with the limits
  std::uint64_t seen_rotations_ = 0;
  bool needs_moved_note_ = false;  // the file is a new one, and has no record on disk yet
  bool was_disk_full_ = false;     // at the last failure
  std::filesystem::path last_recorded_removal_;
  std::optional<AuditRemoval> unrecorded_removal_;  // the disk was full, also after the file had gone
  std::uint64_t lost_records_ = 0;  // records without a callback that were lost since the log last worked
  std::uint64_t left_out_ = 0;      // likewise, those that were not allowed to use the reserve
  AuditRoom room_;                  // at the last look

  std::thread thread_;
};

}  // namespace p2p

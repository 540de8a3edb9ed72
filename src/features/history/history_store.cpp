#include "history/history_store.hpp"

#include <algorithm>

#include "base/threads/pool_job.hpp"
#include "history/history_file.hpp"

namespace p2p::history {
namespace {

/// So many minutes wait only when an operation on the file does not return.
constexpr std::size_t unsaved_when_stalled = 4;

}  // namespace

void HistoryStore::save(const std::vector<MinuteRecord>& records, Job done) {
  unsaved_.insert(unsaved_.end(), records.begin(), records.end());
  unsaved_.erase(unsaved_.begin(),
                 unsaved_.end() - static_cast<std::ptrdiff_t>(std::min(unsaved_.size(), max_unsaved)));
  if (done) on_saved_ = std::move(done);
  is_write_due_ = true;
  start_next();
}

void HistoryStore::read(Steps steps, ReadDone done) {
  if (readers_.size() >= max_readers)
    return done(fail(Errc::overloaded,
                     "history: too many requests are already waiting to read this node's history file; try "
                     "again in a few seconds"));
  readers_.push_back({std::move(steps), std::move(done)});
  start_next();
}

std::string HistoryStore::problem() const {
  if (!write_error_.empty()) return "the history cannot be saved: " + write_error_;
  return unsaved_.size() < unsaved_when_stalled ? ""
                                                : "the history cannot be saved: the disk does not respond; "
                                                  "check the disk that holds the node's state directory";
}

void HistoryStore::start_next() {
  if (is_busy_) return;
  if (is_write_due_) return start_write();
  if (!readers_.empty()) start_read();
}

void HistoryStore::start_write() {
  is_write_due_ = false;
  is_busy_ = true;
  const std::vector<MinuteRecord> records = std::exchange(unsaved_, {});
  run_on_pool(
      loop_, alive_, [path = path_, records] { return write_records(path, records); },
      [this, records, done = std::exchange(on_saved_, {})](const Result<void>& written) mutable {
        if (!written) unsaved_.insert(unsaved_.begin(), records.begin(), records.end());
        report_write(written);
        is_busy_ = false;
        start_next();
        if (done) done();
      });
}

void HistoryStore::report_write(const Result<void>& written) {
  std::string error = written ? std::string() : written.error().message();
  if (error == write_error_) return;
  write_error_ = std::move(error);
  if (written)
    return log_.info("History", "the history of this machine's metrics can be saved to disk again");
  log_.warn("History", "{}; the node keeps the last {} minutes in memory and keeps trying", problem(),
            max_unsaved);
}

void HistoryStore::start_read() {
  is_busy_ = true;
  Reader reader = std::move(readers_.front());
  readers_.pop_front();
  for (const MinuteRecord& record : unsaved_) reader.steps.add(record);
  run_on_pool(
      loop_, alive_,
      [path = path_, steps = std::move(reader.steps)]() mutable -> Result<Value> {
        const Result<void> found = read_records(path, steps);
        return found ? Result<Value>(steps.document()) : fail(found.error());
      },
      [this, done = std::move(reader.done)](Result<Value> document) mutable {
        is_busy_ = false;
        start_next();
        done(std::move(document));
      });
}

}  // namespace p2p::history

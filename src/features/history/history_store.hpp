// HistoryStore: writes and reads the history file on the thread pool, one operation after another, so that a disk that
// hangs blocks one thread at most. Records that cannot be written stay in memory, and are tried again with the next `save`.
//
// Threads: the main loop.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/log/log.hpp"
#include "base/threads/executor.hpp"
#include "history/steps.hpp"

namespace p2p::history {

class HistoryStore {
 public:
  static constexpr std::size_t max_unsaved = 360;  ///< records of 200 bytes; beyond it the oldest is lost
  static constexpr std::size_t max_readers = 32;   ///< that wait for the file

  using ReadDone = std::move_only_function<void(Result<Value>)>;

  HistoryStore(Executor& loop, Log& log, std::string path) : loop_(loop), log_(log), path_(std::move(path)) {}

  /// Without records it only creates the file.
  /// `done` runs after the attempt to write, whatever its outcome. It replaces one that has not run yet.
  void save(const std::vector<MinuteRecord>& records, Job done = {});
  /// `done` gets the document of `steps`, with the records of the file and those that are not saved yet.
  void read(Steps steps, ReadDone done);

  [[nodiscard]] bool has_failed() const { return !write_error_.empty(); }
  /// Why records are not saved; empty when they are.
  [[nodiscard]] std::string problem() const;

 private:
  struct Reader {
    Steps steps;
    ReadDone done;
  };

  void start_next();
  void start_write();
  void start_read();
  void report_write(const Result<void>& written);

  Executor& loop_;
  Log& log_;
  const std::string path_;
  std::vector<MinuteRecord> unsaved_;  // without those that are being written
  std::deque<Reader> readers_;
  Job on_saved_;
  std::string write_error_;
  bool is_write_due_ = false, is_busy_ = false;
  const std::shared_ptr<const bool> alive_ = std::make_shared<const bool>();
};

}  // namespace p2p::history

// JournalReaders: reads this machine's systemd journal for system.read_journal and read_log. Each reader runs journalctl as
// its JournalSteps say, and reads the output only when it is asked for rows, so a slow client makes journalctl wait.
//
// Threads:  the main loop.
// Lifetime: outlives the readers that it returns.
#pragma once

#include <cstddef>
#include <memory>
#include <set>
#include <string>

#include <system/node_records.hpp>

#include "net/loop/loop.hpp"
#include "records/journal/journal_steps.hpp"

namespace p2p {

class JournalReaders {
 public:
  static constexpr std::size_t max_readers = 32;  ///< each is a process

  /// `path`: the variable PATH, in which journalctl is looked up.
  JournalReaders(Loop& loop, std::string node, std::string path)
      : loop_(loop), node_(std::move(node)), path_(std::move(path)) {}

  /// Throws Error.
  [[nodiscard]] std::unique_ptr<system_service::JournalLines> open(
      const system_service::JournalFilter& filter);
  [[nodiscard]] std::unique_ptr<system_service::JournalLines> open(std::shared_ptr<JournalSteps> steps);
  /// Ends all reading, because the node stops.
  void end_all();

 private:
  class Reader;

  Loop& loop_;
  const std::string node_, path_;
  std::set<Reader*> readers_;
};

}  // namespace p2p

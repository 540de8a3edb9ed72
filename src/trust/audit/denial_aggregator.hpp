// DenialAggregator: combines refused requests to one record per second for each address and reason, with a
// count. So refused requests cannot be used to flood the disk, and the log still shows how many there were.
//
// The first denial is recorded at once; those that follow within the same second are counted and returned by
// `due` as one record. Time is passed in.
//
// Limits: `max_keys` pairs of address and reason; further ones are combined under the address "others".
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "audit/audit_record.hpp"
#include "base/time/clock.hpp"

namespace p2p {

class DenialAggregator {
 public:
  static constexpr std::chrono::seconds window{1};
  static constexpr std::size_t max_keys = 1024;  ///< about 0.5 KiB each

  /// The record to write now, or none when the denial was only counted. `denial.outcome` is the reason.
  [[nodiscard]] std::optional<AuditRecord> add(AuditRecord denial, Instant now);

  /// The records of the windows that have ended by `now`.
  [[nodiscard]] std::vector<AuditRecord> due(Instant now);
  /// Everything that is held, at the end of the program.
  [[nodiscard]] std::vector<AuditRecord> flush();

  /// Whether `due` will return something later.
  [[nodiscard]] bool has_pending() const noexcept { return !windows_.empty(); }

 private:
  using Key = std::pair<std::string, std::string>;  // address, reason
  struct Window {
    Instant end;
    AuditRecord last;         // the record to be written at the end of the window
    std::uint64_t count = 0;  // combined so far
  };

  [[nodiscard]] static AuditRecord take_record(Window& open);

  std::map<Key, Window> windows_;
};

}  // namespace p2p

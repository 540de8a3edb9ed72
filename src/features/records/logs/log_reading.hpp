// LogReading: one reader that follows the node's log, for `system.read_log`. It remembers the number of the last line it
// has read and goes on there in the log's ring buffer, so it needs no memory of its own.
//
// Threads: the main loop. Lifetime: the ring outlives it.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <vector>

#include <system/node_records.hpp>

#include "base/log/log_ring.hpp"
#include "records/logs/log_page.hpp"

namespace p2p {

class LogReading final : public system_service::LogLines {
 public:
  /// Which log, and all who read it.
  struct Source {
    LogRing& ring;
    LogOrigin origin;
    std::set<LogReading*>& readers;
  };
  /// Throws Error invalid_params. `now`: for `since`.
  LogReading(Source source, const system_service::LogFilter& filter, WallTime now);
  LogReading(const LogReading&) = delete;
  LogReading& operator=(const LogReading&) = delete;
  ~LogReading() override;

  /// Throws Error draining after `end`.
  [[nodiscard]] std::vector<Value> next() override;
  void notify(std::function<void()> callback) override;
  /// The node takes no calls any more: a reader that follows would keep it from stopping.
  void end();

 private:
  void begin_after(std::string_view position);
  void begin_with(std::size_t tail);

  const Source source_;
  LogQuery query_;
  std::uint64_t last_read_ = 0;
  std::uint64_t last_told_ = 0;  // the last number that the reader knows a position of
  const std::uint64_t end_;      // the newest past line
  bool is_live_ = false;         // the past lines have been read
  bool has_ended_ = false;
  std::function<void()> callback_;  // as in notify
};

}  // namespace p2p

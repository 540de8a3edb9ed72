// CallEvents: the calls from outside for the event `call` of GET /events, read while a stream wants them.
//
// A busy node has more calls than anybody can read, so some are left out. Each has a number, also those that are
// left out: a reader that remembers the last one can tell how many it has missed.
//
// Threads: the main loop.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>

#include "base/threads/executor.hpp"
#include "telemetry/trace_reader.hpp"

namespace p2p {

class CallEvents {
 public:
  static constexpr std::chrono::milliseconds interval{250};
  /// Calls of one loop at a time: 200 a second. A web page can show no more.
  static constexpr std::size_t max_calls = 50;
  static constexpr std::size_t capacity = 500;  ///< events for clients that are behind

  /// `node`: the id of this one. `on_calls` is called when there are new ones.
  CallEvents(Executor& executor, std::string node, std::function<TraceReader()> follow,
             std::function<void()> on_calls)
      : executor_(executor),
        node_(std::move(node)),
        follow_(std::move(follow)),
        on_calls_(std::move(on_calls)) {}
  CallEvents(const CallEvents&) = delete;
  CallEvents& operator=(const CallEvents&) = delete;
  ~CallEvents() { executor_.cancel(timer_); }

  /// Whether a stream wants calls.
  void set_wanted(bool wanted);

  [[nodiscard]] std::uint64_t newest() const noexcept { return newest_; }
  /// Appends the next event after number `last`, and before it how many calls are missing; sets `last`. False when
  /// there is none.
  bool append_next(std::uint64_t& last, std::string& text) const;

 private:
  struct Event {
    std::uint64_t number;
    std::string text;
  };
  void read_later();
  void read();

  Executor& executor_;
  const std::string node_;
  const std::function<TraceReader()> follow_;
  const std::function<void()> on_calls_;
  std::optional<TraceReader> reader_;  // while a stream wants calls
  std::deque<Event> events_;
  std::uint64_t newest_ = 0;
  Executor::TimerId timer_ = 0;
};

}  // namespace p2p

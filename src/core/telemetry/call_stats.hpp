// CallStats: for each method the number of calls, their outcomes and durations.
//
// A CallStatsTable has a row for each method and a column for each loop; a CallStats is the column of one
// loop. So counting is a plain addition without atomic read-modify-write, and readers add up the columns. A
// method keeps its numbers across reloads, under its name.
//
// Threads: a CallStats belongs to its loop; the main loop adds and reads rows. A method's row exists before
//          the method is published.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <p2p/error.hpp>

#include "base/threads/tally.hpp"

namespace p2p {

class CallStatsTable;

class CallStats {
 public:
  /// Upper bounds of the histogram, 1 us to 10 s in steps of about 1-2.5-5.
  static constexpr std::array<std::int64_t, 22> bounds_ns = {
      1'000,         2'500,         5'000,         10'000,        25'000,      50'000,
      100'000,       250'000,       500'000,       1'000'000,     2'500'000,   5'000'000,
      10'000'000,    25'000'000,    50'000'000,    100'000'000,   250'000'000, 500'000'000,
      1'000'000'000, 2'500'000'000, 5'000'000'000, 10'000'000'000};
  static constexpr std::size_t outcomes =
      1 + static_cast<std::size_t>(Errc::audit_unavailable) + 1;  // ok, then Errc

  /// The numbers of one method, on one loop or added up for all.
  struct alignas(64) Method {
    std::string service, method;
    Tally started, ended, timed, sum_ns;
    Tally cached;                                           ///< of the ended ones: served from the cache
    std::array<Tally, outcomes> by_outcome{};               ///< 0 = ok, else 1 + Errc
    std::array<Tally, bounds_ns.size() + 1> by_duration{};  ///< of the timed ones
    [[nodiscard]] std::uint64_t running() const { return started > ended ? started - ended : 0; }
    /// The duration that the fraction `share` (0 to 1) of the timed calls did not exceed, interpolated within
    /// its bucket; 0 without timed calls. Durations above the last bound count as the bound.
    [[nodiscard]] double quantile_ns(double share) const;
    void add(const Method& other);
  };
  /// A method's row on the first loop; the other loops' follow it in memory.
  using MethodId = Method*;

  /// The row of a method, the same for every loop. Call on the main loop.
  [[nodiscard]] MethodId id_of(std::string_view service, std::string_view method);
  /// The row for calls of methods that do not exist: service "_unknown", method "_unknown".
  [[nodiscard]] MethodId unknown() const noexcept { return unknown_; }

  /// Counts a call. True for one call in 64, and for the next ones after `time_next_calls`: measure its
  /// duration and pass it to `add_duration`. Reading the clock for each would double the cost of a local call.
  [[nodiscard]] bool begin(MethodId id) noexcept {
    ++totals_.started;
    Method& figures = id[loop_];
    const std::uint64_t before = figures.started;
    figures.started.set(before + 1);
    if ((before & 63) == 0) return true;
    const std::uint32_t left = timed_next_.load(std::memory_order_relaxed);
    if (left == 0) [[likely]]
      return false;
    timed_next_.store(left - 1, std::memory_order_relaxed);
    return true;
  }
  /// Any thread. One that counts a call at the same time may undo it, until the next time.
  void time_next_calls(std::uint32_t calls) noexcept { timed_next_.store(calls, std::memory_order_relaxed); }
  void end_ok(MethodId id) noexcept {
    ++totals_.ok;
    ++id[loop_].ended;
    ++id[loop_].by_outcome[0];
  }
  void end_failed(MethodId id, Errc code) noexcept;
  /// A call that was served from the cache.
  void count_cached(MethodId id) noexcept {
    ++totals_.started;
    ++id[loop_].started;
    end_ok(id);
    ++id[loop_].cached;  // last: never more than ended
  }
  void add_duration(MethodId id, std::int64_t duration_ns) noexcept;
  /// The caller stopped waiting while the method still runs; its end is counted later.
  void count_abandoned(Errc why) noexcept {
    ++(why == Errc::timeout ? totals_.timed_out : totals_.abandoned);
  }
  /// A call that was refused before it ran (unknown, forbidden, overloaded).
  void count_refused(MethodId id, Errc code) noexcept {
    (void)begin(id);
    end_failed(id, code);
  }

  /// Of this loop. Any thread may call these; on other threads the value may be slightly old.
  [[nodiscard]] std::uint64_t started() const noexcept { return totals_.started; }
  [[nodiscard]] std::uint64_t succeeded() const noexcept { return totals_.ok; }
  [[nodiscard]] std::uint64_t ended() const noexcept { return totals_.ok + totals_.failed; }
  [[nodiscard]] std::uint64_t running() const noexcept {
    // read first: otherwise a call that starts meanwhile could make the result negative
    const std::uint64_t over = ended();
    const std::uint64_t begun = totals_.started;
    return begun > over ? begun - over : 0;
  }
  [[nodiscard]] std::uint64_t abandoned_by_caller() const noexcept { return totals_.abandoned; }
  [[nodiscard]] std::uint64_t abandoned_by_deadline() const noexcept { return totals_.timed_out; }

  /// The sum of all loops.
  [[nodiscard]] const CallStatsTable& table() const noexcept { return table_; }

 private:
  friend class CallStatsTable;
  CallStats(CallStatsTable& table, unsigned loop, MethodId unknown)
      : table_(table), loop_(loop), unknown_(unknown) {}

  struct alignas(64) Totals {
    Tally started, ok, failed, abandoned, timed_out;
    std::array<Tally, bounds_ns.size() + 1> by_duration{};
  };
  CallStatsTable& table_;
  const unsigned loop_;
  const MethodId unknown_;
  std::atomic<std::uint32_t> timed_next_{0};
  Totals totals_;
};

class CallStatsTable {
 public:
  explicit CallStatsTable(unsigned loops = 1);
  CallStatsTable(const CallStatsTable&) = delete;
  CallStatsTable& operator=(const CallStatsTable&) = delete;
  ~CallStatsTable();

  [[nodiscard]] CallStats& loop(unsigned number) noexcept { return *loops_[number]; }
  [[nodiscard]] unsigned loops() const noexcept { return static_cast<unsigned>(loops_.size()); }
  [[nodiscard]] CallStats::MethodId id_of(std::string_view service, std::string_view method);

  /// The functions below add up all loops.
  [[nodiscard]] CallStats::Method sum(CallStats::MethodId id) const;
  /// Of every method, in the order in which they were added.
  [[nodiscard]] std::vector<CallStats::Method> methods() const;
  [[nodiscard]] std::uint64_t started() const noexcept { return sum(&CallStats::started); }
  [[nodiscard]] std::uint64_t succeeded() const noexcept { return sum(&CallStats::succeeded); }
  [[nodiscard]] std::uint64_t ended() const noexcept { return sum(&CallStats::ended); }
  [[nodiscard]] std::uint64_t running() const noexcept { return sum(&CallStats::running); }
  [[nodiscard]] std::uint64_t abandoned_by_caller() const noexcept {
    return sum(&CallStats::abandoned_by_caller);
  }
  [[nodiscard]] std::uint64_t abandoned_by_deadline() const noexcept {
    return sum(&CallStats::abandoned_by_deadline);
  }
  /// The timed calls of all methods, by duration; the other members are empty.
  [[nodiscard]] CallStats::Method durations() const;
  /// Mean of the timed calls, in nanoseconds; 0 before the first.
  [[nodiscard]] double mean_ns() const;

 private:
  [[nodiscard]] std::uint64_t sum(std::uint64_t (CallStats::*figure)() const noexcept) const noexcept;

  const unsigned columns_;
  std::vector<std::unique_ptr<CallStats::Method[]>> rows_;
  std::map<std::pair<std::string, std::string>, CallStats::MethodId, std::less<>> ids_;
  std::vector<std::unique_ptr<CallStats>> loops_;
};

}  // namespace p2p

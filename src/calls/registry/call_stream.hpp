// CallStream: connects a method that yields items with their reader: a service that reads item by item, an
// HTTP client that takes items as fast as its socket does, or a receiver that wants one array.
//
// Items are buffered in the method's own coroutine, in its own types. With 64 buffered items the method is
// suspended, and it resumes when half of them are read. A method that yields without a pause returns control
// to the loop after a time slice. Reader and method wake each other through the loop, once for many items.
//
// Threads:  one loop.
// Lifetime: the record's.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include <p2p/error.hpp>
#include <p2p/stream.hpp>

#include "base/threads/executor.hpp"

namespace p2p {

class CallRunner;
struct CallRecord;

class CallStream final : public detail::StreamPeer {
 public:
  static constexpr std::size_t max_buffered_items = 64;  ///< items buffered for a slow reader
  static constexpr std::size_t resume_at = 32;
  static constexpr std::chrono::milliseconds max_turn{10};  ///< without a pause; how long others wait
  static constexpr std::size_t max_collected_bytes = 16 * 1024 * 1024;  ///< bytes of JSON; memory of one call

  CallStream(CallRunner& runner, CallRecord& record, bool collects);
  ~CallStream();

  bool yielded(detail::Waiting& yield) override;
  void forget(detail::Waiting& yield) noexcept override;
  /// The method has ended. True: there are items left to read.
  [[nodiscard]] bool on_method_ended();

  [[nodiscard]] bool has_item() const noexcept;
  [[nodiscard]] bool has_ended() const noexcept { return ended_; }
  /// The reader found nothing: it is woken when there is something to read.
  void wait_for_item() noexcept { reader_waits_ = true; }
  /// The reader took an item.
  void on_item_taken();
  /// There is no reader any more.
  void abandon();
  /// The result of a stream without an item reader: the array, or the error.
  void finish(Value& result, std::optional<Error>& failure);

 private:
  void collect();
  bool wait(detail::Waiting& yield);
  void resume_method_soon();
  void resume_method();
  void wake_reader_soon();
  void wake_reader();
  [[nodiscard]] detail::StreamPromiseBase& promise() const noexcept;

  CallRunner& runner_;
  CallRecord& record_;
  bool collects_, ended_ = false, reader_waits_ = false;
  detail::Waiting* yield_ = nullptr;  // where the method is suspended
  Executor::TimerId method_timer_ = 0, reader_timer_ = 0;
  Instant turn_end_;
  Value items_;
  std::size_t size_ = 0;
  std::optional<Error> failure_;
};

}  // namespace p2p

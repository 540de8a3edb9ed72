// ReceivedItems: the items of a stream that runs in another process, from their arrival until the caller has
// read them. For an OutstandingCall, which grants the sender more items itself.
//
// Threads: the caller's loop.
#pragma once

#include <list>
#include <optional>
#include <utility>

#include "registry/call_runner.hpp"

namespace p2p {

class ReceivedItems {
 public:
  void add(Value item) { items_.push_back(std::move(item)); }
  /// No item follows. The reader gets `error` after the last one.
  void end(std::optional<Error> error) {
    has_ended_ = true;
    error_ = std::move(error);
  }

  [[nodiscard]] bool empty() const noexcept { return items_.empty(); }
  [[nodiscard]] bool has_ended() const noexcept { return has_ended_; }
  /// Whether the next item or the end can be read.
  [[nodiscard]] bool is_readable() const noexcept { return !items_.empty() || has_ended_; }
  /// False at the end, with its error.
  [[nodiscard]] bool take(Value& item, std::optional<Error>& error) {
    if (items_.empty()) {
      error = std::move(error_);
      return false;
    }
    item = std::move(items_.front());
    items_.pop_front();
    return true;
  }

  /// The reader found nothing: the next `wake_reader` wakes it.
  void wait() noexcept { reader_waits_ = true; }
  void wake_reader(CallRunner& runner, CallRecord& record) {
    if (std::exchange(reader_waits_, false)) runner.outstanding().wake_reader(record);
  }

 private:
  std::list<Value> items_;  // a list needs no memory while it is empty, as it is for most calls
  std::optional<Error> error_;
  bool has_ended_ = false, reader_waits_ = true;
};

}  // namespace p2p

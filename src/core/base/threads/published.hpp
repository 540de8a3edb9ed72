// Published: an immutable value that is replaced as a whole. Readers keep the version they got. The lock is
// held only while a pointer is copied.
//
// Not std::atomic<std::shared_ptr>: the one of libstdc++ 12 releases its internal lock without ordering the
// read before it, a data race that ThreadSanitizer reports.
//
// Threads: any.
#pragma once

#include <memory>
#include <mutex>
#include <utility>

namespace p2p {

template <class T>
class Published {
 public:
  using Pointer = std::shared_ptr<const T>;

  explicit Published(Pointer first = std::make_shared<const T>()) : current_(std::move(first)) {}

  /// Never null.
  [[nodiscard]] Pointer get() const {
    const std::lock_guard lock(mutex_);
    return current_;
  }
  void set(Pointer next) {
    const std::lock_guard lock(mutex_);
    current_.swap(next);  // the old value is destroyed after the lock is released
  }

 private:
  mutable std::mutex mutex_;
  Pointer current_;
};

}  // namespace p2p

// ConcurrencySlot: lets a call count against its method's max_concurrency for as long as its work runs. Work that can
// outlive the method's coroutine, such as a job of `run_blocking` or a request to a service's process, keeps a pointer:
//
//   std::shared_ptr<ConcurrencySlot> slot = ConcurrencySlot::of(context);
//
// The next call starts when the coroutine has ended and the last pointer is gone. A slot does not pin the generation.
//
// Threads: the home loop, also to release a pointer.
#pragma once

#include <functional>
#include <memory>

#include <p2p/context.hpp>

namespace p2p {

class CallRunner;
class ConcurrencyLimiter;

class ConcurrencySlot {
 public:
  /// Null unless `context` is that of a method with a limit.
  [[nodiscard]] static std::shared_ptr<ConcurrencySlot> of(const Context& context);

  ConcurrencySlot(CallRunner& runner, std::shared_ptr<ConcurrencyLimiter> limiter);
  ConcurrencySlot(const ConcurrencySlot&) = delete;
  ConcurrencySlot& operator=(const ConcurrencySlot&) = delete;
  ~ConcurrencySlot();

  /// For the limiter: the coroutine has ended, and this object counts in its place.
  void take_over() noexcept { is_counted_ = true; }

  std::move_only_function<void()> on_free;  ///< optional; called when all work has ended

 private:
  CallRunner& runner_;
  std::shared_ptr<ConcurrencyLimiter> limiter_;
  bool is_counted_ = false;
};

}  // namespace p2p

// Task<T>: the return type of a method or function that waits with co_await.
//
//   Task<int> count() { co_return 42; }        int n = co_await count();
//
// A Task starts when it is awaited, on the loop of the coroutine that awaits it, and gets that coroutine's
// Context. When it ends, it resumes that coroutine directly (symmetric transfer), so nested Tasks use neither
// the loop's queue nor the stack. Coroutine frames come from a free list per thread.
//
// Lifetime: destroying a Task destroys its suspended coroutine and all its local variables.
// Limits: a Task can be awaited once, by one coroutine. Awaiting an empty Task<> (`return {};`) does nothing;
// awaiting an empty Task<T> throws method_failed.
#pragma once

#include <coroutine>
#include <cstddef>
#include <exception>
#include <optional>
#include <type_traits>
#include <utility>

#include <p2p/value.hpp>

namespace p2p {

class Context;
template <class T = void>
class Task;

namespace detail {

[[noreturn]] P2P_API void throw_empty_task();
[[nodiscard]] P2P_API void* take_frame(std::size_t size);
P2P_API void give_frame(void* frame, std::size_t size) noexcept;

/// Called when a coroutine that no other one awaits has ended; so the node learns that a call has finished.
/// `done` may destroy the frame.
struct Completion {
  void (*done)(Completion*) noexcept = nullptr;
};

struct PromiseBase {
  std::coroutine_handle<> continuation;
  Completion* completion = nullptr;
  Context* context = nullptr;
  std::exception_ptr error;

  static void* operator new(std::size_t size) { return take_frame(size); }
  static void operator delete(void* frame, std::size_t size) noexcept { give_frame(frame, size); }

  struct Final {
    [[nodiscard]] bool await_ready() const noexcept { return false; }
    template <class P>
    std::coroutine_handle<> await_suspend(std::coroutine_handle<P> self) const noexcept {
      PromiseBase& promise = self.promise();
      if (promise.continuation) return promise.continuation;
      if (promise.completion != nullptr) promise.completion->done(promise.completion);
      return std::noop_coroutine();
    }
    void await_resume() const noexcept {}
  };
  [[nodiscard]] std::suspend_always initial_suspend() const noexcept { return {}; }
  [[nodiscard]] Final final_suspend() const noexcept { return {}; }
  void unhandled_exception() noexcept { error = std::current_exception(); }
};

/// A method's coroutine as the node sees it, without its type.
struct Frame {
  std::coroutine_handle<> handle;
  PromiseBase* promise = nullptr;
};

template <class T>
struct Promise : PromiseBase {
  std::optional<T> result;
  Task<T> get_return_object() noexcept;
  void return_value(T value) { result.emplace(std::move(value)); }
  T take() {
    if (error) std::rethrow_exception(std::move(error));
    return std::move(*result);
  }
};

template <>
struct Promise<void> : PromiseBase {
  Task<void> get_return_object() noexcept;
  void return_void() const noexcept {}
  void take() {
    if (error) std::rethrow_exception(std::move(error));
  }
};

}  // namespace detail

template <class T>
class [[nodiscard("a Task does nothing until it is co_await'ed")]] Task {
 public:
  using value_type = T;
  using promise_type = detail::Promise<T>;
  using handle_type = std::coroutine_handle<promise_type>;

  Task() noexcept = default;
  explicit Task(handle_type handle) noexcept : handle_(handle) {}
  Task(Task&& other) noexcept : handle_(std::exchange(other.handle_, {})) {}
  Task& operator=(Task&& other) noexcept {
    if (this != &other) {
      reset();
      handle_ = std::exchange(other.handle_, {});
    }
    return *this;
  }
  Task(const Task&) = delete;
  Task& operator=(const Task&) = delete;
  ~Task() { reset(); }
#if defined(__clang__) && defined(__cpp_deleted_function)
#pragma clang diagnostic push
#pragma clang diagnostic ignored "-Wc++26-extensions"
  /// Gives `return 42;` in a method a compiler error of one line that names the correction.
  template <class U>
    requires(!std::is_same_v<std::remove_cvref_t<U>, Task> &&
             !std::is_same_v<std::remove_cvref_t<U>, handle_type>)
  Task(U&&) = delete("use co_return instead of return");  // NOLINT(google-explicit-constructor)
#pragma clang diagnostic pop
#endif

  [[nodiscard]] bool await_ready() const noexcept { return !handle_; }
  template <class P>
  std::coroutine_handle<> await_suspend(std::coroutine_handle<P> awaiter) noexcept {
    handle_.promise().continuation = awaiter;
    handle_.promise().context = awaiter.promise().context;
    return handle_;
  }
  T await_resume() {
    if (!handle_) {
      if constexpr (std::is_void_v<T>)
        return;
      else
        detail::throw_empty_task();
    }
    return handle_.promise().take();
  }

  // For code that runs a Task from outside a coroutine, such as the node.
  [[nodiscard]] handle_type handle() const noexcept { return handle_; }
  [[nodiscard]] explicit operator bool() const noexcept { return static_cast<bool>(handle_); }
  [[nodiscard]] bool done() const noexcept { return handle_ && handle_.done(); }
  void reset() noexcept {
    if (handle_) std::exchange(handle_, {}).destroy();
  }
  /// Returns the frame and leaves this Task empty; the caller must destroy the frame.
  [[nodiscard]] detail::Frame release() noexcept { return {handle_, &std::exchange(handle_, {}).promise()}; }

 private:
  handle_type handle_{};
};

template <class T>
Task<T> detail::Promise<T>::get_return_object() noexcept {
  return Task<T>(std::coroutine_handle<Promise>::from_promise(*this));
}
inline Task<void> detail::Promise<void>::get_return_object() noexcept {
  return Task<void>(std::coroutine_handle<Promise>::from_promise(*this));
}

}  // namespace p2p

// HostCall: one request to the process of a service. It lives in the frame of the coroutine that waits for
// the response:
//
//   HostCall call(host, runtime(), co_await this_call());
//   call.send_request("invoke", params);
//   while (!call.is_done()) co_await call.next_event();
//   co_return call.take_result();
//
// When the coroutine is stopped (the deadline has passed or the caller has disconnected), `next_event` throws
// and the process gets a cancel notification.
//
// Threads:  the home loop's.
// Lifetime: the coroutine's frame.
#pragma once

#include <coroutine>
#include <cstdint>
#include <deque>
#include <optional>
#include <string_view>

#include <p2p/waiting.hpp>

#include "base/result.hpp"

namespace p2p {

class ServiceHost;

class HostCall {
 public:
  static constexpr std::size_t first_items = 64;  ///< items of a stream that may be sent before we grant more

  HostCall(ServiceHost& host, detail::Runtime& runtime, const Context& context)
      : host_(host), runtime_(runtime), context_(context) {}
  HostCall(const HostCall&) = delete;
  HostCall& operator=(const HostCall&) = delete;
  /// Cancels the request if there is no response yet.
  ~HostCall();

  void send_request(std::string_view method, Value params);
  /// The same for a stream, whose items arrive before the response.
  void send_stream_request(std::string_view method, Value params) {
    credit_ = first_items;
    send_request(method, std::move(params));
  }
  /// Responds to the process's `hello`; done when the process reports that the service is ready.
  void respond_to_hello(Value response);
  /// Waits until the process has exited.
  void wait_for_exit();
  [[nodiscard]] bool is_done() const noexcept { return result_.has_value(); }
  /// The result; throws the Error if the response is one.
  [[nodiscard]] Value take_result();

  [[nodiscard]] bool has_item() const noexcept { return !items_.empty(); }
  [[nodiscard]] Value take_item();

  /// Awaits the next item or the response.
  class NextEvent {
   public:
    explicit NextEvent(HostCall& call) : call_(call) {}
    NextEvent(const NextEvent&) = delete;
    NextEvent& operator=(const NextEvent&) = delete;
    ~NextEvent() { call_.stop_waiting(waiting_); }

    [[nodiscard]] bool await_ready() const noexcept { return call_.is_done() || call_.has_item(); }
    template <class P>
    bool await_suspend(std::coroutine_handle<P> waiter) {
      return detail::bind(waiting_, waiter) && call_.wait(waiting_);
    }
    void await_resume() { detail::throw_if_stopped(waiting_.stopped); }

   private:
    HostCall& call_;
    detail::Waiting waiting_;
  };
  [[nodiscard]] NextEvent next_event() { return NextEvent(*this); }

  // Called by ServiceHost.
  [[nodiscard]] const Context& context() const noexcept { return context_; }
  void on_response(Result<Value> result);
  /// False when the process sends more than was granted, or too much data. `size`: bytes of all items.
  [[nodiscard]] bool on_items(Value items, std::size_t size);
  void on_progress(double value, std::string_view text);

 private:
  bool wait(detail::Waiting& waiting);
  void stop_waiting(detail::Waiting& waiting) noexcept;
  void wake();

  ServiceHost& host_;
  detail::Runtime& runtime_;
  const Context& context_;
  detail::Waiting* waiting_ = nullptr;
  std::int64_t id_ = 0;
  std::optional<Result<Value>> result_;
  static constexpr std::size_t max_unread_bytes =
      256 * 1024 * 1024;                             // bytes as received; they need more in memory
  std::deque<std::pair<Value, std::size_t>> items_;  // with their approximate size
  std::size_t credit_ = 0, taken_without_grant_ =
                               0;  // items granted to the process; items taken but not granted again yet
  std::size_t unread_bytes_ = 0;   // bytes in items_
};

}  // namespace p2p

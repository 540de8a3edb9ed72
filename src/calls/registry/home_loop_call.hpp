// HomeLoopCall: a call made on a side loop to a method that only the home loop may run. It is posted to the
// home loop, runs there as a call of its own with the caller's identity, trace and deadline, and posts the
// result back. The calling coroutine stays on its loop and resumes there.
//
// Items of a stream come in batches. The next batch is sent when the reader has taken the one before, so the
// method is suspended for a slow reader as it would be on its own loop.
//
// Threads:  members under "calling loop" belong to the loop that made the call, those under "home loop" to
//           the home loop.
// Lifetime: shared by both loops; destroyed by whichever releases it last.
#pragma once

#include <atomic>
#include <coroutine>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <p2p/task.hpp>

#include "registry/call_record.hpp"

namespace p2p {

class HomeLoopCall final : public OutstandingCall,
                           public std::enable_shared_from_this<HomeLoopCall>,
                           private detail::Completion {
 public:
  static constexpr std::size_t max_batch = 64;  ///< items of a stream in one batch

  /// What to call, copied from the caller's record.
  struct CallData {
    std::string service, method;
    Value arguments;
    detail::CallOptions options{};
    bool wants_items = false;
  };
  /// Calling loop. The method is not started after `deadline_ns`. `method_stats` are the method's.
  HomeLoopCall(CallRunner& caller, CallRunner& home, CallRecord& record, CallData request,
               CallStats::MethodId method_stats, std::int64_t deadline_ns);
  ~HomeLoopCall() override;

  // Calling loop.
  void send() override;
  void abandon(Stop why) override;
  [[nodiscard]] bool is_readable() const noexcept override { return !items_.empty() || ended_; }
  [[nodiscard]] bool take_item(Value& item, std::optional<Error>& error) override;
  void request_items() override;
  [[nodiscard]] std::string path() const override { return service_ + '/' + method_; }
  [[nodiscard]] std::int64_t age_ns() const noexcept override { return outer_.result_age_ns; }
  [[nodiscard]] bool reported_failure() const noexcept override { return pending_.reported_failure; }

 private:
  class NextBatchAwaiter;
  struct Update {
    std::vector<Value> items;
    bool ended = true;
    std::optional<Error> error;
  };
  void run();
  Task<> await_result();
  Task<> read_stream();
  void resume_task();
  void stop(Stop why);
  static void on_task_ended(detail::Completion* completion) noexcept;
  void post_update(Update update);
  void on_update(Update update);

  CallRunner& caller_;
  CallRunner& home_;
  const std::string service_, method_;
  const CallStats::MethodId method_stats_;
  const std::int64_t deadline_ns_;
  std::atomic<bool> abandoned_{false};  // set: do not start the method any more

  // Calling loop.
  CallRecord* record_;  // null once no caller waits
  std::deque<Value> items_;
  std::optional<Error> error_;
  bool ended_ = false, items_requested_ = true;

  // Home loop.
  CallRecord outer_;  // stands for the caller's record: identity, trace, what it awaits
  detail::PendingCall pending_;
  Task<> task_;
  std::vector<Value> batch_;
  std::coroutine_handle<> paused_task_;            // the task, while the reader has enough items
  std::shared_ptr<HomeLoopCall> self_while_home_;  // keeps this object alive while the home loop uses it
};

}  // namespace p2p

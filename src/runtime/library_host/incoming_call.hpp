// IncomingCall: one request `invoke` from the node: runs the method and sends its response.
//
// Threads:  the loop's.
// Lifetime: its owner's, which destroys it after `done`, but not inside it.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "host/host_channel.hpp"
#include "registry/call_runner.hpp"
#include "registry/concurrency_slot.hpp"

namespace p2p {

class IncomingCall final : public CallReceiver, private detail::ProgressListener {
 public:
  using Done = std::move_only_function<void(std::int64_t id)>;

  IncomingCall(std::int64_t id, HostChannel& channel, CallRunner& runner, Done done);
  IncomingCall(const IncomingCall&) = delete;
  IncomingCall& operator=(const IncomingCall&) = delete;

  void start(const MethodEntry& method, CallRequest request);
  void cancel(Errc why);
  void grant(std::size_t items);

  [[nodiscard]] std::int64_t id() const noexcept { return id_; }
  [[nodiscard]] const LogTrace& trace() const noexcept { return trace_; }
  [[nodiscard]] const CallerPtr& caller() const noexcept { return caller_; }

 private:
  void call_ended(Result<Value> result) override;
  void items_ready() override;
  void progressed(double value, std::string_view text) override;
  void send_items();
  void report_remaining_work();

  const std::int64_t id_;
  HostChannel& channel_;
  CallRunner& runner_;
  Done done_;
  CallRecord* record_ = nullptr;
  std::weak_ptr<ConcurrencySlot> slot_;  // of a method with max_concurrency
  LogTrace trace_;
  CallerPtr caller_;
  Array items_;              // not sent yet
  std::size_t credit_ = 64;  // items that the node has granted
  Value progress_;
  bool has_ended_ = false, too_large_ = false, progress_pending_ = false;
  std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

}  // namespace p2p

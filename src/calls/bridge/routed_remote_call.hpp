// RoutedRemoteCall: one call that runs on another node: it sends the call, returns the result, and tries a
// second node when the first one fails. One of the two may be this node, if its copy of the service is interchangeable.
//
// Threads:  the members below "caller's loop" and "home loop" belong to these.
// Lifetime: as RoutedCall.
#pragma once

#include <string>

#include "bridge/call_router.hpp"
#include "bridge/own_copy_caller.hpp"
#include "bridge/routed_call.hpp"
#include "registry/received_items.hpp"

namespace p2p {

class RoutedRemoteCall final : public RoutedCall, private RemoteListener {
 public:
  /// Caller's loop. Copies the texts that `request` only views.
  RoutedRemoteCall(CallRouter& router, CallRunner& caller, CallRecord& record, RemoteCallRequest request);
  ~RoutedRemoteCall() override;

  // Caller's loop.
  [[nodiscard]] bool is_readable() const noexcept override { return items_.is_readable(); }
  [[nodiscard]] bool take_item(Value& item, std::optional<Error>& error) override;
  void request_items() override { items_.wait(); }
  [[nodiscard]] std::string path() const override { return path_; }
  [[nodiscard]] std::int64_t age_ns() const noexcept override { return age_ns_; }
  [[nodiscard]] bool reported_failure() const noexcept override { return reported_failure_; }
  // still valid after the call has ended
  [[nodiscard]] std::string_view node_id() const noexcept override {
    return is_here() ? std::string_view() : node_;
  }

 private:
  // Home loop.
  void begin() override;
  void stop(Stop why) override;
  void send_to_node(Instant now);
  /// For a call that has not run: whether it now waits for a move. If it cannot wait any longer, `why` says so.
  [[nodiscard]] bool hold(Error& why, bool may_precede_news);
  [[nodiscard]] bool lacks_copy(const Error& why, const CatalogueView& view) const;
  void look_for_copy();
  void send_to_own_copy(const std::string& client);
  [[nodiscard]] bool is_here() const noexcept {
    return own_copy_ != nullptr && node_ == router_.parts_.self.node_id;
  }
  [[nodiscard]] RemoteCaller& carrier() const { return is_here() ? *own_copy_ : router_.parts_.remote; }
  [[nodiscard]] std::string_view caller_id() const noexcept;
  [[nodiscard]] ChoiceLimits choice_limits(std::string_view failed_node) const;
  [[nodiscard]] bool was_deadline_shortened() const;
  void report_outcome(const Error* error);
  void grant_items(std::uint32_t items);
  void record_stats(std::optional<Errc> failure);
  void record_trace(std::optional<Errc> failure);
  [[nodiscard]] std::chrono::nanoseconds elapsed() const;  ///< since the call was sent; never zero
  void retry_when_catalogue_arrives(Error why);
  void finish_failed(Error why);
  void finish_without_node(Error why);
  [[nodiscard]] Error error_of_this_node(Error elsewhere);
  [[nodiscard]] bool retry_on_other_node(const Error& error);
  [[nodiscard]] bool may_run_twice(const Error& error) const;
  [[nodiscard]] bool may_succeed_on_other_copy(const Error& error) const;
  void remote_ended(Result<Value> result, std::int64_t age_ns) override;
  void remote_item(Value item) override;
  void remote_progress(double value, std::string_view text) override;

  // Caller's loop.
  void on_result(Result<Value> result) override;
  void on_item(Value item);

  CallRouter& router_;
  const std::string path_, target_text_;
  std::string params_;
  RemoteCallRequest request_;  // its views refer to the texts above
  const Target target_;
  std::shared_ptr<OwnCopyCaller> own_copy_;  // null: this node is no candidate

  // Caller's loop.
  ReceivedItems items_;
  std::uint32_t ungranted_ = 0;  // items taken by the reader for which no new credit was sent

  // Home loop.
  std::string node_, failed_node_;
  std::uint64_t remote_call_id_ = 0;  // the call's number at the RemoteCaller; 0: none
  CallStats::MethodId stats_id_ = nullptr;
  Executor::TimerId retry_timer_ = 0;
  Instant started_at_{}, waiting_since_{};
  HeldCall held_;
  bool is_own_call_ = false;  // of the service to itself; holding it would delay the old copy's stop
  bool items_came_ = false;
  bool called_by_service_ = false;  // else the request of a client, which has a trace entry of its own
  bool traced_ = false;
  std::uint64_t span_ = 0;
  bool first_may_have_run_ = false;  // the first attempt may have run the method
  std::int64_t age_ns_ = -1;         // of the result; read by the caller once it is there
  bool reported_failure_ = false;    // the same
};

}  // namespace p2p

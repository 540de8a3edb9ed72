// Notifier: the feature's driver. On the coordinator that sends, it reads the cluster's problems and delivers each receiver's
// queue.
//
// Threads: the main loop.
#pragma once

#include "feature/notification_sink.hpp"
#include "fleet/coordinator_table.hpp"
#include "model/rights.hpp"
#include "notify/delivery_order.hpp"
#include "notify/ledger_sharing.hpp"
#include "notify/notify_context.hpp"
#include "notify/notify_documents.hpp"
#include "notify/problem_watch.hpp"
#include "notify/title_routes.hpp"
#include "notify/webhook.hpp"
#include "service_layer/change_route.hpp"

namespace p2p {

class Notifier final : public Feature, public NotificationSink {
 public:
  Notifier(NotifyContext& node, Loop& loop);

  void tick() override;
  void finish(Job done) override { is_used() ? sharing_.flush(std::move(done)) : done(); }
  [[nodiscard]] std::vector<FeatureProblem> problems() const override;
  [[nodiscard]] std::map<std::string, WallTime> muted_machines() const override;
  [[nodiscard]] std::vector<LeftBehind> left_by(const std::string& user) const override;

  [[nodiscard]] Result<void> report(const FailedWork& work) override;
  [[nodiscard]] std::vector<std::string> receivers_of(const std::string& runbook) const override;

 private:
  static constexpr TableSpec table_spec{
      .format = {.name = "receivers and mutes", .prefix = "notify\n", .max_bytes = NotifyTable::max_bytes},
      .path = "/peer/notify",
      .logger = "Notify"};

  /// It starts afresh when the receiver is changed.
  struct Lane {
    NotifyReceiver to;
    ProblemWatch watch{};
    DeliveryOrder order{};
    bool is_sending = false;
  };

  [[nodiscard]] bool is_used() const { return !table_.snapshot().receivers.empty() || sharing_.is_changed(); }
  [[nodiscard]] std::set<std::string> muted_by(const std::vector<NotifyMute>& mutes) const;
  void look_for_problems();
  [[nodiscard]] ProblemSurvey survey(ProblemList list);
  [[nodiscard]] std::string dashboard_origin() const;
  [[nodiscard]] NotifyOutbox outbox_of(const NotifyReceiver& to);
  void send_next(const std::shared_ptr<Lane>& lane);
  void conclude(const std::shared_ptr<Lane>& lane, const DeliveryOutcome& outcome);
  void deliver(const NotifyReceiver& to, Value message, const DeliveryDone& done);
  void await_job(const std::string& job, const DeliveryDone& done);
  [[nodiscard]] Value own_message(const std::string& event, const std::string& text) const;
  [[nodiscard]] NotifyOutbox::Backlog backlog(const NotifyReceiver& to) const;

  // In notify_routes.cpp.
  [[nodiscard]] std::vector<Route> routes();
  template <class In, class Out>
  [[nodiscard]] Route audited(const char* action, void (Notifier::*handler)(const RouteChange<In, Out>&),
                              Route route);
  [[nodiscard]] Result<NotifyListing> list(const Caller& reader);
  [[nodiscard]] std::vector<RuleMachine> machines() const;
  [[nodiscard]] std::vector<Rule> mute_rules(const Caller& user) const;
  /// Narrows the mute of a user who is not an administrator to one of their rules.
  [[nodiscard]] Result<void> admit_mute(MuteRequest& asked, ChangeCall& call) const;
  void set(const RouteChange<NotifyReceiver, ReceiverRow>& change);
  void remove(const RouteChange<NoBody, RemovedReceiver>& change);
  void test(const RouteChange<NoBody, TestedReceiver>& change);
  void mute(const RouteChange<MuteRequest, MuteRow>& change);
  void unmute(const RouteChange<UnmuteRequest, EndedMutes>& change);
  /// `edit` changes the table, and returns the response.
  template <class In, class Out>
  void propose(const RouteChange<In, Out>& change, const auto& edit);

  NotifyContext& node_;
  OutsideHttp http_;
  CoordinatorTable<NotifyTable> table_;
  TitleRoutes title_routes_{node_, table_, table_spec};
  mutable NotifyLedger ledger_{node_.clock};
  LedgerSharing sharing_{node_, ledger_};
  std::uint64_t reported_change_ = 0;  // of the ledger, by the last new failure
  WriteQueue heartbeat_writes_{&node_.loop};
  std::map<std::string, std::shared_ptr<Lane>> lanes_;
  std::map<std::string, FailedWork> held_;  // while the table is unreadable, since rollouts report only once
  std::map<std::string, std::vector<std::string>> last_hubs_;  // of the machines that dial out
  Instant looked_at_{};                                        // the maximum while it looks
};

}  // namespace p2p

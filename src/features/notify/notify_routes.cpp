// Notifier: the routes of /notify. Neither their responses nor the audit log get a URL.
#include <algorithm>

#include "feature/job_spec.hpp"
#include "fleet/table_preview.hpp"
#include "notify/notifier.hpp"
#include "notify/notify_differences.hpp"
#include "service_layer/dry_run.hpp"

namespace p2p {
namespace {

constexpr RoutePolicy manage_notify{.min_role = Role::admin, .scope = "admin:nodes"};

auto no_receiver() { return fail(Errc::not_found, "there is no such receiver; see `p2p_admin notify ls`"); }

}  // namespace

template <class In, class Out>
void Notifier::propose(const RouteChange<In, Out>& change, const auto& edit) {
  const auto response = std::make_shared<Result<Out>>();
  const bool is_urgent = !std::is_same_v<In, NotifyReceiver> && table_.snapshot().version > 0;
  const auto drop_ended_mutes = [this](NotifyTable& table) {
    std::erase_if(table.mutes, [this](const NotifyMute& mute) { return mute.until <= node_.clock.wall(); });
  };
  const auto apply = [&](NotifyTable& table) {
    drop_ended_mutes(table);
    *response = edit(table);
    return *response ? Result<void>() : fail(response->error());
  };
  if (const Preview preview = preview_of(change.call())) {
    const Result<NotifyTable> next = preview_edit(table_, table_spec, apply, is_urgent);
    if (!next) return change.done(fail(next.error()));
    NotifyTable before = table_.snapshot();
    drop_ended_mutes(before);
    compare_notify_tables(before, *next, *preview);
    if constexpr (std::is_same_v<Out, RemovedReceiver>)
      preview->add("receiver " + change.name(), "waiting", (*response)->discarded, {},
                   Differences::Action::remove);
    return finishing(change, preview)(*response);
  }
  table_.propose(
      apply,
      [response, change](const Result<Confirmations>& others) {
        if (!others) return change.done(fail(others.error()));
        (*response)->unreachable = others->unreachable;
        change.done(*response);
      },
      is_urgent);
}

Result<NotifyListing> Notifier::list() {
  if (const auto table = table_.read(); !table) return fail(table.error());
  NotifyListing all;
  for (const NotifyReceiver& to : table_.snapshot().receivers) {
    const auto [waiting, dropped, error, answer, refusal] = backlog(to);
    all.receivers.push_back({to, waiting, dropped, error, answer, refusal});
  }
  for (const NotifyMute& mute : table_.snapshot().mutes)
    if (mute.until > node_.clock.wall()) all.mutes.push_back({mute, muted_by({mute}).size()});
  return all;
}

void Notifier::set(const RouteChange<NotifyReceiver, ReceiverRow>& change) {
  const NotifyReceiver& to = change.body();
  if (!to.runbook.empty())
    if (auto usable = node_.jobs->check_runbook(to.runbook, true); !usable)
      return change.done(fail(usable.error()));
  const ClusterViewPtr view = node_.peers.machines();
  for (const std::string& id : node_.leadership.other_coordinators())
    if (const ClusterMember* const other = view->find(id); to.is_extended() && other != nullptr &&
                                                           other->is_living() &&
                                                           other->level() < NotifyReceiver::extended_level)
      return change.done(fail(Errc::conflict, "--format and --skip-watched: the coordinator " + id +
                                                  " runs an earlier release; upgrade it first"));
  propose(change, [&](NotifyTable& table) -> Result<ReceiverRow> {
    if (auto added = table.set(to); !added) return fail(added.error());
    return ReceiverRow{to};
  });
}

void Notifier::remove(const RouteChange<NoBody, RemovedReceiver>& change) {
  const std::string name = change.name();
  const std::uint64_t before = table_.snapshot().version;
  propose(change, [&](NotifyTable& table) -> Result<RemovedReceiver> {
    const auto removed = std::erase_if(table.receivers, [&](const auto& to) { return to.name == name; });
    if (!remove_skipped(table, "receiver " + name) && removed == 0) return no_receiver();
    return RemovedReceiver{name, NotifyOutbox{ledger_, name}.backlog().waiting};
  });
  if (!change.call().is_dry_run && table_.snapshot().version != before)
    for (const std::string& key : ledger_.keys(name + '/')) ledger_.remove(key);
}

void Notifier::test(const RouteChange<NoBody, TestedReceiver>& change) {
  const NotifyReceiver* const to = table_.snapshot().find(change.name());
  if (to == nullptr) return change.done(no_receiver());
  const Value message = own_message(
      "test", fmt::format("{} tests the receiver {} from {}", change.user(), to->name, node_.facts.node_id));
  deliver(*to, message,
          [this, change, tested = *to, id = message["id"].as_string()](const DeliveryOutcome& outcome) {
            const NotifyOutbox::Backlog queue = backlog(tested);
            const auto lane = lanes_.find(tested.name);
            if (outcome.result && !queue.error.empty() && lane != lanes_.end())
              lane->second->order.end_pause();
            // Beside an error, the answer must be the one that explains it.
            if (queue.error.empty() && table_.snapshot().find(tested.name) != nullptr)
              ledger_.set_text(
                  tested.name + "/answer",
                  outcome.result ? outcome.answer : "the test failed: " + failure_with_answer(outcome));
            if (outcome.result)
              return change.done(TestedReceiver{tested.name, id, outcome.answer, queue.waiting, queue.dropped,
                                                queue.error, queue.refusal});
            std::string text = tested.name + ": not delivered: " + failure_with_answer(outcome);
            if (queue.waiting + queue.dropped > 0)
              text += fmt::format(" ({} waiting, {} dropped)", queue.waiting, queue.dropped);
            change.done(fail(Errc::conflict, text));
          });
}

void Notifier::mute(const RouteChange<MuteRequest, MuteRow>& change) {
  const NotifyMute added{change.body().selection, node_.clock.wall() + change.body().duration, change.user()};
  const std::size_t machines = muted_by({added}).size();
  if (machines == 0) return change.done(fail(Errc::node_not_found, added.name() + " selects no machine"));
  propose(change, [&](NotifyTable& table) {
    std::erase_if(table.mutes, [&](const NotifyMute& old) { return old.selection == added.selection; });
    table.mutes.push_back(added);
    table.written.push_back("mute " + added.name());
    return MuteRow{added, machines};
  });
}

void Notifier::unmute(const RouteChange<UnmuteRequest, EndedMutes>& change) {
  const UnmuteRequest& asked = change.body();
  propose(change, [&](NotifyTable& table) -> Result<EndedMutes> {
    const auto count = [&] { return table.mutes.size() + table.mutes.skipped.size(); };
    const std::size_t before = count();
    if (asked.is_all) table.mutes = {};
    std::erase_if(table.mutes, [&](const NotifyMute& old) { return old.selection == asked.selection; });
    remove_skipped(table, "mute " + asked.selection.text());
    if (count() < before || asked.is_all) return EndedMutes{before - count(), count()};
    return fail(Errc::not_found, "no mute has exactly these selectors; see `p2p_admin notify ls`");
  });
}

template <class In, class Out>
Route Notifier::audited(const char* action, void (Notifier::*handler)(const RouteChange<In, Out>&),
                        Route route) {
  return change_route<In, Out>(std::move(route), action, std::bind_front(handler, this),
                               [this](In&, ChangeCall&) {
                                 const auto table = table_.read();
                                 return table ? Result<void>() : fail(table.error());
                               });
}

std::vector<Route> Notifier::routes() {
  const auto show = [this](ApiContext& api, const Request& request, HttpExchange& exchange) {
    if (parse_query(api, request, exchange))
      document_responder<NotifyListing>(api, request, exchange)(list());
  };
  const std::vector errors{Errc::not_found, Errc::conflict};
  // clang-format off
  return {
      {.verb = "GET", .pattern = "/notify", .handler = show, .policy = manage_notify,
       .doc = {.id = "listReceivers", .tag = "Administration", .summary = "List the receivers of notifications, and the mutes",
               .response_type = &NotifyListing::document}},
      audited("notify.set", &Notifier::set,
        {.verb = "POST", .pattern = "/notify/receivers", .policy = manage_notify, .query = {"dry_run"}, .needs_writer = true,
         .doc = {.id = "setReceiver", .tag = "Administration", .summary = "Add or replace a receiver of notifications",
                 .example = R"({"name": "ops", "runbook": "mail", "on": ["failed"]})", .errors = errors}}),
      audited("notify.remove", &Notifier::remove,
        {.verb = "DELETE", .pattern = "/notify/receivers/{receiver}", .policy = manage_notify, .query = {"dry_run"}, .needs_writer = true,
         .doc = {.id = "removeReceiver", .tag = "Administration", .summary = "Remove a receiver and its undelivered events",
                 .errors = errors}}),
      audited("notify.test", &Notifier::test,
        {.verb = "POST", .pattern = "/notify/receivers/{receiver}/test", .policy = manage_notify,
         .doc = {.id = "testReceiver", .tag = "Administration", .summary = "Send a test message from this coordinator",
                 .errors = errors}}),
      audited("notify.mute", &Notifier::mute,
        {.verb = "POST", .pattern = "/notify/mute", .policy = manage_notify, .query = {"dry_run"}, .needs_writer = true,
         .doc = {.id = "muteMachines", .tag = "Administration", .summary = "Silence notifications about machines for a time",
                 .example = R"({"nodes": ["*"], "duration_ms": 7200000})", .errors = {Errc::node_not_found, Errc::conflict}}}),
      audited("notify.unmute", &Notifier::unmute,
        {.verb = "POST", .pattern = "/notify/unmute", .policy = manage_notify, .query = {"dry_run"}, .needs_writer = true,
         .doc = {.id = "unmuteMachines", .tag = "Administration", .summary = "End mutes early",
                 .example = R"({"all": true})", .errors = errors}}),
  };
  // clang-format on
}

}  // namespace p2p

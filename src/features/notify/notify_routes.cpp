// Notifier: the routes of /notify. Neither their responses nor the audit log get a URL.
#include <algorithm>

#include "bridge/selector_checks.hpp"
#include "feature/job_spec.hpp"
#include "fleet/table_preview.hpp"
#include "model/rule_selection.hpp"
#include "model/selection_arguments.hpp"
#include "notify/notifier.hpp"
#include "notify/notify_differences.hpp"
#include "service_layer/dry_run.hpp"

namespace p2p {
namespace {

constexpr RoutePolicy manage_notify{.min_role = Role::admin, .scope = "admin:nodes"};
constexpr RoutePolicy manage_mutes{
    .min_role = Role::admin, .scope = "admin:nodes", .rules = actions_of(Action::mute)};
/// For each user who is not an administrator, so that none can fill the table.
constexpr std::ptrdiff_t max_mutes_by_rule = 32;

/// Makes the audit records name the rule.
void record_mute_rule(const Rule& rule, AuditEvent& event) {
  if (std::ranges::count(event.caller->rules, rule.id) > 0) return;
  auto admitted = std::make_shared<Caller>(*event.caller);
  admitted->rules.push_back(rule.id);
  event.caller = std::move(admitted);
}

Error beyond_mute_rules(const std::string& what) {
  return {Errc::forbidden, what, Value{{"reason", "rule"}, {"hint", "list your rules: p2p_admin allow ls"}}};
}

auto no_receiver() { return fail(Errc::not_found, "there is no such receiver; see `p2p_admin notify ls`"); }

}  // namespace

template <class In, class Out>
void Notifier::propose(const RouteChange<In, Out>& change, const auto& edit) {
  const auto response = std::make_shared<Result<Out>>();
  const auto drop_ended_mutes = [this](NotifyTable& table) {
    std::erase_if(table.mutes, [this](const NotifyMute& mute) { return mute.until <= node_.clock.wall(); });
  };
  const auto differences = std::make_shared<Differences>();
  const auto apply = [&](NotifyTable& table) -> Result<void> {
    drop_ended_mutes(table);
    const NotifyTable before = table;
    *response = edit(table);
    if (!*response) return fail(response->error());
    *differences = {};
    bool keeps_url = false;
    if constexpr (std::is_same_v<In, NotifyReceiver>) keeps_url = change.body().keeps_url;
    compare_notify_tables(before, table, *differences, keeps_url);
    return {};
  };
  if (change.call().is_dry_run) {
    const Result<NotifyTable> next = preview_edit(table_, table_spec, apply);
    if (!next) return change.done(fail(next.error()));
    if constexpr (std::is_same_v<Out, RemovedReceiver>)
      differences->add("receiver " + change.name(), "waiting", (*response)->discarded, {},
                       Differences::Action::remove);
    return finishing(change, differences)(*response);
  }
  table_.propose(apply, [response, change, differences](const Result<Confirmations>& others) {
    if (!others) return change.done(fail(others.error()));
    differences->record_in(change.call().event.params);
    (*response)->unreachable = others->unreachable;
    change.done(*response);
  });
}

std::vector<RuleMachine> Notifier::machines() const {
  const ClusterViewPtr view = node_.peers.machines();
  std::vector<RuleMachine> all;
  for (const ClusterMember& member : view->members()) all.push_back({member.id, member.labels});
  return all;
}

std::vector<Rule> Notifier::mute_rules(const Caller& user) const {
  std::vector<Rule> rules;
  for (const Rule& rule : node_.peers.rights().rules_of(user))
    if (rule.kind() == Action::mute) rules.push_back(rule);
  return rules;
}

Result<void> Notifier::admit_mute(MuteRequest& asked, ChangeCall& call) const {
  const CallerPtr& user = call.request.caller;
  if (auto valid = check_nodes_and_labels(read_body(call.api, call.request).value_or(Value())); !valid)
    return valid;
  const auto is_renewed = [&](const NotifyMute& old) { return old.selection == asked.selection; };
  if (std::ranges::none_of(table_.snapshot().mutes, is_renewed))
    if (auto valid = check_id_exclusions(asked.selection.nodes, call.api.node.known_nodes()); !valid)
      return valid;
  if (user->role == Role::admin) return {};
  std::vector<RuleMachine> selected = machines();
  std::erase_if(selected, [&](const RuleMachine& machine) { return !asked.selection.selects(machine); });
  if (selected.empty()) return fail(Errc::node_not_found, asked.selection.text() + " selects no machine");
  Rights::Nodes ids;
  for (const RuleMachine& machine : selected) ids.push_back(machine.id);
  if (auto admitted = node_.peers.rights().admit(user, {.action = Action::mute}, ids); !admitted)
    return fail(admitted.error());
  std::string refusal = "no single rule selects all of these machines; mute them separately";
  for (const Rule& rule : mute_rules(*user)) {
    if (!std::ranges::all_of(selected, std::bind_front(&Rule::selects, &rule))) continue;
    const std::optional<Selection> within = selection_within(asked.selection, rule);
    if (!within) {
      refusal =
          "--node: the glob could later select machines that your rule does not; name the machines, or use " +
          selection_arguments({rule.nodes, rule.labels});
    } else if (rule.expires && *rule.expires < node_.clock.wall() + asked.duration) {
      refusal = "--for: your rule expires at " + rfc3339(*rule.expires) + "; choose a shorter time";
    } else {
      asked.selection = *within;
      call.event.object = asked.audit_object();
      record_mute_rule(rule, call.event);
      return within->check();
    }
  }
  return fail(beyond_mute_rules(refusal));
}

Result<NotifyListing> Notifier::list(const Caller& reader) {
  if (const auto table = table_.read(); !table) return fail(table.error());
  NotifyListing all{.is_limited = !node_.peers.rights().may_review(reader)};
  const std::vector<RuleMachine> known = machines();
  const auto is_shown = [&, rules = mute_rules(reader)](const Selection& mute) {
    return !all.is_limited || std::ranges::any_of(rules, [&](const Rule& rule) {
      const auto is_shared = [&](const RuleMachine& each) {
        return rule.selects(each) && mute.selects(each);
      };
      return is_within_rule(mute, rule, known) || std::ranges::any_of(known, is_shared);
    });
  };
  for (const NotifyReceiver& to : table_.snapshot().receivers) {
    if (all.is_limited) break;
    const auto [waiting, dropped, error, answer, refusal] = backlog(to);
    // Errors and answers may quote the secret URL.
    if (reader.role == Role::admin)
      all.receivers.push_back({to, waiting, dropped, error, answer, refusal});
    else
      all.receivers.push_back({to, waiting, dropped});
  }
  for (const KeptValue& row : table_.snapshot().receivers.skipped)
    if (!all.is_limited) all.skipped.push_back(name_member(row.value));
  for (const NotifyMute& mute : table_.snapshot().mutes)
    if (mute.until > node_.clock.wall() && is_shown(mute.selection))
      all.mutes.push_back({mute, muted_by({mute}).size()});
  return all;
}

void Notifier::set(const RouteChange<NotifyReceiver, ReceiverRow>& change) {
  const NotifyReceiver& to = change.body();
  const std::string name = to.name;
  if (!to.runbook.empty())
    if (auto usable = node_.jobs->check_runbook(to.runbook, true); !usable)
      return change.done(fail(usable.error()));
  const auto destination = [&] {
    const NotifyReceiver* const stored = table_.snapshot().find(name);
    return stored == nullptr ? std::string() : stored->url + stored->runbook;
  };
  const std::string before = destination();
  propose(change, [&](NotifyTable& table) -> Result<ReceiverRow> {
    if (auto same = table.check_unchanged(to.name, change.call().query.get("if_match")); !same)
      return fail(same.error());
    if (auto added = table.set(to); !added) return fail(added.error());
    table.authors[to.name] = change.user();
    return ReceiverRow{to};
  });
  if (destination() != before) ledger_.remove(name + "/answer");  // it says nothing about the new address
}

void Notifier::remove(const RouteChange<NoBody, RemovedReceiver>& change) {
  const std::string name = change.name();
  const std::uint64_t before = table_.snapshot().version;
  propose(change, [&](NotifyTable& table) -> Result<RemovedReceiver> {
    if (auto same = table.check_unchanged(name, change.call().query.get("if_match")); !same)
      return fail(same.error());
    const auto removed = std::erase_if(table.receivers, [&](const auto& to) { return to.name == name; });
    if (!remove_skipped(table, "receiver " + name) && removed == 0) return no_receiver();
    table.authors.erase(name);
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
  const std::size_t count = muted_by({added}).size();
  if (count == 0) return change.done(fail(Errc::node_not_found, added.name() + " selects no machine"));
  propose(change, [&](NotifyTable& table) -> Result<MuteRow> {
    std::erase_if(table.mutes, [&](const NotifyMute& old) { return old.selection == added.selection; });
    if (change.call().request.caller->role != Role::admin &&
        std::ranges::count(table.mutes, added.by, &NotifyMute::by) >= max_mutes_by_rule)
      return fail(Errc::conflict,
                  fmt::format("you have {} mutes already; end one, or select more machines with one",
                              max_mutes_by_rule));
    table.mutes.push_back(added);
    table.written.push_back("mute " + added.name());
    return MuteRow{added, count};
  });
}

void Notifier::unmute(const RouteChange<UnmuteRequest, EndedMutes>& change) {
  const UnmuteRequest& asked = change.body();
  propose(change, [&](NotifyTable& table) -> Result<EndedMutes> {
    const auto count = [&] { return table.mutes.size() + table.mutes.skipped.size(); };
    const std::size_t before = count();
    const auto is_asked = [&](const NotifyMute& old) { return old.selection == asked.selection; };
    if (const Caller& user = *change.call().request.caller; user.role == Role::admin) {
      if (asked.is_all) table.mutes = {};
      std::erase_if(table.mutes, is_asked);
      remove_skipped(table, "mute " + asked.selection.text());
    } else {
      const std::vector<RuleMachine> known = machines();
      for (const Rule& rule : mute_rules(user)) {
        const auto ends = [&, within = selection_within(asked.selection, rule)](const NotifyMute& old) {
          return (asked.is_all || is_asked(old) || within == old.selection) &&
                 is_within_rule(old.selection, rule, known);
        };
        if (std::erase_if(table.mutes, ends) > 0) record_mute_rule(rule, change.call().event);
      }
    }
    if (count() < before || asked.is_all) return EndedMutes{before - count(), count()};
    if (std::ranges::any_of(table.mutes, is_asked))
      return fail(beyond_mute_rules(
          "this mute can select machines that your rules do not; ask an administrator to end it"));
    return fail(Errc::not_found, "no mute has exactly these selectors; see `p2p_admin notify ls`");
  });
}

template <class In, class Out>
Route Notifier::audited(const char* action, void (Notifier::*handler)(const RouteChange<In, Out>&),
                        Route route) {
  return change_route<In, Out>(
      std::move(route), action, std::bind_front(handler, this),
      [this]([[maybe_unused]] In& body, [[maybe_unused]] ChangeCall& call) -> Result<void> {
        if (const auto table = table_.read(); !table) return fail(table.error());
        if constexpr (std::is_same_v<In, MuteRequest>) return admit_mute(body, call);
        return {};
      });
}

std::vector<Route> Notifier::routes() {
  const auto show = [this](ApiContext& api, const Request& request, HttpExchange& exchange) {
    if (parse_query(api, request, exchange))
      document_responder<NotifyListing>(api, request, exchange)(list(*request.caller));
  };
  const std::vector errors{Errc::not_found, Errc::conflict};
  // clang-format off
  return {
      {.verb = "GET", .pattern = "/notify", .handler = show, .policy = policies::reviewable(manage_mutes),
       .doc = {.id = "listReceivers", .tag = "Administration", .summary = "List the receivers of notifications, and the mutes",
               .response_type = &NotifyListing::document}},
      audited("notify.set", &Notifier::set,
        {.verb = "POST", .pattern = "/notify/receivers", .policy = manage_notify, .query = {"dry_run", "if_match"}, .needs_writer = true,
         .doc = {.id = "setReceiver", .tag = "Administration", .summary = "Add or replace a receiver of notifications",
                 .example = R"({"name": "ops", "runbook": "mail", "on": ["failed"]})", .errors = errors}}),
      audited("notify.remove", &Notifier::remove,
        {.verb = "DELETE", .pattern = "/notify/receivers/{receiver}", .policy = manage_notify, .query = {"dry_run", "if_match"}, .needs_writer = true,
         .doc = {.id = "removeReceiver", .tag = "Administration", .summary = "Remove a receiver and its undelivered events",
                 .errors = errors}}),
      audited("notify.test", &Notifier::test,
        {.verb = "POST", .pattern = "/notify/receivers/{receiver}/test", .policy = manage_notify,
         .doc = {.id = "testReceiver", .tag = "Administration", .summary = "Send a test message from this coordinator",
                 .errors = errors}}),
      audited("notify.mute", &Notifier::mute,
        {.verb = "POST", .pattern = "/notify/mute", .policy = manage_mutes, .query = {"dry_run"}, .needs_writer = true,
         .doc = {.id = "muteMachines", .tag = "Administration", .summary = "Silence notifications about machines for a time",
                 .example = R"({"nodes": ["*"], "duration_ms": 7200000})", .errors = {Errc::node_not_found, Errc::conflict}}}),
      audited("notify.unmute", &Notifier::unmute,
        {.verb = "POST", .pattern = "/notify/unmute", .policy = manage_mutes, .query = {"dry_run"}, .needs_writer = true,
         .doc = {.id = "unmuteMachines", .tag = "Administration", .summary = "End mutes early",
                 .example = R"({"all": true})", .errors = errors}}),
  };
  // clang-format on
}

}  // namespace p2p

// Notifier: the routes of /notify. Neither their responses nor the audit log get a URL.
#include <algorithm>

#include <p2p/convert.hpp>

#include "base/units.hpp"
#include "feature/job_spec.hpp"
#include "notify/notifier.hpp"
#include "service_layer/audit_start.hpp"

namespace p2p {
namespace {

constexpr RoutePolicy manage_notify{.min_role = Role::admin, .scope = "admin:nodes"};
constexpr std::chrono::days longest_mute{90};

auto no_receiver() { return fail(Errc::not_found, "there is no such receiver; see `p2p_admin notify ls`"); }

std::string notify_audit_object(const Value& body) {
  if (const auto to = NotifyReceiver::read(body)) return to->name;
  const auto selection = NotifyMute::read_selection(body);
  if (!selection) return body["all"] == Value(true) ? "--all" : "";
  const Value& time = body["duration_ms"];
  return selection->selection_text() +
         (time.kind() == Value::Kind::integer ? " --for " + time.to_json() + "ms" : "");
}

}  // namespace

/// `start` either returns an error, or calls Change::done.
RouteHandler Notifier::recorded(const char* action, Result<void> (Notifier::*start)(const Change&)) {
  return [this, action, start](ApiContext& api, const Request& request, HttpExchange& exchange) {
    const auto table = table_.read();
    const Result<Value> body = table ? read_body(api, request) : fail(table.error());
    if (!body) return respond_error(api, request, exchange, body.error());
    const std::string name(request.path_params[0].substr(0, 64)),
        object = name.empty() ? notify_audit_object(*body) : name;
    if (!is_start_recorded(api, request, exchange, action, object)) return;
    const Responder done = [&api, event = make_audit_event(request, action, object),
                            respond = responder(api, request, exchange)](const Result<Value>& result) {
      api.node.audit().record_outcome(event, result, respond);
    };
    if (auto started = (this->*start)({*body, name, request.caller->subject, done}); !started)
      done(fail(started.error()));
  };
}

void Notifier::propose(const std::function<Result<Value>(NotifyTable&)>& edit, const Responder& done,
                       bool is_urgent) {
  const auto response = std::make_shared<Result<Value>>();
  table_.propose(
      [&](NotifyTable& table) {
        std::erase_if(table.mutes,
                      [this](const NotifyMute& mute) { return mute.until <= node_.clock.wall(); });
        *response = edit(table);
        return *response ? Result<void>() : fail(response->error());
      },
      [response, done](const Result<Confirmations>& others) {
        if (!others) return done(fail(others.error()));
        done((*response)->set("unreachable", Array(others->unreachable.begin(), others->unreachable.end())));
      },
      is_urgent && table_.snapshot().version > 0);
}

Result<Value> Notifier::list() {
  if (const auto table = table_.read(); !table) return fail(table.error());
  Array receivers, mutes;
  for (const auto& [name, to] : table_.snapshot().receivers) {
    const auto [waiting, dropped, error] = backlog(to);
    receivers.push_back(to.describe().set("waiting", waiting).set("dropped", dropped).set("error", error));
  }
  for (const NotifyMute& mute : table_.snapshot().mutes)
    if (mute.until > node_.clock.wall())
      mutes.push_back(mute.describe().set("machines", muted_by({mute}).size()));
  return Value{{"receivers", receivers}, {"mutes", mutes}};
}

Result<void> Notifier::set(const Change& change) {
  const Result<NotifyReceiver> to = NotifyReceiver::read(change.body);
  if (!to) return fail(to.error());
  if (auto usable = to->runbook.empty() ? Result<void>() : node_.jobs->check_runbook(to->runbook, true);
      !usable)
    return usable;
  const auto edit = [&](NotifyTable& table) -> Result<Value> {
    if (const auto old = table.receivers.find(to->name);
        old != table.receivers.end() && (old->second.heartbeat.count() > 0) != (to->heartbeat.count() > 0))
      return fail(Errc::conflict,
                  fmt::format("{} would no longer get {}; choose another name, or remove it first", to->name,
                              to->heartbeat.count() > 0 ? "events" : "its --heartbeat"));
    table.receivers[to->name] = *to;
    table.written.push_back("receiver " + to->name);
    if (table.receivers.size() <= NotifyTable::max_receivers) return to->describe();
    return fail(Errc::conflict,
                fmt::format("there are already {} receivers; remove one", NotifyTable::max_receivers));
  };
  propose(edit, change.done, false);
  return {};
}

Result<void> Notifier::remove(const Change& change) {
  const auto edit = [&](NotifyTable& table) -> Result<Value> {
    if (table.receivers.erase(change.name) == 0) return no_receiver();
    return Value{{"name", change.name}, {"discarded", NotifyOutbox{ledger_, change.name}.backlog().waiting}};
  };
  propose(edit, change.done);
  if (!table_.snapshot().receivers.contains(change.name))
    for (const std::string& key : ledger_.keys(change.name + '/')) ledger_.remove(key);
  return {};
}

Result<void> Notifier::test(const Change& change) {
  if (!table_.snapshot().receivers.contains(change.name)) return no_receiver();
  Lane lane{table_.snapshot().receivers.at(change.name)};
  const Value message = own_message(
      "test", fmt::format("{} tests the receiver {} from {}", change.user, change.name, node_.facts.node_id));
  deliver(lane, message, [change, id = message["id"]](const Result<void>& outcome) {
    if (outcome) return change.done(Value{{"name", change.name}, {"id", id}});
    change.done(fail(Errc::conflict, change.name + ": not delivered: " + outcome.error().message()));
  });
  return {};
}

Result<void> Notifier::mute(const Change& change) {
  if (auto valid =
          check_members_like(change.body, {{"nodes", Array()}, {"labels", Array()}, {"duration_ms", 60'000}});
      !valid)
    return valid;
  const Result<Rule> selection = NotifyMute::read_selection(change.body);
  if (!selection) return fail(selection.error());
  const std::chrono::milliseconds time(change.body["duration_ms"].get<std::int64_t>());
  if (time < std::chrono::seconds(1) || time > longest_mute)
    return fail(Errc::invalid_params, "duration_ms (--for): say how long the mute lasts, from 1s to " +
                                          duration_text(longest_mute));
  const NotifyMute added{*selection, node_.clock.wall() + time, change.user};
  const std::size_t machines = muted_by({added}).size();
  if (machines == 0) return fail(Errc::node_not_found, selection->selection_text() + " selects no machine");
  const auto edit = [&](NotifyTable& table) -> Result<Value> {
    std::erase_if(table.mutes, [&](const NotifyMute& old) { return old.selection.is_like(*selection); });
    table.mutes.push_back(added);
    return added.describe().set("machines", machines);
  };
  propose(edit, change.done);
  return {};
}

Result<void> Notifier::unmute(const Change& change) {
  if (auto valid = check_members_like(change.body, {{"nodes", Array()}, {"labels", Array()}, {"all", false}});
      !valid)
    return valid;
  const bool is_all = change.body["all"] == Value(true);
  if (is_all == (change.body["nodes"].size() + change.body["labels"].size() > 0))
    return fail(Errc::invalid_params, "unmute: give either the mute's --node and --label, or --all");
  const Result<Rule> selection = is_all ? Rule() : NotifyMute::read_selection(change.body);
  if (!selection) return fail(selection.error());
  const auto edit = [&](NotifyTable& table) -> Result<Value> {
    const auto removed = std::erase_if(
        table.mutes, [&](const NotifyMute& old) { return is_all || old.selection.is_like(*selection); });
    if (removed > 0 || is_all) return Value{{"removed", removed}, {"remaining", table.mutes.size()}};
    return fail(Errc::not_found, "no mute has exactly these selectors; see `p2p_admin notify ls`");
  };
  propose(edit, change.done);
  return {};
}

std::vector<Route> Notifier::routes() {
  const auto show = [this](ApiContext& api, const Request& request, HttpExchange& exchange) {
    if (parse_query(api, request, exchange)) responder(api, request, exchange)(list());
  };
  const std::vector errors{Errc::invalid_params, Errc::not_found, Errc::conflict, Errc::audit_unavailable};
  // clang-format off
  return {
      {.verb = "GET", .pattern = "/notify", .handler = show, .policy = manage_notify,
       .doc = {.id = "listReceivers", .tag = "Administration", .summary = "List the receivers of notifications, and the mutes",
               .response = "Receivers"}},
      {.verb = "POST", .pattern = "/notify/receivers", .handler = recorded("notify.set", &Notifier::set),
       .policy = manage_notify, .needs_writer = true,
       .doc = {.id = "setReceiver", .tag = "Administration", .summary = "Add or replace a receiver of notifications",
               .body = "ReceiverRequest", .example = R"({"name": "ops", "runbook": "mail", "on": ["failed"]})",
               .response = "Receiver", .errors = errors}},
      {.verb = "DELETE", .pattern = "/notify/receivers/{receiver}", .handler = recorded("notify.remove", &Notifier::remove),
       .policy = manage_notify, .needs_writer = true,
       .doc = {.id = "removeReceiver", .tag = "Administration", .summary = "Remove a receiver and its undelivered events",
               .response = R"({"type": "object", "required": ["name", "discarded"]})", .errors = errors}},
      {.verb = "POST", .pattern = "/notify/receivers/{receiver}/test", .handler = recorded("notify.test", &Notifier::test),
       .policy = manage_notify,
       .doc = {.id = "testReceiver", .tag = "Administration", .summary = "Send a test message from this coordinator",
               .response = R"({"type": "object", "required": ["name", "id"]})", .errors = errors}},
      {.verb = "POST", .pattern = "/notify/mute", .handler = recorded("notify.mute", &Notifier::mute),
       .policy = manage_notify, .needs_writer = true,
       .doc = {.id = "muteMachines", .tag = "Administration", .summary = "Silence notifications about machines for a time",
               .body = "MuteRequest", .example = R"({"nodes": ["*"], "duration_ms": 7200000})", .response = "Mute",
               .errors = {Errc::invalid_params, Errc::node_not_found, Errc::conflict, Errc::audit_unavailable}}},
      {.verb = "POST", .pattern = "/notify/unmute", .handler = recorded("notify.unmute", &Notifier::unmute),
       .policy = manage_notify, .needs_writer = true,
       .doc = {.id = "unmuteMachines", .tag = "Administration", .summary = "End mutes early",
               .body = "UnmuteRequest", .example = R"({"all": true})",
               .response = R"({"type": "object", "required": ["removed", "remaining"]})", .errors = errors}},
  };
  // clang-format on
}

}  // namespace p2p

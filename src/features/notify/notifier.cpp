#include "notify/notifier.hpp"

#include <algorithm>

#include <p2p/convert.hpp>

#include "config/dial_out.hpp"
#include "feature/job_spec.hpp"
#include "feature/placements.hpp"
#include "model/selection_arguments.hpp"
#include "model/unexpected_error.hpp"
#include "model/value_text.hpp"
#include "notify/cluster_files.hpp"
#include "notify/notify_feature.hpp"
#include "service_layer/status/problem_routes.hpp"

namespace p2p {

using namespace std::chrono_literals;

Providing<NotificationSink> install_notify(NotifyContext& node, Loop& loop) {
  auto notifier = std::make_unique<Notifier>(node, loop);
  NotificationSink& provided = *notifier;
  return {provided, std::move(notifier)};
}

Notifier::Notifier(NotifyContext& node, Loop& loop)
    : node_(node),
      http_(loop),
      table_(node.peers, node.leadership, node.log, node.state, table_spec, notify_file) {
  node.add_routes(routes());
}

std::vector<std::string> Notifier::receivers_of(const std::string& runbook) const {
  std::vector<std::string> names;
  for (const NotifyReceiver& to : table_.snapshot().receivers)
    if (to.runbook == runbook) names.push_back(to.name);
  return names;
}

void Notifier::tick() {
  if (node_.is_stopping) return;
  table_.tick();
  if (is_used()) sharing_.tick();
  if (!held_.empty() && table_.read())
    for (const auto& [id, work] : std::exchange(held_, {}))
      (void)report(work);  // `sharing_` retries the write
  std::erase_if(lanes_, [this](const auto& lane) { return table_.snapshot().find(lane.first) == nullptr; });
  for (const NotifyReceiver& to : table_.snapshot().receivers) {
    std::shared_ptr<Lane>& lane = lanes_[to.name];
    if (lane == nullptr || (lane->to != to && !lane->is_sending)) lane = std::make_shared<Lane>(Lane{to});
    if (sharing_.is_sender()) {
      send_next(lane);
    } else {
      lane->watch = {};
      if (!lane->is_sending) lane->order = {};
    }
  }
  if (sharing_.is_sender()) look_for_problems();
}

Result<void> Notifier::report(const FailedWork& work) {
  if (!node_.leadership.signer().may_sign()) return {};
  if (const auto table = table_.read(); !table) {
    if (held_.size() < NotifyOutbox::max_events) held_.emplace(work.id, work);
    return fail(table.error());
  }
  if (table_.snapshot().receivers.empty()) return {};
  const std::set<std::string> muted = muted_by(table_.snapshot().mutes);
  if (const Value& nodes = work.details["nodes"];
      nodes.size() > 0 && work.details["failed_count"] == Value(nodes.size()) &&
      work.details["skipped_count"].get<int>() == 0 &&
      std::ranges::all_of(nodes.as_array(), [&](const Value& id) { return muted.contains(plain_text(id)); }))
    return {};
  const std::uint64_t before = ledger_.changes();
  for (const NotifyReceiver& to : table_.snapshot().receivers)
    if (to.wants(NotifyReceiver::Event::failed) && !(to.skips_watched && work.was_watched))
      NotifyOutbox{ledger_, to.name}.add(work.id, "failed", without_exception(work.text), work.details,
                                         node_.clock.wall());
  if (ledger_.changes() != before) {
    reported_change_ = ledger_.changes();
    sharing_.flush();
  }
  return sharing_.check_saved(reported_change_);
}

std::map<std::string, WallTime> Notifier::muted_machines() const {
  std::map<std::string, WallTime> ends;
  for (const NotifyMute& mute : table_.snapshot().mutes)
    for (const std::string& id : muted_by({mute})) ends[id] = std::max(ends[id], mute.until);
  return ends;
}

std::vector<LeftBehind> Notifier::left_by(const std::string& user) const {
  const NotifyTable& table = table_.snapshot();
  std::vector<LeftBehind> all;
  for (const auto& [name, author] : table.authors)
    if (is_actor(author, user) && table.find(name) != nullptr)
      all.push_back({"receiver", name, "p2p_admin notify rm " + name});
  for (const NotifyMute& mute : table.mutes)
    if (is_actor(mute.by, user) && mute.until > node_.clock.wall())
      all.push_back({"mute", mute.name() + " until " + rfc3339(mute.until),
                     "p2p_admin notify unmute " + selection_arguments(mute.selection)});
  return all;
}

std::set<std::string> Notifier::muted_by(const std::vector<NotifyMute>& mutes) const {
  std::set<std::string> ids;
  const ClusterViewPtr view = node_.peers.machines();
  for (const NotifyMute& mute : mutes)
    for (const ClusterMember& machine : view->members())
      if (mute.until > node_.clock.wall() && mute.selection.selects({machine.id, machine.labels}))
        ids.insert(machine.id);
  return ids;
}

void Notifier::look_for_problems() {
  const auto is_due = [this](const auto& lane) {
    const NotifyReceiver& to = lane.second->to;
    return to.wants(NotifyReceiver::Event::problem) && looked_at_ <= node_.clock.now() - to.after / 6;
  };
  if (std::ranges::none_of(lanes_, is_due)) return;
  looked_at_ = Instant::max();
  const BroadcastOrigin origin{service_caller("node", node_.facts.node_id, Role::viewer), "this node"};
  read_problems(node_.view, node_.clock, origin, {}, [this](ProblemList list) {
    looked_at_ = node_.clock.now();
    if (node_.is_stopping || !sharing_.is_sender()) return;
    const ProblemSurvey found = survey(std::move(list));
    for (const auto& [name, lane] : lanes_)
      if (lane->to.wants(NotifyReceiver::Event::problem) && table_.snapshot().find(name) != nullptr)
        lane->watch.observe(found, lane->to.after, {ledger_, name});
  });
}

ProblemSurvey Notifier::survey(ProblemList list) {
  ProblemSurvey found{.list = std::move(list), .quiet = sharing_.in_maintenance()};
  found.has_writer = node_.leadership.is_leader();
  found.maintenance = found.quiet;
  found.sender = node_.facts.node_id;
  found.quiet.merge(muted_by(table_.snapshot().mutes));
  found.is_placed = [this](const std::string& service, const std::string& node) {
    return node_.placements->epoch(service, node).has_value();
  };
  const ClusterViewPtr view = node_.peers.machines();
  found.is_running = [this, view](const std::string& service, const std::string& node) {
    const ClusterMember* const machine = view->find(node);
    return machine != nullptr && machine->is_living() &&
           std::ranges::count(node_.view.row_of(*machine).services, service) > 0;
  };
  for (const ClusterMember& machine : view->members()) {
    if (machine.role() == "coordinator") found.coordinators.insert(machine.id);
    if (machine.is_living() || machine.is_missing()) found.absent.insert(machine.id);
    if (!machine.via.empty()) last_hubs_[machine.id] = machine.via;
  }
  std::erase_if(last_hubs_, [&](const auto& each) { return view->find(each.first) == nullptr; });
  for (const Value& account : found.list.nodes)
    if (account["outcome"] == Value("ok") || account["outcome"] == Value("no_such_method"))
      found.present.insert(found.absent.extract(account["node_id"].as_string()));
  const auto is_away = std::bind_front(&ProblemSurvey::is_away, &found);
  for (const std::string& id : found.absent) {
    if (!view->find(id)->dials_out()) continue;
    const std::vector<std::string> hubs =
        last_hubs_.contains(id) ? last_hubs_[id] : node_.inventory->hub_ids();
    if (!hubs.empty() && std::ranges::all_of(hubs, is_away)) found.quiet.insert(id);
  }
  return found;
}

std::string Notifier::dashboard_origin() const {
  if (const std::string& url = node_.config.ui_url; !url.empty())
    return url.substr(0, url.find('/', url.find("//") + 2));
  const Endpoint own = node_.advertised();
  if (!node_.leadership.is_networked()) return "http://" + own.text();
  HostPort address{own.address_text(), own.port};
  if (!node_.config.advertise.empty())
    address = split_host_port(node_.config.advertise, own.port).value_or(address);
  const std::string certified = node_.inventory->browser_address(address.text());
  return "https://" + (certified.empty() ? address.text() : certified);
}

Value Notifier::own_message(const std::string& event, const std::string& text) const {
  NotifyLedger scratch(node_.clock);
  const NotifyOutbox outbox{scratch, event, {}, event == "heartbeat" ? "" : dashboard_origin()};
  outbox.add(std::to_string(node_.random.next()), event, text, {}, node_.clock.wall());
  return outbox.message(outbox.oldest());
}

NotifyOutbox Notifier::outbox_of(const NotifyReceiver& to) {
  return {ledger_, to.name, to.format, dashboard_origin(), table_.snapshot().title().prefix()};
}

void Notifier::send_next(const std::shared_ptr<Lane>& lane) {
  const NotifyOutbox outbox = outbox_of(lane->to);
  if (lane->is_sending || !lane->order.is_due(outbox)) return;
  const bool is_heartbeat = lane->to.heartbeat > 0s;
  if (is_heartbeat && !(node_.leadership.is_leader() && node_.audit.writable())) return;
  const Value message = is_heartbeat ? own_message("heartbeat", node_.facts.node_id + " leads the cluster")
                                     : lane->order.next(outbox);
  if (message.is_null()) return ledger_.remove(lane->to.name + "/error");
  lane->is_sending = true;
  const auto send = [this, lane, message] {
    if (!node_.is_stopping) deliver(lane->to, message, std::bind_front(&Notifier::conclude, this, lane));
  };
  // A successor can repeat the message with the same id only if it has a copy.
  if (!is_heartbeat) return sharing_.flush(send);
  // The write notices a full or stalled disk on an idle coordinator.
  heartbeat_writes_.push(
      [&state = node_.state, file = node_.home + "/heartbeat"] { return state.write(file, "\n"); },
      [lane, send](const Result<void>& written) {
        if (written) return send();
        lane->is_sending = false;
      });
}

void Notifier::conclude(const std::shared_ptr<Lane>& lane, const DeliveryOutcome& outcome) {
  lane->is_sending = false;
  const NotifyReceiver& to = lane->to;
  const NotifyReceiver* const current = table_.snapshot().find(to.name);
  if (current == nullptr || (!outcome.result && *current != to)) return;
  if (!outcome.result && ledger_.at(to.name + "/error").is_removed)
    node_.log.warn("Notify", "{}: {}; it will be retried", to.name, outcome.result.error().message());
  const NotifyOutbox outbox = outbox_of(to);
  if (to.heartbeat > 0s)
    lane->order.finish_heartbeat(outbox, outcome, to.heartbeat);
  else
    lane->order.finish(outbox, outcome);
  sharing_.flush();
  // Without delay, because a receiver that is repaired in between gets a substitute needlessly.
  if (outcome.is_refusal() && !node_.is_stopping && sharing_.is_sender()) send_next(lane);
}

void Notifier::deliver(const NotifyReceiver& to, Value message, const DeliveryDone& done) {
  const ClusterTitle cluster = table_.snapshot().title();
  message.set("text", fmt::format("{}[{}] {}", cluster.prefix(), to.name, message["text"].as_string()));
  message.set("receiver", to.name);
  if (!cluster.title.empty()) message.set("cluster_title", cluster.title);
  if (const Result<Webhook> hook = Webhook::parse(to.url, to.format)) {
    const Result<ProxyRules> proxies = hook->is_https ? configured_proxy_rules(node_.config) : ProxyRules();
    return proxies ? hook->send(http_, *proxies, message, done) : done({fail(proxies.error())});
  }
  if (auto usable = node_.jobs->check_runbook(to.runbook, true); !usable) return done({usable});
  node_.jobs->run_runbook(to.runbook, "notify:" + to.name,
                          {{"P2P_EVENT_ID", message["id"]},
                           {"P2P_EVENT_TEXT", message["text"]},
                           {"P2P_EVENT_LINK", message["link"].get<std::string>()},
                           {"P2P_EVENT_JSON", json::dump(message)}},
                          [this, done](const Result<Value>& job) {
                            job ? await_job((*job)["job_id"].as_string(), done) : done({fail(job.error())});
                          });
}

void Notifier::await_job(const std::string& job, const DeliveryDone& done) {
  if (node_.is_stopping)
    return done({fail(Errc::unavailable, "the coordinator stopped during the job " + job)});
  if (const auto outcome = node_.jobs->outcome_of_job(job)) {
    if (*outcome) return done({});
    return done({fail(Errc::method_failed, fmt::format("{}; for its output, see `p2p_admin jobs attach {}`",
                                                       outcome->error().message(), job))});
  }
  node_.loop.post_at(node_.clock.now() + 200ms, [this, job, done] { await_job(job, done); });
}

NotifyOutbox::Backlog Notifier::backlog(const NotifyReceiver& to) const {
  NotifyOutbox::Backlog found = NotifyOutbox{ledger_, to.name}.backlog();
  if (auto usable = to.runbook.empty() ? Result<void>() : node_.jobs->check_runbook(to.runbook, true);
      !usable)
    found.error = usable.error().message();
  return found;
}

std::vector<FeatureProblem> Notifier::problems() const {
  std::vector<FeatureProblem> all;
  if (!node_.leadership.is_networked() && !node_.leadership.is_leader()) return all;
  all = table_.problems("notify");
  if (!sharing_.saved())
    all.push_back(make_problem(ProblemCode::notifications_not_saved, {sharing_.saved().error().message()}));
  for (const NotifyReceiver& to : table_.snapshot().receivers)
    if (const auto [waiting, dropped, error, answer, refusal] = backlog(to); dropped > 0 || !error.empty())
      all.push_back(
          make_problem(ProblemCode::receiver_failing, {to.name, error.empty() ? "its queue was full" : error,
                                                       std::to_string(waiting), std::to_string(dropped)}));
  return all;
}

}  // namespace p2p

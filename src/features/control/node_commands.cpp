#include "control/node_commands.hpp"

#include <algorithm>

#include "fleet/left_data.hpp"
#include "model/absent_machines.hpp"
#include "model/previous_release.hpp"
#include "service_layer/dry_run.hpp"
#include "state/node_id.hpp"

namespace p2p {
namespace {

constexpr std::chrono::milliseconds idle_poll_interval{20};  // how often to check whether calls still run
constexpr std::chrono::seconds gossip_wait{3};  // tags change at most once a second, and gossip needs time
/// Added to the time that the other node may wait. It first asks for reports, and then the writer.
constexpr std::chrono::seconds request_margin{10};
constexpr std::chrono::seconds time_for_writer{4};
/// A client that repeats its request within this time learns that the drain was refused, and does not start another.
constexpr std::chrono::seconds time_for_refusal{60};

/// The outages that draining `id` would cause. The drain waits for a copy that is starting elsewhere, so the writer judges
/// such a service later.
Risks foreseen_outages(Availability now, const std::string& id) {
  std::erase_if(now.services, [&](const ServiceCopies& service) {
    return std::ranges::any_of(service.copies, [&](const KnownCopy& copy) {
      return copy.node != id && !copy.is_drained &&
             (copy.state == KnownCopy::State::starting || copy.state == KnownCopy::State::unheard);
    });
  });
  return outage_risks(losses_of(now, {.drained = {id}}));
}

/// `row`: the response of another node. Release 1.5.0 does not say which services it means.
Error drain_refusal_in(const Value& row) {
  const std::string& message = row["refusal"].as_string();
  if (const Value& detail = row["detail"]; detail.is_object()) return {Errc::conflict, message, detail};
  const Risk risk{.text = message.substr(0, message.find("; fix that, or omit"))};
  return Acceptance().check({risk}).error();
}

/// The row that another node returned, as this node shows it.
Result<Value> row_from(const std::string& id, Result<Value> row) {
  if (!row) return row;
  if (std::as_const(*row)["refusal"].is_string()) return fail(drain_refusal_in(*row));
  if ((*row)["node_id"] != Value(id)) return fail(Errc::unavailable, id + " sent an invalid response");
  return std::move(row->set("self", false));
}

/// Whether gossip shows the new state here, so that a client that lists the nodes next will see it. A node
/// that is gone will not change any more.
bool gossip_shows(const ClusterView& view, const std::string& id, bool drained) {
  const ClusterMember* member = view.find(id);
  return member == nullptr || member->draining() == drained;
}

}  // namespace

NodeCommands::~NodeCommands() {
  loop_.cancel(idle_timer_);
  for (const auto& [number, wait] : gossip_waiters_) loop_.cancel(wait.timer);
}

Result<void> NodeCommands::check_target(const std::string& id, const ClusterMember* member) const {
  const bool is_self = id == peers_.self();
  if (!is_self && member == nullptr)
    return fail(Errc::node_not_found, "no node " + id.substr(0, 64), Value{{"hint", "p2p_admin nodes"}});
  if (!stopped_) return {};
  if (is_self) return fail(Errc::conflict, id + " is stopping");
  return fail(Errc::unavailable, peers_.self() + " is stopping",
              Value{{"hint", "repeat the command with another node's address: --coord HOST:PORT"}});
}

void NodeCommands::run(const std::string& id, const NodeCommandRequest& request, Done done) {
  const bool is_self = id == peers_.self();
  const ClusterViewPtr view = peers_.machines();
  const ClusterMember* member = view->find(id);
  if (auto usable = check_target(id, member); !usable) return done(fail(usable.error()));
  if (!is_self && !is_node_id(id))
    return done(fail(Errc::node_not_found,
                     "not a p2p_admin node: " + id.substr(0, 64) +
                         " only takes part in gossip (a Serf agent, for example)",
                     Value{{"hint", "p2p_admin nodes"}}));
  if (request.command == NodeCommand::drain && member != nullptr &&
      (request.is_dry_run || (!is_self && is_previous_release(member->level()))))
    return drain_with_forecast(*member, request, std::move(done));
  if (request.is_dry_run && member != nullptr) return done(preview_resume(*member));
  if (request.is_dry_run) return done(fail(Errc::unavailable, id + " is still starting; try again shortly"));
  is_self ? run_here(request, std::move(done)) : forward(id, request, std::move(done));
}

Result<Value> NodeCommands::preview_resume(const ClusterMember& member) const {
  if (member.is_self) return to_response(node_.row());
  if (!member.is_living())
    return fail(Errc::node_unreachable, member.id + " is off; start it, and then resume it");
  return to_response(NodeDetail{.row = node_.row_of(member)});
}

/// For a dry run, and for a node whose release cannot tell accepted outages from others.
void NodeCommands::drain_with_forecast(const ClusterMember& member, const NodeCommandRequest& request,
                                       Done done) {
  node_.survey([this, id = member.id, row = node_.row_of(member), request = request,
                until = loop_.clock().now() + request.wait,
                done = std::move(done)](const Availability& now) mutable {
    if (auto accepted = request.accept.check(foreseen_outages(now, id)); !accepted)
      return done(fail(accepted.error()));
    const Disruption change{.drained = {id}};
    Array losses;
    for (const ServiceLoss& loss : losses_of(now, change)) losses.push_back(loss.to_value());
    std::vector<std::string> found = availability_warnings(now, change);
    if (row.is_off()) found.push_back(off_machine_text(id, row.status) + ", so it cannot be drained");
    auto respond = [warnings = std::move(found), done = std::move(done)](Result<Value> result) mutable {
      if (result && !warnings.empty()) result->set("warnings", Array(warnings.begin(), warnings.end()));
      done(std::move(result));
    };
    if (request.is_dry_run)
      return respond(to_response(
          NodeDetail{.row = row, .service_losses = Value(std::move(losses)), .is_dry_run = true}));
    request.wait = std::max(std::chrono::floor<std::chrono::milliseconds>(until - loop_.clock().now()), {});
    forward(id, request, std::move(respond));
  });
}

void NodeCommands::run_here(const NodeCommandRequest& request, Done done) {
  if (request.command == NodeCommand::drain) return drain_here(request, std::move(done));
  if (auto resumed = node_.resume(); !resumed) return done(fail(resumed.error()));
  ++resumes_;
  finish_idle([](const IdleWaiter&) { return true; });
  done(own_outcome());
}

/// A new drain that is sure to be refused is refused before any copy moves.
void NodeCommands::drain_here(const NodeCommandRequest& request, Done done) {
  const Instant now = loop_.clock().now();
  const bool is_repeated = now - std::exchange(asked_at_, now) < time_for_refusal;
  if (const std::optional<Error> refusal = node_.drain_status().refusal; refusal && is_repeated) {
    const Risks risks = refused_risks(*refusal);
    if (risks.empty() || !request.accept.check(risks)) return done(own_outcome());
  }
  if (node_.is_moving() || node_.row().row.state == "draining" || request.accept.covers(Risk::Kind::outage))
    return begin_drain(request, std::move(done));
  node_.survey([this, request = request, until = now + request.wait, resumes = resumes_,
                done = std::move(done)](const Availability& copies) mutable {
    if (stopped_) return done(fail(Errc::conflict, peers_.self() + " is stopping"));
    if (resumes != resumes_) return done(fail(Errc::conflict, peers_.self() + " was resumed meanwhile"));
    if (auto accepted = request.accept.check(foreseen_outages(copies, peers_.self())); !accepted)
      return done(fail(accepted.error()));
    if (request.wait.count() > 0)
      request.wait = std::max(std::chrono::ceil<std::chrono::milliseconds>(until - loop_.clock().now()),
                              std::chrono::milliseconds(1));
    begin_drain(request, std::move(done));
  });
}

void NodeCommands::begin_drain(const NodeCommandRequest& request, Done done) {
  const Instant now = loop_.clock().now();
  node_.drain(request.accept);
  IdleWaiter wait{now + request.wait, request.wait.count() > 0 ? now : now + time_for_writer,
                  std::move(done)};
  if (is_over(wait)) return wait.done(own_outcome());
  idle_waiters_.push_back(std::move(wait));
  if (idle_timer_ == 0)
    idle_timer_ = loop_.post_at(loop_.clock().now() + idle_poll_interval, [this] { check_idle(); });
}

void NodeCommands::check_idle() {
  idle_timer_ = 0;
  finish_idle(std::bind_front(&NodeCommands::is_over, this));
  if (!idle_waiters_.empty() && idle_timer_ == 0)
    idle_timer_ = loop_.post_at(loop_.clock().now() + idle_poll_interval, [this] { check_idle(); });
}

void NodeCommands::finish_idle(const std::function<bool(const IdleWaiter&)>& ends) {
  std::list<IdleWaiter> over;  // moved out first: the callbacks may call this object
  for (auto at = idle_waiters_.begin(); at != idle_waiters_.end();) {
    const auto current = at++;
    if (ends(*current)) over.splice(over.end(), idle_waiters_, current);
  }
  if (over.empty()) return;
  const Result<Value> outcome = own_outcome();
  for (IdleWaiter& wait : over) wait.done(outcome);
}

bool NodeCommands::is_over(const IdleWaiter& wait) const {
  const Instant now = loop_.clock().now();
  const NodeDrain::DrainStatus status = node_.drain_status();
  if (status.is_asking && status.waits_for.empty() && now < wait.until_answered) return false;
  return status.refusal.has_value() || wait.until <= now || (node_.running() == 0 && !node_.is_moving());
}

Result<Value> NodeCommands::own_outcome() {
  const NodeDrain::DrainStatus status = node_.drain_status();
  if (status.refusal) {
    asked_at_ = loop_.clock().now() - time_for_refusal;
    return fail(
        Errc::conflict, peers_.self() + " was not drained: " + status.refusal->message(),
        Value{{"reason", "risk"},
              {"risks", status.refusal->detail()["risks"].is_array() ? status.refusal->detail()["risks"]
                                                                     : Value::array()}});
  }
  if (!status.unsaved.empty() && !node_.is_moving())
    return fail(Errc::unavailable,
                peers_.self() + " is drained, but a restart would end that: " + status.unsaved,
                Value{{"partly_done", true}});
  NodeDetail detail = node_.row();
  detail.running_calls = node_.running();
  return to_response(detail);
}

void NodeCommands::forward(const std::string& id, const NodeCommandRequest& request, Done done) {
  const bool drain = request.command == NodeCommand::drain;
  Value order{
      {"draining", drain}, {"wait_ms", request.wait.count()}, {"actor", forwarded_actor(*request.by)}};
  if (drain) add_acceptance_to_order(request.accept, order);
  const std::uint64_t number = next_id_++;
  forwarded_.emplace(number, ForwardedCommand{id, std::move(done)});
  peers_.request(
      drain_route,
      {.node = id,
       .body = order,
       .purpose = !drain                     ? "resume"
                  : request.wait.count() > 0 ? "drain and wait"
                                             : "drain",
       .timeout = request.wait + request_margin},
      [this, number, drain](Result<Value> response) { on_response(number, drain, std::move(response)); });
}

void NodeCommands::on_response(std::uint64_t number, bool drain, Result<Value> response) {
  auto found = forwarded_.extract(number);
  if (!found) return;  // stop() has ended it
  ForwardedCommand& order = found.mapped();
  Result<Value> row = row_from(order.id, std::move(response));
  if (!row) return order.done(std::move(row));
  // it may have been resumed while it waited; gossip will show that
  const bool drained = drain && (*row)["state"] == Value("draining");
  wait_for_gossip({order.id, drained, *std::move(row), std::move(order.done), 0});
}

void NodeCommands::wait_for_gossip(GossipWaiter wait) {
  if (gossip_shows(*peers_.machines(), wait.id, wait.drained)) return wait.done(std::move(wait.row));
  const std::uint64_t number = next_id_++;
  wait.timer = loop_.post_at(loop_.clock().now() + gossip_wait, [this, number] { stop_waiting(number); });
  gossip_waiters_.emplace(number, std::move(wait));
}

void NodeCommands::stop_waiting(std::uint64_t number) {
  if (auto found = gossip_waiters_.extract(number)) found.mapped().done(std::move(found.mapped().row));
}

void NodeCommands::cluster_changed(const ClusterViewPtr& view) {
  std::list<GossipWaiter> over;
  for (auto at = gossip_waiters_.begin(); at != gossip_waiters_.end();) {
    const auto current = at++;
    if (!gossip_shows(*view, current->second.id, current->second.drained)) continue;
    loop_.cancel(current->second.timer);
    over.push_back(std::move(current->second));
    gossip_waiters_.erase(current);
  }
  for (GossipWaiter& wait : over) wait.done(std::move(wait.row));
}

void NodeCommands::forget(const std::string& id, std::move_only_function<void(Result<NodeDetail>)> done,
                          const Preview& preview) {
  const ClusterViewPtr view = peers_.machines();
  const ClusterMember* member = view->find(id);
  const std::optional<ClusterMember> unlisted =
      member == nullptr && node_.unlisted ? node_.unlisted(id) : std::nullopt;
  if (unlisted) member = &*unlisted;
  if (auto usable = check_target(id, member); !usable) return done(fail(usable.error()));
  if (id == peers_.self())
    return done(fail(Errc::conflict, "a node cannot forget itself: " + id,
                     Value{{"hint",
                            "stop the node (SIGTERM), then repeat the command with another node's address: "
                            "--coord HOST:PORT"}}));
  Forgotten report = [id = member->id, row = node_.row_of(*member), preview,
                      warnings = left_data_warnings(node_.known_copies(), {.stopped = {member->id}}),
                      done = std::move(done)](const Result<void>& forgotten) mutable {
    if (forgotten && preview) preview_machine_removal(row, *preview);
    if (forgotten) return done(NodeDetail{.row = row, .warnings = warnings, .is_forgotten = !preview});
    if (forgotten.error().code() != Errc::conflict) return done(fail(forgotten.error()));
    done(fail(Errc::conflict, id + " is still a member of the cluster",
              Value{{"hint",
                     "if it is running, stop it (SIGTERM) first; if it has crashed, wait until 'p2p_admin "
                     "nodes' shows it as dead. To keep it running without calls: p2p_admin drain " +
                         id}}));
  };
  if (!preview) return node_.forget(member->id, std::move(report));
  if (!node_.row_of(*member).is_off()) return report(fail(Errc::conflict, id + " is alive"));
  report(node_.check_forget(id));
}

void NodeCommands::stop() {
  stopped_ = true;
  finish_idle([](const IdleWaiter&) { return true; });
  auto waiters = std::exchange(gossip_waiters_, {});
  for (auto& [number, wait] : waiters) {
    loop_.cancel(wait.timer);
    wait.done(std::move(wait.row));
  }
  auto orders = std::exchange(forwarded_, {});
  for (auto& [number, order] : orders)
    order.done(fail(Errc::unavailable,
                    peers_.self() + " is stopping; " + order.id + " may or may not have run the command",
                    Value{{"hint", "check the state of " + order.id +
                                       " with 'p2p_admin nodes --coord HOST:PORT' (the address of a running "
                                       "node), and repeat the command if needed"}}));
}

}  // namespace p2p

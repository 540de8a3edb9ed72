#include "gateway/open_channels.hpp"

#include "channel/login_user.hpp"
#include "model/error_table.hpp"
#include "model/machine_credential.hpp"
#include "model/rights.hpp"

namespace p2p {
namespace {

Value audited_params(const ChannelRequest& request) {
  Value params{{"id", request.id}};
  if (!request.user.empty()) params.set("as", request.user);
  if (request.params.size() > 0) params.set("params", request.params);
  return params;
}

Result<void> check_other_node(const NodeContext& node, const std::string& id) {
  const ClusterViewPtr machines = node.peers.machines();
  const ClusterMember* const machine = machines->find(id);
  if (machine == nullptr) return fail(Errc::node_not_found, "no node " + id.substr(0, 255));
  if (!machine->is_living()) return fail(Errc::node_unreachable, id + ": the machine is off or unreachable");
  return {};
}

}  // namespace

Result<void> OpenChannels::check(const Opening& opening) const {
  const ChannelRequest& request = opening.request;
  if (node_.is_stopping) return fail(Errc::unavailable, node_.peers.self() + " is stopping");
  if (node_.channels.find(opening.kind) == nullptr)
    return fail(Errc::invalid_request,
                node_.peers.self() + " has no channels of the kind " + opening.kind.substr(0, 64));
  if (!request.user.empty() && !is_account_name(request.user))
    return fail(Errc::invalid_params,
                "--as (the query parameter as): expected the name of a Unix account, such as root");
  if (!request.params.is_object()) return fail(Errc::invalid_params, "params: expected a JSON object");
  if (node_.peers.revocations().is_revoked(request.caller->credential))
    return fail(Errc::forbidden, "the access of " + request.caller->subject + " has been revoked");
  if (entries_.size() >= max_open)
    return fail(Errc::overloaded, node_.peers.self() + " has reached its limit of " +
                                      std::to_string(max_open) + " open channels");
  if (!node_.audit.writable()) return fail(node_.audit.cannot_record("nothing was started"));
  return {};
}

Result<void> OpenChannels::admit(Opening& opening) const {
  if (!opening.request.is_by_rule()) return {};
  const ChannelKind& kind = *node_.channels.find(opening.kind);
  if (!kind.admit) return fail(Errc::forbidden, "this requires the admin role", Value{{"reason", "role"}});
  Result<CallerPtr> admitted = kind.admit(opening.request);
  if (!admitted) return fail(std::move(admitted.error()));
  opening.event.caller = opening.request.caller = *std::move(admitted);
  return {};
}

void OpenChannels::open(Opening opening, Reply reply) {
  if (auto checked = check(opening); !checked) return reply(fail(checked.error()));
  if (auto admitted = admit(opening); !admitted) return reply(fail(admitted.error()));
  const Number number = ++last_;
  Entry& entry = entries_[number] = Entry{std::move(opening), rfc3339(node_.clock.wall()), std::move(reply)};
  AuditEvent& event = entry.opening.event;
  // A variant such as shell.in is audited as its kind.
  event.action = "channel." + entry.opening.kind.substr(0, entry.opening.kind.find('.'));
  event.object = entry.opening.request.node;
  event.params = audited_params(entry.opening.request);
  entry.revocation = node_.peers.revocations().watch(
      entry.opening.request.caller->credential,
      [this, number] { close(number, Error(Errc::forbidden, "your access has been revoked")); });
  const std::string other = entry.opening.from_node.empty() ? event.object : entry.opening.from_node;
  entry.removal = node_.peers.revocations().watch(machine_credential(other), [this, number, other] {
    close(number, Error(Errc::forbidden, other + " was removed from the cluster"));
  });
  event.call =
      node_.audit.record_start(event, [this, number, alive = std::weak_ptr(alive_)](bool is_written) {
        if (alive.expired() || !entries_.contains(number)) return;
        is_written ? reach(number) : close(number, node_.audit.cannot_record("nothing was started"));
      });
}

void OpenChannels::reach(Number number) {
  Opening opening = entries_.at(number).opening;  // a copy, because an error ends the entry
  const ChannelKind& kind = *node_.channels.find(opening.kind);
  if (kind.prepare && opening.from_node.empty())
    if (auto prepared = kind.prepare(opening.request); !prepared) return close(number, prepared.error());
  if (opening.request.node != node_.peers.self()) return pass_on(number, opening);
  kind.open(opening.request, [this, number, alive = std::weak_ptr(alive_)](Result<UniqueFd> socket) {
    if (alive.expired()) return;
    socket ? on_reached(number, SpliceEnd{*std::move(socket)}) : close(number, socket.error());
  });
}

void OpenChannels::pass_on(Number number, const Opening& opening) {
  const ChannelRequest& request = opening.request;
  if (auto checked = check_other_node(node_, request.node); !checked) return close(number, checked.error());
  Value body{{"kind", opening.kind},
             {"id", request.id},
             {"as", request.user},
             {"params", request.params},
             {"actor", forwarded_actor(*request.caller)}};
  if (const auto& credential = request.caller->credential) body.set("credential", credential->to_value());
  if (request.is_by_rule()) body.set("user_id", request.caller->user_id);
  PeerRoute route = channel_route;
  route.keeps_connection = node_.channels.find(opening.kind)->may_open_twice;
  node_.peers.connect(route, {.node = request.node, .body = std::move(body)},
                      [this, number](Result<RawConnection> connection) {
                        if (!connection) return close(number, connection.error());
                        on_reached(number, {.socket = std::move(connection->socket),
                                            .read = std::move(connection->read),
                                            .reuse = std::move(connection->reuse)});
                      });
}

void OpenChannels::on_reached(Number number, SpliceEnd far_end) {
  const auto found = entries_.find(number);
  if (found == entries_.end()) return;
  // If the client has gone, the function below is destroyed without a call, on any loop.
  const std::shared_ptr<const void> unless_taken(
      nullptr, [this, number, &loop = node_.loop, alive = std::weak_ptr(alive_)](const void*) {
        if (alive.expired()) return;
        loop.post([this, number, alive] {
          if (alive.expired()) return;
          if (const auto entry = entries_.find(number); entry != entries_.end() && !entry->second.relay)
            end(number, "cancelled");
        });
      });
  auto take = [this, number, unless_taken, far = std::move(far_end)](RawConnection near) mutable {
    const auto entry = entries_.find(number);
    if (entry == entries_.end()) return;
    near.read.insert(0, std::exchange(entry->second.opening.first_frames, {}));
    entry->second.relay = node_.channels.relay(
        {std::move(near.socket), std::move(near.read), entry->second.opening.is_websocket,
         std::move(near.reuse)},
        std::move(far), [this, number](const SpliceTotals& totals) { end(number, "closed", &totals); });
  };
  std::exchange(found->second.reply, {})(std::move(take));
}

void OpenChannels::close(Number number, const Error& why) {
  const auto found = entries_.find(number);
  if (found == entries_.end()) return;
  Reply reply = std::exchange(found->second.reply, {});
  const bool is_revoked_in_use = found->second.relay && why.code() == Errc::forbidden;
  end(number, std::string(is_revoked_in_use ? "revoked" : error_entry(why.code()).name));
  if (reply) reply(fail(why));
}

void OpenChannels::end(Number number, std::string outcome, const SpliceTotals* totals) {
  auto entry = entries_.extract(number);
  AuditEvent& event = entry.mapped().opening.event;
  event.outcome = std::move(outcome);
  event.params.set("opened_at",
                   entry.mapped().opened_at);  // readers get this record in place of that of the start
  if (totals != nullptr)
    event.params.set("bytes_sent", totals->from_first).set("bytes_received", totals->from_second);
  node_.audit.record(event);
}

void OpenChannels::close_to_lost_nodes(const ClusterView& view) {
  const auto is_lost = [&](const std::string& id) {
    const ClusterMember* const member = view.find(id);
    return !id.empty() && id != node_.peers.self() && (member == nullptr || !member->is_living());
  };
  std::vector<Number> lost;
  for (const auto& [number, entry] : entries_)
    if (entry.relay && (is_lost(entry.opening.request.node) || is_lost(entry.opening.from_node)))
      lost.push_back(number);
  for (const Number number : lost) end(number, "node_unreachable");
}

void OpenChannels::close_after_logins() {
  std::vector<Number> expired;
  for (const auto& [number, entry] : entries_)
    if (entry.relay && has_login_ended(entry.opening.request.caller->credential, node_.clock.wall()) &&
        !node_.channels.find(entry.opening.kind)->outlives_login)
      expired.push_back(number);
  for (const Number number : expired) end(number, "login_expired");
}

void OpenChannels::close_all() {
  while (!entries_.empty())
    close(entries_.begin()->first, Error(Errc::unavailable, node_.peers.self() + " is stopping"));
}

Value OpenChannels::list(const Caller& caller) const {
  Value rows = Value::array();
  for (const auto& [number, entry] : entries_) {
    const ChannelRequest& request = entry.opening.request;
    if (caller.role != Role::admin && !is_same_user(caller, request.caller->subject, request.caller->user_id))
      continue;
    rows.push_back(Value{{"id", request.id},
                         {"kind", entry.opening.kind},
                         {"node_id", request.node},
                         {"as", request.user},
                         {"subject", request.caller->subject},
                         {"opened_at", entry.opened_at}});
  }
  return rows;
}

}  // namespace p2p

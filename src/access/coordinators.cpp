#include "access/coordinators.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "access/change_outcome.hpp"
#include "access/peer_identity.hpp"
#include "model/protocol_level.hpp"
#include "net/host_port.hpp"
#include "pki/serial_number.hpp"
#include "state/cluster_keys.hpp"
#include "state/joined_cluster.hpp"

namespace p2p {
namespace {

// The protocol level from which nodes tell a standby from the writer.
constexpr std::int64_t standby_level = 6;
constexpr std::size_t max_named_old_nodes = 10;

Result<Endpoint> endpoint_of_coordinator(const AccessTable::Coordinator& coordinator) {
  const Result<HostPort> place = split_host_port(coordinator.address, 0);
  return place ? Endpoint::parse(place->host, place->port) : fail(place.error());
}

}  // namespace

AccessTable::Coordinator Coordinators::own_entry() const {
  const std::string& id = parts_.node.facts.node_id;
  return {id, parts_.node.advertised().text(), parts_.store.table()->node_epoch(id)};
}

bool Coordinators::is_alive(const std::string& id) const {
  const ClusterViewPtr view = parts_.node.peers.members();
  const ClusterMember* const member = view->find(id);
  return member != nullptr && member->is_living() && member->role() == "coordinator";
}

std::optional<AccessTable::Coordinator> Coordinators::partner() const {
  if (parts_.node.facts.role != "coordinator") return std::nullopt;
  for (AccessTable::Coordinator& coordinator : parts_.store.table()->coordinators())
    if (coordinator.node_id != parts_.node.facts.node_id) return std::move(coordinator);
  return std::nullopt;
}

// ---------------------------------------------------------------- between the two

void Coordinators::ask_before_start() {
  if (const auto other = partner())
    run_before_start(parts_.node.clock,
                     [&](Peers& peers, Job done) { ask(peers, *other, 0, std::move(done)); });
  has_started_ = true;
}

void Coordinators::tick() {
  const Instant now = parts_.node.clock.now();
  if (now < ask_at_ || is_asking_ || parts_.node.is_stopping) return;
  ask_at_ = now + Replication::poll_interval;
  update_addresses();
  const auto other = partner();
  if (!other || (is_alive(other->node_id) && parts_.node.leadership.check_may_order())) return;
  is_asking_ = true;
  ask(parts_.node.peers, *other, 0, [this] { is_asking_ = false; });
}

void Coordinators::ask(Peers& peers, const AccessTable::Coordinator& other, std::size_t index, Job done) {
  const Result<Endpoint> endpoint = endpoint_of_coordinator(other);
  const std::vector<std::string_view> documents = parts_.store.documents();
  if (!endpoint || index >= documents.size()) return done();
  peers.request_at(parts_.tls.address_of(*endpoint, other.node_id, "coordinator"), route,
                   {.body = {{"document", documents[index]}}},
                   [this, &peers, other, index, sent = std::string(parts_.store.hash()),
                    done = std::move(done)](const Result<HttpFetchResponse>& response) mutable {
                     if (!response || response->status != 200) return done();
                     const Value reply = json::parse(response->body).value_or(Value::object());
                     if (const Value& document = reply["document"];
                         document.is_string())  // an invalid one is ignored
                       (void)(has_started_ ? parts_.table.accept(document.as_string())
                                           : parts_.store.accept(document.as_string()));
                     if (reply["removed"] != Value(true)) return done();
                     parts_.node.leadership.resign();
                     if (reply["saved"] != Value(true)) return done();
                     // The writer may have revoked more while the request was under way.
                     if (parts_.store.hash() != sent) return ask(peers, other, 0, std::move(done));
                     if (index + 1 < parts_.store.documents().size())
                       return ask(peers, other, index + 1, std::move(done));
                     retire(other.node_id);
                     done();
                   });
}

void Coordinators::retire(const std::string& other) {
  const Result<void> deleted = give_up_ca(parts_.node.state);
  parts_.exit(fmt::format(
      "{} is no longer a coordinator of this cluster: it was removed, or replaced by 'coordinators recover', "
      "so it exits. {} now has all of its changes to users and revocations. {} To use this machine again, "
      "join it with a token from 'p2p_admin token join' or 'p2p_admin token join --coordinator'",
      parts_.node.facts.node_id, other,
      deleted ? "Its copy of the CA's key is deleted."
              : "Its copy of the CA's key could not be deleted: " + deleted.error().message() + '.'));
}

Result<Value> Coordinators::exchange(const PeerCall& call) {
  if (parts_.node.facts.role != "coordinator") return fail(parts_.node.leadership.not_leader());
  const Value& document = call.body["document"];
  if (!document.is_string()) return fail(Errc::invalid_request, "document: expected the signed access table");
  const Result<bool> accepted = parts_.table.accept(document.as_string());
  // After a restore, this node may have learnt only from that table that the caller has joined again.
  const std::uint64_t epoch = parts_.store.table()->node_epoch(call.from.subject);
  if (call.from.amr == PeerIdentity::revoked_certificate && epoch_of_serial(call.serial) != epoch)
    return Value{{"removed", true}, {"saved", accepted.has_value() && parts_.store.save_error().empty()}};
  if (!accepted) return fail(accepted.error());
  return Value{{"document", parts_.store.document()}};
}

/// Workers and clients that have lost contact look for the coordinators at these addresses.
void Coordinators::update_addresses() {
  if (!parts_.node.leadership.check_may_write()) return;
  const ClusterViewPtr view = parts_.node.peers.members();
  std::vector<AccessTable::Coordinator> members = parts_.store.table()->roster.members;
  for (AccessTable::Coordinator& member : members)
    if (const ClusterMember* const known = view->find(member.node_id);
        known != nullptr && is_alive(member.node_id))
      member.address = known->endpoint.text();
  if (members == parts_.store.table()->roster.members) return;
  (void)parts_.table.commit([&members](AccessTable& table) {  // the next call tries again
    table.roster.members = members;
    ++table.roster.serial;
    return Result<void>();
  });
}

// ---------------------------------------------------------------- changes

Result<void> Coordinators::check_standby(const std::string& node_id) const {
  if (auto added = AccessTable(*parts_.store.table()).add_standby(own_entry(), node_id, {}); !added)
    return added;
  const ClusterViewPtr view = parts_.node.peers.members();
  std::vector<std::string> old;
  for (const ClusterMember& member : view->members())
    if (member.is_node() && member.is_living() &&
        protocol_level_of(parts_.node.view.row_of(member)) < standby_level)
      old.push_back(member.id);
  if (old.empty()) return {};
  const std::size_t count = old.size();
  old.resize(std::min(count, max_named_old_nodes));
  return fail(
      Errc::conflict,
      fmt::format("nodes of an earlier release cannot tell a standby from the writer; first upgrade {}{}",
                  fmt::join(old, ", "),
                  count > old.size() ? fmt::format(" and {} more", count - old.size()) : ""));
}

Result<void> Coordinators::add_standby(const AccessTable::SpentToken& use, const Endpoint& address) {
  return parts_.control.spend_token(
      use, [&](AccessTable& table) { return table.add_standby(own_entry(), use.node_id, address.text()); });
}

void Coordinators::recover(NodeDone done) {
  NodeContext& node = parts_.node;
  const std::string& self = node.facts.node_id;
  if (node.leadership.check_may_write())
    return done(fail(Errc::conflict, self + " is the writer already, so there is nothing to recover"));
  const auto writer = partner();
  if (!node.leadership.is_standby() || !writer) return done(fail(node.leadership.not_leader()));
  if (is_alive(writer->node_id))
    return done(fail(Errc::conflict,
                     "the writer " + writer->node_id + " is running, or has only just stopped responding",
                     Value{{"hint", "stop it, and wait until 'p2p_admin coordinators' shows it as off"}}));
  // With a second gossip key in the same version, AccessControl::resume finishes the key change after a crash.
  const Result<void> promoted = parts_.store.change([&](AccessTable& table) {
    table.gossip_keys = {table.gossip_keys.front(), std::string(random_key(node.random).reveal())};
    return table.promote_standby(self, node.clock.wall());
  });
  if (!promoted) return done(fail(promoted.error()));
  parts_.table.changed(true);  // also merges the tables that have diverged
  parts_.control.forget_removed(node.peers.members());
  parts_.control.replace_retired_signing_key();
  parts_.control.rotate_key(Value{{"key", "gossip"}}, [self, old = writer->node_id, done = std::move(done)](
                                                          Result<Value> rotated) mutable {
    if (!rotated)
      return done(fail(partly_done(rotated.error(),
                                   self + " is the writer, but " + old +
                                       " still knows the gossip key; run: p2p_admin keys rotate gossip")));
    Array unreachable = (*rotated)["unreachable"].as_array();
    std::erase(unreachable, Value(old));
    Value result{{"writer", self},
                 {"removed", Value::array({old})},
                 {"confirmed", (*rotated)["confirmed"]},
                 {"unreachable", std::move(unreachable)}};
    if (const Value* const unsaved = rotated->find("unsaved")) result.set("unsaved", *unsaved);
    done(std::move(result));
  });
}

}  // namespace p2p

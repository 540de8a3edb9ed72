#include "access/coordinators/coordinators.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "access/coordinators/parting_tables.hpp"
#include "access/tokens/peer_identity.hpp"
#include "model/value_text.hpp"
#include "net/addresses/host_port.hpp"
#include "pki/serial_number.hpp"
#include "state/joined_cluster.hpp"
#include "state/superseded.hpp"

namespace p2p {
namespace {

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

std::vector<AccessTable::Coordinator> Coordinators::partners() const {
  if (parts_.node.facts.role != "coordinator") return {};
  std::vector<AccessTable::Coordinator> others = parts_.store.table()->coordinators();
  std::erase_if(others, [this](const auto& each) { return each.node_id == parts_.node.facts.node_id; });
  return others;
}

std::optional<ClusterMember> Coordinators::locate(const std::string& id) const {
  const std::vector<AccessTable::Coordinator> others = partners();
  const auto other = std::ranges::find(others, id, &AccessTable::Coordinator::node_id);
  if (other == others.end()) return std::nullopt;
  if (has_started_ && is_alive(id)) return *parts_.node.peers.members()->find(id);
  const Result<Endpoint> endpoint = endpoint_of_coordinator(*other);
  if (!endpoint) return std::nullopt;
  ClusterMember member;
  member.id = id;
  member.endpoint = *endpoint;
  member.tags.set("role", "coordinator");
  return member;
}

// ---------------------------------------------------------------- between the coordinators

void Coordinators::ask_before_start() {
  if (!partners().empty())
    run_before_start(parts_.node.clock,
                     [this](Peers& peers, Job done) { ask_all(peers, partners(), std::move(done)); });
  has_started_ = true;
}

void Coordinators::tick() {
  const Instant now = parts_.node.clock.now();
  if (now < ask_at_ || is_asking_ || parts_.node.is_stopping) return;
  ask_at_ = now + Replication::poll_interval;
  // A writer that cannot record changes refuses all of them. The others' disks may be full too, so after a few quick
  // attempts it hands over only once in each pause.
  constexpr std::chrono::minutes pause{10};
  constexpr int quick_attempts = 3;
  if (parts_.node.audit.has_room()) {
    hand_over_at_ = {};
  } else if (is_shared() && parts_.etcd->may_write() && hand_over_at_ <= now + quick_attempts * pause &&
             hand_over()) {
    hand_over_at_ = std::max(hand_over_at_, now) + pause;
    parts_.node.log.warn("Store",
                         "another coordinator becomes the writer, because this node cannot write its audit "
                         "log or its disk is full");
  }
  update_addresses();
  std::vector<AccessTable::Coordinator> others = partners();
  if (parts_.node.leadership.check_may_order() && !parts_.node.leadership.store().is_down())
    std::erase_if(others, [this](const auto& other) { return is_alive(other.node_id); });
  if (others.empty()) return;
  is_asking_ = true;
  ask_all(parts_.node.peers, std::move(others), [this] { is_asking_ = false; });
}

void Coordinators::ask_all(Peers& peers, std::vector<AccessTable::Coordinator> others, Job done) {
  std::vector<std::string> unnamed(others.size());
  fan_out(
      peers.loop(), std::move(unnamed), {},
      [this, &peers, others = std::move(others)](std::size_t index, const std::string&, NodeDone asked) {
        ask(peers, others[index], 0, [asked = std::move(asked)]() mutable { asked(Value()); });
      },
      [done = std::move(done)](const std::vector<FanOutRow>&) mutable { done(); });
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
                     if (reply["has_majority"] == Value(true)) with_majority_ = other.node_id;
                     if (reply["removed"] != Value(true)) return done();
                     parts_.node.leadership.resign();
                     parts_.etcd->use_group({});
                     if (reply["saved"] != Value(true)) return done();
                     // The writer may have revoked more while the request was under way.
                     if (parts_.store.hash() != sent) return ask(peers, other, 0, std::move(done));
                     if (index + 1 < parts_.store.documents().size())
                       return ask(peers, other, index + 1, std::move(done));
                     hand_over_tables(peers, other, 0, {}, std::move(done));
                   });
}

/// A failure does not delay the deletion of the CA's key.
void Coordinators::hand_over_tables(Peers& peers, const AccessTable::Coordinator& other, std::size_t index,
                                    std::vector<std::string> failed, Job done) {
  if (index == parts_.node.cluster_files.size()) {
    retire(other.node_id, failed);
    return done();
  }
  const ClusterFile& file = parts_.node.cluster_files[index];
  const Value message = file.is_handed_over ? parting_table(parts_.node.state, file.name) : Value::object();
  if (message["table"].is_null())
    return hand_over_tables(peers, other, index + 1, std::move(failed), std::move(done));
  peers.request_at(
      parts_.tls.address_of(endpoint_of_coordinator(other).value(), other.node_id, "coordinator"), route,
      {.body = {{"parting", message}}},
      [this, &peers, other, index, failed = std::move(failed),
       done = std::move(done)](const Result<HttpFetchResponse>& response) mutable {
        if (!response || response->status != 200) failed.emplace_back(parts_.node.cluster_files[index].name);
        hand_over_tables(peers, other, index + 1, std::move(failed), std::move(done));
      });
}

void Coordinators::retire(const std::string& other, const std::vector<std::string>& lost_tables) {
  if (std::exchange(has_retired_, true)) return;
  const Result<void> deleted = give_up_ca(parts_.node.state, parts_.node.cluster_files, parts_.node.random);
  std::string notes;
  if (!lost_tables.empty())
    notes = "Its tables " + names_text(lost_tables, all_names) +
            " could not be handed over, so any changes that only it had are lost. ";
  if (const auto kept = parts_.node.state.names_in(superseded_folder); kept && !kept->empty())
    notes += "Its folder 'superseded' stays, and may hold secrets; check it, and then delete it. ";
  if (const auto kept = parts_.node.state.names_in("stores"); kept && !kept->empty())
    notes += "Its folder 'stores' stays, but is never used again; delete it unless you need its data. ";
  parts_.exit(fmt::format(
      "{} is no longer a coordinator of this cluster: it was removed, or replaced by 'coordinators recover', "
      "so it exits. {} now has all of its changes to users and revocations. {}{} To use this machine again, "
      "join it with a token from 'p2p_admin token join' or 'p2p_admin token join --coordinator'",
      parts_.node.facts.node_id, other, notes,
      deleted ? "Its copy of the CA's key is deleted."
              : "Its copy of the CA's key could not be deleted: " + deleted.error().message() + '.'));
}

Result<Value> Coordinators::exchange(const PeerCall& call) {
  if (parts_.node.facts.role != "coordinator") return fail(parts_.node.leadership.not_leader());
  if (const Value& parting = call.body["parting"];
      !parting.is_null() && call.from.amr == PeerIdentity::revoked_certificate) {
    const Result<void> kept =
        keep_parting_table(parts_.node.state, parts_.node.cluster_files, call.from.subject, parting);
    return kept ? Result<Value>(Value::object()) : fail(kept.error());
  }
  const Value& document = call.body["document"];
  if (!document.is_string()) return fail(Errc::invalid_request, "document: expected the signed access table");
  const Result<bool> accepted = parts_.table.accept(document.as_string());
  // After a restore, this node may have learnt only from that table that the caller has joined again.
  const std::uint64_t epoch = parts_.store.table()->node_epoch(call.from.subject);
  if (call.from.amr == PeerIdentity::revoked_certificate && epoch_of_serial(call.serial) != epoch)
    return Value{{"removed", true}, {"saved", accepted.has_value() && parts_.store.save_error().empty()}};
  if (!accepted) return fail(accepted.error());
  return Value{{"document", parts_.store.document()},
               {"has_majority", is_shared() && !parts_.etcd->is_down() && parts_.etcd->has_majority()}};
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
  const auto edit = [&members](AccessTable& table) {
    table.roster.members = members;
    ++table.roster.serial;
    return Result<void>();
  };
  parts_.table.commit_later(edit, [](const Result<void>&) {});  // the next call tries again
}

}  // namespace p2p

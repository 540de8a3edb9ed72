#include "access/certificates/ca_rotation.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include <fmt/format.h>

#include "access/table/change_outcome.hpp"
#include "base/secrets/digest.hpp"
#include "pki/ca_bundle.hpp"
#include "state/network_files.hpp"

namespace p2p {
namespace {

/// They would otherwise stay listed, and work with clients that do not check the CA.
void end_unmoved_credentials(AccessTable& table) {
  const AccessTable::Authority& authority = table.authority;
  for (User& user : table.users) {
    std::erase_if(user.keys,
                  [&](const std::string& key) { return std::ranges::count(authority.moved_keys, key) == 0; });
    const auto is_old = [&](const ApiKey& key) { return key.added < authority.rotating_since; };
    for (const ApiKey& key : user.api_keys)
      if (is_old(key)) table.removed_api_keys.push_back({key.id});
    std::erase_if(user.api_keys, is_old);
  }
}

/// TLS checks the CA only for new connections, and running work does not check its token's signature again.
Result<void> revoke_cut_off(AccessTable& table, const std::vector<Unmoved>& rows, WallTime now) {
  std::set<std::string> users;
  for (const Unmoved& row : rows) {
    const std::string& name = row.name;
    Result<void> revoked;
    if (row.kind != Unmoved::Kind::machine) {
      if (users.insert(name).second) revoked = table.revoke_subject(name, now);
    } else if (row.is_running.value_or(false) || table.removed_nodes.size() < AccessTable::max_removed / 2) {
      // Removals are kept for ever, so machines that are off, and have no connections, must not use up their room.
      revoked = table.remove_node(name, now);
    }
    if (!revoked) return revoked;
  }
  return {};
}

using MachinesByLabels = std::map<Labels, std::set<std::string>>;

MachinesByLabels labels_of_cut_off(const Inventory& inventory, const std::vector<Unmoved>& rows) {
  MachinesByLabels all;
  for (const Unmoved& row : rows)
    if (const Machine* const machine = inventory.find(row.name);
        machine != nullptr && row.kind == Unmoved::Kind::machine)
      all[inventory.labels_of(*machine)].insert(machine->name);
  all.erase(Labels());
  return all;
}

/// Labels end with the certificate. Without them, a selection would leave these machines out instead of reporting them.
Result<void> label_again(InventorySync& inventory, const MachinesByLabels& all) {
  for (const auto& [labels, machines] : all)
    if (auto set = inventory.change_labels({machines, labels, {}}); !set)
      return fail(partly_done(
          set.error(),
          "the old CA is no longer trusted, but machines that were cut off have lost their labels"));
  return {};
}

}  // namespace

// ---------------------------------------------------------------- on every node

/// The old CA stays as long as a table that it has signed may have to be read from this node's disk.
void CaRotation::follow() {
  const AccessTablePtr table = parts_.store.table();
  const std::string& certificates = table->authority.certificates;
  if (certificates.empty() || (certificates == followed_ && !parts_.tls.lacks_newest_key())) return;
  const bool drops_ca = !certificates.starts_with(split_certificates(parts_.tls.ca_certificate()).front());
  if (drops_ca && parts_.store.writes().is_busy())
    return parts_.store.writes().after_writes([this](const Result<void>& ended) {
      if (ended) follow();
    });
  if (drops_ca && (parts_.store.has_diverged() || !parts_.store.save_error().empty())) return;
  const Result<void> trusted = parts_.tls.trust(parts_.node.state, certificates);
  const std::string problem =
      trusted ? "" : "this node cannot save the cluster's new CA: " + trusted.error().message();
  if (std::exchange(problem_, problem) != problem && !trusted)
    parts_.node.log.error("Access", "{}; it keeps retrying", problem);
  if (!trusted) return;
  followed_ = certificates;
  parts_.store.use_authority(parts_.tls.ca_certificate(), parts_.tls.outgoing_ca());
  if (parts_.enrolment != nullptr) parts_.enrolment->use_ca(parts_.tls.ca()->clone());
  parts_.use_tls();
}

void CaRotation::tick() {
  follow();
  if (parts_.enrolment != nullptr && parts_.tls.lacks_newest_key()) fetch_key();
}

void CaRotation::fetch_key() {
  const std::vector<std::string> others = parts_.node.leadership.other_coordinators();
  if (others.empty() || std::exchange(is_fetching_, true)) return;
  parts_.node.peers.request(
      key_route, {.node = others[key_requests_++ % others.size()]}, [this](const Result<Value>& response) {
        is_fetching_ = false;
        if (!response || !(*response)["key"].is_string()) return;
        const std::string& key = (*response)["key"].as_string();
        if (!parts_.tls.lacks_newest_key() ||
            !check_key_matches(Secret(std::string(key)),
                               split_certificates(parts_.tls.ca_certificate()).back()))
          return;
        if (auto written = parts_.node.state.write(next_ca_key_file, key); !written)
          return parts_.node.log.warn("Access", "cannot save the key of the new CA: {}; retrying",
                                      written.error().message());
        follow();
      });
}

Result<Value> CaRotation::send_key(const PeerCall& call) const {
  if (std::ranges::count(parts_.node.leadership.other_coordinators(), call.from.subject) == 0)
    return fail(Errc::conflict, "only the other coordinators of this node get the key of the CA from it");
  if (parts_.tls.outgoing_ca() == nullptr) return fail(Errc::not_found, "this node has no key of a new CA");
  return Value{{"key", parts_.tls.ca()->private_key().reveal()}};
}

std::vector<FeatureProblem> CaRotation::problems() const {
  if (!problem_.empty()) return {make_problem(ProblemCode::ca_not_saved, {problem_})};
  if (!parts_.store.table()->authority.is_rotating() || !parts_.node.leadership.check_may_write()) return {};
  if (parts_.tls.lacks_newest_key()) return {make_problem(ProblemCode::ca_key_missing)};
  return {make_problem(ProblemCode::ca_rotation_unfinished)};
}

// ---------------------------------------------------------------- beginning

Result<void> CaRotation::check_beginning() const {
  if (auto allowed = parts_.node.leadership.check_may_write(); !allowed) return allowed;
  if (is_changing_ || (parts_.store.table()->authority.is_rotating() && !parts_.tls.lacks_newest_key()))
    return fail(Errc::conflict, "the CA is already being replaced",
                Value{{"hint", "p2p_admin keys rotate ca --finish"}});
  const std::size_t certificates = split_certificates(parts_.tls.ca_certificate()).size();
  if (certificates > 1 && !parts_.store.table()->authority.is_rotating())
    return fail(Errc::conflict, "this node has not saved the end of the last rotation yet",
                Value{{"hint", "p2p_admin status"}});
  if (certificates >= max_ca_certificates)
    return fail(Errc::conflict,
                "the rotation was begun too often; start a coordinator that has the key of the newest CA, "
                "and finish it");
  return {};
}

/// Whoever has the CA's key also has the key that signs tokens, so that is replaced first.
void CaRotation::begin(AccessDone<CaStatus> done, const Preview& preview) {
  if (auto possible = check_beginning(); !possible) return done(fail(std::move(possible.error())));
  is_changing_ = true;
  parts_.control.rotate_key(
      KeyRotationRequest::Key::jwt,
      [this, preview, done = std::move(done)](const Result<AccessChange>& rotated) mutable {
        is_changing_ = false;
        if (!rotated) return done(fail(rotated.error()));
        if (!preview) return add_ca(std::move(done));
        preview->add("CA", "rotating", status().is_rotating, true);
        preview->add_secret("CA", "key", true, true);
        done(status());
      },
      preview);
}

void CaRotation::add_ca(AccessDone<CaStatus> done) {
  const WallTime now = parts_.node.clock.wall();
  const Result<void> possible = check_beginning();
  const Result<ClusterCa> next =
      possible ? ClusterCa::create(parts_.node.facts.cluster_id, now) : fail(possible.error());
  const Result<std::string> cross = next ? parts_.tls.ca()->cross_sign(*next, now) : fail(next.error());
  if (!cross) return done(fail(cross.error()));
  if (auto written = parts_.node.state.write(next_ca_key_file, next->private_key().reveal()); !written)
    return done(fail(std::move(written.error())));
  parts_.table.propose(
      [&](AccessTable& table) {
        table.authority = {.serial = table.authority.serial + 1,
                           .certificates = parts_.tls.ca_certificate() + *cross + next->certificate(),
                           .rotating_since = table.version,
                           .unknown = table.authority.unknown};
        return Result<void>();
      },
      [this, done = std::move(done)](const Result<Confirmations>& confirmations) mutable {
        done(confirmations ? Result<CaStatus>(status_after(*confirmations)) : fail(confirmations.error()));
      });
}

// ---------------------------------------------------------------- who has moved

Result<CaMoveResponse> CaRotation::mark_moved(const Caller& user, const CaMoveRequest& request) {
  const AccessTablePtr table = parts_.store.table();
  const std::string key = from_base64url(request.public_key).value_or("");
  const User* const owner = table->find_user_of_key(key);
  if (user.credential && user.credential->login_ends)  // such a login expires instead of being cut off
    return CaMoveResponse{table->authority.is_rotating()};
  if (owner == nullptr || owner->name != user.subject)
    return fail(Errc::invalid_params, "public_key: expected one of your own login keys");
  if (request.ca_key_hash != parts_.tls.newest_ca())
    return fail(Errc::conflict, "ca_key_hash: this is not the cluster's newest CA");
  if (table->authority.is_rotating() && std::ranges::count(table->authority.moved_keys, key) == 0) {
    const Result<void> committed = parts_.table.commit([&key](AccessTable& next) {
      next.mark_moved(key);
      return Result<void>();
    });
    if (!committed) return fail(committed.error());
  }
  return CaMoveResponse{table->authority.is_rotating()};
}

std::vector<Unmoved> CaRotation::unmoved() const {
  constexpr std::size_t shown_of_key = 8;
  const AccessTablePtr table = parts_.store.table();
  const AccessTable::Authority& authority = table->authority;
  std::vector<Unmoved> rows;
  if (!authority.is_rotating()) return rows;
  for (const auto& [name, machine] : parts_.inventory.inventory().machines())
    if (!machine.is_dropped() && machine.issuer != parts_.tls.newest_ca()) {
      const bool is_coordinator = name == parts_.node.facts.node_id || table->is_coordinator(name);
      rows.push_back({.kind = is_coordinator ? Unmoved::Kind::coordinator : Unmoved::Kind::machine,
                      .name = name,
                      .is_running = machine.state == Machine::State::online});
    }
  for (const User& user : table->users) {
    for (const std::string& key : user.keys)
      if (std::ranges::count(authority.moved_keys, key) == 0)
        rows.push_back({Unmoved::Kind::login, user.name, base64url(key).substr(0, shown_of_key)});
    for (const ApiKey& key : user.api_keys)
      if (key.added < authority.rotating_since && (!key.expires || *key.expires > parts_.node.clock.wall()))
        rows.push_back({Unmoved::Kind::api_key, user.name, key.id});
  }
  return rows;
}

CaStatus CaRotation::status() const {
  return {parts_.store.table()->authority.is_rotating(), parts_.tls.ca_certificate(), unmoved()};
}

CaStatus CaRotation::status_after(Confirmations confirmations) const {
  CaStatus changed = status();
  changed.has_changed_table = true;
  changed.confirmations = std::move(confirmations);
  return changed;
}

// ---------------------------------------------------------------- finishing

Result<void> CaRotation::check_end(const CaFinishRequest& request) const {
  if (auto allowed = parts_.node.leadership.check_may_write(); !allowed) return allowed;
  if (!parts_.store.table()->authority.is_rotating())
    return fail(Errc::conflict, "the CA is not being replaced, so there is nothing to finish",
                Value{{"hint", "to begin a replacement, run the command without --finish"}});
  if (!parts_.store.table()->users.skipped.empty())
    return fail(
        Errc::conflict,
        "this release cannot read all users, so their old keys would stay valid; upgrade the coordinator");
  for (const Unmoved& row : unmoved()) {
    const std::string& name = row.name;
    if (row.kind == Unmoved::Kind::coordinator)
      return fail(Errc::conflict,
                  "the coordinator " + name + " has not moved to the new CA yet; nothing was changed",
                  Value{{"hint", "start it, or remove it: p2p_admin coordinators rm " + name}});
    if (std::ranges::count(request.cut_off, row.id()) == 0)
      return fail(Errc::conflict, row.id() + " would be cut off, but is not in cut_off; nothing was changed",
                  Value{{"hint", "p2p_admin keys rotate ca --finish lists all that has not moved"}});
  }
  return {};
}

void CaRotation::finish(const CaFinishRequest& request, AccessDone<CaStatus> done, const Preview& preview) {
  Result<void> ready = check_end(request);
  if (ready && !preview) ready = parts_.inventory.sign_labels_again();
  if (ready && !preview) ready = parts_.node.leadership.store().reissue_all();
  if (!ready) return done(fail(std::move(ready.error())));
  parts_.control.rotate_gossip_key(
      [this, request](AccessTable& table) -> Result<void> {
        if (auto possible = check_end(request); !possible)
          return possible;  // another change of keys may have come first
        if (auto revoked = revoke_cut_off(table, unmoved(), parts_.node.clock.wall()); !revoked)
          return revoked;
        end_unmoved_credentials(table);
        parts_.enrolment->revoke_all_tokens(table);
        table.authority = {.serial = table.authority.serial + 1,
                           .certificates = parts_.tls.ca()->certificate(),
                           .unknown = table.authority.unknown};
        const auto is_replaced = [](const AccessTable::VerificationKey& key) {
          return key.until.has_value();
        };
        if (!std::ranges::all_of(table.token_keys, is_replaced)) std::erase_if(table.token_keys, is_replaced);
        return {};
      },
      [this, preview, cut_off = unmoved(),
       labels = labels_of_cut_off(parts_.inventory.inventory(), unmoved()),
       done = std::move(done)](Result<Confirmations> confirmations) mutable {
        const Result<void> labelled = parts_.store.table()->authority.is_rotating()
                                          ? Result<void>()
                                          : label_again(parts_.inventory, labels);
        if (!confirmations && !parts_.store.table()->authority.is_rotating())
          return done(fail(partly_done(confirmations.error(), "the old CA is no longer trusted")));
        if (!confirmations) return done(fail(confirmations.error()));
        if (!labelled) return done(fail(labelled.error()));
        for (const Unmoved& row : cut_off)
          if (row.kind == Unmoved::Kind::machine) std::erase(confirmations->unreachable, row.name);
        if (preview) preview->add("CA", "rotating", true, false);
        CaStatus finished = preview ? status() : status_after(*std::move(confirmations));
        finished.cut_off = std::move(cut_off);
        done(std::move(finished));
      },
      preview);
}

}  // namespace p2p

#include "access/joining/enrolment.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "access/table/access_preview.hpp"
#include "access/table/access_store.hpp"
#include "access/table/change_outcome.hpp"
#include "base/json/json.hpp"
#include "base/secrets/digest.hpp"
#include "fleet/hub_loss.hpp"
#include "pki/serial_number.hpp"
#include "state/cluster_keys.hpp"
#include "state/network_files.hpp"
#include "state/node_id.hpp"

namespace p2p {
namespace {

constexpr std::size_t use_mark_size = 6;  // 36 random bits
constexpr int uses_per_series = 85;       // a text of the access table has at most 512 bytes
constexpr std::chrono::seconds default_ttl{3600}, coordinator_ttl{600};

std::unexpected<Error> name_is_taken(const Machine& owner) {
  const bool was_online = owner.last_seen != WallTime();
  const std::string seen = was_online ? "last seen " + rfc3339(owner.last_seen) : "not online yet";
  const std::string remedy =
      was_online ? "To take that machine's place, for example after a reinstall, use a token from: "
                   "p2p_admin token join --replace "
                 : "That machine has joined but never came online, so 'p2p_admin nodes' does not list it. "
                   "To free the name: p2p_admin forget ";
  return fail(
      Errc::conflict,
      fmt::format("the name {} belongs to another machine ({}{}, {})", owner.name,
                  owner.hostname.empty() ? "" : owner.hostname + " at ", owner.endpoint.address_text(), seen),
      Value{{"hint",
             "choose another name with --node-id; the join token is still valid. " + remedy + owner.name}});
}

/// The same machine tries again: the response was lost, or it could not save it.
bool is_repeated_join(const Machine& owner, const Machine& joining) {
  return owner.state == Machine::State::joining &&
         owner.endpoint.address_text() == joining.endpoint.address_text();
}

/// Whether the certificate of `owner` has to be revoked before `joining` gets its name; conflict if it may not get it.
Result<bool> must_revoke_owner(const Machine* owner, const Machine& joining, const JoinTerms& terms) {
  if (owner == nullptr || owner->state == Machine::State::removed) return false;
  // Labels belong to the name, so the earlier machine would gain those that it did not have.
  if (owner->is_ephemeral && !joining.joined_with.empty() && joining.joined_with != owner->joined_with)
    return true;
  if (is_repeated_join(*owner, joining)) return false;
  if (!terms.replaces.empty()) return true;
  // Revocations are kept for ever, and an autoscaler reuses names without end.
  if (owner->is_ephemeral) return !joining.is_ephemeral;
  if (owner->state == Machine::State::forgotten) return true;
  return name_is_taken(*owner);
}

JoinTokenRow token_row(const EnrolmentEntry& token) {
  const Value& issuer = token.issuer["subject"];
  return {
      token.id,   std::string(purpose_name(token.purpose)),    token.uses_left, token.expires, {token.terms},
      token.user, issuer.is_string() ? issuer.as_string() : ""};
}

void preview_new_token(const EnrolmentEntry& token, Differences& differences) {
  JoinTokenRow row = token_row(token);
  row.id = previewed_id;
  preview_token(row, Differences::Action::add, differences);
}

Value issuer_of(const Caller& by) { return by.credential ? by.credential->to_value() : Value(); }

AccessTable::SpentToken use_of(const EnrolmentEntry& token) {
  return {token.id, token.expires, token.uses_left};
}

AccessTable::SpentToken revocation_of(const EnrolmentEntry& token) {
  return {.id = token.id, .until = token.expires, .is_revoked = true};
}

bool is_revocation_recorded(const EnrolmentEntry& token, const AccessTable& table) {
  return std::ranges::find(table.spent_tokens, revocation_of(token)) != table.spent_tokens.end();
}

bool has_revoked_issuer(const EnrolmentEntry& token, const AccessTable& table) {
  const std::optional<TokenOrigin> issuer = TokenOrigin::read(token.issuer);
  return token.uses_left > 0 && issuer && table.is_revoked(*issuer);
}

/// A machine may repeat its request to join because the response was lost, but not after it was removed.
void apply_table(EnrolmentRegister& tokens, const EnrolmentEntry& token, const AccessTable& table) {
  if (is_revocation_recorded(token, table) || has_revoked_issuer(token, table)) {
    tokens.remove(token.id);
    return;
  }
  const bool has_removed_node = std::ranges::any_of(table.spent_tokens, [&](const auto& use) {
    return use.id == token.id && use.uses_left == token.uses_left &&
           use.epoch != table.node_epoch(use.node_id);
  });
  const std::optional<int> left = table.uses_left(token.id);
  tokens.limit_uses(token.id, left.value_or(token.uses_left), has_removed_node || left != token.uses_left);
}

}  // namespace

Result<Enrolment> Enrolment::open(ClusterCa ca, Parts parts) {
  const Result<Secret> text = parts.state.read(enrolment_file);
  if (!text && text.error().code() != Errc::not_found) return fail(text.error());
  Result<EnrolmentRegister> tokens = text ? EnrolmentRegister::parse(text->reveal()) : EnrolmentRegister();
  if (!tokens)
    return fail(Errc::unavailable,
                (parts.state.path() / enrolment_file).native() + ": " + tokens.error().message());
  return Enrolment(std::move(ca), *std::move(tokens), std::move(parts));
}

Result<void> Enrolment::write(EnrolmentRegister changed) {
  if (auto written = parts_.state.write(enrolment_file, changed.serialise()); !written) return written;
  tokens_ = std::move(changed);
  return {};
}

Result<void> Enrolment::save(EnrolmentRegister changed) {
  if (parts_.store == nullptr) return write(std::move(changed));
  if (auto committed = parts_.store->commit(shared_name, changed.serialise()); !committed) return committed;
  return parts_.store->saved(shared_name, write(std::move(changed)));
}

Result<void> Enrolment::save_use(EnrolmentRegister changed) {
  if (parts_.store == nullptr || !parts_.store->is_shared()) return write(std::move(changed));
  parts_.store->commit_with(AccessStore::shared_name, shared_name, changed.serialise());
  return {};
}

Result<void> Enrolment::adopt(std::string_view document) {
  if (document == tokens_.serialise()) return {};
  Result<EnrolmentRegister> tokens = EnrolmentRegister::parse(document);
  return tokens ? write(*std::move(tokens)) : fail(std::move(tokens.error()));
}

EnrolmentRegister Enrolment::tokens_for(std::string_view id) const {
  EnrolmentRegister tokens = tokens_;
  if (const EnrolmentEntry* const token = tokens_.find(id))
    apply_table(tokens, *token, *parts_.access_table());
  return tokens;
}

Result<void> Enrolment::check_dial_out(const JoinTerms& terms) const {
  if (!terms.is_dial_out)
    return terms.forbids_calls
               ? fail(Errc::invalid_params, "--no-calls is for machines that dial out; add --dial-out")
               : Result<void>();
  if (terms.is_for_coordinator)
    return fail(Errc::invalid_params, "a coordinator cannot dial out; omit --dial-out or --coordinator");
  if (parts_.access_table()->hubs().empty())
    return fail(Errc::conflict, "the cluster has no hub that machines could dial",
                Value{{"hint", "make a node one: p2p_admin hub add NODE --address HOST:PORT"}});
  return {};
}

Result<JoinTerms> Enrolment::checked_terms(const JoinTokenRequest& request) const {
  JoinTerms terms{.is_ephemeral = request.is_ephemeral,
                  .replaces = request.replaces.value_or(""),
                  .labels = request.labels.value_or(Labels()),
                  .is_for_coordinator = request.is_for_coordinator,
                  .is_dial_out = request.is_dial_out,
                  .forbids_calls = request.forbids_calls};
  if (auto possible = check_dial_out(terms); !possible) return fail(possible.error());
  if (terms.is_for_coordinator) {
    if (request.uses != 1 || terms.is_ephemeral)
      return fail(Errc::invalid_params,
                  "a token for a coordinator admits one permanent machine; omit --uses and --ephemeral");
    if (auto possible = parts_.check_coordinator(terms.replaces, nullptr); !possible)
      return fail(possible.error());
  }
  if (!request.replaces) return terms;
  if (!is_node_id(terms.replaces))
    return fail(Errc::invalid_params,
                "replace: expected the name of the node that the joining machine replaces");
  if (request.uses != 1)
    return fail(Errc::invalid_params, "a token that replaces a machine can be used only once; omit --uses");
  const Machine* const owner = parts_.inventory->inventory().find(terms.replaces);
  if (owner == nullptr)
    return fail(
        Errc::node_not_found, "no machine is named " + terms.replaces,
        Value{{"hint", "check the name with 'p2p_admin nodes'; a new machine joins without --replace"}});
  if (const auto role = owner->tags.find("role");
      role != owner->tags.end() && role->second == "coordinator" && owner->state == Machine::State::online)
    return fail(Errc::conflict, terms.replaces + " is the coordinator, which a worker cannot replace");
  return terms;
}

Result<IssuedJoinToken> Enrolment::issue_join_token(const JoinTokenRequest& request, const Caller& by,
                                                    const Preview& preview) {
  const auto lifetime = request.lifetime.value_or(request.is_for_coordinator ? coordinator_ttl : default_ttl);
  const Result<JoinTerms> terms = checked_terms(request);
  if (!terms) return fail(terms.error());
  EnrolmentRegister changed = tokens_;
  Result<EnrolmentToken> token =
      changed.issue(EnrolmentToken::Purpose::join, request.uses, lifetime, ca_.key_hash(), parts_.random,
                    parts_.clock.wall(), {}, *terms, issuer_of(by));
  if (!token) return fail(std::move(token.error()));
  IssuedJoinToken issued{.uses = request.uses, .expires_in = lifetime, .shown = {*terms}};
  if (preview) {
    preview_new_token(*changed.find(token->id), *preview);
  } else {
    if (auto saved = save(std::move(changed)); !saved) return fail(std::move(saved.error()));
    issued.token = token->text().reveal();
    issued.id = token->id;
  }
  if (!terms->replaces.empty())
    issued.hub_loss =
        HubLoss::of({terms->replaces}, *parts_.access_table(), *parts_.inventory->view()).if_any();
  return issued;
}

std::vector<JoinTokenRow> Enrolment::tokens() const {
  std::vector<JoinTokenRow> rows;
  EnrolmentRegister current = tokens_;
  const AccessTablePtr table = parts_.access_table();
  for (const EnrolmentEntry& token : tokens_.list()) apply_table(current, token, *table);
  for (const EnrolmentEntry& token : current.list()) rows.push_back(token_row(token));
  return rows;
}

void Enrolment::revoke_token(std::string_view id, Done done, const Preview& preview) {
  const EnrolmentRegister current = tokens_for(id);
  const EnrolmentEntry* const token = current.find(id);
  if (token == nullptr) return done(fail(Errc::not_found, "no join token " + std::string(id.substr(0, 64))));
  if (preview) {
    preview_token(token_row(*token), Differences::Action::remove, *preview);
    return done(AccessChange{.revoked = token->id});
  }
  parts_.publish(revocation_of(*token),
                 [this, id = token->id, done = std::move(done)](Result<AccessChange> revoked) mutable {
                   if (revoked) (void)save(tokens_for(id));  // only frees its place: the access table decides
                   done(std::move(revoked));
                 });
}

std::vector<std::string> Enrolment::revoke_dependent_tokens(AccessTable& table) const {
  std::vector<std::string> ids;
  for (const EnrolmentEntry& token : tokens_.list()) {
    const bool has_lost_user = !token.user.empty() && table.find_user(token.user) == nullptr;
    if (!has_lost_user && !has_revoked_issuer(token, table)) continue;
    if (token.uses_left == 0 || table.uses_left(token.id) == 0) continue;
    table.spent_tokens.push_back(revocation_of(token));
    if (token.expires > parts_.clock.wall()) ids.push_back(token.id);
  }
  return ids;
}

void Enrolment::revoke_all_tokens(AccessTable& table) const {
  for (const EnrolmentEntry& token : tokens_.list())
    if (token.uses_left > 0 && table.uses_left(token.id) != 0)
      table.spent_tokens.push_back(revocation_of(token));
}

std::vector<AccessTable::SpentToken> Enrolment::unrecorded_tokens() const {
  std::vector<AccessTable::SpentToken> spent;
  const AccessTablePtr table = parts_.access_table();
  for (const EnrolmentEntry& token : tokens_.list())
    if (token.uses_left == 0 && token.expires > parts_.clock.wall() && table->uses_left(token.id) != 0)
      spent.push_back(use_of(token));
  return spent;
}

Result<std::string> Enrolment::certificate_for(const CertificateIdentity& node,
                                               const std::optional<std::string>& signing_request,
                                               const RequestOrigin& from, std::uint64_t epoch,
                                               CallRight right, std::vector<std::string> hosts) const {
  if (!signing_request)
    return fail(Errc::invalid_request, "certificate_request: expected a PKCS #10 request in PEM");
  // Nodes of earlier releases compare times, and for them a removal covers the certificates of its whole second.
  WallTime issued = parts_.clock.wall();
  const AccessTablePtr table = parts_.access_table();
  if (const AccessTable::RemovedNode* const removed = table->find_removed_node(node.node_id);
      removed != nullptr && removed->at < issued + std::chrono::minutes(1))
    issued = std::max<WallTime>(issued, removed->at + std::chrono::seconds(1));
  if (std::string source = from.address.unmapped().address_text();
      !from.is_relayed && std::ranges::find(hosts, source) == hosts.end())
    hosts.push_back(std::move(source));
  return ca_.issue(*signing_request, node, hosts, issued, epoch, right);
}

Result<void> Enrolment::check_role(const JoinRequest& request, const JoinTerms& terms) const {
  const bool wants_coordinator = request.is_of_coordinator();
  if (wants_coordinator != terms.is_for_coordinator)
    return fail(
        Errc::conflict,
        wants_coordinator ? "this join token is for workers, and is still valid"
                          : "this join token is for a coordinator, and is still valid",
        Value{
            {"hint",
             wants_coordinator
                 ? "create one for a coordinator: p2p_admin token join --coordinator"
                 : "use it with 'p2p_admin coordinator', or create one for workers: p2p_admin token join"}});
  if (!wants_coordinator) return {};
  if (request.port == 0) return fail(Errc::invalid_params, "port: expected a whole number from 1 to 65535");
  return parts_.check_coordinator(request.node_id, &request);
}

Result<Enrolment::Admission> Enrolment::check_join(const JoinRequest& request, const RequestOrigin& from,
                                                   const std::string& worker) const {
  const std::string& node_id = request.node_id;
  const std::string for_what =
      hex(as_text(sha256(node_id + '\n' + request.certificate_request.value_or(""))));
  // The token first: strangers learn nothing, and cost nothing.
  const std::string& token_id = request.token_id;
  EnrolmentRegister changed = tokens_for(token_id);
  if (auto used = changed.use(EnrolmentToken::Purpose::join, token_id, Secret(std::string(request.secret)),
                              parts_.clock.wall(), for_what);
      !used)
    return fail(std::move(used.error()));
  if (!is_node_id(node_id))
    return fail(Errc::invalid_params, "node_id: expected 1 to 63 characters of a-z, 0-9, '.', '_' and '-'");
  const JoinTerms terms = changed.find(token_id)->terms;
  if (request.dials_out == !from.is_relayed)
    return fail(
        Errc::conflict,
        from.is_relayed ? "this is the address of a hub; the join token is still valid"
                        : "this is a coordinator's main port, not a hub; the join token is still valid",
        Value{{"hint", from.is_relayed ? "use --hub instead of --coord"
                                       : "use --coord, or an address that 'p2p_admin hub ls' shows"}});
  if (from.is_relayed && !terms.is_dial_out)
    return fail(Errc::conflict, "this join token cannot be used through a hub, and is still valid",
                Value{{"hint", "create one that can: p2p_admin token join --dial-out"}});
  if (auto fits = check_role(request, terms); !fits) return fail(std::move(fits.error()));
  if (!terms.replaces.empty() && terms.replaces != node_id)
    return fail(
        Errc::conflict,
        fmt::format("this join token replaces {}, but this machine is named {}", terms.replaces, node_id),
        Value{{"hint", "add --node-id " + terms.replaces + "; the join token is still valid"}});
  if (parts_.is_member(node_id))
    return fail(Errc::conflict, "a running node already has the id " + node_id,
                Value{{"hint", terms.replaces.empty()
                                   ? "choose another name with --node-id, or wait a few seconds if that node "
                                     "has just been removed; the join token is still valid"
                                   : "stop that node, or wait until 'p2p_admin nodes' shows it as dead; the "
                                     "join token is still valid"}});
  Machine machine{.name = node_id, .endpoint = from.address.unmapped(), .is_ephemeral = terms.is_ephemeral};
  machine.labels.values = terms.labels;
  if (terms.is_ephemeral && !terms.labels.empty())
    machine.joined_with = base64url(as_text(sha256(json::dump(labels_value(terms.labels)))));
  if (is_host_name(request.hostname)) machine.hostname = request.hostname;
  const Machine* const owner = parts_.inventory->inventory().find(node_id);
  if (terms.is_for_coordinator && worker == node_id && owner != nullptr && !owner->is_dropped() &&
      terms.replaces.empty()) {
    if (owner->is_ephemeral || !terms.labels.empty())
      return fail(Errc::conflict,
                  node_id + (owner->is_ephemeral ? " is an ephemeral machine"
                                                 : " keeps its labels, but this token has labels too"),
                  Value{{"hint",
                         "to join it as a new machine, use a token from: p2p_admin token join --coordinator "
                         "--replace " +
                             node_id}});
    return Admission{std::move(changed), token_id, std::move(machine), false, true, true};
  }
  const Result<bool> must_revoke = must_revoke_owner(owner, machine, terms);
  if (!must_revoke) return fail(must_revoke.error());
  if (!*must_revoke && owner != nullptr && owner->state != Machine::State::removed)
    machine.shares_name = owner->shares_name || !is_repeated_join(*owner, machine);
  return Admission{std::move(changed), token_id, std::move(machine), *must_revoke, terms.is_for_coordinator};
}

void Enrolment::hold_tokens() {
  for (const EnrolmentEntry& token : tokens_.list())
    if (token.uses_left > 0) held_tokens_.insert(token.id);
}

void Enrolment::release_tokens() {
  held_tokens_.clear();
  for (Job& request : std::exchange(held_requests_, {})) request();
}

void Enrolment::when_known(const std::string& token_id, Job use) {
  if (!held_tokens_.contains(token_id)) return use();
  held_requests_.push_back(std::move(use));
}

void Enrolment::join(const JoinRequest& request, const RequestOrigin& from, AccessDone<GrantedJoin> done,
                     std::string worker) {
  when_known(request.token_id,
             [this, request, from, worker = std::move(worker), done = std::move(done)]() mutable {
               join_now(request, from, worker, std::move(done));
             });
}

void Enrolment::join_now(const JoinRequest& request, const RequestOrigin& from, const std::string& worker,
                         AccessDone<GrantedJoin> done) {
  Result<Admission> admission = check_join(request, from, worker);
  if (!admission) return done(fail(std::move(admission.error())));
  if (!admission->must_revoke) return done(admit(*std::move(admission), request, from));
  const std::string name = admission->machine.name;
  // An invalid request must not cost the earlier machine its certificate.
  if (auto trial = certificate_for({parts_.cluster_id, "worker", name}, request.certificate_request, from, 0);
      !trial)
    return done(fail(std::move(trial.error())));
  parts_.revoke(
      name, [this, name, request, from, done = std::move(done)](const Result<AccessChange>& revoked) mutable {
        if (!revoked) return done(fail(revoked.error()));
        Result<Admission> again = check_join(request, from, {});  // the token may have been used meanwhile
        Result<GrantedJoin> joined =
            again ? admit(*std::move(again), request, from) : fail(std::move(again.error()));
        if (joined) return done(std::move(joined));
        done(fail(partly_done(joined.error(), "the earlier certificate of " + name +
                                                  " is revoked, but this machine has not joined")));
      });
}

/// In a large cluster, the uses between a token's first and its last each add only a short mark, so that the access table stays small.
AccessTable::SpentToken Enrolment::use_for(const Admission& admission) {
  const AccessTablePtr table = parts_.access_table();
  AccessTable::SpentToken use = use_of(*admission.tokens.find(admission.token_id));
  use.node_id = admission.machine.name;
  use.epoch = table->node_epoch(use.node_id);
  for (const AccessTable::SpentToken& known : table->spent_tokens)
    if (known.id == use.id && known.uses_left == use.uses_left && known.node_id == use.node_id &&
        known.epoch == use.epoch)
      return known;  // the request is repeated
  if (use.uses_left == 0 || !table->uses_left(use.id) || !parts_.inventory->all_read_journals()) return use;
  for (const AccessTable::SpentToken& known : table->spent_tokens)
    if (known.id == use.id && !known.series.empty() && known.uses < uses_per_series) {
      use.series = known.series;
      use.uses = known.uses + 1;
    }
  use.series += base64url(as_text(sha256(std::to_string(parts_.random.next())))).substr(0, use_mark_size);
  return use;
}

Result<GrantedJoin> Enrolment::admit(Admission admission, const JoinRequest& request,
                                     const RequestOrigin& from) {
  const Result<ClusterKeys> keys = load_cluster_keys(parts_.state, parts_.random);
  if (!keys) return fail(keys.error());
  AccessTable::SpentToken use = use_for(admission);
  if (!use.series.empty())
    admission.machine.token_use = {use.series.substr(use.series.size() - use_mark_size), use.uses};
  const CallRight right =
      admission.tokens.find(admission.token_id)->terms.forbids_calls ? CallRight::no_calls : CallRight::calls;
  const Result<std::string> certificate =
      certificate_for({parts_.cluster_id, admission.is_coordinator ? "coordinator" : "worker", use.node_id},
                      request.certificate_request, from, use.epoch, right);
  if (!certificate) return fail(certificate.error());
  // The name first: if the token cannot be saved, the same machine may try again with it.
  if (auto enrolled =
          admission.is_promotion ? Result<void>() : parts_.inventory->enrol(std::move(admission.machine));
      !enrolled)
    return fail(std::move(enrolled.error()));
  if (auto saved = save_use(std::move(admission.tokens)); !saved)
    return fail(partly_done(saved.error(), "this machine has not joined; the join token is still valid"));
  Endpoint address = from.address.unmapped();
  address.port = request.port;
  if (auto spent =
          admission.is_coordinator ? parts_.add_coordinator(use, address) : parts_.spend(std::move(use));
      !spent)
    return fail(
        is_store_error(spent.error())
            ? spent.error()
            : partly_done(spent.error(),
                          "this machine has not joined, and one use of the join token is lost; try again, "
                          "with a new token if this one is used up"));
  GrantedJoin response{.cluster_id = parts_.cluster_id,
                       .certificate = *certificate,
                       .ca_certificate = ca_.certificate(),
                       .cluster_key = base64url(keys->cluster_key.reveal()),
                       .access_table = std::string(parts_.access_document()),
                       .permits_databases = permits_databases(parts_.state)};
  if (const AccessTablePtr table = parts_.access_table(); table->authority.is_rotating())
    response.ca_certificates = table->authority.certificates;
  if (admission.is_coordinator) response.ca_key = ca_.private_key().reveal();
  return response;
}

void Enrolment::renew(const Caller& node, std::string_view serial, const Value& request,
                      const RequestOrigin& from, NodeDone done) {
  Result<HostClaim> claim = HostClaim::read(request);
  if (!claim) return done(fail(std::move(claim.error())));
  // After a restore, the node may belong to an epoch that this coordinator has yet to learn of.
  const std::uint64_t known = parts_.access_table()->node_epoch(node.subject);
  const std::uint64_t epoch = known != 0 ? known : epoch_of_serial(serial).value_or(0);
  const CallRight right = forbids_calls(serial) ? CallRight::no_calls : CallRight::calls;
  std::optional<std::string> signing_request;
  if (const Value& given = request["certificate_request"]; given.is_string())
    signing_request = given.as_string();
  Granted issue = [this, id = node.subject, signing_request, from, known, epoch, right,
                   done = std::move(done)](HostGrant hosts) mutable {
    // The node may have been removed while its names were checked, or by a writer that has replaced this one.
    if (auto current = parts_.store != nullptr ? parts_.store->confirm_writer() : Result<void>(); !current)
      return done(fail(std::move(current.error())));
    if (parts_.access_table()->node_epoch(id) != known)
      return done(fail(Errc::forbidden, id + " was removed from the cluster"));
    // A coordinator has the CA and renews its certificate itself, so this is a worker.
    const Result<std::string> certificate = certificate_for(
        {parts_.cluster_id, "worker", id}, signing_request, from, epoch, right, std::move(hosts.granted));
    if (!certificate) return done(fail(certificate.error()));
    done(Value{
        {"certificate", *certificate}, {"ca_certificate", ca_.certificate()}, {"refused", hosts.refused}});
  };
  if (!check_hosts_ || from.is_relayed) return issue({});
  check_hosts_(node.subject, *std::move(claim), from.address, std::move(issue));
}

Result<Secret> Enrolment::issue_claim(const std::string& user, std::chrono::seconds lifetime,
                                      const Caller& by, const Preview& preview) {
  EnrolmentRegister changed = tokens_;
  const Result<EnrolmentToken> token =
      changed.issue(EnrolmentToken::Purpose::claim, 1, lifetime, ca_.key_hash(), parts_.random,
                    parts_.clock.wall(), user, {}, issuer_of(by));
  if (!token) return fail(token.error());
  if (preview) {
    preview_new_token(*changed.find(token->id), *preview);
    return Secret();
  }
  if (auto saved = save(std::move(changed)); !saved) return fail(std::move(saved.error()));
  return token->text();
}

std::string Enrolment::inviter_of(std::string_view id) const {
  const EnrolmentEntry* const token = tokens_.find(id);
  const std::optional<TokenOrigin> issuer =
      token == nullptr ? std::nullopt : TokenOrigin::read(token->issuer);
  return issuer ? issuer->subject : "";
}

Result<AccessTable::SpentToken> Enrolment::use_claim(
    const std::string& id, const Secret& secret,
    const std::function<Result<void>(const std::string& user)>& is_possible) {
  EnrolmentRegister changed = tokens_for(id);
  const Result<std::string> user =
      changed.use(EnrolmentToken::Purpose::claim, id, secret, parts_.clock.wall());
  if (!user) return fail(user.error());
  if (auto possible = is_possible(*user); !possible) return fail(std::move(possible.error()));
  AccessTable::SpentToken use = use_of(*changed.find(id));
  if (auto saved = save_use(std::move(changed)); !saved) return fail(std::move(saved.error()));
  return use;
}

}  // namespace p2p

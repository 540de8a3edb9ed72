// How machines get into the cluster: join tokens, joining with one, the renewal of certificates, and the inventory.
// Only a coordinator in network mode has these routes; the response to a change is sent when the audit record is on disk.
#include "access/access.hpp"
#include "access/machines/label_routes.hpp"
#include "access/route_checks.hpp"
#include "access/table/access_preview.hpp"
#include "fleet/left_data.hpp"

namespace p2p {
namespace {

Error no_enrolment(const Leadership& leadership) {
  if (leadership.is_networked()) return leadership.not_leader();
  return {Errc::unavailable, "machines cannot join, because this coordinator listens only on loopback",
          Value{{"hint", "start it with --listen 0.0.0.0"}}};
}

Result<void> check_enrols(const Enrolment* enrolment, const Leadership& leadership) {
  if (enrolment == nullptr || !leadership.check_may_write()) return fail(no_enrolment(leadership));
  return {};
}

void join(Enrolment* enrolment, const RouteChange<JoinRequest, GrantedJoin>& change) {
  ChangeCall& call = change.call();
  if (auto allowed = check_enrols(enrolment, call.api.node.leadership()); !allowed)
    return change.done(fail(allowed.error()));
  const auto& http = call.request.http;
  std::string worker;
  if (http.tls != nullptr)
    if (const auto member = call.api.settings.identify_peer(*http.tls, {.accepts_returning = true}))
      worker = (*member)->subject;
  if (change.body().is_of_coordinator()) call.event.params = Value{{"coordinator", true}};
  enrolment->join(change.body(), {*http.client, http.relayed != Relayed::no}, ending(change), worker);
}

void renew(AccessContext& node, Enrolment& enrolment, const PeerCall& call, NodeDone reply) {
  if (!node.audit.has_room()) return reply(fail(node.audit.cannot_record("nothing was changed")));
  AuditEvent event = call.event;
  event.action = "certificate.renew";
  event.object = call.from.subject;
  enrolment.renew(call.from, call.serial, call.body, {call.address, call.is_relayed},
                  [&node, event = std::move(event), reply = std::move(reply)](Result<Value> done) mutable {
                    node.audit.record_outcome(event, with_change_outcome(std::move(done)), std::move(reply));
                  });
}

Value audited_terms(const JoinTokenRequest& request) {
  Value params;
  if (request.labels) params.set("labels", labels_value(*request.labels));
  if (request.is_dial_out) params.set("dial_out", true);
  if (request.forbids_calls) params.set("no_calls", true);
  if (request.is_for_coordinator) params.set("coordinator", true);
  return params;
}

/// Empty if there is no such token. Its secret is not among the terms.
Differences join_token_terms(const Enrolment& enrolment, const std::string& id, Differences::Action action) {
  Differences terms;
  for (const JoinTokenRow& row : enrolment.tokens())
    if (row.id == id) preview_token(row, action, terms);
  return terms;
}

void issue_join_token(const AccessContext& node, Enrolment* enrolment,
                      const RouteChange<JoinTokenRequest, IssuedJoinToken>& change) {
  if (auto allowed = check_enrols(enrolment, node.leadership); !allowed)
    return change.done(fail(allowed.error()));
  if (auto known = check_no_member_ignored(change.call()); !known) return change.done(fail(known.error()));
  change.call().event.params = audited_terms(change.body());
  const Preview preview = preview_of(change.call());
  Result<IssuedJoinToken> token =
      enrolment->issue_join_token(change.body(), *change.call().request.caller, preview);
  if (token) {
    const JoinTerms& terms = token->shown.terms;
    // A new coordinator gets all that this one has.
    token->secrets_granted =
        node.vars->secrets_of({terms.is_for_coordinator ? node.facts.node_id : terms.replaces, terms.labels});
    join_token_terms(*enrolment, token->id, Differences::Action::add).record_in(change.call().event.params);
  }
  if (!token || token->shown.terms.replaces.empty()) return ending(change, preview)(std::move(token));
  node.maintenance->survey([issued = *std::move(token), change, preview](const Availability& now) mutable {
    for (std::string& warning : left_data_warnings(now, {.stopped = {issued.shown.terms.replaces}}))
      issued.warnings.push_back(std::move(warning));
    ending(change, preview)(Result<IssuedJoinToken>(std::move(issued)));
  });
}

void revoke_token(const AccessContext& node, Enrolment* enrolment,
                  const RouteChange<NoBody, AccessChange>& change) {
  if (auto allowed = check_enrols(enrolment, node.leadership); !allowed)
    return change.done(fail(allowed.error()));
  const Preview preview = preview_of(change.call());
  const auto done = [change, preview,
                     terms = join_token_terms(*enrolment, change.name(), Differences::Action::remove)](
                        Result<AccessChange> revoked) {
    if (revoked) revoked->differences = terms;
    ending(change, preview)(std::move(revoked));
  };
  enrolment->revoke_token(change.name(), done, preview);
}

void list_tokens(Enrolment* enrolment, ApiContext& api, const Request& request, HttpExchange& exchange) {
  if (api.node.leadership().is_standby())
    return respond_error(api, request, exchange, api.node.leadership().not_leader());
  respond_json(api, request, exchange,
               to_response(enrolment == nullptr ? JoinTokenList() : JoinTokenList{enrolment->tokens()}));
}

}  // namespace

void add_enrolment_routes(AccessContext& node, Enrolment* enrolment, InventorySync* inventory) {
  add_label_routes(node, inventory);
  node.peers.handle(CertificateRenewal::route, [&node, enrolment](const PeerCall& call, NodeDone reply) {
    if (enrolment == nullptr || !node.leadership.check_may_write())
      return reply(fail(no_enrolment(node.leadership)));
    renew(node, *enrolment, call, std::move(reply));
  });
  node.peers.handle(InventorySync::route,
                    [&node, enrolment, inventory](const PeerCall& call, NodeDone reply) {
                      reply(enrolment == nullptr || !node.leadership.check_may_write()
                                ? fail(no_enrolment(node.leadership))
                                : inventory->exchange(call.from.subject, call.body));
                    });
  const RouteCheck enrols = [&node, enrolment](ApiContext&, const Request&) {
    return check_enrols(enrolment, node.leadership);
  };
  // clang-format off
  node.add_routes({
      checked_first(&check_login_rate, checked_first(enrols, change_route<JoinRequest, GrantedJoin>(
        {.verb = "POST", .pattern = "/auth/join",
         .policy = policies::with_guests(policies::credential), .needs_writer = true,
         .doc = {.id = "joinCluster", .tag = "Access", .summary = "Join the cluster with a join token",
                 .description = "`p2p_admin worker --join-token TOKEN` sends this request.",
                 .errors = {Errc::unauthenticated, Errc::conflict, Errc::invalid_params, Errc::rate_limited,
                            Errc::unavailable}}},
        "node.join", std::bind_front(&join, enrolment)))),
      {.verb = "GET", .pattern = "/admin/join-tokens", .handler = bound(&list_tokens, enrolment),
       .policy = policies::manage_nodes, .needs_writer = true,
       .doc = {.id = "listJoinTokens", .tag = "Access", .summary = "List join tokens, without their secrets",
               .response_type = &JoinTokenList::document,
               .errors = {Errc::unavailable}}},
      checked_first(enrols, change_route<JoinTokenRequest, IssuedJoinToken>(
        {.verb = "POST", .pattern = "/admin/join-tokens",
         .policy = policies::manage_nodes, .query = {"dry_run"}, .needs_writer = true, .accepts_idempotency_key = true,
         .doc = {.id = "createJoinToken", .tag = "Access", .summary = "Create a join token",
                 .example = R"({"uses": 40, "ttl_seconds": 86400})",
                 .errors = {Errc::invalid_params, Errc::node_not_found, Errc::conflict, Errc::unavailable}}},
        "join_token.issue", std::bind_front(&issue_join_token, std::cref(node), enrolment))),
      checked_first(enrols, change_route<NoBody, AccessChange>(
        {.verb = "DELETE", .pattern = "/admin/join-tokens/{id}",
         .policy = policies::manage_nodes, .query = {"dry_run"}, .needs_writer = true,
         .doc = {.id = "deleteJoinToken", .tag = "Access", .summary = "Revoke a join token",
                 .parameters = {{"id", "join_token_id"}},
                 .errors = {Errc::not_found, Errc::unavailable}}},
        "join_token.revoke", std::bind_front(&revoke_token, std::cref(node), enrolment), &prepare_removal)),
  });
  // clang-format on
}

}  // namespace p2p

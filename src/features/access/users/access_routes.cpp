// Who has access: revoked tokens, removed nodes, new keys.
// Only in network mode. The response is sent when the audit record is on disk.
#include <algorithm>

#include "access/access.hpp"
#include "access/route_checks.hpp"
#include "feature/service_impact.hpp"
#include "fleet/hub_loss.hpp"

namespace p2p {
namespace {

using AccessRemoval = RouteChange<NoBody, AccessChange>;

/// As short as in the record of the token's issue.
std::string audited_token_id(const std::string& id) {
  constexpr std::size_t api_key_id = 12, shown_of_token = 8;
  return id.size() == api_key_id ? id : id.substr(0, shown_of_token);
}

void revoke_tokens(AccessControl* control, const RouteChange<RevocationRequest, AccessChange>& change) {
  const Preview preview = preview_of(change.call());
  control->revoke_tokens(
      change.body(),
      [change, preview](Result<AccessChange> done) {
        if (done && change.body().subject.empty())
          change.call().event.object = audited_token_id(done->revoked);
        if (done && !done->device_of.empty()) change.call().event.params.set("device_of", done->device_of);
        if (done) std::ranges::move(done->warnings, std::back_inserter(done->impact.warnings));
        ending(change, preview)(std::move(done));
      },
      preview);
}

void remove_node(const AccessContext& node, AccessControl* control, const AccessRemoval& change) {
  const std::string id = change.call().event.object;
  const HubLoss loss = HubLoss::of({id}, *control->table(), *node.peers.machines());
  ImpactQuestion question{.change = {.stopped = {id}},
                          .options = ImpactOptions::of(change.call()),
                          .is_urgent = true,
                          .risks = loss.risks()};
  // After a restore, a machine can have a certificate without being known. So the name is not simply refused.
  if (is_node_id(id) && !control->knows_node(id))
    question.risks.push_back(
        {Risk::Kind::removal, id,
         "no machine named " + id +
             " is known; if the name is mistyped, the machine that you mean keeps its access"});
  question.change.stopped.insert(loss.stranded.begin(), loss.stranded.end());
  const Preview preview = preview_of(change.call());
  const ClusterViewPtr machines = node.peers.machines();
  if (const ClusterMember* const machine = machines->find(id); preview && machine != nullptr)
    preview_machine_removal(node.view.row_of(*machine), *preview);
  const bool has_handed_over =
      preview && id == node.facts.node_id && change.call().query.has("after_handover");
  const auto remove = [control, id, loss, preview, has_handed_over](AccessControl::Done done) {
    AccessControl::Done report = [loss, done = std::move(done)](Result<AccessChange> removed) mutable {
      if (removed) removed->hub_loss = loss.if_any();
      done(std::move(removed));
    };
    if (has_handed_over) return control->preview_own_removal(std::move(report), preview);
    control->remove_node(id, std::move(report), preview);
  };
  assess_change<AccessChange>(node, *node.maintenance, std::move(question), ending(change, preview), remove);
}

Result<void> prepare_node_removal(NoBody& body, ChangeCall& call) {
  if (call.query.has("after_handover") && (!call.is_dry_run || call.query.get("after_handover") != "true"))
    return fail(Errc::invalid_request, "after_handover: expected true, together with dry_run=true");
  return prepare_removal(body, call);
}

void rotate_key(AccessControl* control, const RouteChange<KeyRotationRequest, AccessChange>& change) {
  const Preview preview = preview_of(change.call());
  control->rotate_key(change.body().key, ending(change, preview), preview);
}

}  // namespace

Error no_users() {
  return {Errc::unavailable,
          "this node has no users, because it is in local mode (only this machine can reach it)",
          Value{{"hint", "start the coordinator with --listen 0.0.0.0"}}};
}

std::vector<Route> access_routes(const AccessContext& node, AccessControl* control) {
  // clang-format off
  return {
      checked_first(needs_users(control), change_route<RevocationRequest, AccessChange>(
        {.verb = "POST", .pattern = "/admin/tokens/revoke",
         .policy = policies::manage_access, .query = {"dry_run"}, .needs_writer = true, .accepts_idempotency_key = true,
         .doc = {.id = "revokeTokens", .tag = "Access",
                 .summary = "Revoke a token, an API key, a device, or all tokens of a user, on all nodes",
                 .description = "Send exactly one of `token`, `id` and `subject` (the name of a user).",
                 .example = R"({"subject": "alice"})",
                 .errors = {Errc::invalid_params, Errc::not_found, Errc::unavailable}}},
        "token.revoke", std::bind_front(&revoke_tokens, control))),
      checked_first(needs_users(control), change_route<NoBody, AccessChange>(
        {.verb = "POST", .pattern = "/admin/nodes/{id}/remove",
         .policy = policies::manage_nodes, .query = {"dry_run", "after_handover", "accept", "keep_available"},
         .needs_writer = true, .accepts_idempotency_key = true,
         .doc = {.id = "removeNode", .tag = "Access", .summary = "Revoke the certificate of a node",
                 .description = "The node can rejoin only with a new join token.",
                 .errors = {Errc::node_not_found, Errc::conflict, Errc::unavailable}}},
        "node.remove", std::bind_front(&remove_node, std::cref(node), control), &prepare_node_removal)),
      checked_first(needs_users(control), change_route<KeyRotationRequest, AccessChange>(
        {.verb = "POST", .pattern = "/admin/keys/rotate",
         .policy = policies::manage_access, .query = {"dry_run"}, .needs_writer = true, .accepts_idempotency_key = true,
         .doc = {.id = "rotateKey", .tag = "Access", .summary = "Rotate the token signing key or the gossip key",
                 .example = R"({"key": "jwt"})",
                 .errors = {Errc::invalid_params, Errc::conflict, Errc::unavailable}}},
        "key.rotate", std::bind_front(&rotate_key, control))),
  };
  // clang-format on
}

}  // namespace p2p

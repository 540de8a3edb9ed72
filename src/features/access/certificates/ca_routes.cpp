// The routes with which the CA is replaced.
#include "access/access.hpp"
#include "access/route_checks.hpp"

namespace p2p {
namespace {

Result<void> check_ca_writer(const CaRotation* rotation, ApiContext& api, const Request&) {
  if (rotation != nullptr) return api.node.leadership().check_may_write();
  return fail(Errc::unavailable, "a cluster in local mode has no CA",
              Value{{"hint", "start the coordinator with --listen 0.0.0.0"}});
}

void show_ca_status(CaRotation* rotation, ApiContext& api, const Request& request, HttpExchange& exchange) {
  if (auto allowed = check_ca_writer(rotation, api, request); !allowed)
    return respond_error(api, request, exchange, allowed.error());
  respond_json(api, request, exchange, to_response(rotation->status()));
}

void add_new_ca(CaRotation* rotation, const RouteChange<NoBody, CaStatus>& change) {
  const Preview preview = preview_of(change.call());
  rotation->begin(finishing(change, preview), preview);
}

void finish_ca_rotation(CaRotation* rotation, const RouteChange<CaFinishRequest, CaStatus>& change) {
  const Preview preview = preview_of(change.call());
  rotation->finish(
      change.body(),
      [change, preview](const Result<CaStatus>& status) {
        if (status && status->cut_off) {
          Value ids = Value::array();
          for (const Unmoved& row : *status->cut_off) ids.push_back(row.id());
          change.call().event.params = Value{{"cut_off", std::move(ids)}};
        }
        finishing(change, preview)(status);
      },
      preview);
}

void confirm_new_ca(CaRotation* rotation, ApiContext& api, const Request& request, HttpExchange& exchange) {
  const Result<Value> body = read_body(api, request);
  const Result<CaMoveRequest> moved = body ? from_request<CaMoveRequest>(*body) : fail(body.error());
  const Result<void> allowed = moved ? check_ca_writer(rotation, api, request) : fail(moved.error());
  if (!allowed) return respond_error(api, request, exchange, allowed.error());
  document_responder<CaMoveResponse>(api, request, exchange)(rotation->mark_moved(*request.caller, *moved));
}

}  // namespace

void add_ca_routes(NodeContext& node, CaRotation* rotation) {
  node.peers.handle(CaRotation::key_route, [rotation](const PeerCall& call, NodeDone reply) {
    reply(rotation == nullptr ? fail(no_users()) : rotation->send_key(call));
  });
  const RouteCheck writes = std::bind_front(&check_ca_writer, rotation);
  const auto name_ca = [](auto&, ChangeCall& call) {
    call.event.object = "ca";
    return Result<void>();
  };
  // clang-format off
  node.add_routes({
      {.verb = "GET", .pattern = "/admin/ca", .handler = bound(&show_ca_status, rotation),
       .policy = policies::manage_access, .needs_writer = true,
       .doc = {.id = "getCa", .tag = "Access", .summary = "Show the trusted CAs, and what has not moved to a new one",
               .response_type = &CaStatus::document, .errors = {Errc::unavailable}}},
      checked_first(writes, change_route<NoBody, CaStatus>(
        {.verb = "POST", .pattern = "/admin/ca/rotate",
         .policy = policies::manage_access, .query = {"dry_run"}, .needs_writer = true,
         .doc = {.id = "rotateCa", .tag = "Access", .summary = "Begin to replace the CA",
                 .description = "Both CAs are trusted until `POST /admin/ca/finish`.", .errors = {Errc::conflict, Errc::unavailable}}},
        "key.rotate", std::bind_front(&add_new_ca, rotation), name_ca)),
      checked_first(writes, change_route<CaFinishRequest, CaStatus>(
        {.verb = "POST", .pattern = "/admin/ca/finish",
         .policy = policies::manage_access, .query = {"dry_run"}, .needs_writer = true,
         .doc = {.id = "finishCaRotation", .tag = "Access", .summary = "Stop trusting the old CA",
                 .description = "It is refused unless `cut_off` has the id of each row of `unmoved` in `GET /admin/ca`.",
                 .example = R"({"cut_off": ["machine/web-7"]})",
                 .errors = {Errc::invalid_params, Errc::conflict, Errc::unavailable}}},
        "key.retire", std::bind_front(&finish_ca_rotation, rotation), name_ca)),
      {.verb = "POST", .pattern = "/auth/ca", .handler = bound(&confirm_new_ca, rotation),
       .policy = {.min_role = Role::viewer, .scope = "read:cluster"}, .needs_writer = true,
       .doc = {.id = "confirmCa", .tag = "Access", .summary = "Confirm that a login has saved the new CA",
               .description = "The command line sends this request while the CA is being replaced.",
               .body_type = &CaMoveRequest::document, .response_type = &CaMoveResponse::document,
               .errors = {Errc::invalid_params, Errc::conflict, Errc::unavailable}}},
  });
  // clang-format on
}

}  // namespace p2p

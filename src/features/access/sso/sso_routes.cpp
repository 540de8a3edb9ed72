// Single sign-on: its settings, and the two requests of a login. Only in network mode.
#include "access/access.hpp"
#include "access/route_checks.hpp"
#include "auth/session.hpp"

namespace p2p {
namespace {

void show_offer(SingleSignOn& sso, ApiContext& api, const Request& request, HttpExchange& exchange) {
  SsoOffer offer;
  if (const Result<SsoProvider> provider = sso.provider()) offer = {true, provider->issuer, provider->urls};
  respond_json(api, request, exchange, to_response(offer));
}

void show_sso(SingleSignOn& sso, ApiContext& api, const Request& request, HttpExchange& exchange) {
  const Result<void> admitted = admit_to_rights(api, request);
  const Result<SsoStatus> status = admitted ? sso.status() : fail(admitted.error());
  if (!status) return respond_error(api, request, exchange, status.error());
  respond_json(api, request, exchange, to_response(*status));
}

void set_sso(SingleSignOn& sso, const RouteChange<SsoSettings, SsoStatus>& change) {
  const Preview preview = preview_of(change.call());
  sso.set(change.body(), change.call().request.caller, ending(change, preview), preview);
}

void remove_sso(SingleSignOn& sso, const RouteChange<NoBody, SsoStatus>& change) {
  const Preview preview = preview_of(change.call());
  sso.remove(ending(change, preview), preview);
}

Result<void> check_login_request(ApiContext& api, const Request& request) {
  if (auto own = check_own_page(request.headers.page()); !own) return own;
  return check_login_rate(api, request);
}

/// It proves nothing, so it is not recorded, and does not reset the count of failed logins.
void start_login(SsoLogins& logins, ApiContext& api, const Request& request, HttpExchange& exchange) {
  const Result<Value> body = read_body(api, request);
  const Result<SsoStart> start = body ? from_request<SsoStart>(*body) : fail(body.error());
  if (!start) return respond_error(api, request, exchange, start.error());
  logins.start(*start, request.http.client->address_text(),
               document_responder<SsoStarted>(api, request, exchange));
}

void finish_login(SsoLogins& logins, const RouteChange<SsoFinish, SsoOutcome>& change) {
  const Preview preview = preview_of(change.call());
  logins.finish(
      change.body(), change.call().event,
      [change, preview](Result<SsoOutcome> outcome) {
        // It must not reset the count of failed logins.
        if (outcome && !outcome->is_allowed) return finishing(change, preview)(outcome);
        if (outcome && !preview) record_login(outcome->login, "sso", change.call().event);
        ending(change, preview)(std::move(outcome));
      },
      preview);
}

}  // namespace

std::vector<Route> sso_routes(AccessControl* control, SingleSignOn& sso, SsoLogins& logins) {
  // clang-format off
  return {
      {.verb = "GET", .pattern = "/auth/sso", .handler = bound(&show_offer, sso), .policy = policies::everyone,
       .doc = {.id = "getSsoOffer", .tag = "Access", .summary = "Show whether this node offers single sign-on",
               .response_type = &SsoOffer::document}},
      checked_first(&check_login_request, checked_first(needs_users(control),
        {.verb = "POST", .pattern = "/auth/sso/start", .handler = bound(&start_login, logins),
         .policy = policies::credential, .needs_writer = true,
         .doc = {.id = "startSso", .tag = "Access", .summary = "Begin a login at the identity provider",
                 .body_type = &SsoStart::document, .response_type = &SsoStarted::document,
                 .errors = {Errc::invalid_params, Errc::not_found, Errc::conflict, Errc::rate_limited, Errc::unavailable}}})),
      checked_first(&check_login_request, checked_first(needs_users(control), change_route<SsoFinish, SsoOutcome>(
        {.verb = "POST", .pattern = "/auth/sso/finish",
         .policy = policies::credential, .query = {"dry_run"}, .needs_writer = true,
         .doc = {.id = "finishSso", .tag = "Access", .summary = "Register the login key with the provider's code",
                 .description = "Send the parameters with which the provider has returned. Each attempt works once, also in a dry run.",
                 .errors = {Errc::unauthenticated, Errc::forbidden, Errc::not_found, Errc::conflict, Errc::rate_limited,
                            Errc::unavailable}}},
        "user.login", std::bind_front(&finish_login, std::ref(logins))))),
      checked_first(needs_users(control),
        {.verb = "GET", .pattern = "/admin/sso", .handler = bound(&show_sso, sso), .policy = policies::read_rights,
         .doc = {.id = "getSso", .tag = "Access", .summary = "Show the settings of single sign-on",
                 .response_type = &SsoStatus::document, .errors = {Errc::unavailable}}}),
      checked_first(needs_users(control), change_route<SsoSettings, SsoStatus>(
        {.verb = "POST", .pattern = "/admin/sso",
         .policy = policies::manage_access, .query = {"dry_run"}, .needs_writer = true, .accepts_idempotency_key = true,
         .doc = {.id = "setSso", .tag = "Access", .summary = "Set the identity provider",
                 .description = "Members that are left out keep their values. The provider must respond. Another issuer ends all logins.",
                 .example = R"({"issuer": "https://id.example.com", "client_id": "p2p", "urls": ["https://ctl.example.com:8001"]})",
                 .errors = {Errc::conflict, Errc::unavailable}}},
        "sso.set", std::bind_front(&set_sso, std::ref(sso)))),
      checked_first(needs_users(control), change_route<NoBody, SsoStatus>(
        {.verb = "DELETE", .pattern = "/admin/sso",
         .policy = policies::manage_access, .query = {"dry_run"}, .needs_writer = true,
         .doc = {.id = "removeSso", .tag = "Access", .summary = "Turn single sign-on off, and end its logins and their work",
                 .errors = {Errc::not_found, Errc::unavailable}}},
        "sso.remove", std::bind_front(&remove_sso, std::ref(sso)))),
  };
  // clang-format on
}

}  // namespace p2p

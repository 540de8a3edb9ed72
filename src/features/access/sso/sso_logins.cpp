#include "access/sso/sso_logins.hpp"

#include <algorithm>
#include <charconv>
#include <ranges>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "access/table/access_preview.hpp"
#include "access/users/rule_texts.hpp"
#include "access/users/user_texts.hpp"
#include "auth/key_ring.hpp"
#include "base/secrets/digest.hpp"
#include "state/cluster_keys.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_code_bytes = 8192;

std::unexpected<Error> start_again(const std::string& why) {
  return fail(Errc::unauthenticated, why,
              Value{{"reason", "start_again"}, {"hint", "start the login again"}});
}

bool is_loopback_callback(std::string_view uri) {
  std::uint16_t port = 0;
  const std::string_view rest = uri.substr(uri.rfind(':') + 1);
  std::from_chars(rest.begin(), rest.end(), port);
  return port != 0 && uri == sso_loopback_address(port);
}

Result<void> check_start(const SsoStart& request, const SsoProvider& provider, const AccessTable& table) {
  const auto is_its_page = [&](const std::string& url) {
    return request.redirect_uri == url + sso_page_path;
  };
  if (!is_loopback_callback(request.redirect_uri) && std::ranges::none_of(provider.urls, is_its_page))
    return fail(
        Errc::invalid_params, "redirect_uri: single sign-on is not set up for this address",
        Value{{"hint", provider.urls.empty()
                           ? "an administrator can add it with 'p2p_admin sso set --url URL'"
                           : fmt::format("open the dashboard at {}", fmt::join(provider.urls, " or "))}});
  if (table.find_user_of_key(request.public_key) != nullptr ||
      table.has_removed_key(login_key_id(request.public_key)))
    return fail(Errc::conflict,
                "public_key: this key was revoked, or belongs to a local user; use a new one");
  return {};
}

bool is_signed_by(const SsoFinish& request, const std::string& public_key) {
  const Result<KeyRing> ring = KeyRing::from_public_keys({public_key});
  const std::optional<std::string> signature = from_base64url(request.signature);
  return ring && signature &&
         ring->find(ring->ids().front())->verify(sso_signed_text(request.state, request.code), *signature);
}

Error refusal_by_provider(const SsoFinish& request, const std::string& scopes) {
  Error error(Errc::unauthenticated,
              "the identity provider has refused the login: " +
                  quoted_from_provider(request.error + (request.error_description.empty() ? "" : ": ") +
                                       request.error_description),
              Value{{"reason", "provider"}});
  if (request.error == "invalid_scope")
    error.with("hint", fmt::format("the login requested the scopes '{}'; an administrator can allow them for "
                                   "this client at the provider, "
                                   "or request only the standard ones: p2p_admin sso set --scope openid",
                                   scopes));
  return error;
}

Value shown_claims(Value claims) {
  std::erase_if(claims.make_object(), [](const Member& claim) {
    return claim.first == "nonce" || claim.first.ends_with("_hash") || claim.first == "_claim_sources" ||
           claim.second.is_null();
  });
  return claims;
}

}  // namespace

struct SsoLogins::Login {
  SsoAttempt attempt;
  AuditEvent& event;
  AccessDone<SsoOutcome> done;
  Value claims{};
  // As the access table had them when it admitted the user:
  SsoLogin row{};
  SsoOutcome outcome{};

  /// Sets `row` and `outcome` for the user whom `table` has admitted.
  void describe(const AccessControl& control, const AccessTable& table, const User& user, WallTime now) {
    row = {.key = attempt.request.public_key,
           .user = user.name,
           .user_id = user.id(),
           .epoch = table.login_epoch(user),
           .began = now,
           .ends = std::chrono::floor<std::chrono::seconds>(now) + SsoLogin::lifetime,
           .device = attempt.request.device};
    outcome = {.login = control.granted_login(user.name, user.effective_role()),
               .expires = row.ends,
               .groups = user.sso->groups,
               .warnings = excess_rule_warnings(table, user)};
    outcome.login.device = {.id = login_key_id(row.key), .name = row.device};
  }
};

Result<SsoProvider> SsoLogins::provider_on_writer() {
  if (auto allowed = node_.leadership.check_may_write(); !allowed) return fail(allowed.error());
  Result<SsoProvider> provider = sso_.provider();
  if (auto permitted = provider ? sso_.permit() : Result<void>(); !permitted) return fail(permitted.error());
  return provider;
}

Result<SsoProvider> SsoLogins::provider_of(const SsoAttempt& attempt) {
  Result<SsoProvider> provider = provider_on_writer();
  if (provider && !provider->is_same_client({.issuer = attempt.issuer, .client_id = attempt.client_id}))
    return start_again("the identity provider was changed during this login");
  return provider;
}

void SsoLogins::start(const SsoStart& request, std::string address, AccessDone<SsoStarted> done) {
  const Result<SsoProvider> provider = provider_on_writer();
  if (!provider) return done(fail(provider.error()));
  if (auto valid = check_start(request, *provider, *control_->table()); !valid)
    return done(fail(valid.error()));
  const auto random_text = [this] { return base64url(random_key(node_.random).reveal()); };
  SsoAttempt attempt{
      .request = {request.public_key, request.replaces, request.redirect_uri, device_name(request.device)},
      .oidc = {random_text(), random_text(), random_text(), request.redirect_uri},
      .issuer = provider->issuer,
      .client_id = provider->client_id,
      .address = std::move(address)};
  sso_.client().endpoints(
      *provider, [this, provider = *provider, attempt = std::move(attempt),
                  done = std::move(done)](const Result<OidcEndpoints>& endpoints) mutable {
        if (!endpoints) return done(fail(endpoints.error()));
        attempt.scopes = scope_text(provider, *endpoints);
        attempt.began = node_.clock.now();
        SsoStarted started{attempt.oidc.state, authorization_url(provider, *endpoints, attempt.oidc),
                           SsoAttempts::lifetime};
        attempts_.add(std::move(attempt));
        done(std::move(started));
      });
}

/// Every callback uses its attempt up, so a code that has reached another browser is worthless.
Result<SsoAttempt> SsoLogins::take_attempt(const SsoFinish& request) {
  std::optional<SsoAttempt> attempt = attempts_.take(request.state, node_.clock.now());
  if (!attempt)
    return start_again(
        "this login is unknown: it was already used, is older than ten minutes, or began at another writer");
  if (!is_signed_by(request, attempt->request.public_key))
    return start_again("this login was started in another browser or on another machine");
  if (!request.iss.empty() && request.iss != attempt->issuer)
    return start_again("the response is from another identity provider");
  if (!request.error.empty()) return fail(refusal_by_provider(request, attempt->scopes));
  if (request.code.empty() || request.code.size() > max_code_bytes)
    return start_again("the identity provider has returned no usable code");
  return *std::move(attempt);
}

void SsoLogins::finish(const SsoFinish& request, AuditEvent& event, AccessDone<SsoOutcome> done,
                       const Preview& preview) {
  if (auto allowed = node_.leadership.check_may_write(); !allowed) return done(fail(allowed.error()));
  Result<SsoAttempt> attempt = take_attempt(request);
  const Result<SsoProvider> provider = attempt ? provider_of(*attempt) : fail(attempt.error());
  if (!provider) return done(fail(provider.error()));
  const auto login = std::make_shared<Login>(*std::move(attempt), event, std::move(done));
  auto decide = [this, login, preview](Result<Value> claims) {
    const Result<SsoProvider> current = claims ? provider_of(login->attempt) : fail(claims.error());
    if (!current) return login->done(fail(current.error()));
    login->claims = *std::move(claims);
    if (preview) return login->done(preview_login(*login, *current, *preview));
    admit(login, *current);
  };
  sso_.client().endpoints(*provider, [this, provider = *provider, login, code = request.code,
                                      decide](const Result<OidcEndpoints>& endpoints) {
    if (!endpoints) return login->done(fail(endpoints.error()));
    sso_.client().redeem(provider, *endpoints, login->attempt.oidc, code, decide);
  });
}

SsoOutcome SsoLogins::preview_login(Login& login, const SsoProvider& provider,
                                    Differences& differences) const {
  AccessTable table = *control_->table();
  const Result<SsoIdentity> person = read_identity(login.claims, provider);
  const Result<SsoAdmission> admitted =
      person ? admit_identity(table, *person, node_.clock.wall()) : fail(person.error());
  if (admitted) compare_access_tables(*control_->table(), table, differences);
  if (const std::optional<Error> refusal = admitted ? admitted->refusal : admitted.error()) {
    const Value& hint = refusal->detail()["hint"];
    login.outcome = {
        .is_allowed = false, .refusal = refusal->message(), .hint = hint.is_string() ? hint.as_string() : ""};
  } else {
    const User& user = *table.find_user(admitted->user);
    login.describe(*control_, table, user, node_.clock.wall());
    const ClusterViewPtr machines = node_.peers.machines();
    RuleDescriber describer(*machines);
    for (const Rule* rule : table.rules_of(user) | std::views::take(TokenOrigin::max_rules))
      login.outcome.rules.push_back(describer.row(user, *rule, true));
  }
  login.outcome.claims = shown_claims(login.claims);
  return login.outcome;
}

/// Most logins change nothing in the access table, and then do not send it to every machine.
void SsoLogins::admit(const LoginPtr& login, const SsoProvider& provider) {
  const WallTime now = node_.clock.wall();
  const Result<SsoIdentity> person = read_identity(login->claims, provider);
  AccessTable trial = *control_->table();
  const Result<SsoAdmission> admitted = person ? admit_identity(trial, *person, now) : fail(person.error());
  // The prefix keeps a refused person from being mistaken for a user of the same name.
  const std::string sub = login->claims["sub"].as_string();
  const std::string actor = admitted ? admitted->user : "sso:" + (person ? person->name.value_or(sub) : sub);
  login->event.caller =
      std::make_shared<const Caller>(Caller{.subject = actor, .jti = {}, .amr = "sso", .scopes = {}});
  login->event.object = actor;
  login->event.params = Value{{"issuer", provider.issuer}, {"sub", sub}};
  if (const std::optional<Error> refusal = admitted ? admitted->refusal : admitted.error())
    login->event.params.set("refusal", refusal->message());
  if (!admitted) return login->done(fail(admitted.error()));
  const auto proceed = [this, login, refusal = admitted->refusal](const Result<AccessChange>& changed) {
    if (!changed) return login->done(fail(changed.error()));
    changed->differences.record_in(login->event.params);
    if (refusal) return login->done(fail(*refusal));
    register_key(login, changed->confirmations);
  };
  if (!admitted->has_changed_table) {
    login->describe(*control_, trial, *trial.find_user(actor), now);
    return proceed(AccessChange());
  }
  const auto edit = [&](AccessTable& table) -> Result<void> {
    if (auto again = admit_identity(table, *person, now); !again) return fail(again.error());
    login->describe(*control_, table, *table.find_user(actor), now);
    return {};
  };
  control_->revoke(edit, {}, proceed);
}

void SsoLogins::register_key(const LoginPtr& login, const Confirmations& confirmations) {
  const auto check_user = [this, login]() -> Result<void> {
    const AccessTablePtr table = control_->table();
    const User* const user = table->find_user(login->row.user);
    if (user != nullptr && login->row.is_valid(*table, *user, node_.clock.wall())) return {};
    return start_again("your access was changed during this login");
  };
  const Result<SsoProvider> provider = provider_of(login->attempt);
  if (auto valid = provider ? check_user() : fail(provider.error()); !valid)
    return login->done(fail(valid.error()));
  login->outcome.login.confirmations = confirmations;
  login->event.params.set("groups", Array(login->outcome.groups.begin(), login->outcome.groups.end()))
      .set("expires", rfc3339(login->row.ends));
  sso_.change(
      [&](SsoTable& table) -> Result<void> {
        for (const std::string& id : table.add_login(login->row, login->attempt.request.replaces,
                                                     *control_->table(), node_.clock.wall()))
          login->outcome.warnings.push_back(fmt::format(
              "you can be logged in on {} devices, so the oldest login, {}, can get no more tokens",
              AccessTable::max_keys, id));
        return {};
      },
      [login, check_user](const Result<Confirmations>& coordinators) {
        if (auto valid = coordinators ? check_user() : fail(coordinators.error()); !valid)
          return login->done(fail(valid.error()));
        if (!coordinators->unreachable.empty())
          login->outcome.warnings.push_back(
              fmt::format("this login is not yet known to {}", fmt::join(coordinators->unreachable, ", ")));
        login->done(login->outcome);
      });
}

}  // namespace p2p

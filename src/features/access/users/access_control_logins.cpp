// AccessControl: registers login keys, and recognises the users who sign with them or send an API key.
#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "access/table/change_outcome.hpp"
#include "access/users/access_control.hpp"
#include "auth/jwt.hpp"
#include "auth/jwt_parts.hpp"
#include "auth/token_endpoint.hpp"
#include "base/secrets/digest.hpp"
#include "base/time/units.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds assertion_lifetime{60};

std::unexpected<Error> refuse(std::string reason, std::string_view hint) {
  return fail(Errc::unauthenticated, std::move(reason), Value{{"hint", hint}});
}

std::unexpected<Error> locked_out() {
  return refuse("this node cannot read a revocation that may apply to you",
                "use a node of the newest release, and upgrade this one");
}

/// It depends on what the client says about its login, and so does not tell whether a user exists.
std::unexpected<Error> unknown_login_key(const RawClaims& claims, const Enrolment* enrolment) {
  if (claims.amr == sso_amr && enrolment != nullptr)
    return fail(
        Errc::unauthenticated, "your login has expired, or an administrator has ended it",
        Value{{"reason", "login_expired"},
              {"hint", "log in again: p2p_admin login HOST:PORT --sso " + enrolment->ca().key_hash()}});
  return fail(
      Errc::unauthenticated, "this login key does not belong to any user of the cluster",
      Value{{"reason", "unknown_key"}, {"hint", "log in again: p2p_admin login HOST:PORT --claim TOKEN"}});
}

const SsoLogin* login_that_signed(const std::vector<SsoLogin>& logins, std::string_view encoded_header) {
  const Result<TokenHeader> header = read_token_header(encoded_header);
  for (const SsoLogin& login : logins)
    if (const Result<KeyRing> ring = KeyRing::from_public_keys({login.key});
        ring && header && ring->find(header->kid) != nullptr)
      return &login;
  return nullptr;
}

/// How far the other machine's clock is from this one's; empty when it is close enough.
std::string clock_difference(const RawClaims& claims, WallTime now) {
  const double ahead = claims.iat - std::chrono::duration<double>(now.time_since_epoch()).count();
  const auto seconds = std::chrono::seconds(static_cast<std::int64_t>(std::min(std::abs(ahead), 1e9)));
  if (seconds <= assertion_lifetime + token_leeway) return {};
  return fmt::format("{} {}", rounded_text(seconds), ahead > 0 ? "ahead of" : "behind");
}

}  // namespace

bool AccessControl::is_credential(std::string_view credential) const {
  if (ApiKeyText::is_one(credential)) return true;
  const auto parts = split_token(credential);
  const auto claims = parts ? read_token_claims(parts->claims) : fail(parts.error());
  return claims && claims->aud.starts_with("p2p://");
}

Result<CallerPtr> AccessControl::authenticate(std::string_view credential) {
  const WallTime now = parts_.clock.wall();
  return ApiKeyText::is_one(credential) ? authenticate_api_key(credential, now)
                                        : authenticate_assertion(credential, now);
}

CallerPtr AccessControl::caller_of(const User& user, std::string amr, WallTime now) const {
  auto caller = std::make_shared<Caller>();
  caller->subject = user.name;
  caller->role = user.effective_role();
  caller->user_id = user.id();
  caller->amr = std::move(amr);
  caller->expires = now + parts_.token_lifetime + std::chrono::seconds(1);  // the new token gets all of it
  return caller;
}

Result<CallerPtr> AccessControl::authenticate_api_key(std::string_view text, WallTime now) const {
  if (parts_.enrolment == nullptr || !parts_.leadership.check_may_order())
    return fail(parts_.leadership.not_leader());
  const Result<ApiKeyText> key = ApiKeyText::parse(text);
  if (!key) return fail(key.error());
  const AccessTablePtr table = parts_.table.snapshot();
  const User* const user = table->find_user_of_api_key(key->id, key->secret, now);
  if (user == nullptr)
    return refuse("the API key is unknown or has expired",
                  "an administrator can create one: p2p_admin user add NAME --api-key");
  if (table->is_locked_out(user->name)) return locked_out();
  return caller_of(*user, "api-key", now);
}

Result<CallerPtr> AccessControl::authenticate_assertion(std::string_view assertion, WallTime now) {
  const auto parts = split_token(assertion);
  const auto claims = parts ? read_token_claims(parts->claims) : fail(parts.error());
  if (!claims) return fail(claims.error());
  const AccessTablePtr table = parts_.table.snapshot();
  const User* const user = table->find_user(claims->sub);
  const bool is_coordinator = parts_.enrolment != nullptr && parts_.leadership.check_may_order();
  if (claims->amr == sso_amr && !is_coordinator) return fail(parts_.leadership.not_leader());
  if (user == nullptr) return unknown_login_key(*claims, parts_.enrolment);
  const Result<std::vector<SsoLogin>> logins =
      is_coordinator ? sso_logins_of(*user) : std::vector<SsoLogin>();
  if (!logins) return fail(logins.error());
  std::vector<std::string> public_keys = user->keys;
  for (const SsoLogin& login : *logins) public_keys.push_back(login.key);
  // A coordinator of an earlier release may have brought a removed key back in a merge.
  std::erase_if(public_keys,
                [&table](const std::string& key) { return table->has_removed_key(login_key_id(key)); });
  if (public_keys.empty()) return unknown_login_key(*claims, parts_.enrolment);
  const Result<KeyRing> keys = KeyRing::from_public_keys(public_keys);
  if (!keys) return fail(keys.error());
  const TokenRules rules{.issuer = "p2p://" + parts_.self.cluster_id,
                         .audience = claims->aud,
                         .max_lifetime = assertion_lifetime};
  const Result<TokenClaims> verified = verify_token(assertion, *keys, rules, now);
  if (!verified) {
    if (const std::string difference = clock_difference(*claims, now); !difference.empty())
      return refuse(
          fmt::format("the clock of your machine is {} that of {}", difference, parts_.self.node_id),
          "correct the clock that is wrong: timedatectl set-ntp true");
    if (verified.error().message() == "unknown key") return unknown_login_key(*claims, parts_.enrolment);
    return fail(verified.error());
  }
  // A browser cannot read the node's URI from its certificate. Only the holder of a login key learns it here.
  if (const std::string own = parts_.self.uri(); claims->aud != own)
    return fail(Errc::unauthenticated, "other audience", Value{{"audience", own}});
  if (auto first = used_assertions_.use(verified->jti, parts_.clock.now()); !first)
    return fail(std::move(first.error()));
  if (table->is_locked_out(user->name)) return locked_out();
  if (!user->sso) return caller_of(*user, "key", now);
  const SsoLogin* const login = login_that_signed(*logins, parts->header);
  if (login == nullptr) return unknown_login_key(*claims, parts_.enrolment);
  auto caller = std::make_shared<Caller>(*caller_of(*user, std::string(sso_amr), now));
  caller->expires = login->ends;
  return caller;
}

Result<std::vector<SsoLogin>> AccessControl::sso_logins_of(const User& user) const {
  if (!user.is_sso_user() || user.effective_role() == Role::none) return {};
  Result<std::vector<SsoLogin>> logins = parts_.sso.logins_of(user.name);
  if (logins)
    std::erase_if(*logins, [&, current = table(), now = parts_.clock.wall()](const SsoLogin& login) {
      return !login.is_valid(*current, user, now);
    });
  return logins;
}

void AccessControl::claim(const LoginRequest& request, AccessDone<GrantedLogin> done) {
  if (!is_writer()) return done(fail(parts_.leadership.not_leader()));
  parts_.enrolment->when_known(request.token_id, [this, request, done = std::move(done)]() mutable {
    log_in(request, std::move(done));
  });
}

void AccessControl::log_in(const LoginRequest& request, AccessDone<GrantedLogin> done) {
  const auto key = from_base64url(request.public_key);
  std::string name;
  Role role = Role::admin;
  const Device device{.name = device_name(request.device),
                      .added = parts_.clock.wall(),
                      .invited_by = parts_.enrolment->inviter_of(request.token_id)};
  const auto edit = [&](AccessTable& table) -> Result<void> {
    if (const User* known = table.find_user(name); known != nullptr) {
      role = known->role;
    } else if (auto added = table.add_user({.name = name, .role = role, .created = parts_.clock.wall()});
               !added) {
      return added;
    }
    return table.add_key(name, key.value_or(""), device);
  };
  const auto is_possible = [&](const std::string& user) -> Result<void> {
    name = user.empty() ? request.name : user;
    AccessTable trial = *parts_.table.snapshot();
    if (user.empty() && trial.find_user(name) != nullptr)
      return fail(Errc::conflict, "the user " + name + " already exists; choose another name with --name");
    if (!user.empty() && trial.find_user(name) == nullptr)
      return fail(Errc::unauthenticated, "the user " + name + " was removed");
    return edit(trial);
  };
  Result<AccessTable::SpentToken> use =
      parts_.enrolment->use_claim(request.token_id, Secret(std::string(request.secret)), is_possible);
  if (!use) return done(fail(std::move(use.error())));
  use->key = key.value_or("");
  const auto differences = std::make_shared<Differences>();
  change(
      [&](AccessTable& table) {
        const Result<void> edited = edit(table);
        table.mark_moved(use->key);
        return edited ? table.spend_token(*use) : edited;
      },
      [this, name, role, key = use->key, device, differences,
       done = std::move(done)](const Result<Confirmations>& confirmations) mutable {
        if (!confirmations && is_store_error(confirmations.error())) return done(fail(confirmations.error()));
        if (!confirmations)
          return done(fail(partly_done(
              confirmations.error(),
              "you are not logged in, and the claim token is used up; ask an administrator for a new one")));
        if (parts_.table.snapshot()->find_user_of_key(key) == nullptr) return done(removed_meanwhile(name));
        GrantedLogin login = granted_login(name, role);
        login.confirmations = *confirmations;
        login.device = device;
        login.device.id = login_key_id(key);
        login.differences = *differences;
        done(std::move(login));
      },
      {}, differences);
}

GrantedLogin AccessControl::granted_login(const std::string& user, Role role) const {
  GrantedLogin login{.user = user,
                     .role = role,
                     .cluster_id = parts_.self.cluster_id,
                     .audience = parts_.self.uri(),
                     .ca_certificate = parts_.enrolment->ca().certificate()};
  if (const AccessTablePtr current = table(); current->authority.is_rotating())
    login.ca_certificates = current->authority.certificates;
  return login;
}

}  // namespace p2p

#include "access/access_control.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "access/access_preview.hpp"
#include "access/change_outcome.hpp"
#include "access/rule_texts.hpp"
#include "auth/jwt.hpp"
#include "auth/jwt_parts.hpp"
#include "base/digest.hpp"
#include "base/units.hpp"
#include "state/cluster_keys.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds assertion_lifetime{60}, default_claim_ttl{3600};

std::unexpected<Error> refuse(std::string reason, std::string_view hint) {
  return fail(Errc::unauthenticated, std::move(reason), Value{{"hint", hint}});
}

std::unexpected<Error> locked_out() {
  return refuse("this node cannot read a revocation that may apply to you",
                "use a node of the newest release, and upgrade this one");
}

std::unexpected<Error> unknown_login_key() {
  return fail(
      Errc::unauthenticated, "this login key does not belong to any user of the cluster",
      Value{{"reason", "unknown_key"}, {"hint", "log in again: p2p_admin login HOST:PORT --claim TOKEN"}});
}

/// For a grant that did not outlast its own confirmation, in which a restored coordinator may learn of removals.
std::unexpected<Error> removed_meanwhile(const std::string& user) {
  return fail(
      Errc::conflict,
      "the user " + user +
          " was removed, either while this request ran or before the coordinator was restored from a backup",
      Value{{"hint",
             "add the user again if needed; after a restore, 'p2p_admin status' shows which users were "
             "removed"}});
}

/// How far the other machine's clock is from this one's; empty when it is close enough.
std::string clock_difference(const RawClaims& claims, WallTime now) {
  const double ahead = claims.iat - std::chrono::duration<double>(now.time_since_epoch()).count();
  const auto seconds = std::chrono::seconds(static_cast<std::int64_t>(std::min(std::abs(ahead), 1e9)));
  if (seconds <= assertion_lifetime + token_leeway) return {};
  return fmt::format("{} {}", rounded_text(seconds), ahead > 0 ? "ahead of" : "behind");
}

}  // namespace

// ---------------------------------------------------------------- logging in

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
  caller->role = user.role;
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
  if (user == nullptr || user->keys.empty()) return unknown_login_key();
  const Result<KeyRing> keys = KeyRing::from_public_keys(user->keys);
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
    if (verified.error().message() == "unknown key") return unknown_login_key();
    return fail(verified.error());
  }
  // A browser cannot read the node's URI from its certificate. Only the holder of a login key learns it here.
  if (const std::string own = parts_.self.uri(); claims->aud != own)
    return fail(Errc::unauthenticated, "other audience", Value{{"audience", own}});
  if (auto first = used_assertions_.use(verified->jti, parts_.clock.now()); !first)
    return fail(std::move(first.error()));
  if (table->is_locked_out(user->name)) return locked_out();
  return caller_of(*user, "key", now);
}

// ---------------------------------------------------------------- users

UserList AccessControl::users() const {
  UserList list;
  const AccessTablePtr table = parts_.table.snapshot();
  for (const User& user : table->users) {
    list.users.push_back({user.name, user.role, user.created, user.keys.size()});
    for (const ApiKey& key : user.api_keys) list.users.back().api_keys.push_back({key.id, key.expires});
  }
  return list;
}

Result<void> AccessControl::preview_change(const AccessStore::Edit& edit, Differences& differences) const {
  if (!is_writer()) return fail(parts_.leadership.not_leader());
  return preview_access_edit(*table(), edit, *parts_.enrolment, parts_.clock.wall(), differences);
}

void AccessControl::change(const AccessStore::Edit& edit, Confirmed done, const Preview& preview) {
  if (preview) {
    if (auto possible = preview_change(edit, *preview); !possible) return done(fail(possible.error()));
    return done(Confirmations());
  }
  parts_.table.propose(edit, [this, done = std::move(done)](Result<Confirmations> confirmations) mutable {
    if (confirmations)
      std::erase_if(confirmations->unreachable,
                    [this](const std::string& node) { return removed_nodes_.contains(node); });
    done(std::move(confirmations));
  });
}

void AccessControl::revoke(const AccessStore::Edit& edit, AccessChange result, Done done,
                           const Preview& preview) {
  const auto whole = std::make_shared<AccessChange>(std::move(result));
  change(
      [&](AccessTable& table) -> Result<void> {
        if (auto edited = edit(table); !edited) return edited;
        whole->ended_tokens = parts_.enrolment->revoke_dependent_tokens(table);
        return {};
      },
      [whole, done = std::move(done)](const Result<Confirmations>& confirmations) mutable {
        if (!confirmations) return done(fail(confirmations.error()));
        whole->confirmations = *confirmations;
        done(std::move(*whole));
      },
      preview);
}

Result<void> AccessControl::spend_token(const AccessTable::SpentToken& use, const AccessStore::Edit& also) {
  return parts_.table.commit([&](AccessTable& table) {
    const Result<void> spent = table.spend_token(use);
    return spent && also ? also(table) : spent;
  });
}

void AccessControl::revoke_enrolment_token(const AccessTable::SpentToken& revocation, Done done) {
  revoke([&](AccessTable& table) { return table.spend_token(revocation); }, {.revoked = revocation.id},
         std::move(done));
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
  const auto edit = [&](AccessTable& table) -> Result<void> {
    if (const User* known = table.find_user(name); known != nullptr) {
      role = known->role;
    } else if (auto added = table.add_user({.name = name, .role = role, .created = parts_.clock.wall()});
               !added) {
      return added;
    }
    return table.add_key(name, key.value_or(""));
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
  change(
      [&](AccessTable& table) {
        const Result<void> edited = edit(table);
        table.mark_moved(use->key);
        return edited ? table.spend_token(*use) : edited;
      },
      [this, name, role, key = use->key,
       done = std::move(done)](const Result<Confirmations>& confirmations) mutable {
        if (!confirmations && is_store_error(confirmations.error())) return done(fail(confirmations.error()));
        if (!confirmations)
          return done(fail(partly_done(
              confirmations.error(),
              "you are not logged in, and the claim token is used up; ask an administrator for a new one")));
        if (parts_.table.snapshot()->find_user_of_key(key) == nullptr) return done(removed_meanwhile(name));
        GrantedLogin login{.user = name,
                           .role = role,
                           .cluster_id = parts_.self.cluster_id,
                           .audience = parts_.self.uri(),
                           .ca_certificate = parts_.enrolment->ca().certificate(),
                           .confirmations = *confirmations};
        if (const AccessTablePtr table = parts_.table.snapshot(); table->authority.is_rotating())
          login.ca_certificates = table->authority.certificates;
        done(std::move(login));
      });
}

Result<UserCredential> AccessControl::preview_user(const UserRequest& request, Role role, const Caller& by,
                                                   const Preview& preview) {
  const WallTime now = parts_.clock.wall();
  UserCredential result{request.name, role};
  if (request.wants_api_key && request.lifetime) result.expires = now + *request.lifetime;
  const auto edit = [&](AccessTable& next) -> Result<void> {
    if (next.find_user(request.name) == nullptr)
      if (auto added = next.add_user({.name = request.name, .role = role, .created = now}); !added)
        return added;
    if (!request.wants_api_key) return {};
    return next.add_api_key(request.name, {previewed_id, "", result.expires});
  };
  if (auto possible = preview_change(edit, *preview); !possible) return fail(possible.error());
  if (request.wants_api_key) return result;
  result.expires_in = request.lifetime.value_or(default_claim_ttl);
  const Result<Secret> claim = parts_.enrolment->issue_claim(request.name, result.expires_in, by, preview);
  if (!claim) return fail(claim.error());
  return result;
}

void AccessControl::add_user(const UserRequest& request, const Caller& by, AccessDone<UserCredential> done,
                             const Preview& preview) {
  if (!is_writer()) return done(fail(parts_.leadership.not_leader()));
  const std::string& name = request.name;
  const AccessTablePtr table = parts_.table.snapshot();
  const User* const known = table->find_user(name);
  const Role role = request.role ? role_of(*request.role) : known != nullptr ? known->role : Role::viewer;
  if (known != nullptr && known->role != role)
    return done(
        fail(Errc::conflict, fmt::format("{} already exists with the role {}", name, role_name(known->role)),
             Value{{"hint", "to change the role, remove the user first: p2p_admin user rm " + name}}));
  if (preview) return done(preview_user(request, role, by, preview));
  if (known != nullptr) return add_credential(request, role, by, std::move(done));
  change([user = User{.name = name, .role = role, .created = parts_.clock.wall()}](
             AccessTable& next) { return next.add_user(user); },
         [this, name, role, request, by,
          done = std::move(done)](const Result<Confirmations>& confirmations) mutable {
           if (!confirmations) return done(fail(confirmations.error()));
           add_credential(
               request, role, by,
               [name, respond = std::move(done),
                of_user = *confirmations](Result<UserCredential> issued) mutable {
                 if (!issued)
                   return respond(fail(partly_done(
                       issued.error(),
                       "the user " + name +
                           " was added, but no claim token or API key was issued; run user add again")));
                 if (!std::exchange(issued->has_changed_table, true)) issued->confirmations = of_user;
                 respond(std::move(issued));
               });
         });
}

/// A claim token, with which the user logs in, or an API key.
void AccessControl::add_credential(const UserRequest& request, Role role, const Caller& by,
                                   AccessDone<UserCredential> done) {
  const std::string& name = request.name;
  if (parts_.table.snapshot()->find_user(name) == nullptr) return done(removed_meanwhile(name));
  if (by.credential && parts_.table.snapshot()->is_revoked(*by.credential))
    return done(
        fail(Errc::forbidden,
             "your own token was revoked while this request ran, so no claim token or API key was created"));
  const auto lifetime = request.lifetime.value_or(default_claim_ttl);
  UserCredential result{name, role};
  if (!request.wants_api_key) {
    const Result<Secret> claim = parts_.enrolment->issue_claim(name, lifetime, by);
    if (!claim) return done(fail(claim.error()));
    result.claim = claim->reveal();
    result.expires_in = lifetime;
    return done(std::move(result));
  }
  const ApiKeyText text{hex(random_key(parts_.random).reveal().substr(0, 6)),
                        Secret(base64url(random_key(parts_.random).reveal())),
                        parts_.enrolment->ca().key_hash()};
  ApiKey key{text.id, hex(as_text(sha256(text.secret.reveal()))), {}};
  if (request.lifetime) key.expires = parts_.clock.wall() + lifetime;
  result.api_key = text.text().reveal();
  result.expires = key.expires;
  change([name, key](AccessTable& next) { return next.add_api_key(name, key); },
         [this, name, id = key.id, result = std::move(result),
          done = std::move(done)](const Result<Confirmations>& confirmations) mutable {
           if (!confirmations) return done(fail(confirmations.error()));
           const AccessTablePtr table = parts_.table.snapshot();
           const User* const user = table->find_user(name);
           if (user == nullptr || std::ranges::find(user->api_keys, id, &ApiKey::id) == user->api_keys.end())
             return done(removed_meanwhile(name));
           result.has_changed_table = true;
           result.confirmations = *confirmations;
           done(std::move(result));
         });
}

void AccessControl::remove_user(std::string_view name, bool also_last_admin, Done done,
                                const Preview& preview) {
  if (!is_writer()) return done(fail(parts_.leadership.not_leader()));
  const std::string user(name);
  const AccessTablePtr table = parts_.table.snapshot();
  const auto is_other_admin = [&user](const User& one) {
    return one.role == Role::admin && one.name != user;
  };
  const User* const known = table->find_user(user);
  if (!also_last_admin && known != nullptr && known->role == Role::admin &&
      std::ranges::none_of(table->users, is_other_admin))
    return done(
        fail(Errc::conflict, user + " is the last administrator",
             Value{{"hint",
                    "add another administrator first, or run this command on the coordinator's machine"}}));
  revoke([&](AccessTable& next) { return next.remove_user(user, parts_.clock.wall()); }, {.name = user},
         std::move(done), preview);
}

void AccessControl::add_rule(const User& user, Rule rule, AccessDone<RuleChange> done) {
  constexpr std::size_t id_bytes = 4;
  const AccessTablePtr table = parts_.table.snapshot();
  const auto has_id = [&rule](const User& each) {
    return std::ranges::count(each.rules, rule.id, &Rule::id) > 0;
  };
  // For a rule that exists, the table is published again, which shows the nodes that still lack it.
  const bool is_new = !has_id(user);
  while (is_new && (rule.id.empty() || std::ranges::any_of(table->users, has_id) ||
                    std::ranges::count(table->removed_rules, rule.id, &AccessTable::RemovedId::id) > 0))
    rule.id = hex(random_key(parts_.random).reveal().substr(0, id_bytes));
  change(
      [&](AccessTable& next) { return next.add_rule(user.name, rule); },
      [this, user, rule, is_new, done = std::move(done)](const Result<Confirmations>& confirmations) mutable {
        if (!confirmations) return done(fail(confirmations.error()));
        const AccessTablePtr now = parts_.table.snapshot();
        const User* const holder = now->find_user(user.name);
        if (holder == nullptr || holder->created != user.created) return done(removed_meanwhile(user.name));
        done(RuleChange{.row = describe_rule(user, rule, *parts_.peers.machines()),
                        .is_added = is_new,
                        .has_changed_table = true,
                        .confirmations = *confirmations});
      });
}

Result<void> AccessControl::preview_rule(const User& user, Rule rule, Differences& differences) const {
  if (rule.id.empty()) rule.id = previewed_id;
  return preview_change([&](AccessTable& next) { return next.add_rule(user.name, rule); }, differences);
}

Result<RuleRow> AccessControl::find_rule(const std::string& id) const {
  const AccessTablePtr table = parts_.table.snapshot();
  for (const User& user : table->users)
    if (const auto rule = std::ranges::find(user.rules, id, &Rule::id); rule != user.rules.end())
      return describe_rule(user, *rule, *parts_.peers.machines());
  return fail(Errc::not_found, "no rule " + id);
}

void AccessControl::remove_rule(const std::string& id, AccessDone<RuleChange> done, const Preview& preview) {
  if (!is_writer()) return done(fail(parts_.leadership.not_leader()));
  revoke([&id](AccessTable& next) { return next.remove_rule(id); }, {},
         [row = find_rule(id).value_or(RuleRow()), is_made = !preview,
          done = std::move(done)](const Result<AccessChange>& removed) mutable {
           if (!removed) return done(fail(removed.error()));
           done(RuleChange{.row = std::move(row),
                           .ended_tokens = removed->ended_tokens,
                           .has_changed_table = is_made,
                           .confirmations = removed->confirmations});
         },
         preview);
}

/// Only access tokens are revoked by the beginning of their id.
std::string AccessControl::id_that_begins_with(std::string_view part) const {
  const auto continues = [part](std::string_view id) {
    return !part.empty() && id.starts_with(part) && id != part;
  };
  const AccessTablePtr table = parts_.table.snapshot();
  for (const User& user : table->users)
    for (const ApiKey& key : user.api_keys)
      if (continues(key.id)) return key.id;
  for (const JoinTokenRow& token : parts_.enrolment->tokens())
    if (continues(token.id)) return token.id;
  return {};
}

void AccessControl::revoke_tokens(const RevocationRequest& request, Done done, const Preview& preview) {
  if (!is_writer()) return done(fail(parts_.leadership.not_leader()));
  const std::string &subject = request.subject, &token = request.token;
  std::string id = request.id;
  if (!token.empty()) {
    const auto parts = split_token(token);
    const auto claims = parts ? read_token_claims(parts->claims) : fail(parts.error());
    if (!claims) return done(fail(Errc::invalid_params, "token: " + claims.error().message()));
    id = claims->jti;
  }
  if (subject.empty() == id.empty())
    return done(fail(Errc::invalid_params,
                     "say what to revoke: send exactly one of the fields token, id and subject"));
  if (const std::string whole = id_that_begins_with(id); !whole.empty())
    return done(fail(Errc::invalid_params,
                     id + " is only a prefix of the id of an API key, join token or claim token",
                     Value{{"hint", "p2p_admin token revoke " + whole}}));
  AccessChange result{.revoked = subject.empty() ? id : subject};
  if (!subject.empty()) result.is_user = parts_.table.snapshot()->find_user(subject) != nullptr;
  const WallTime now = parts_.clock.wall();
  revoke(
      [subject, id, now](AccessTable& table) {
        if (!subject.empty()) return table.revoke_subject(subject, now);
        if (auto removed = table.remove_api_key(id, now);
            removed || removed.error().code() != Errc::not_found)
          return removed;
        constexpr std::size_t api_key_id_length = 12;  // as of join tokens; access tokens have longer ids
        if (id.size() == api_key_id_length)
          return Result<void>(fail(
              Errc::not_found, "no token or API key " + id,
              Value{{"hint", "for an access token, give the first 8 characters of its id, or all of it"}}));
        return table.revoke_token(id, now + longest_token_life);
      },
      std::move(result), std::move(done), preview);
}

}  // namespace p2p

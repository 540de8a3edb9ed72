// AccessControl: adds, changes and removes users and groups.
#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "access/table/access_preview.hpp"
#include "access/table/change_outcome.hpp"
#include "access/users/access_control.hpp"
#include "base/secrets/digest.hpp"
#include "base/text/lower_case.hpp"
#include "state/cluster_keys.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds default_claim_ttl{3600};

bool has_administrator(const AccessTable& table) {
  return std::ranges::any_of(table.users, [](const User& user) { return user.role == Role::admin; });
}

/// Adds to `edit` that it must leave an administrator, unless there was none.
AccessStore::Edit keeping_an_administrator(std::string name, AccessStore::Edit edit) {
  return [name = std::move(name), edit = std::move(edit)](AccessTable& table) -> Result<void> {
    const bool had_one = has_administrator(table);
    if (auto edited = edit(table); !edited) return edited;
    if (!had_one || has_administrator(table)) return {};
    return fail(
        Errc::conflict, name + " is the last administrator",
        Value{{"hint", "add another administrator first, or run this command on the coordinator's machine"}});
  };
}

Error other_role(const User& known) {
  return {Errc::conflict,
          fmt::format("{} already exists with the role {}", known.name, role_name(known.own_role())),
          Value{{"hint", "to change the role: p2p_admin user set " + known.name + " --role ROLE"}}};
}

/// Whether the request asks for what `known` is already, or for a further credential.
Result<void> check_same_user(const User& known, const UserRequest& request, Role role) {
  if (known.sso && !request.is_for_sso())
    return fail(Errc::conflict, known.name + " uses single sign-on, and can have no invitation or API key",
                Value{{"hint", "to print the command that logs in: p2p_admin sso show"}});
  if (!known.sso && request.is_for_sso())
    return fail(Errc::conflict, known.name + " is a local user, who cannot use single sign-on",
                Value{{"hint", "remove the user first, with their rules: p2p_admin user rm " + known.name}});
  if (known.own_role() != role) return fail(other_role(known));
  const std::string wanted = known.is_group() ? request.claim_value : lower_case(request.claim_value);
  if (!wanted.empty() && wanted != known.claim_value())
    return fail(Errc::conflict, known.name + " already exists with another claim value",
                Value{{"hint", "to change it: p2p_admin user set " + known.name + " --claim-value TEXT"}});
  return {};
}

Result<void> check_not_removed(const AccessTable& table, const std::string& name) {
  if (std::ranges::count(table.removed_users, name, &AccessTable::RemovedUser::name) == 0 ||
      table.find_user(name) != nullptr)
    return {};
  return fail(Errc::conflict, name + " was removed, and only an explicit `user add` readmits it",
              Value{{"reason", "removed"}});
}

Result<void> check_role_word(const UserRequest& request, Role role) {
  if (role != Role::none || request.role.value_or("none") == "none") return {};
  return fail(Errc::invalid_params, "role: expected none, viewer, operator or admin");
}

constexpr const char* no_provider_warning =
    "no identity provider is set, so nobody can log in this way yet; set one with 'p2p_admin sso set'";

Result<void> add_requested_user(AccessTable& table, const UserRequest& request, Role role, const Caller& by,
                                WallTime now) {
  User user{.name = request.name, .role = role, .created = now, .created_by = by.subject};
  if (!request.is_for_sso()) return table.add_user(std::move(user));
  user.sso.emplace();
  if (user.is_sso_user()) user.sso->own_role = std::exchange(user.role, std::max(role, Role::viewer));
  if (auto added = table.add_user(std::move(user)); !added) return added;
  return table.set_claim_value(request.name, request.claim_value, now);
}

}  // namespace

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
  const Role role = request.role       ? role_of(*request.role)
                    : known != nullptr ? known->own_role()
                                       : Role::viewer;
  if (auto same = known != nullptr ? check_same_user(*known, request, role) : Result<void>(); !same)
    return done(fail(same.error()));
  if (auto allowed = request.invites ? Result<void>() : check_not_removed(*table, name); !allowed)
    return done(fail(allowed.error()));
  if (request.is_for_sso() || !request.invites)
    return add_without_credential(request, role, by, std::move(done), preview);
  if (preview) return done(preview_user(request, role, by, preview));
  const auto differences = std::make_shared<Differences>();
  if (known != nullptr) return add_credential(request, role, by, differences, std::move(done));
  change([user = User{.name = name, .role = role, .created = parts_.clock.wall(), .created_by = by.subject}](
             AccessTable& next) { return next.add_user(user); },
         [this, name, role, request, by, differences,
          done = std::move(done)](const Result<Confirmations>& confirmations) mutable {
           if (!confirmations) return done(fail(confirmations.error()));
           add_credential(
               request, role, by, differences,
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
         },
         {}, differences);
}

Result<UserCredential> AccessControl::enter_user(AccessTable& next, const UserRequest& request,
                                                 const Caller& by) const {
  UserCredential user{request.name, request.role ? role_of(*request.role) : Role::viewer};
  if (auto valid = check_role_word(request, user.role); !valid) return fail(valid.error());
  if (auto allowed = check_not_removed(next, request.name); !allowed) return fail(allowed.error());
  if (auto added = add_requested_user(next, request, user.role, by, parts_.clock.wall()); !added)
    return fail(added.error());
  if (!request.is_for_sso()) return user;
  if (auto permitted = parts_.sso.permit(); !permitted) return fail(permitted.error());
  if (!parts_.sso.has_provider()) user.warnings.emplace_back(no_provider_warning);
  return user;
}

/// For a row that exists, the table is published again, which shows the nodes that still lack it.
void AccessControl::add_without_credential(const UserRequest& request, Role role, const Caller& by,
                                           AccessDone<UserCredential> done, const Preview& preview) {
  if (auto valid = check_role_word(request, role); !valid) return done(fail(valid.error()));
  const auto differences = std::make_shared<Differences>();
  const auto edit = [&](AccessTable& next) -> Result<void> {
    if (next.find_user(request.name) == nullptr)
      if (auto added = add_requested_user(next, request, role, by, parts_.clock.wall()); !added) return added;
    return request.is_for_sso() ? parts_.sso.permit() : Result<void>();
  };
  change(
      edit,
      [this, name = request.name, role, differences, is_made = !preview, is_for_sso = request.is_for_sso(),
       done = std::move(done)](const Result<Confirmations>& confirmations) mutable {
        if (!confirmations) return done(fail(confirmations.error()));
        if (is_made && table()->find_user(name) == nullptr) return done(removed_meanwhile(name));
        UserCredential added{.name = name,
                             .role = role,
                             .has_changed_table = is_made,
                             .confirmations = *confirmations,
                             .differences = *differences};
        if (is_for_sso && !parts_.sso.has_provider()) added.warnings.emplace_back(no_provider_warning);
        done(std::move(added));
      },
      preview, differences);
}

/// A claim token, with which the user logs in, or an API key.
void AccessControl::add_credential(const UserRequest& request, Role role, const Caller& by,
                                   const std::shared_ptr<Differences>& differences,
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
    result.differences = *differences;
    return done(std::move(result));
  }
  const ApiKeyText text{hex(random_key(parts_.random).reveal().substr(0, 6)),
                        Secret(base64url(random_key(parts_.random).reveal())),
                        parts_.enrolment->ca().key_hash()};
  ApiKey key{text.id, hex(as_text(sha256(text.secret.reveal()))), {}};
  key.created_by = by.subject;
  if (request.lifetime) key.expires = parts_.clock.wall() + lifetime;
  result.api_key = text.text().reveal();
  result.expires = key.expires;
  change([name, key](AccessTable& next) { return next.add_api_key(name, key); },
         [this, name, id = key.id, differences, result = std::move(result),
          done = std::move(done)](const Result<Confirmations>& confirmations) mutable {
           if (!confirmations) return done(fail(confirmations.error()));
           const AccessTablePtr table = parts_.table.snapshot();
           const User* const user = table->find_user(name);
           if (user == nullptr || std::ranges::find(user->api_keys, id, &ApiKey::id) == user->api_keys.end())
             return done(removed_meanwhile(name));
           result.has_changed_table = true;
           result.confirmations = *confirmations;
           result.differences = *differences;
           done(std::move(result));
         },
         {}, differences);
}

void AccessControl::set_user(const std::string& name, const UserUpdate& update, bool also_last_admin,
                             Done done, const Preview& preview) {
  if (!is_writer()) return done(fail(parts_.leadership.not_leader()));
  const AccessTablePtr before = table();
  const User* const known = before->find_user(name);
  if (known == nullptr) return done(no_such_user(name));
  const AccessStore::Edit edit = [&, now = parts_.clock.wall()](AccessTable& next) -> Result<void> {
    if (auto permitted = known->sso ? parts_.sso.permit() : Result<void>(); !permitted) return permitted;
    if (update.claim_value)
      if (auto set = next.set_claim_value(name, *update.claim_value, now); !set) return set;
    return next.set_role(name, update.role.value_or(known->own_role()), now);
  };
  revoke(also_last_admin ? edit : keeping_an_administrator(name, edit),
         {.name = name, .old_role = known->effective_role()}, std::move(done), preview);
}

void AccessControl::remove_user(std::string_view name, bool also_last_admin, Done done,
                                const Preview& preview) {
  if (!is_writer()) return done(fail(parts_.leadership.not_leader()));
  const std::string user(name);
  const AccessStore::Edit edit = [&](AccessTable& next) {
    return next.remove_user(user, parts_.clock.wall());
  };
  AccessChange result{.name = user};
  const AccessTablePtr before = table();
  if (const User* const known = before->find_user(user)) {
    result.old_role = known->effective_role();
    result.is_blocked = known->is_sso_user();
  }
  revoke(also_last_admin ? edit : keeping_an_administrator(user, edit), std::move(result), std::move(done),
         preview);
}

}  // namespace p2p

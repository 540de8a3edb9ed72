#include "access/users/access_control.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "access/table/access_preview.hpp"
#include "access/table/change_outcome.hpp"
#include "access/users/rule_texts.hpp"
#include "access/users/user_texts.hpp"
#include "auth/jwt_parts.hpp"
#include "base/secrets/digest.hpp"
#include "state/cluster_keys.hpp"

namespace p2p {

Result<void> AccessControl::preview_change(const AccessStore::Edit& edit, Differences& differences) const {
  if (!is_writer()) return fail(parts_.leadership.not_leader());
  return preview_access_edit(*table(), edit, *parts_.enrolment, parts_.clock.wall(), differences);
}

void AccessControl::change(const AccessStore::Edit& edit, Confirmed done, const Preview& preview,
                           const std::shared_ptr<Differences>& made) {
  if (preview) {
    if (auto possible = preview_change(edit, *preview); !possible) return done(fail(possible.error()));
    return done(Confirmations());
  }
  const auto recorded = [&](AccessTable& next) -> Result<void> {
    if (made == nullptr) return edit(next);
    const AccessTable before = next;
    if (auto edited = edit(next); !edited) return edited;
    compare_access_tables(before, next, *made);
    return {};
  };
  parts_.table.propose(recorded, [this, done = std::move(done)](Result<Confirmations> confirmations) mutable {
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
        const AccessTable before = table;
        if (auto edited = edit(table); !edited) return edited;
        whole->ended_tokens = parts_.enrolment->revoke_dependent_tokens(table);
        describe_consequences(before, table, parts_.sso.has_provider(), *whole);
        return {};
      },
      [whole, done = std::move(done)](const Result<Confirmations>& confirmations) mutable {
        if (!confirmations) return done(fail(confirmations.error()));
        whole->confirmations = *confirmations;
        done(std::move(*whole));
      },
      preview, std::shared_ptr<Differences>(whole, &whole->differences));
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

std::string AccessControl::new_rule_id(const AccessTable& table) const {
  constexpr std::size_t id_bytes = 4;
  std::string id;
  const auto has_id = [&id](const User& user) { return std::ranges::count(user.rules, id, &Rule::id) > 0; };
  while (id.empty() || std::ranges::any_of(table.users, has_id) ||
         std::ranges::count(table.removed_rules, id, &AccessTable::RemovedId::id) > 0)
    id = hex(random_key(parts_.random).reveal().substr(0, id_bytes));
  return id;
}

void AccessControl::add_rule(const User& user, Rule rule, AccessDone<RuleChange> done) {
  // For a rule that exists, the table is published again, which shows the nodes that still lack it.
  const bool is_new = std::ranges::count(user.rules, rule.id, &Rule::id) == 0;
  if (is_new) rule.id = new_rule_id(*table());
  const auto differences = std::make_shared<Differences>();
  change([&](AccessTable& next) { return next.add_rule(user.name, rule); },
         [this, user, rule, is_new, differences,
          done = std::move(done)](const Result<Confirmations>& confirmations) mutable {
           if (!confirmations) return done(fail(confirmations.error()));
           const AccessTablePtr now = parts_.table.snapshot();
           const User* const holder = now->find_user(user.name);
           if (holder == nullptr || holder->created != user.created)
             return done(removed_meanwhile(user.name));
           done(RuleChange{.row = describe_rule(user, rule, *parts_.peers.machines()),
                           .is_added = is_new,
                           .has_changed_table = true,
                           .confirmations = *confirmations,
                           .differences = *differences});
         },
         {}, differences);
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
                           .confirmations = removed->confirmations,
                           .differences = removed->differences});
         },
         preview);
}

std::vector<DeviceRow> AccessControl::devices_of(const User& user) const {
  std::vector<DeviceRow> rows;
  for (const std::string& key : user.keys) {
    DeviceRow& row = rows.emplace_back(login_key_id(key));
    if (const auto known = std::ranges::find(user.devices, row.id, &Device::id); known != user.devices.end())
      row = {row.id, known->name, known->invited_by, known->added};
  }
  for (const SsoLogin& login : sso_logins_of(user).value_or(std::vector<SsoLogin>()))
    rows.push_back({login_key_id(login.key), login.device, {}, login.began, login.ends});
  return rows;
}

std::string AccessControl::owner_of_device(const std::string& id) const {
  const AccessTablePtr current = table();
  for (const User& user : current->users)
    if (std::ranges::count(devices_of(user), id, &DeviceRow::id) > 0) return user.name;
  return {};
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
  for (const User& user : table->users)
    for (const DeviceRow& device : devices_of(user))
      if (continues(device.id)) return device.id;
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
                     id + " is only a prefix of the id of an API key, device, join token or claim token",
                     Value{{"hint", "p2p_admin token revoke " + whole}}));
  AccessChange result{.revoked = subject.empty() ? id : subject};
  if (!subject.empty()) result.is_user = parts_.table.snapshot()->find_user(subject) != nullptr;
  if (is_group_name(subject) && *result.is_user)
    return done(fail(Errc::invalid_params,
                     subject + " is a group, which has no tokens; revoke those of its members",
                     Value{{"hint", "p2p_admin user show " + subject}}));
  result.device_of = owner_of_device(id);
  if (const AccessTablePtr current = table(); const User* const user = current->find_user(subject))
    for (const ApiKey& key : user->api_keys)
      result.warnings.push_back(
          fmt::format("the API key {0} of {1} keeps working, and gets new tokens; to end it, run `p2p_admin "
                      "token revoke {0}`",
                      key.id, subject));
  const WallTime now = parts_.clock.wall();
  revoke(
      [subject, id, now, owner = result.device_of](AccessTable& table) {
        if (!subject.empty()) return table.revoke_subject(subject, now);
        if (!owner.empty()) return table.remove_login_key(owner, id, now);
        if (auto removed = table.remove_api_key(id, now);
            removed || removed.error().code() != Errc::not_found)
          return removed;
        constexpr std::size_t api_key_id_length = 12;  // as of join tokens; access tokens have longer ids
        if (id.size() == api_key_id_length)
          return Result<void>(fail(
              Errc::not_found, "no token, device or API key " + id,
              Value{{"hint", "for an access token, give the first 8 characters of its id, or all of it"}}));
        return table.revoke_token(id, now + longest_token_life);
      },
      result, std::move(done), preview);
}

}  // namespace p2p

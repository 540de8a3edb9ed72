#include "auth/sso_admission.hpp"

#include <algorithm>
#include <array>
#include <set>

#include <fmt/format.h>

#include "base/secrets/digest.hpp"
#include "base/text/lower_case.hpp"
#include "base/text/trimmed.hpp"

namespace p2p {
namespace {

/// Records name these for work that was started on a node's own machine. People may choose their name at some providers.
constexpr std::array<std::string_view, 4> names_of_local_actors{"root", "p2p_admin", "cli", "browser"};

Error login_refusal(const char* reason, const std::string& text, const std::string& hint) {
  return {Errc::forbidden, text, Value{{"reason", reason}, {"hint", hint}}};
}

/// The command with which an administrator admits the person whom the provider calls `name`.
std::string admitting_command(const std::string& name) {
  if (is_user_name(name)) return "p2p_admin user add " + name + " --sso";
  return "p2p_admin user add NAME --sso --claim-value TEXT, with your name at the provider as TEXT";
}

template <class Matches>
User* find_sso_user(AccessTable& table, Matches matches) {
  const auto found = std::ranges::find_if(
      table.users, [&](const User& user) { return user.is_sso_user() && matches(user); });
  return found == table.users.end() ? nullptr : &*found;
}

std::vector<std::string> named_groups(const AccessTable& table, const SsoIdentity& person) {
  const std::set<std::string_view> claimed(person.groups.begin(), person.groups.end());
  std::vector<std::string> names;
  for (const User& group : table.users)
    if (group.is_group() && claimed.contains(group.claim_value())) names.push_back(group.name);
  std::ranges::sort(names);
  return names;
}

Error without_access(const AccessTable& table, const SsoIdentity& person, const std::string& name,
                     bool is_known) {
  const std::string text =
      person.groups.empty()
          ? name + " has no access: the provider has sent no groups in the claim that --groups-claim names"
          : name + " has no access: the cluster names none of the groups that the provider has sent";
  const auto plain = [](std::string_view value) { return lower_case(trimmed(value, "/")); };
  for (const User& group : table.users)
    for (const std::string& claimed : person.groups)
      if (group.is_group() && plain(claimed) == plain(group.claim_value()))
        return login_refusal("no_access", text,
                             fmt::format("the provider spells {0} as {1}; an administrator can correct that: "
                                         "p2p_admin user set {0} --claim-value TEXT",
                                         group.name, claimed));
  return login_refusal(
      "no_access", text,
      "add --dry-run to 'p2p_admin login' to see what the provider sends; an administrator can add one of "
      "your groups, or you: " +
          (is_known ? "p2p_admin user set " + name + " --role viewer" : admitting_command(name)));
}

bool is_blocked(const AccessTable& table, const SsoIdentity& person, const std::string& name) {
  return std::ranges::any_of(table.removed_users, [&](const AccessTable::RemovedUser& removed) {
    return removed.sso && (removed.sso->identity == person.identity || removed.name == name ||
                           removed.sso->claim_value == name);
  });
}

/// Whether a person whom no administrator has added may get the name by logging in.
Result<void> check_new_name(AccessTable& table, const SsoIdentity& person, const std::string& name) {
  const User* known = find_sso_user(table, [&](const User& user) { return user.claim_value() == name; });
  if (known == nullptr && is_user_name(name)) known = table.find_user(name);
  // Without it, they would keep a role of their own after leaving their groups.
  const std::string role = named_groups(table, person).empty() ? "" : " --role none";
  if (known != nullptr)
    return fail(
        login_refusal("name_taken",
                      fmt::format("the name {} belongs to {}", known->name,
                                  known->sso ? "another account or provider"
                                             : "a local user, who cannot use single sign-on"),
                      fmt::format("if that is you, an administrator can run 'p2p_admin user rm {0}' "
                                  "and then 'p2p_admin user add {0} --sso{1}{2}'; "
                                  "its rules must be added again",
                                  known->name, role,
                                  known->name == name ? "" : " --claim-value YOUR_NAME_AT_THE_PROVIDER")));
  if (is_blocked(table, person, name))
    return fail(login_refusal("blocked", name + " was removed from this cluster",
                              "an administrator can admit you again: " + admitting_command(name) +
                                  (is_user_name(name) ? role : "")));
  // It may block this identity under any name.
  if (!table.removed_users.skipped.empty())
    return fail(login_refusal("blocked",
                              "this coordinator cannot read the removal of a user, which may apply to you",
                              "an administrator must upgrade it"));
  if (named_groups(table, person).empty()) return fail(without_access(table, person, name, false));
  if (!is_user_name(name) || std::ranges::count(names_of_local_actors, name) > 0)
    return fail(login_refusal("name", name + " cannot be the name of a user",
                              "an administrator can give you another: p2p_admin user add NAME --sso "
                              "--claim-value TEXT, with your name at the provider as TEXT"));
  return {};
}

/// Returns the user of a first login: the one that waits for this name, or a new one.
Result<User*> bind_identity(AccessTable& table, const SsoIdentity& person, WallTime now) {
  if (!person.name) return fail(person.name.error());
  const std::string& name = *person.name;
  User* user = find_sso_user(
      table, [&](const User& each) { return each.sso->identity.empty() && each.claim_value() == name; });
  if (user == nullptr) {
    Result<void> added = check_new_name(table, person, name);
    if (added)
      added = table.add_user({.name = name, .role = Role::viewer, .created = now, .sso = SsoAccount()});
    if (!added) return fail(added.error());
    user = table.find_user(name);
  }
  user->sso->identity = person.identity;
  return user;
}

}  // namespace

std::string identity_of(std::string_view issuer, std::string_view sub) {
  Sha256 sum;
  return base64url(as_text(sum.add(issuer).add("\n").add(sub).finish()));
}

Result<SsoAdmission> admit_identity(AccessTable& table, const SsoIdentity& person, WallTime now) {
  User* const known =
      find_sso_user(table, [&](const User& user) { return user.sso->identity == person.identity; });
  const Result<User*> user = known != nullptr ? known : bind_identity(table, person, now);
  if (!user) return fail(user.error());
  const std::vector<std::string> groups = named_groups(table, person);
  SsoAdmission admission{(*user)->name, known == nullptr || groups != known->sso->groups};
  if (auto set = table.set_groups(admission.user, groups, now); !set) return fail(set.error());
  if ((*user)->effective_role() == Role::none)
    admission.refusal = without_access(table, person, admission.user, true);
  return admission;
}

std::vector<std::string> blocked_users(const AccessTable& table) {
  std::set<std::string_view> names, identities;
  for (const User& user : table.users) {
    names.insert(user.name);
    if (user.sso && !user.sso->identity.empty()) identities.insert(user.sso->identity);
  }
  std::set<std::string> blocked;
  for (const AccessTable::RemovedUser& removed : table.removed_users)
    if (removed.sso && !names.contains(removed.name) && !identities.contains(removed.sso->identity))
      blocked.insert(removed.name);
  return {blocked.begin(), blocked.end()};
}

}  // namespace p2p

#include "auth/access_table.hpp"

#include <algorithm>
#include <set>
#include <span>
#include <utility>

#include <fmt/format.h>

#include "auth/jwt_parts.hpp"
#include "auth/unreadable_rows.hpp"
#include "base/secrets/digest.hpp"

namespace p2p {
namespace {

constexpr std::string_view api_key_prefix = "p2pk1.";
constexpr std::size_t api_key_id_length = 12, api_key_secret_length = 43, ca_key_hash_length = 43;
constexpr std::size_t min_revoked_id = 8, max_revoked_id = 64;  // logs show 8 characters
constexpr std::chrono::hours longest_token{24};

std::unexpected<Error> full(std::string_view what, std::size_t most) {
  return fail(Errc::conflict, fmt::format("the cluster has reached its limit of {} {}", most, what));
}

/// Such a row must not be changed, and a second one of its name could hide either from the release that reads both.
std::unexpected<Error> has_unreadable_row(std::string_view name) {
  return fail(
      Errc::conflict,
      fmt::format(
          "{:.64} has a row in the access table that this release cannot read; upgrade the coordinator",
          name));
}

std::unexpected<Error> logs_in_at_provider(std::string_view name) {
  return fail(Errc::conflict,
              fmt::format("{} belongs to single sign-on, and can have no invitation or API key", name));
}

template <class Item, class Matches>
const Item* find_item(const std::vector<Item>& items, Matches matches) {
  const auto found = std::ranges::find_if(items, matches);
  return found == items.end() ? nullptr : &*found;
}

/// Skipped rows count for the limit, because no node would read a longer list.
template <class Item>
void keep_newest(RowList<Item>& items, std::size_t limit) {
  // If they alone fill the list, the change must fail instead of losing its own row.
  const std::size_t most = limit - std::min(items.skipped.size(), limit - 1);
  if (items.size() > most) items.erase(items.begin(), items.end() - static_cast<std::ptrdiff_t>(most));
}

/// A coordinator of an earlier release may have brought a removed key back in a merge.
void drop_removed_logins(AccessTable& table) {
  std::set<std::string_view> removed;
  for (const AccessTable::RemovedId& row : table.removed_api_keys) removed.insert(row.id);
  for (User& user : table.users) {
    std::set<std::string> ids;
    std::erase_if(user.keys, [&](const std::string& key) {
      const std::string id = login_key_id(key);
      return removed.contains(id) || !ids.insert(id).second;
    });
    std::erase_if(user.devices, [&ids](const Device& device) { return !ids.contains(device.id); });
  }
}

/// The removal of an SSO user is all that keeps them out, so those of local users go first.
void keep_newest_removals(RowList<AccessTable::RemovedUser>& removed) {
  for (auto at = removed.begin();
       removed.end() - at > 1 && removed.size() + removed.skipped.size() > AccessTable::max_remembered;) {
    const bool is_recent = std::cmp_less_equal(removed.end() - at, AccessTable::min_kept);
    at = at->sso || is_recent ? at + 1 : removed.erase(at);
  }
  keep_newest(removed, AccessTable::max_remembered);
}

/// The records of one `key` stay or go together.
template <class Item>
void drop_oldest_expired(std::vector<Item>& items, std::string Item::* key, WallTime now) {
  if (items.size() <= AccessTable::min_kept) return;
  std::set<std::string> kept;
  for (const Item& item : std::span(items).last(AccessTable::min_kept)) kept.insert(item.*key);
  std::erase_if(items, [&](const Item& item) { return item.until <= now && !kept.contains(item.*key); });
}

/// Whether two different epochs prove a revocation. They do not if a coordinator of an earlier release has rewritten the
/// table since the credential was issued, and replaced its epochs by times.
bool is_comparable(const Epoch& current, std::optional<std::uint64_t> of_credential) {
  return of_credential && (!current.is_from_time() || Epoch{*of_credential}.is_from_time());
}

/// Tells the changes of all coordinators apart.
std::string change_name(const AccessTable& table) {
  return fmt::format("{} {}", table.last_writer(), table.version);
}

/// Tables that have diverged continue one series with different marks.
int uses_among(std::span<const AccessTable::SpentToken> rows, std::string_view series) noexcept {
  std::ptrdiff_t most = 0;
  if (series.empty()) return 0;
  for (const AccessTable::SpentToken& row : rows)
    if (const auto same = std::ranges::mismatch(series, row.series).in1 - series.begin(); same > 0)
      most = std::max(most, same * row.uses / std::ssize(row.series));
  return static_cast<int>(most);
}

}  // namespace

std::unexpected<Error> no_such_user(std::string_view name) {
  return fail(Errc::not_found, fmt::format("no user {}", name.substr(0, 64)));
}

User* AccessTable::find_user(std::string_view name) noexcept {
  const auto found = std::ranges::find(users, name, &User::name);
  return found == users.end() ? nullptr : &*found;
}

const User* AccessTable::find_user(std::string_view name) const noexcept {
  const auto found = std::ranges::find(users, name, &User::name);
  return found == users.end() ? nullptr : &*found;
}

const User* AccessTable::find_user_of_key(std::string_view public_key) const noexcept {
  const auto found = std::ranges::find_if(
      users, [&](const User& user) { return std::ranges::find(user.keys, public_key) != user.keys.end(); });
  return found == users.end() ? nullptr : &*found;
}

const User* AccessTable::find_user_of_api_key(std::string_view id, const Secret& secret, WallTime now) const {
  if (may_revoke(removed_api_keys.skipped, "id", id)) return nullptr;
  const std::string hash = hex(as_text(sha256(secret.reveal())));
  for (const User& user : users)
    for (const ApiKey& key : user.api_keys)
      if (key.id == id)
        return equal_in_constant_time(key.secret_hash, hash) && (!key.expires || *key.expires > now)
                   ? &user
                   : nullptr;
  return nullptr;
}

bool AccessTable::has_removed_key(std::string_view id) const noexcept {
  return std::ranges::count(removed_api_keys, id, &RemovedId::id) > 0 ||
         may_revoke(removed_api_keys.skipped, "id", id);
}

bool AccessTable::has_removed(const User& user) const noexcept {
  return std::ranges::any_of(removed_users, [&user](const RemovedUser& removed) {
    return removed.name == user.name && removed.created == user.created;
  });
}

const AccessTable::RevokedSubject* AccessTable::find_revoked_subject(
    std::string_view subject) const noexcept {
  return find_item(revoked_subjects, [subject](const RevokedSubject& one) { return one.subject == subject; });
}

const AccessTable::RemovedNode* AccessTable::find_removed_node(std::string_view node_id) const noexcept {
  return find_item(removed_nodes, [node_id](const RemovedNode& one) { return one.node_id == node_id; });
}

std::uint64_t AccessTable::subject_epoch(std::string_view subject) const noexcept {
  const RevokedSubject* const revoked = find_revoked_subject(subject);
  return revoked == nullptr ? 0 : revoked->epoch.current;
}

std::uint64_t AccessTable::node_epoch(std::string_view node_id) const noexcept {
  const RemovedNode* const removed = find_removed_node(node_id);
  return removed == nullptr ? 0 : removed->epoch.current;
}

bool AccessTable::is_locked_out(std::string_view subject) const noexcept {
  return has_row_named(users.skipped, "name", subject) ||
         may_revoke(revoked_subjects.skipped, "subject", subject) ||
         may_revoke(removed_users.skipped, "name", subject);
}

bool AccessTable::is_revoked(const TokenOrigin& token) const noexcept {
  const auto is_listed = [this](std::string_view id) {
    return std::ranges::any_of(revoked_tokens,
                               [id](const RevokedToken& one) { return id.starts_with(one.id); }) ||
           std::ranges::any_of(revoked_tokens.skipped,
                               [id](const KeptValue& row) { return id.starts_with(name_in(row, "id")); });
  };
  if (is_listed(token.id) || std::ranges::any_of(token.ancestors, is_listed)) return true;
  for (const std::string& rule : token.rules)
    if (std::ranges::count(removed_rules, rule, &RemovedId::id) > 0 ||
        may_revoke(removed_rules.skipped, "id", rule))
      return true;
  if (is_locked_out(token.subject)) return true;
  const RevokedSubject* const revoked = find_revoked_subject(token.subject);
  if (revoked == nullptr || token.epoch == revoked->epoch.current) return false;
  if (is_comparable(revoked->epoch, token.epoch)) return true;
  return token.issued <= revoked->issued_until ||
         (revoked->was_removed && find_user(token.subject) == nullptr);
}

bool AccessTable::is_removed(std::string_view node_id, WallTime issued,
                             std::optional<std::uint64_t> epoch) const noexcept {
  if (may_revoke(removed_nodes.skipped, "node_id", node_id)) return true;
  const RemovedNode* const removed = find_removed_node(node_id);
  if (removed == nullptr || epoch == removed->epoch.current) return false;
  return is_comparable(removed->epoch, epoch) || !removed->epoch.is_from_time() || issued <= removed->at;
}

/// Coordinators that did not know of each other have counted down from the same number, so the uses are counted too.
std::optional<int> AccessTable::uses_left(std::string_view token_id) const noexcept {
  if (may_revoke(spent_tokens.skipped, "id", token_id) || may_revoke(stored_series.skipped, "id", token_id))
    return 0;
  int uses = 0, least = 0, most = 0;
  for (const SpentToken& spent : spent_tokens) {
    if (spent.id != token_id) continue;
    least = uses == 0 ? spent.uses_left : std::min(least, spent.uses_left);
    uses += spent.uses - uses_among({spent_tokens.data(), &spent}, spent.series);
    most = std::max(most, spent.uses_left);
  }
  return uses == 0 ? std::nullopt : std::optional(std::clamp(most + 1 - uses, 0, least));
}

int AccessTable::uses_in(std::string_view series) const noexcept { return uses_among(spent_tokens, series); }

bool AccessTable::has_use(const SpentToken& use) const noexcept {
  return use.series.empty() ? std::ranges::find(spent_tokens, use) != spent_tokens.end()
                            : uses_in(use.series) >= use.uses;
}

bool AccessTable::has_series() const noexcept {
  return std::ranges::any_of(spent_tokens, [](const SpentToken& use) { return !use.series.empty(); });
}

void AccessTable::add_use(SpentToken use) {
  if (has_use(use)) return;
  const auto is_continued = [&use](const SpentToken& earlier) {
    return !earlier.series.empty() && use.series.starts_with(earlier.series);
  };
  if (const SpentToken* const earlier = find_item(spent_tokens, is_continued)) {
    merge_unknown_members(use.unknown, earlier->unknown);
    std::erase_if(spent_tokens, is_continued);
  }
  spent_tokens.push_back(std::move(use));
}

std::uint64_t AccessTable::version_of(std::string_view writer) const noexcept {
  if (history.empty()) return writer == earlier_release ? version : 0;
  const Writer* const found = find_item(history, [writer](const Writer& one) { return one.id == writer; });
  return found == nullptr ? 0 : found->version;
}

std::string_view AccessTable::last_writer() const noexcept {
  return history.empty() ? earlier_release : history.back().id;
}

void AccessTable::begin_version(const std::string& writer) {
  if (history.empty()) history.push_back({std::string(earlier_release), version});
  std::erase_if(history, [&writer](const Writer& one) { return one.id == writer; });
  history.push_back({writer, ++version});
  while (history.size() > max_writers) history.erase(history.begin() + 1);  // the first is `earlier_release`
}

Result<void> AccessTable::add_user(User user) {
  if (user.is_group() && !is_group_name(user.name))
    return fail(Errc::invalid_params,
                "group name: expected group: and 1 to 58 characters of a-z, 0-9, '.', '_', '-' and '@'; give "
                "the provider's name for the group with --claim-value");
  if (!user.is_group() && !is_user_name(user.name))
    return fail(Errc::invalid_params,
                "user name: expected 1 to 64 characters of a-z, 0-9, '.', '_', '-' and '@', beginning with a "
                "letter or "
                "digit");
  if (user.role != Role::viewer && user.role != Role::operator_ && user.role != Role::admin)
    return fail(Errc::invalid_params, "role: expected viewer, operator or admin");
  if (find_user(user.name) != nullptr)
    return fail(Errc::conflict, "the user " + user.name + " already exists");
  if (has_row_named((user.is_group() ? stored_groups : users).skipped, "name", user.name))
    return has_unreadable_row(user.name);
  if (users.size() >= max_users) return full("users; remove one before you add another", max_users);
  user.created = std::chrono::floor<std::chrono::seconds>(user.created);
  while (has_removed(user)) user.created += std::chrono::seconds(1);
  user.added = version;
  users.push_back(std::move(user));
  return {};
}

Result<void> AccessTable::add_key(std::string_view user, std::string public_key, Device device) {
  User* const found = find_user(user);
  if (found == nullptr) return no_such_user(user);
  if (found->sso) return logs_in_at_provider(user);
  if (public_key.size() != 32)
    return fail(Errc::invalid_params, "public_key: expected an Ed25519 key, base64url of 32 bytes");
  if (find_user_of_key(public_key) != nullptr)
    return fail(Errc::conflict,
                "public_key: this login key already belongs to a user; run 'p2p_admin login' again, which "
                "creates a new key");
  device.id = login_key_id(public_key);
  if (has_removed_key(device.id))
    return fail(Errc::conflict, "public_key: this login key was revoked; log in again with a new key");
  if (found->keys.size() >= max_keys)
    return fail(
        Errc::conflict,
        fmt::format("{0} has reached the limit of {1} logged-in machines; an administrator can list them "
                    "with 'p2p_admin user show {0}', and remove one with 'p2p_admin token revoke ID'",
                    user, max_keys));
  found->devices.push_back(std::move(device));
  found->keys.push_back(std::move(public_key));
  return {};
}

Result<void> AccessTable::add_api_key(std::string_view user, ApiKey key) {
  User* const found = find_user(user);
  if (found == nullptr) return no_such_user(user);
  if (found->sso) return logs_in_at_provider(user);
  if (found->api_keys.size() >= max_keys)
    return fail(Errc::conflict,
                fmt::format("{} has reached the limit of {} API keys; revoke one first", user, max_keys));
  key.added = version;
  found->api_keys.push_back(std::move(key));
  return {};
}

Result<void> AccessTable::remove_api_key(std::string_view id, WallTime now) {
  for (User& user : users) {
    if (std::erase_if(user.api_keys, [id](const ApiKey& key) { return key.id == id; }) == 0) continue;
    removed_api_keys.push_back({std::string(id)});
    return revoke_subject(user.name, now);
  }
  return fail(Errc::not_found, "no API key " + std::string(id.substr(0, 64)));
}

Result<void> AccessTable::add_rule(std::string_view user, Rule rule) {
  User* const found = find_user(user);
  if (found == nullptr) return no_such_user(user);
  if (const auto same = std::ranges::find(found->rules, rule.id, &Rule::id); same != found->rules.end()) {
    same->expires = rule.expires;
    return {};
  }
  if (found->rules.size() >= TokenOrigin::max_rules)
    return fail(Errc::conflict, fmt::format("{} has reached the limit of {} rules; remove one first", user,
                                            TokenOrigin::max_rules));
  std::size_t count = 0;
  for (const User& each : users) count += each.rules.size();
  if (count >= max_rules) return full("rules; remove one before you add another", max_rules);
  found->rules.push_back(std::move(rule));
  return {};
}

Result<void> AccessTable::remove_rule(std::string_view id) {
  for (User& user : users) {
    const std::size_t removed = std::erase_if(user.rules, [id](const Rule& rule) { return rule.id == id; });
    if (removed == 0 && has_row_named(user.rules.skipped, "id", id)) return has_unreadable_row(id);
    if (removed == 0) continue;
    removed_rules.push_back({std::string(id)});
    return {};
  }
  return fail(Errc::not_found, "no rule " + std::string(id.substr(0, 64)),
              Value{{"hint", "p2p_admin allow ls"}});
}

Result<void> AccessTable::remove_user(std::string_view name, WallTime now) {
  if (has_row_named(users.skipped, "name", name) || has_row_named(stored_groups.skipped, "name", name) ||
      has_row_named(revoked_subjects.skipped, "subject", name))
    return has_unreadable_row(name);
  if (find_user(name) == nullptr) return no_such_user(name);
  if (find_revoked_subject(name) == nullptr && revoked_subjects.size() >= max_revoked)
    return full("users whose tokens were revoked; try again tomorrow, when old revocations have expired",
                max_revoked);
  end_user(std::string(name), now);
  for (const std::string& member : follow_groups())
    if (auto ended = end_work_of(member, now); !ended) return ended;
  return {};
}

void AccessTable::end_user(const std::string& name, WallTime now) {
  end_tokens_of(name, now);
  revoked_subjects.back().was_removed = true;
  if (const User* const user = find_user(name)) {
    removed_users.push_back({name, user->created, subject_epoch(name)});
    if (user->is_sso_user())
      removed_users.back().sso = SsoAccount{user->sso->claim_value, user->sso->identity};
  }
  std::erase_if(users, [&name](const User& user) { return user.name == name; });
}

Result<void> AccessTable::revoke_token(std::string id, WallTime until) {
  if (id.size() < min_revoked_id || id.size() > max_revoked_id || !is_kid(id))
    return fail(Errc::invalid_params,
                "id: expected a token's id, or at least its first 8 characters (at most 64 letters, digits, "
                "'_' and '-')");
  if (std::ranges::find(revoked_tokens, id, &RevokedToken::id) != revoked_tokens.end()) return {};
  if (revoked_tokens.size() >= max_revoked)
    return fail(Errc::conflict, fmt::format("the cluster has reached its limit of {} individually revoked "
                                            "tokens per day; revoke all tokens of this token's user instead",
                                            max_revoked));
  revoked_tokens.push_back({std::move(id), until});
  return {};
}

Result<void> AccessTable::revoke_subject(const std::string& subject, WallTime now) {
  if (!is_subject(subject))
    return fail(Errc::invalid_params,
                "subject (user name): expected 1 to 512 bytes without control characters");
  if (has_row_named(revoked_subjects.skipped, "subject", subject)) return has_unreadable_row(subject);
  if (find_revoked_subject(subject) == nullptr && revoked_subjects.size() >= max_revoked)
    return full("users whose tokens were revoked; try again tomorrow, when old revocations have expired",
                max_revoked);
  end_tokens_of(subject, now);
  return {};
}

void AccessTable::end_tokens_of(const std::string& subject, WallTime now) {
  const RevokedSubject* const known = find_revoked_subject(subject);
  RevokedSubject revoked = known == nullptr ? RevokedSubject{subject, {}, {}} : *known;
  // Tokens name the second of their issue.
  revoked.issued_until =
      std::max<WallTime>(revoked.issued_until, std::chrono::floor<std::chrono::seconds>(now));
  revoked.until = revoked.issued_until + longest_token;
  revoked.epoch.advance(change_name(*this));
  std::erase_if(revoked_subjects, [&](const RevokedSubject& old) { return old.subject == subject; });
  revoked_subjects.push_back(std::move(revoked));
}

Result<void> AccessTable::remove_node(const std::string& node_id, WallTime now) {
  if (has_row_named(removed_nodes.skipped, "node_id", node_id)) return has_unreadable_row(node_id);
  if (find_removed_node(node_id) == nullptr && removed_nodes.size() >= max_removed)
    return full("removed machines, so no more can be removed",
                max_removed);  // if one were forgotten, it could return
  end_certificates_of(node_id, now);
  return {};
}

void AccessTable::end_certificates_of(const std::string& node_id, WallTime now) {
  const RemovedNode* const known = find_removed_node(node_id);
  RemovedNode removed = known == nullptr ? RemovedNode{node_id, {}} : *known;
  removed.at = std::chrono::floor<std::chrono::seconds>(now);
  removed.epoch.advance(change_name(*this));
  removed.is_forgotten = false;
  std::erase_if(removed_nodes, [&](const RemovedNode& old) { return old.node_id == node_id; });
  removed_nodes.push_back(std::move(removed));
}

Result<void> AccessTable::spend_token(SpentToken spent) {
  if (has_use(spent)) return {};
  // Revocations are limited by the number of tokens, and must remain possible.
  if (!spent.is_revoked && spent_tokens.size() >= max_spent / 2)
    return fail(Errc::conflict,
                fmt::format("the cluster can record only {} uses of join and claim tokens that have not "
                            "expired yet; try again when some of the used tokens have expired",
                            max_spent / 2));
  for (RemovedNode& node : removed_nodes)
    if (node.node_id == spent.node_id) node.is_forgotten = false;
  add_use(std::move(spent));
  return {};
}

void AccessTable::mark_moved(const std::string& public_key) {
  std::erase_if(authority.moved_keys, [&](const std::string& key) {
    return key == public_key || find_user_of_key(key) == nullptr;
  });
  if (authority.is_rotating()) authority.moved_keys.push_back(public_key);
}

void AccessTable::drop_expired(WallTime now) {
  drop_oldest_expired(revoked_tokens, &RevokedToken::id, now);
  drop_oldest_expired(revoked_subjects, &RevokedSubject::subject, now);
  drop_oldest_expired(spent_tokens, &SpentToken::id, now);
  for (RevokedSubject& revoked : revoked_subjects)  // the name is free for tokens without an epoch again
    if (revoked.until <= now) revoked.was_removed = false;
  drop_removed_logins(*this);
  keep_newest_removals(removed_users);
  keep_newest(removed_api_keys, max_remembered);
  keep_newest(removed_rules, max_remembered);
  // The last one stays until the coordinator has replaced it: a table without a key is invalid.
  const auto is_retired = [now](const VerificationKey& key) { return key.until && *key.until <= now; };
  if (!std::ranges::all_of(token_keys, is_retired)) std::erase_if(token_keys, is_retired);
}

Secret ApiKeyText::text() const {
  std::string whole;
  whole.reserve(api_key_prefix.size() + id.size() + secret.size() + ca_key_hash.size() +
                2);  // growing would leave the secret in memory
  whole.append(api_key_prefix).append(id).append(".").append(secret.reveal()).append(".").append(ca_key_hash);
  return Secret(std::move(whole));
}

Result<ApiKeyText> ApiKeyText::parse(std::string_view text) {
  const std::size_t secret_at = api_key_prefix.size() + api_key_id_length + 1;
  const std::size_t hash_at = secret_at + api_key_secret_length + 1;
  const bool has_form = is_one(text) && text.size() == hash_at + ca_key_hash_length &&
                        text[secret_at - 1] == '.' && text[hash_at - 1] == '.' &&
                        is_kid(text.substr(secret_at, api_key_secret_length)) && is_kid(text.substr(hash_at));
  if (!has_form)
    return fail(Errc::invalid_params, "the API key is incomplete or was changed; copy the whole key again");
  return ApiKeyText{std::string(text.substr(api_key_prefix.size(), api_key_id_length)),
                    Secret(std::string(text.substr(secret_at, api_key_secret_length))),
                    std::string(text.substr(hash_at))};
}

}  // namespace p2p

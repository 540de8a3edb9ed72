// AccessTable as JSON: times in seconds since 1970, keys in base64url. Members that later releases have added are optional.
// Releases up to 1.3.0 ignore unknown members, and drop them when they write.
#include <algorithm>
#include <functional>
#include <utility>

#include <fmt/format.h>

#include "auth/access_table.hpp"
#include "auth/base64_key.hpp"
#include "base/json/json.hpp"
#include "model/documents/coded_field.hpp"

namespace p2p {
namespace {

constexpr std::int64_t table_format = 1, max_table_text = 512;
constexpr std::uint32_t max_listed_members = 16;  // coordinators and hubs; leaves room for later releases
constexpr std::uint32_t max_token_keys = 8, max_gossip_keys = 3;
constexpr int max_uses_left = 1'000'000;

template <auto member>
constexpr DocumentField table_text(const char* name) {
  return field<member>(name).length(1, max_table_text);
}
template <auto member>
constexpr DocumentField table_time(const char* name) {
  return coded_field<UnixSeconds, member>(name);
}
/// Everywhere in this table, null means absent.
constexpr auto table_fields(auto... each) { return std::array{each.null_is_absent()...}; }

// ---------------------------------------------------------------- users

constexpr auto stored_api_key_fields = table_fields(
    table_text<&ApiKey::id>("id").required(),
    table_text<&ApiKey::secret_hash>("secret_sha256").required().secret(), field<&ApiKey::added>("added"),
    table_time<&ApiKey::expires>("expires").omit_empty(), table_text<&ApiKey::created_by>("by").omit_empty());

constexpr auto stored_device_fields = table_fields(
    table_text<&Device::id>("id").required(), table_text<&Device::name>("name").omit_empty(),
    table_time<&Device::added>("added").required(), table_text<&Device::invited_by>("by").omit_empty());

constexpr auto sso_account_fields =
    table_fields(table_text<&SsoAccount::claim_value>("claim_value").omit_empty(),
                 table_text<&SsoAccount::identity>("identity").omit_empty(),
                 field<&SsoAccount::own_role>("role").one_of(role_words),
                 table_text<&SsoAccount::groups>("groups").items(0, AccessTable::max_users).omit_empty(),
                 field<&SsoAccount::login_epoch>("login_epoch").omit_empty(),
                 field<&SsoAccount::kept_in_epoch>("kept_in_epoch").omit_empty());

constexpr auto role_change_fields = table_fields(table_text<&RoleChange::writer>("writer").required(),
                                                 field<&RoleChange::version>("version").required());

bool is_stored_name(std::string_view name) { return is_user_name(name) || is_group_name(name); }

constexpr auto stored_user_fields = table_fields(
    field<&User::name>("name").required().matching(&is_stored_name, "a user name"),
    field<&User::role>("role").required().one_of(role_words),
    table_time<&User::created>("created").required(), field<&User::added>("added"),
    coded_field<Base64Key, &User::keys>("keys").required().items(0, AccessTable::max_keys),
    field<&User::api_keys>("api_keys").required().items(0, AccessTable::max_keys),
    field<&User::rules>("rules").items(0, TokenOrigin::max_rules).omit_empty(),
    table_text<&User::created_by>("by").omit_empty(),
    field<&User::devices>("devices").items(0, 2 * AccessTable::max_keys).omit_empty(),
    field<&User::role_change>("role_change").omit_empty(), field<&User::sso>("sso").omit_empty());

// ---------------------------------------------------------------- revocations

/// An epoch from a time is left out: it is derived again from that time.
bool is_stored_epoch(const Epoch& epoch) { return !epoch.is_from_time(); }

constexpr auto epoch_fields = table_fields(field<&Epoch::current>("epoch").when<&is_stored_epoch>(),
                                           field<&Epoch::earlier>("earlier_epochs")
                                               .items(0, Epoch::max_earlier)
                                               .omit_empty()
                                               .when<&is_stored_epoch>());

constexpr auto revoked_token_fields =
    table_fields(table_text<&AccessTable::RevokedToken::id>("id").required(),
                 table_time<&AccessTable::RevokedToken::until>("until").required());

constexpr auto revoked_subject_fields =
    table_fields(table_text<&AccessTable::RevokedSubject::subject>("subject").required(),
                 table_time<&AccessTable::RevokedSubject::issued_until>("issued_until").required(),
                 table_time<&AccessTable::RevokedSubject::until>("until").required(),
                 field<&AccessTable::RevokedSubject::was_removed>("was_removed"),
                 embedded<&AccessTable::RevokedSubject::epoch>());

constexpr auto removed_node_fields =
    table_fields(table_text<&AccessTable::RemovedNode::node_id>("node_id").required(),
                 table_time<&AccessTable::RemovedNode::at>("at").required(),
                 field<&AccessTable::RemovedNode::is_forgotten>("forgotten"),
                 embedded<&AccessTable::RemovedNode::epoch>());

constexpr auto removed_user_fields =
    table_fields(table_text<&AccessTable::RemovedUser::name>("name").required(),
                 table_time<&AccessTable::RemovedUser::created>("created").required(),
                 field<&AccessTable::RemovedUser::epoch>("epoch"),
                 field<&AccessTable::RemovedUser::sso>("sso").omit_empty());

constexpr auto removed_id_fields = table_fields(table_text<&AccessTable::RemovedId::id>("id").required());

bool is_token_series(const AccessTable::SpentToken& use) { return !use.series.empty(); }

constexpr auto spent_token_fields = table_fields(
    table_text<&AccessTable::SpentToken::id>("id").required(),
    table_time<&AccessTable::SpentToken::until>("until").required(),
    field<&AccessTable::SpentToken::uses_left>("uses_left").range(0, max_uses_left),
    field<&AccessTable::SpentToken::is_revoked>("revoked").omit_empty(),
    table_text<&AccessTable::SpentToken::node_id>("node_id").omit_empty(),
    field<&AccessTable::SpentToken::epoch>("epoch").omit_empty(),
    coded_field<Base64Key, &AccessTable::SpentToken::key>("key").omit_empty(),
    table_text<&AccessTable::SpentToken::series>("series").omit_empty(),
    field<&AccessTable::SpentToken::uses>("uses").range(1, AccessTable::max_spent).when<&is_token_series>());

// ---------------------------------------------------------------- the cluster

constexpr auto table_writer_fields = table_fields(table_text<&AccessTable::Writer::id>("writer").required(),
                                                  field<&AccessTable::Writer::version>("version"));

constexpr auto verification_key_fields =
    table_fields(coded_field<Base64Key, &AccessTable::VerificationKey::key>("key").required(),
                 table_time<&AccessTable::VerificationKey::until>("until").omit_empty());

constexpr auto roster_member_fields =
    table_fields(table_text<&AccessTable::Coordinator::node_id>("node_id").required(),
                 table_text<&AccessTable::Coordinator::address>("address").required(),
                 field<&AccessTable::Coordinator::epoch>("epoch"));

/// It names a folder.
bool is_etcd_group(std::string_view name) {
  return name.find_first_not_of("0123456789abcdefghijklmnopqrstuvwxyz-") == std::string_view::npos;
}
bool has_etcd_group(const AccessTable::Roster& roster) { return !roster.group.empty(); }

constexpr auto roster_fields =
    table_fields(field<&AccessTable::Roster::term>("term"), field<&AccessTable::Roster::serial>("serial"),
                 field<&AccessTable::Roster::members>("members").items(0, max_listed_members),
                 table_text<&AccessTable::Roster::group>("group")
                     .matching(&is_etcd_group, "a-z, 0-9 and '-'")
                     .omit_empty(),
                 field<&AccessTable::Roster::is_group_active>("group_active").when<&has_etcd_group>());

constexpr std::uint32_t max_login_keys = AccessTable::max_users * AccessTable::max_keys;
constexpr auto authority_fields =
    table_fields(field<&AccessTable::Authority::serial>("serial"),
                 field<&AccessTable::Authority::certificates>("certificates").required(),
                 field<&AccessTable::Authority::rotating_since>("rotating_since"),
                 coded_field<Base64Key, &AccessTable::Authority::moved_keys>("moved_keys")
                     .required()
                     .items(0, max_login_keys));

constexpr auto stored_hub_fields = table_fields(
    table_text<&AccessTable::Hub::node_id>("node_id").required(),
    table_text<&AccessTable::Hub::address>("address").required(), field<&AccessTable::Hub::port>("port"),
    field<&AccessTable::Hub::admits_users>("users"), field<&AccessTable::Hub::epoch>("epoch"));

constexpr auto stored_hub_list_fields =
    table_fields(field<&AccessTable::HubList::serial>("serial"),
                 field<&AccessTable::HubList::members>("members").items(0, max_listed_members));

// ---------------------------------------------------------------- the table

std::int64_t format_of_table(const AccessTable&) { return table_format; }
bool stores_roster(const AccessTable& table) {
  return !table.roster.members.empty() || !table.roster.unknown.empty();
}
bool stores_authority(const AccessTable& table) {
  return table.authority.serial != 0 || !table.authority.unknown.empty();
}
bool stores_hubs(const AccessTable& table) {
  return table.hub_list.serial != 0 || !table.hub_list.unknown.empty();
}

constexpr auto access_table_fields = table_fields(
    computed<&format_of_table>("format"), field<&AccessTable::version>("version").required(),
    field<&AccessTable::users>("users").required().items(0, AccessTable::max_users),
    field<&AccessTable::history>("history").items(0, AccessTable::max_writers),
    field<&AccessTable::removed_users>("removed_users").items(0, AccessTable::max_remembered),
    field<&AccessTable::removed_api_keys>("removed_api_keys").items(0, AccessTable::max_remembered),
    field<&AccessTable::removed_rules>("removed_rules").items(0, AccessTable::max_remembered),
    field<&AccessTable::spent_tokens>("spent_tokens"),
    field<&AccessTable::revoked_tokens>("revoked_tokens").required().items(0, AccessTable::max_revoked),
    field<&AccessTable::revoked_subjects>("revoked_subjects").required().items(0, AccessTable::max_revoked),
    field<&AccessTable::removed_nodes>("removed_nodes").required().items(0, AccessTable::max_removed),
    field<&AccessTable::token_keys>("token_keys").required().items(1, max_token_keys),
    coded_field<Base64Key, &AccessTable::gossip_keys>("gossip_keys")
        .required()
        .items(1, max_gossip_keys)
        .secret(),
    field<&AccessTable::stored_series>("token_series").omit_empty(),
    field<&AccessTable::stored_groups>("groups").items(0, AccessTable::max_users).omit_empty(),
    field<&AccessTable::roster>("coordinators").when<&stores_roster>(),
    field<&AccessTable::authority>("authority").when<&stores_authority>(),
    field<&AccessTable::hub_list>("hubs").when<&stores_hubs>());

}  // namespace

constinit const DocumentType ApiKey::document = document_type<ApiKey>(stored_api_key_fields);
constinit const DocumentType Device::document = document_type<Device>(stored_device_fields);
constinit const DocumentType SsoAccount::document = document_type<SsoAccount>(sso_account_fields);
constinit const DocumentType RoleChange::document = document_type<RoleChange>(role_change_fields);
constinit const DocumentType User::document = document_type<User>(stored_user_fields);
constinit const DocumentType Epoch::document = document_type<Epoch>(epoch_fields);
constinit const DocumentType AccessTable::RevokedToken::document =
    document_type<RevokedToken>(revoked_token_fields);
constinit const DocumentType AccessTable::RevokedSubject::document =
    document_type<RevokedSubject>(revoked_subject_fields);
constinit const DocumentType AccessTable::RemovedNode::document =
    document_type<RemovedNode>(removed_node_fields);
constinit const DocumentType AccessTable::RemovedUser::document =
    document_type<RemovedUser>(removed_user_fields);
constinit const DocumentType AccessTable::RemovedId::document = document_type<RemovedId>(removed_id_fields);
constinit const DocumentType AccessTable::SpentToken::document =
    document_type<SpentToken>(spent_token_fields);
constinit const DocumentType AccessTable::Writer::document = document_type<Writer>(table_writer_fields);
constinit const DocumentType AccessTable::VerificationKey::document =
    document_type<VerificationKey>(verification_key_fields);
constinit const DocumentType AccessTable::Coordinator::document =
    document_type<Coordinator>(roster_member_fields);
constinit const DocumentType AccessTable::Roster::document = document_type<Roster>(roster_fields);
constinit const DocumentType AccessTable::Authority::document = document_type<Authority>(authority_fields);
constinit const DocumentType AccessTable::Hub::document = document_type<Hub>(stored_hub_fields);
constinit const DocumentType AccessTable::HubList::document = document_type<HubList>(stored_hub_list_fields);
constinit const DocumentType AccessTable::document = document_type<AccessTable>(access_table_fields);

Result<void> AccessTable::validate() {
  if (history.empty()) history.push_back({std::string(earlier_release), version});
  for (RevokedSubject& revoked : revoked_subjects)
    if (revoked.epoch.current == 0) revoked.epoch = Epoch::from_time(revoked.issued_until);
  for (RemovedNode& removed : removed_nodes)
    if (removed.epoch.current == 0) removed.epoch = Epoch::from_time(removed.at);
  std::ranges::move(stored_series, std::back_inserter(spent_tokens));
  stored_series.clear();
  std::ranges::move(stored_groups, std::back_inserter(users));
  stored_groups.clear();
  if (!stored_groups.skipped.empty()) (void)follow_groups();  // an unreadable group gives nothing
  if (spent_tokens.size() + spent_tokens.skipped.size() + stored_series.skipped.size() > max_spent)
    return fail(Errc::invalid_params, fmt::format("spent_tokens: expected at most {} rows", max_spent));
  return {};
}

Secret AccessTable::serialise() const {
  if (!has_series() && std::ranges::none_of(users, &User::is_group))
    return Secret(json::dump(to_stored(*this)));
  AccessTable stored = *this;
  // Earlier releases would refuse a table with a group's name among the users.
  std::ranges::copy_if(users, std::back_inserter(stored.stored_groups), &User::is_group);
  std::erase_if(stored.users, std::mem_fn(&User::is_group));
  // Workers of release 1.2.0 must not see a series: they take a table in which a row has changed for a diverged one.
  std::ranges::copy_if(spent_tokens, std::back_inserter(stored.stored_series), &is_token_series);
  std::erase_if(stored.spent_tokens, &is_token_series);
  return Secret(json::dump(to_stored(stored)));
}

Result<AccessTable> AccessTable::parse(std::string_view json) {
  constexpr std::size_t max_values = 400'000;
  if (json.size() > max_bytes)
    return fail(Errc::too_large, fmt::format("access table: more than {} MiB", max_bytes >> 20));
  const auto whole = json::parse(json, {.values = max_values});
  if (!whole) return fail(Errc::invalid_params, "access table: " + whole.error().message());
  const Value& format = (*whole)["format"];
  if (format.kind() == Value::Kind::integer && format != Value(table_format))
    return fail(
        Errc::invalid_params,
        "access table (users and revocations): a newer version of p2p_admin wrote it; update this node");
  Result<AccessTable> table = from_stored<AccessTable>(*whole);
  if (!table)
    return fail(
        Errc::invalid_params,
        "the access table (users and revocations) is damaged and cannot be used: " + table.error().message());
  return table;
}

}  // namespace p2p

#include "access/documents/users.hpp"

#include <algorithm>

#include "access/documents/access_fields.hpp"

namespace p2p {
namespace {

bool is_api_key_credential(const UserCredential& issued) { return !issued.api_key.empty(); }

bool is_claim_value(std::string_view text) {
  return text.size() <= SsoAccount::max_claim_value && std::ranges::none_of(text, [](char c) {
           return static_cast<unsigned char>(c) < ' ' || c == '\x7f';
         });
}
constexpr const char* expected_claim_value = "up to 256 bytes without control characters";

constexpr std::array access_change_fields{
    field<&AccessChange::name>("name", "The user who was changed or removed").omit_empty(),
    field<&AccessChange::revoked>("revoked", "The id or subject that was revoked").omit_empty(),
    field<&AccessChange::is_user>(
        "is_user", "Whether the subject whose tokens were revoked is the name of a user of the cluster")
        .omit_empty(),
    field<&AccessChange::key>("key", "The key that was rotated").omit_empty(),
    field<&AccessChange::node_id>("node_id").omit_empty(),
    field<&AccessChange::is_removed>("removed").omit_empty(),
    field<&AccessChange::ended_tokens>("ended_tokens", "Unused join and claim tokens that were also revoked")
        .omit_empty(),
    embedded<&AccessChange::confirmations>(),
    field<&AccessChange::schedules>("schedules", "Schedules that the removed user has set, which continue")
        .omit_empty(),
    field<&AccessChange::off_since_upgrade>("off_since_upgrade").omit_empty(),
    field<&AccessChange::hub_loss>("hub_loss").omit_empty(),
    embedded<&AccessChange::impact>(),
    field<&AccessChange::old_role>("old_role").one_of(role_words).schema(role_or_none_schema).omit_empty(),
    field<&AccessChange::role>("role", "The role that the user has now, perhaps through a group")
        .one_of(role_words)
        .schema(role_or_none_schema)
        .omit_empty(),
    field<&AccessChange::is_blocked>("blocked",
                                     "The user cannot return through single sign-on until added again")
        .omit_empty(),
    field<&AccessChange::digest>("digest", "Of the user, for `if_match`").omit_empty(),
    field<&AccessChange::device_of>("device_of", "The user whose device was removed").omit_empty(),
    field<&AccessChange::ended_work>("ended_work", "The users whose tokens and running work were ended")
        .omit_empty(),
    field<&AccessChange::left_behind>("left_behind", "What the user has set up, and what keeps working")
        .omit_empty()};

constexpr std::array api_key_row_fields{field<&ApiKeyRow::id>("id"), field<&ApiKeyRow::expires>("expires"),
                                        field<&ApiKeyRow::created_by>("created_by").omit_empty()};

constexpr std::array device_row_fields{
    field<&DeviceRow::id>("id", "Revoke it to remove the device"),
    field<&DeviceRow::name>("name", "As the device has called itself").omit_empty(),
    field<&DeviceRow::invited_by>("invited_by").omit_empty(),
    field<&DeviceRow::logged_in>("logged_in").omit_empty(),
    field<&DeviceRow::expires>("expires", "Of a single sign-on").omit_empty()};

constexpr std::array user_row_fields{
    field<&UserRow::name>("name"),
    field<&UserRow::role>("role", "`none` only for an SSO user without a group")
        .one_of(role_words)
        .schema(role_or_none_schema),
    field<&UserRow::created>("created"),
    field<&UserRow::keys>("keys", "Machines from which the user has logged in"),
    field<&UserRow::api_keys>("api_keys"),
    field<&UserRow::kind>("kind").one_of("local|sso|group").absent_in_older_releases(),
    field<&UserRow::created_by>("created_by").omit_empty(),
    field<&UserRow::devices>("devices", "Only coordinators list those of SSO users").omit_empty(),
    field<&UserRow::claim_value>("claim_value", "The identity provider's name for the user or group")
        .omit_empty(),
    field<&UserRow::own_role>("own_role", "Of an SSO user, without groups")
        .one_of(role_words)
        .schema(role_or_none_schema)
        .omit_empty(),
    field<&UserRow::has_logged_in>("has_logged_in",
                                   "Whether an account of the provider is bound to this SSO user")
        .omit_empty(),
    field<&UserRow::groups>("groups", "As of the last login").omit_empty(),
    field<&UserRow::members>("members", "Of a group, as of their last logins").omit_empty(),
    field<&UserRow::digest>("digest", "Of the role and the rules that do not expire, for `if_match`")
        .absent_in_older_releases(),
    field<&UserRow::warnings>("warnings").omit_empty()};

constexpr std::array user_list_fields{
    field<&UserList::users>("users", "With the groups"),
    field<&UserList::removed>("removed", "The names that `invite: false` cannot create").omit_empty(),
    field<&UserList::blocked>("blocked", "Removed SSO users, who cannot log in until they are added again")
        .omit_empty()};

constexpr std::array user_request_fields{
    field<&UserRequest::name>("name").required().lenient(),
    coded_field<ComparedName, &UserRequest::role>(
        "role",
        "If omitted, a new user is a viewer, and an existing one keeps their role. `none` needs `sso`")
        .schema(role_or_none_schema),
    field<&UserRequest::wants_api_key>("api_key", "Create an API key for a program instead of a claim token")
        .lenient(),
    field<&UserRequest::lifetime>("ttl_seconds")
        .omit_empty()
        .range(1, 31'622'400)
        .expected("a whole number from 1 to 31622400"),
    field<&UserRequest::wants_sso>(
        "sso", "The user logs in at the identity provider. Implied by a name that begins with `group:`")
        .omit_empty()
        .lenient(),
    field<&UserRequest::invites>("invite",
                                 "`false`: create no claim token, and refuse the name of a removed user")
        .lenient(),
    field<&UserRequest::claim_value>("claim_value",
                                     "The provider's name for the user or group, if it differs")
        .omit_empty()
        .lenient()};

constexpr std::array user_update_fields{
    field<&UserUpdate::role>("role", "`none` leaves an SSO user with only the roles of their groups")
        .one_of("none|viewer|operator|admin")
        .flag("--role")
        .omit_empty(),
    field<&UserUpdate::claim_value>("claim_value", "Empty: the same as the name")
        .matching(&is_claim_value, expected_claim_value)
        .flag("--claim-value")
        .omit_empty()};

constexpr std::array user_credential_fields{
    field<&UserCredential::name>("name"),
    field<&UserCredential::role>("role").one_of(role_words).schema(role_or_none_schema),
    field<&UserCredential::claim>("claim", "The claim token, for `p2p_admin login`").omit_empty(),
    field<&UserCredential::expires_in>("expires_in", "Lifetime of the claim token, in seconds").omit_empty(),
    field<&UserCredential::browser_address>(
        "browser_address", "HOST:PORT with a name that `tls.cert` covers, for using the claim in a browser")
        .omit_empty(),
    field<&UserCredential::digest>("digest", "Of the user, for `if_match`").omit_empty(),
    field<&UserCredential::api_key>("api_key").omit_empty(),
    field<&UserCredential::expires>("expires", "When the API key expires").when<&is_api_key_credential>(),
    embedded<&UserCredential::confirmations>().when<&UserCredential::has_changed_table>(),
    field<&UserCredential::warnings>("warnings", "For example, that single sign-on has no provider")
        .omit_empty()};

constexpr std::array login_request_fields{
    field<&LoginRequest::token_id>("token_id").required().lenient(),
    field<&LoginRequest::secret>("secret").required().lenient().secret(),
    field<&LoginRequest::public_key>("public_key").required().lenient(),
    field<&LoginRequest::name>("name", "Of the first administrator").lenient(),
    field<&LoginRequest::device>("device", "A name for this machine or browser; up to 64 bytes are kept")
        .omit_empty()
        .lenient()};

constexpr std::array granted_login_fields{
    field<&GrantedLogin::user>("user"),
    field<&GrantedLogin::role>("role").one_of(role_words).schema("Role"),
    field<&GrantedLogin::cluster_id>("cluster_id"),
    field<&GrantedLogin::audience>("audience", "What a signed login at this node must name as its audience")
        .omit_empty(),
    field<&GrantedLogin::ca_certificate>("ca_certificate"),
    field<&GrantedLogin::ca_certificates>("ca_certificates",
                                          "While the CA is being replaced: all that are trusted.")
        .omit_empty(),
    embedded<&GrantedLogin::confirmations>()};

constexpr std::array revocation_request_fields{
    field<&RevocationRequest::token>("token").lenient().secret(),
    field<&RevocationRequest::id>("id", "`jti` of a token, or id of an API key or device").lenient(),
    field<&RevocationRequest::subject>("subject").lenient()};

constexpr std::array key_rotation_request_fields{
    field<&KeyRotationRequest::key>("key").required().one_of("jwt|gossip").expected("jwt or gossip")};

}  // namespace

std::string device_name(std::string_view sent) {
  std::string name(sent.substr(0, Device::max_name));
  std::ranges::replace_if(name, [](char c) { return c < ' ' || c > '~'; }, '?');
  return name;
}

Result<void> UserRequest::validate() const {
  if (!invites && wants_api_key)
    return fail(Errc::invalid_params, "invite: false cannot be combined with api_key");
  if (!is_for_sso()) return {};
  if (wants_api_key || lifetime)
    return fail(Errc::invalid_params,
                "--api-key, --ttl: SSO users and groups have no API keys or invitations");
  if (!is_claim_value(claim_value))
    return fail(Errc::invalid_params, std::string("--claim-value: expected ") + expected_claim_value);
  return {};
}

Result<void> UserUpdate::validate() const {
  if (role || claim_value) return {};
  return fail(Errc::invalid_params, "nothing to change; give --role or --claim-value");
}

constinit const DocumentType DeviceRow::document =
    document_type<DeviceRow>(device_row_fields, {.response_name = "Device"});
constinit const DocumentType UserUpdate::document =
    document_type<UserUpdate>(user_update_fields, {.request_name = "UserUpdate"});
constinit const DocumentType AccessChange::document = document_type<AccessChange>(
    access_change_fields, {.response_name = "AccessChange",
                           .description = "What was changed, and how many nodes have confirmed it"});
constinit const DocumentType ApiKeyRow::document =
    document_type<ApiKeyRow>(api_key_row_fields, {.response_name = "ApiKey"});
constinit const DocumentType UserRow::document =
    document_type<UserRow>(user_row_fields, {.response_name = "User"});
constinit const DocumentType UserList::document = document_type<UserList>(user_list_fields);
constinit const DocumentType UserRequest::document = document_type<UserRequest>(
    user_request_fields, {.request_name = "UserRequest", .rules = ignoring_unknown});
constinit const DocumentType UserCredential::document =
    document_type<UserCredential>(user_credential_fields, {.response_name = "UserCredential"});
constinit const DocumentType LoginRequest::document =
    document_type<LoginRequest>(login_request_fields, {.rules = ignoring_unknown});
constinit const DocumentType GrantedLogin::document = document_type<GrantedLogin>(granted_login_fields);
constinit const DocumentType RevocationRequest::document =
    document_type<RevocationRequest>(revocation_request_fields, {.rules = ignoring_unknown});
constinit const DocumentType KeyRotationRequest::document =
    document_type<KeyRotationRequest>(key_rotation_request_fields, {.rules = ignoring_unknown});

}  // namespace p2p

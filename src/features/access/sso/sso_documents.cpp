#include "access/sso/sso_documents.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "access/documents/access_fields.hpp"
#include "access/sso/provider_url.hpp"
#include "auth/base64_key.hpp"

namespace p2p {
namespace {

bool is_visible_ascii(std::string_view text) {
  return !text.empty() && text.size() <= SsoProvider::max_text &&
         std::ranges::all_of(text, [](char c) { return c > ' ' && c <= '~'; });
}
constexpr const char* expected_word = "1 to 1024 ASCII characters without spaces";

bool is_client_secret(std::string_view text) {
  return text.size() <= SsoProvider::max_text &&
         std::ranges::all_of(text, [](char c) { return c >= ' ' && c <= '~'; });
}
bool is_ca_text(std::string_view text) {
  return text.empty() || (text.size() <= SsoProvider::max_ca &&
                          text.contains("-----BEGIN CERTIFICATE-----") && !text.contains("PRIVATE KEY-----"));
}

constexpr std::array sso_settings_fields{
    field<&SsoSettings::issuer>("issuer", "Exactly as the provider's discovery document has it")
        .omit_empty()
        .flag("--issuer")
        .matching(&is_visible_ascii, expected_word),
    field<&SsoSettings::client_id>("client_id")
        .omit_empty()
        .flag("--client-id")
        .matching(&is_visible_ascii, expected_word),
    field<&SsoSettings::client_secret>(
        "client_secret",
        "Never returned. Empty: a public client. Another issuer or client drops the stored one")
        .omit_empty()
        .secret()
        .flag("--client-secret-file")
        .matching(&is_client_secret, "one line of up to 1024 ASCII characters"),
    field<&SsoSettings::ca>("ca", "PEM. Empty: the CAs that the coordinator's machine trusts")
        .omit_empty()
        .flag("--ca-file")
        .matching(&is_ca_text, "certificates in PEM, without a private key, of up to 512 KiB"),
    field<&SsoSettings::urls>("urls", "At which browsers reach the coordinators")
        .omit_empty()
        .flag("--url")
        .items(0, SsoProvider::max_urls)
        .matching(&is_visible_ascii, expected_word),
    field<&SsoSettings::scopes>("scopes", "Requested besides `openid`, `email` and `profile`")
        .omit_empty()
        .flag("--scope")
        .items(0, SsoProvider::max_scopes)
        .matching(&is_visible_ascii, expected_word),
    field<&SsoSettings::name_claim>("name_claim", "At first, `email`")
        .omit_empty()
        .flag("--name-claim")
        .matching(&is_visible_ascii, expected_word),
    field<&SsoSettings::groups_claim>("groups_claim", "At first, `groups`")
        .omit_empty()
        .flag("--groups-claim")
        .matching(&is_visible_ascii, expected_word)};

constexpr std::array sso_status_fields{
    field<&SsoStatus::provider>("provider", "Null: single sign-on is off"),
    field<&SsoStatus::has_client_secret>("has_client_secret"),
    field<&SsoStatus::has_ca>("has_ca"),
    field<&SsoStatus::redirect_uris>("redirect_uris", "To register at the provider"),
    field<&SsoStatus::ca_hash>("ca_hash", "By which the command line verifies the cluster; no secret"),
    field<&SsoStatus::login_command>("login_command").omit_empty(),
    field<&SsoStatus::logins>("logins", "How many are valid now"),
    field<&SsoStatus::warnings>("warnings").omit_empty(),
    field<&SsoStatus::ended_work>("ended_work", "The users whose logins and running work were ended")
        .omit_empty(),
    embedded<&SsoStatus::confirmations>().when<&SsoStatus::has_changed_table>()};

constexpr std::array sso_offer_fields{
    field<&SsoOffer::is_enabled>("enabled", "Always false on a worker"),
    field<&SsoOffer::issuer>("issuer").omit_empty(),
    field<&SsoOffer::urls>("urls", "The origins at which a browser can log in")};

constexpr std::array sso_start_fields{
    coded_field<Base64Key, &SsoStart::public_key>("public_key", "The new Ed25519 login key, in base64url")
        .required(),
    coded_field<Base64Key, &SsoStart::replaces>("replaces",
                                                "The key of this device's previous login, which then ends")
        .omit_empty(),
    field<&SsoStart::redirect_uri>("redirect_uri").required().matching(&is_visible_ascii, expected_word),
    field<&SsoStart::device>("device", "A name for this machine or browser; up to 64 bytes are kept")
        .omit_empty()};

constexpr std::array sso_started_fields{
    field<&SsoStarted::state>("state"),
    field<&SsoStarted::authorization_url>("authorization_url", "Open it in a browser"),
    field<&SsoStarted::expires_in>("expires_in", "In seconds")};

constexpr std::array sso_finish_fields{
    field<&SsoFinish::state>("state").required().lenient(),
    field<&SsoFinish::code>("code").lenient().secret().omit_empty(),
    field<&SsoFinish::iss>("iss").lenient().omit_empty(),
    field<&SsoFinish::error>("error").lenient().omit_empty(),
    field<&SsoFinish::error_description>("error_description").lenient().omit_empty(),
    field<&SsoFinish::signature>("signature",
                                 "With the login key, in base64url, of three lines without a final line "
                                 "feed: `p2p-sso`, the state and the code")
        .required()
        .lenient()};

constexpr std::array sso_outcome_fields{
    field<&SsoOutcome::is_allowed>("allowed", "False only in a dry run"),
    embedded<&SsoOutcome::login>().when<&SsoOutcome::is_allowed>(),
    field<&SsoOutcome::expires>("expires", "When the login ends").when<&SsoOutcome::is_allowed>(),
    field<&SsoOutcome::groups>("groups", "Those that the cluster names"),
    field<&SsoOutcome::warnings>("warnings").omit_empty(),
    field<&SsoOutcome::refusal>("refusal", "Why the login would be refused").omit_empty(),
    field<&SsoOutcome::hint>("hint").omit_empty(),
    field<&SsoOutcome::claims>("claims", "In a dry run: what the provider has sent")
        .omit_empty()
        .schema(R"({"type": "object", "additionalProperties": true})"),
    field<&SsoOutcome::rules>("rules", "In a dry run: the rules that would apply").omit_empty()};

/// As a browser writes its origin.
Result<std::string> coordinator_origin(std::string_view text) {
  const Result<ProviderUrl> url = ProviderUrl::parse(text);
  if (!url || !url->is_https || (url->target != "/" && url->target != "/ui" && url->target != "/ui/"))
    return fail(
        Errc::invalid_params,
        "--url: expected the address of a coordinator without a path, such as https://ctl.example.com:8001");
  return url->origin();
}

}  // namespace

constinit const DocumentType SsoSettings::document =
    document_type<SsoSettings>(sso_settings_fields, {.request_name = "SsoSettings"});
constinit const DocumentType SsoStatus::document =
    document_type<SsoStatus>(sso_status_fields, {.response_name = "SsoStatus"});
constinit const DocumentType SsoOffer::document =
    document_type<SsoOffer>(sso_offer_fields, {.response_name = "SsoOffer"});
constinit const DocumentType SsoStart::document = document_type<SsoStart>(sso_start_fields);
constinit const DocumentType SsoStarted::document =
    document_type<SsoStarted>(sso_started_fields, {.response_name = "SsoStarted"});
constinit const DocumentType SsoFinish::document = document_type<SsoFinish>(sso_finish_fields);
constinit const DocumentType SsoOutcome::document =
    document_type<SsoOutcome>(sso_outcome_fields, {.response_name = "SsoOutcome"});

std::string sso_loopback_address(std::uint16_t port) {
  return fmt::format("http://127.0.0.1:{}/callback", port);
}

std::string sso_signed_text(std::string_view state, std::string_view code) {
  return fmt::format("p2p-sso\n{}\n{}", state, code);
}

Result<SsoProvider> SsoSettings::applied_to(const SsoProvider* old) const {
  SsoProvider next = old != nullptr ? *old : SsoProvider();
  next.issuer = issuer.value_or(next.issuer);
  next.client_id = client_id.value_or(next.client_id);
  if (next.issuer.empty() || next.client_id.empty())
    return fail(Errc::invalid_params,
                "--issuer and --client-id are required when single sign-on is first set up");
  const Result<ProviderUrl> url = ProviderUrl::parse(next.issuer);
  if (!url) return fail(Errc::invalid_params, "--issuer: " + url.error().message());
  if (url->target.contains('?')) return fail(Errc::invalid_params, "--issuer: it cannot have a query");
  // The secret must never reach a provider other than the one for which it was given.
  if (old != nullptr && !old->is_same_client(next)) next.client_secret.clear();
  if (old != nullptr && old->issuer != next.issuer) next.ca.clear();
  next.client_secret = client_secret.value_or(next.client_secret);
  next.ca = ca.value_or(next.ca);
  next.name_claim = name_claim.value_or(next.name_claim);
  next.groups_claim = groups_claim.value_or(next.groups_claim);
  next.scopes = scopes.value_or(next.scopes);
  if (!urls) return next;
  next.urls.clear();
  for (const std::string& given : *urls) {
    const Result<std::string> origin = coordinator_origin(given);
    if (!origin) return fail(origin.error());
    if (std::ranges::count(next.urls, *origin) == 0) next.urls.push_back(*origin);
  }
  return next;
}

}  // namespace p2p

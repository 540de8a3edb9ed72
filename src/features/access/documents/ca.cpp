#include "access/documents/ca.hpp"

#include "access/documents/access_fields.hpp"

namespace p2p {
namespace {

constexpr DocumentField unmoved_kind =
    field<&Unmoved::kind>("kind").one_of("coordinator|machine|login|api_key");

constexpr std::array unmoved_fields{computed<&Unmoved::id>("id"), unmoved_kind, field<&Unmoved::name>("name"),
                                    coded_field<StringOrNull, &Unmoved::key>("key"),
                                    field<&Unmoved::is_running>("running").omit_empty()};

constexpr std::array ca_status_fields{
    field<&CaStatus::is_rotating>("rotating"),
    field<&CaStatus::certificates>("ca_certificates", "All that are trusted, in PEM."),
    field<&CaStatus::unmoved>("unmoved", "What the end of the rotation would cut off."),
    field<&CaStatus::cut_off>("cut_off").omit_empty(),
    embedded<&CaStatus::confirmations>().when<&CaStatus::has_changed_table>()};

constexpr std::array ca_finish_request_fields{
    coded_field<ComparedName, &CaFinishRequest::cut_off>("cut_off").expected(
        "a list of ids from GET /admin/ca")};

constexpr std::array ca_move_request_fields{
    field<&CaMoveRequest::public_key>("public_key").required().lenient(),
    field<&CaMoveRequest::ca_key_hash>("ca_key_hash").required().lenient()};

constexpr std::array ca_move_response_fields{field<&CaMoveResponse::is_rotating>("rotating")};

}  // namespace

constinit const DocumentType Unmoved::document = document_type<Unmoved>(unmoved_fields);
constinit const DocumentType CaStatus::document = document_type<CaStatus>(ca_status_fields);
constinit const DocumentType CaFinishRequest::document =
    document_type<CaFinishRequest>(ca_finish_request_fields, {.rules = ignoring_unknown});
constinit const DocumentType CaMoveRequest::document =
    document_type<CaMoveRequest>(ca_move_request_fields, {.rules = ignoring_unknown});
constinit const DocumentType CaMoveResponse::document =
    document_type<CaMoveResponse>(ca_move_response_fields);

std::string Unmoved::id() const {
  const std::string word(choices_of(unmoved_kind).at(static_cast<std::size_t>(kind)));
  return word + '/' + name + (key.empty() ? "" : '/' + key);
}

}  // namespace p2p

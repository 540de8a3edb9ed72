#include "access/documents/joins.hpp"

#include "access/documents/access_fields.hpp"
#include "etcd/etcd_program.hpp"

namespace p2p {
namespace {

struct PortOrZero {
  using Type = std::uint16_t;
  static constexpr const char* schema = R"({"type": "integer", "minimum": 1, "maximum": 65535})";

  static Result<Type> read(const Value& given) {
    const bool is_port = given.kind() == Value::Kind::integer && std::in_range<Type>(given.as_int());
    return static_cast<Type>(is_port ? given.as_int() : 0);
  }
  static Value write(Type port) { return port; }
};

constexpr std::array join_token_request_fields{
    field<&JoinTokenRequest::uses>("uses", "The default is 1.")
        .range(1, 10'000)
        .expected("a whole number from 1 to 10000"),
    field<&JoinTokenRequest::lifetime>("ttl_seconds", "The default is 3600, or 600 for a coordinator.")
        .omit_empty()
        .range(1, 2'592'000)
        .expected("a whole number from 1 to 2592000"),
    field<&JoinTokenRequest::is_ephemeral>(
        "ephemeral", "Machines that join with it are removed from the inventory automatically."),
    field<&JoinTokenRequest::is_for_coordinator>(
        "coordinator", "The machine becomes a coordinator and gets the key of the CA."),
    field<&JoinTokenRequest::is_dial_out>("dial_out", "It may be used through a hub."),
    field<&JoinTokenRequest::forbids_calls>("no_calls",
                                            "With dial_out: the machines may call no other node."),
    coded_field<CheckedLabels, &JoinTokenRequest::labels>("labels",
                                                          "The labels of the machines that join with it.")
        .omit_empty(),
    coded_field<ComparedName, &JoinTokenRequest::replaces>(
        "replace", "The name of the machine that the joining one replaces.")
        .omit_empty()};

constexpr std::array shown_terms_fields{
    field<&ShownTerms::terms, &JoinTerms::is_ephemeral>("ephemeral").omit_empty(),
    field<&ShownTerms::terms, &JoinTerms::is_for_coordinator>("coordinator").omit_empty(),
    field<&ShownTerms::terms, &JoinTerms::is_dial_out>("dial_out").omit_empty(),
    field<&ShownTerms::terms, &JoinTerms::forbids_calls>("no_calls").omit_empty(),
    field<&ShownTerms::terms, &JoinTerms::replaces>("replace").omit_empty(),
    field<&ShownTerms::terms, &JoinTerms::labels>("labels").omit_empty()};

constexpr std::array issued_join_token_fields{
    field<&IssuedJoinToken::token>("token"),
    field<&IssuedJoinToken::id>("id"),
    field<&IssuedJoinToken::uses>("uses"),
    field<&IssuedJoinToken::expires_in>("expires_in"),
    embedded<&IssuedJoinToken::shown>(),
    field<&IssuedJoinToken::hub_loss>("hub_loss").omit_empty(),
    field<&IssuedJoinToken::secrets_granted>("secrets_granted").omit_empty(),
    field<&IssuedJoinToken::warnings>("warnings", "Names data that stays on a replaced machine")
        .omit_empty()};

constexpr std::array join_token_row_fields{
    field<&JoinTokenRow::id>("id"),
    field<&JoinTokenRow::purpose>("purpose"),
    field<&JoinTokenRow::uses_left>("uses_left"),
    field<&JoinTokenRow::expires>("expires"),
    embedded<&JoinTokenRow::shown>(),
    field<&JoinTokenRow::user>("user", "Whom a claim token invites").omit_empty(),
    field<&JoinTokenRow::issued_by>("issued_by").omit_empty()};

constexpr std::array join_token_list_fields{field<&JoinTokenList::tokens>("tokens")};

constexpr std::array join_request_fields{
    field<&JoinRequest::token_id>("token_id").lenient(),
    field<&JoinRequest::secret>("secret").lenient().secret(),
    field<&JoinRequest::node_id>("node_id").lenient(),
    field<&JoinRequest::hostname>("hostname").lenient(),
    field<&JoinRequest::certificate_request>("certificate_request", "PKCS #10, in PEM")
        .lenient()
        .omit_empty(),
    field<&JoinRequest::dials_out>("dial_out").lenient().omit_empty(),
    field<&JoinRequest::role>("role").lenient(),
    coded_field<PortOrZero, &JoinRequest::port>("port", "Of a coordinator"),
    field<&JoinRequest::has_etcd>("etcd").lenient(),
    field<&JoinRequest::reads_journals>("reads_journals").lenient(),
    field<&JoinRequest::permits_databases>("permits_databases").lenient(),
    field<&JoinRequest::etcd_version>("etcd_version").lenient().omit_empty()};

constexpr std::array granted_join_fields{
    field<&GrantedJoin::cluster_id>("cluster_id"),
    field<&GrantedJoin::certificate>("certificate"),
    field<&GrantedJoin::ca_certificate>("ca_certificate"),
    field<&GrantedJoin::cluster_key>("cluster_key"),
    field<&GrantedJoin::access_table>("access_table"),
    field<&GrantedJoin::ca_certificates>("ca_certificates",
                                         "While the CA is being replaced: all that are trusted.")
        .omit_empty(),
    field<&GrantedJoin::ca_key>("ca_key", "Only for a coordinator").omit_empty(),
    field<&GrantedJoin::permits_databases>("permits_databases", "The coordinator permits state format 5")
        .omit_empty()};

}  // namespace

constinit const DocumentType JoinTokenRequest::document =
    document_type<JoinTokenRequest>(join_token_request_fields, {.rules = ignoring_unknown});
constinit const DocumentType ShownTerms::document = document_type<ShownTerms>(shown_terms_fields);
constinit const DocumentType IssuedJoinToken::document =
    document_type<IssuedJoinToken>(issued_join_token_fields);
constinit const DocumentType JoinTokenRow::document = document_type<JoinTokenRow>(join_token_row_fields);
constinit const DocumentType JoinTokenList::document = document_type<JoinTokenList>(join_token_list_fields);
constinit const DocumentType JoinRequest::document =
    document_type<JoinRequest>(join_request_fields, {.rules = ignoring_unknown});
constinit const DocumentType GrantedJoin::document = document_type<GrantedJoin>(granted_join_fields);

}  // namespace p2p

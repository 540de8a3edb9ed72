// The field tables of reports, and of the list that a node saves beside its files.
#include "endpoints/endpoint_list.hpp"
#include "model/documents/fields.hpp"

namespace p2p {

template <>
struct MemberCodec<Endpoint> {
  static Result<Endpoint> read(const Value& given) {
    if (!given["address"].is_string() || given["port"].kind() != Value::Kind::integer)
      return fail(Errc::parse_error, "expected an address and a port");
    return Endpoint::parse(given["address"].as_string(), static_cast<std::uint16_t>(given["port"].as_int()));
  }
  static Value write(const Endpoint& at) { return Value{{"address", at.address_text()}, {"port", at.port}}; }
  static constexpr const char* schema = R"({"type": "object"})";
};

constexpr std::array reported_copy_fields{
    field<&ReportedCopy::folder>("folder"),      field<&ReportedCopy::port>("port"),
    field<&ReportedCopy::is_healthy>("healthy"), field<&ReportedCopy::outlives_node>("outlives_node"),
    field<&ReportedCopy::is_drained>("drained"), field<&ReportedCopy::relay>("relay"),
    field<&ReportedCopy::is_http>("http")};
constinit const DocumentType ReportedCopy::document = document_type<ReportedCopy>(reported_copy_fields);

constexpr std::array program_report_fields{
    field<&ProgramReport::instance>("instance"), field<&ProgramReport::sequence>("sequence"),
    field<&ProgramReport::is_starting>("starting"), field<&ProgramReport::writes_files>("writes"),
    field<&ProgramReport::copies>("copies")};
constinit const DocumentType ProgramReport::document = document_type<ProgramReport>(program_report_fields);

constexpr std::array copy_endpoint_fields{
    field<&CopyEndpoint::at>("at"),
    field<&CopyEndpoint::state>("state").one_of(
        "healthy|restarting|remembered|last_resort|drained|unhealthy|unreachable|"
        "node_down|not_ready|not_selected|dials_out|bad_address"),
    field<&CopyEndpoint::instance>("instance"), field<&CopyEndpoint::outlives_node>("outlives_node"),
    field<&CopyEndpoint::is_inherited>("inherited").omit_empty()};
constinit const DocumentType CopyEndpoint::document = document_type<CopyEndpoint>(copy_endpoint_fields);

constexpr std::array service_endpoints_fields{field<&ServiceEndpoints::copies>("copies"),
                                              field<&ServiceEndpoints::relay>("relay"),
                                              field<&ServiceEndpoints::is_http>("http")};
constinit const DocumentType ServiceEndpoints::document =
    document_type<ServiceEndpoints>(service_endpoints_fields);

constexpr std::array endpoint_list_fields{field<&EndpointList::services>("services")};
constinit const DocumentType EndpointList::document = document_type<EndpointList>(endpoint_list_fields);

}  // namespace p2p

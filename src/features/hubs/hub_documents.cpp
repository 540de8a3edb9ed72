#include "hubs/hub_documents.hpp"

#include "config/dial_out.hpp"
#include "model/documents/coded_field.hpp"

namespace p2p {
namespace {

/// Any value other than true means false.
struct ForceIfTrue {
  using Type = bool;
  static constexpr const char* schema = R"({"type": "boolean"})";
  static Result<bool> read(const Value& given, std::string_view) { return given == Value(true); }
  static Value write(bool is_forced) { return is_forced; }
};

constexpr DocumentInfo lenient_hub_request{.rules = {.ignores_unknown = true, .null_is_absent = true}};

}  // namespace

constexpr std::array add_hub_fields{
    field<&AddHubRequest::address>("address", "HOST:PORT, as machines that dial out reach the hub.")
        .required()
        .matching(&is_hub_address, "HOST:PORT, as the machines that dial out reach the hub"),
    field<&AddHubRequest::port>(
        "port", "Where the hub listens. Default: the port of the address, or 8443 if that is below 1024.")
        .range(1, UINT16_MAX)
        .expected("a whole number from 1 to 65535")
        .omit_empty(),
    field<&AddHubRequest::admits_users>("users", "Users may reach a coordinator through it.").omit_empty()};
constinit const DocumentType AddHubRequest::document =
    document_type<AddHubRequest>(add_hub_fields, lenient_hub_request);

constexpr std::array added_hub_fields{
    embedded<&AddedHub::confirmations>(),
    field<&AddedHub::hub, &AccessTable::Hub::node_id>("node_id"),
    field<&AddedHub::hub, &AccessTable::Hub::address>("address"),
    field<&AddedHub::hub, &AccessTable::Hub::port>("port"),
    field<&AddedHub::hub, &AccessTable::Hub::admits_users>("users"),
    field<&AddedHub::loss>("hub_loss").omit_empty(),
    field<&AddedHub::is_connected>("connected", "Whether the coordinator has a tunnel to it."),
    field<&AddedHub::earlier_release>("earlier_release", "Live nodes whose release has no hubs."),
    field<&AddedHub::error>("error").omit_empty()};
constinit const DocumentType AddedHub::document = document_type<AddedHub>(added_hub_fields);

constexpr std::array remove_hub_fields{
    coded_field<ForceIfTrue, &RemoveHubRequest::is_forced>("force", "Also if machines lose their only hub.")};
constinit const DocumentType RemoveHubRequest::document =
    document_type<RemoveHubRequest>(remove_hub_fields, lenient_hub_request);

constexpr std::array removed_hub_fields{
    embedded<&RemovedHub::confirmations>(), field<&RemovedHub::node_id>("removed"),
    field<&RemovedHub::loss>("hub_loss").omit_empty(), embedded<&RemovedHub::impact>()};
constinit const DocumentType RemovedHub::document = document_type<RemovedHub>(removed_hub_fields);

}  // namespace p2p

#include "model/node_row.hpp"

#include "model/documents/fields.hpp"

namespace p2p {
namespace {

std::vector<std::string> node_capabilities(const NodeRow& row) {
  if (row.is_coordinator()) return {"rpc", "admin"};
  return {"rpc"};
}

}  // namespace

constexpr std::array node_metadata_fields{
    field<&NodeMetadata::started_at>("started_at", "When the node's process started, in RFC 3339"),
    field<&NodeMetadata::version>("version", "The release of p2p_admin; empty if unknown"),
    field<&NodeMetadata::protocol_level>("protocol_level", "The version of the node-to-node protocol")
        .absent_in_older_releases(),
    field<&NodeMetadata::instance>("instance", "Changes with each start of the node")
        .absent_in_older_releases()};
constinit const DocumentType NodeMetadata::document = document_type<NodeMetadata>(node_metadata_fields, {});

constexpr std::array node_row_fields{
    field<&NodeRow::id>("node_id", "Unique in the cluster"),
    field<&NodeRow::address>("address", "The IP address that it advertises"),
    field<&NodeRow::port>("port", "The port that it advertises"),
    field<&NodeRow::role>("role").one_of("coordinator|worker"),
    computed<&node_capabilities>("capabilities", "`rpc`, and `admin` for a coordinator"),
    field<&NodeRow::last_seen>("last_seen", "When it was last known to be alive")
        .schema(R"({"type": ["string", "null"], "format": "date-time"})"),
    field<&NodeRow::metadata>("metadata"),
    field<&NodeRow::status>("status", "Its membership").one_of("alive|suspected|dead|left"),
    field<&NodeRow::state>("state", "`ready`, `draining`, `degraded`, ...")
        .schema(R"({"type": ["string", "null"]})"),
    field<&NodeRow::is_self>("self", "Whether it is the node that responds"),
    field<&NodeRow::tags>("tags", "Set by the machine itself"),
    field<&NodeRow::services>("services", "The services that run on it"),
    field<&NodeRow::rtt_ms>("rtt_ms", "The round-trip time of the last probe"),
    field<&NodeRow::incarnation>("incarnation", "Its version number in gossip").omit_empty(),
    field<&NodeRow::status_age>("since_ms", "How long another node has had its status").omit_empty(),
    field<&NodeRow::cpu_percent>("cpu_percent", "Of its machine; null if unknown"),
    field<&NodeRow::memory_percent>("memory_percent", "Of its machine; null if unknown"),
    field<&NodeRow::usage_age>("facts_age_ms", "The age of the CPU and memory metrics"),
    field<&NodeRow::catalogue>("catalog", "The hash of its catalogue of methods").omit_empty(),
    field<&NodeRow::is_catalogue_known>("catalog_known", "Whether the responding node has that catalogue")
        .omit_empty(),
    field<&NodeRow::hostname>("hostname", "The full host name of the node's machine")
        .absent_in_older_releases(),
    field<&NodeRow::in_inventory>("in_inventory", "Whether commands report it as missing when it is off")
        .absent_in_older_releases(),
    field<&NodeRow::is_ephemeral>("ephemeral", "Whether it is expected to disappear")
        .absent_in_older_releases(),
    field<&NodeRow::labels>("labels", "Set by an administrator").absent_in_older_releases(),
    field<&NodeRow::dials_out>("dial_out", "Only for a machine that dials out, as are the next three")
        .omit_empty(),
    field<&NodeRow::via>("via", "The hubs through which it is connected").when<&NodeRow::dials_out>(),
    field<&NodeRow::is_roaming>("roaming", "Whether it may be away").when<&NodeRow::dials_out>(),
    field<&NodeRow::site>("site", "The name of its site").omit_empty(),
    field<&NodeRow::degraded>("degraded", "Why it is degraded, separated by commas").omit_empty()};
constinit const DocumentType NodeRow::document = document_type<NodeRow>(node_row_fields, {});

constexpr std::array node_list_fields{
    field<&NodeList::nodes>("nodes").schema(
        R"({"type": "array", "items": {"$ref": "#/components/schemas/Node"}})"),
    field<&NodeList::total>("total", "The matching nodes on all pages"),
    field<&NodeList::next_cursor>("next_cursor", "Null on the last page"),
    field<&NodeList::coordinators>("coordinators", "In the cluster, regardless of filters"),
    field<&NodeList::workers>("workers", "In the cluster, regardless of filters"),
    embedded<&NodeList::facts>()};
constinit const DocumentType NodeList::document =
    document_type<NodeList>(node_list_fields, {.response_name = "NodeList"});

NodeRows read_node_rows(const Value& rows) {
  NodeRows nodes;
  nodes.reserve(rows.size());
  for (const Value& row : rows.as_array()) nodes.push_back(readable_part<NodeRow>(row));
  return nodes;
}

}  // namespace p2p

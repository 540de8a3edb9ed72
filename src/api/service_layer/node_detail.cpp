#include "service_layer/node_detail.hpp"

#include "model/documents/fields.hpp"

namespace p2p {

constexpr std::array ready_check_fields{field<&ReadyCheck::name>("name"), field<&ReadyCheck::ok>("ok"),
                                        field<&ReadyCheck::text>("text")};
constinit const DocumentType ReadyCheck::document = document_type<ReadyCheck>(ready_check_fields, {});

constexpr std::array leaving_copy_fields{field<&LeavingCopy::service>("service"),
                                         field<&LeavingCopy::state>("state").one_of("moving|moved|stuck"),
                                         field<&LeavingCopy::nodes>("nodes", "Where the service moves to"),
                                         field<&LeavingCopy::reason>("reason", "Why it is stuck")};
constinit const DocumentType LeavingCopy::document = document_type<LeavingCopy>(leaving_copy_fields, {});

constexpr std::array node_detail_fields{
    embedded<&NodeDetail::row>(),
    field<&NodeDetail::copies>("copies", "After a drain: the copies that have to leave the node")
        .omit_empty(),
    field<&NodeDetail::waits_for>("waits_for", "Why a drain has not begun yet").omit_empty(),
    field<&NodeDetail::warnings>("warnings", "What a drain, or forgetting the node, does to services")
        .omit_empty(),
    field<&NodeDetail::has_failed_proxies>(
        "proxies_failed", "A proxy has failed to reload, and still sends requests to the drained node")
        .omit_empty(),
    field<&NodeDetail::running_calls>("running_calls", "The calls that it is running").omit_empty(),
    field<&NodeDetail::ready_checks>("ready_checks", "Only of the node that responds").omit_empty(),
    field<&NodeDetail::service_details>("service_details", "Its services by name; omitted in lists")
        .schema(
            R"({"type": "object", "additionalProperties": {"$ref": "#/components/schemas/LocalService"}})")
        .omit_empty(),
    field<&NodeDetail::is_dry_run>("dry_run", "Nothing was changed").omit_empty(),
    field<&NodeDetail::service_losses>("service_losses").schema("ServiceLosses").omit_empty(),
    field<&NodeDetail::is_forgotten>("forgotten", "The node has been forgotten").omit_empty()};
constinit const DocumentType NodeDetail::document =
    document_type<NodeDetail>(node_detail_fields, {.response_name = "Node"});

}  // namespace p2p

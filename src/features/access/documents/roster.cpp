#include "access/documents/roster.hpp"

#include "access/documents/access_fields.hpp"

namespace p2p {
namespace {

constexpr std::array quorum_report_fields{
    field<&QuorumReport::state>("state").one_of("starting|ok|no_majority"),
    field<&QuorumReport::members>("members"),
    field<&QuorumReport::voters>("voters"),
    field<&QuorumReport::needed>("needed"),
    field<&QuorumReport::may_fail>("may_fail"),
    field<&QuorumReport::alarms>("alarms", "Changes are refused while etcd has one.")};

constexpr std::array coordinator_row_fields{
    field<&CoordinatorRow::node_id>("node_id"),
    field<&CoordinatorRow::address>("address"),
    field<&CoordinatorRow::role>("role").one_of("writer|standby|voter"),
    field<&CoordinatorRow::status>("status").one_of("running|off"),
    field<&CoordinatorRow::votes>("votes").omit_empty(),
    field<&CoordinatorRow::is_suspected>("suspected",
                                         "It has stopped responding, but does not count as off yet")
        .omit_empty()};

constexpr std::array coordinator_report_fields{
    field<&CoordinatorReport::coordinators>("coordinators"),
    field<&CoordinatorReport::can_pause_schedules>(
        "can_pause_schedules", "Present without a writer, if this node's `recover` knows `pause_schedules`.")
        .omit_empty(),
    field<&CoordinatorReport::quorum>("quorum", "Only with three or more coordinators.").omit_empty()};

constexpr std::array handover_request_fields{
    coded_field<ComparedName, &HandoverRequest::from>(
        "from", "If the writer is another one than this, nothing happens.")
        .omit_empty()};

constexpr std::array handover_response_fields{field<&HandoverResponse::previous>("previous")};

constexpr std::array recovery_request_fields{
    field<&RecoveryRequest::pauses_schedules>("pause_schedules",
                                              "Pause all schedules before any of them can start."),
    field<&RecoveryRequest::accept>("accept", "`data` accepts that confirmed writes to stores may be lost.")
        .omit_empty()};

constexpr std::array recovery_response_fields{
    field<&RecoveryResponse::writer>("writer"), field<&RecoveryResponse::removed>("removed"),
    embedded<&RecoveryResponse::confirmations>(), field<&RecoveryResponse::warning>("warning"),
    field<&RecoveryResponse::pauses_schedules>("pause_schedules")};

constexpr std::array recovery_dismissal_fields{field<&RecoveryDismissal::node_id>("node_id"),
                                               field<&RecoveryDismissal::is_dismissed>("dismissed")};

}  // namespace

constinit const DocumentType QuorumReport::document = document_type<QuorumReport>(quorum_report_fields);
constinit const DocumentType CoordinatorRow::document = document_type<CoordinatorRow>(coordinator_row_fields);
constinit const DocumentType CoordinatorReport::document =
    document_type<CoordinatorReport>(coordinator_report_fields);
constinit const DocumentType HandoverRequest::document =
    document_type<HandoverRequest>(handover_request_fields, {.rules = ignoring_unknown});
constinit const DocumentType HandoverResponse::document =
    document_type<HandoverResponse>(handover_response_fields);
constinit const DocumentType RecoveryRequest::document =
    document_type<RecoveryRequest>(recovery_request_fields, {.rules = ignoring_unknown});
constinit const DocumentType RecoveryResponse::document =
    document_type<RecoveryResponse>(recovery_response_fields);
constinit const DocumentType RecoveryDismissal::document =
    document_type<RecoveryDismissal>(recovery_dismissal_fields);

}  // namespace p2p

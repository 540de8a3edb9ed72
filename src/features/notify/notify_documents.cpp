#include "notify/notify_documents.hpp"

#include "base/time/units.hpp"
#include "model/documents/fields.hpp"

namespace p2p {

template <class Response>
constexpr DocumentField lacking_coordinators_field =
    field<&Response::unreachable>("unreachable", "The coordinators that lack the change").omit_empty();

constexpr std::array mute_request_fields{
    embedded<&MuteRequest::selection>(),
    field<&MuteRequest::duration>("duration_ms", "From a second to 90 days")
        .required()
        .flag("--for")
        .expected("how long the mute lasts")};
constinit const DocumentType MuteRequest::document = document_type<MuteRequest>(
    mute_request_fields, {.request_name = "MuteRequest", .rules = notify_request_rules});

Result<void> MuteRequest::validate() {
  constexpr std::chrono::days longest{90};
  if (auto valid = selection.check(); !valid) return valid;
  selection.sort();
  if (duration >= std::chrono::seconds(1) && duration <= longest) return {};
  return fail(Errc::invalid_params,
              "duration_ms (--for): say how long the mute lasts, from 1s to " + duration_text(longest));
}

std::string MuteRequest::audit_object() const {
  return selection.text() + " --for " + std::to_string(duration.count()) + "ms";
}

constexpr std::array unmute_request_fields{embedded<&UnmuteRequest::selection>(),
                                           field<&UnmuteRequest::is_all>("all", "Ends all mutes")};
constinit const DocumentType UnmuteRequest::document = document_type<UnmuteRequest>(
    unmute_request_fields, {.request_name = "UnmuteRequest", .rules = notify_request_rules});

Result<void> UnmuteRequest::validate() {
  if (is_all != selection.empty())
    return fail(Errc::invalid_params, "unmute: give either the mute's --node and --label, or --all");
  selection.sort();
  return is_all ? Result<void>() : selection.check();
}

constexpr std::array receiver_row_fields{
    embedded<&ReceiverRow::to>(),
    field<&ReceiverRow::waiting>("waiting", "Events that are not yet delivered").omit_empty(),
    field<&ReceiverRow::dropped>("dropped", "Events that were given up").omit_empty(),
    field<&ReceiverRow::error>("error", "Why the last delivery failed").omit_empty(),
    field<&ReceiverRow::answer>("answer", "The receiver's last answer, shortened").omit_empty(),
    field<&ReceiverRow::refusal>("refusal", "Why a substitute has replaced a message within the last day")
        .omit_empty(),
    computed<&ReceiverRow::digest>("digest", "Of all but the URL, for `if_match`").absent_in_older_releases(),
    lacking_coordinators_field<ReceiverRow>};
constinit const DocumentType ReceiverRow::document =
    document_type<ReceiverRow>(receiver_row_fields, {"Receiver"});

constexpr std::array mute_row_fields{embedded<&MuteRow::mute>(),
                                     field<&MuteRow::machines>("machines", "How many it selects now"),
                                     lacking_coordinators_field<MuteRow>};
constinit const DocumentType MuteRow::document = document_type<MuteRow>(mute_row_fields, {"Mute"});

constexpr std::array notify_listing_fields{
    field<&NotifyListing::receivers>("receivers"), field<&NotifyListing::mutes>("mutes"),
    field<&NotifyListing::is_limited>(
        "limited", "By a rule: it has no receivers, and only the mutes of the rule's machines")
        .omit_empty(),
    field<&NotifyListing::skipped>("skipped", "The names of receivers that this release cannot read")
        .omit_empty()};
constinit const DocumentType NotifyListing::document =
    document_type<NotifyListing>(notify_listing_fields, {"Receivers"});

constexpr std::array removed_receiver_fields{
    field<&RemovedReceiver::name>("name"),
    field<&RemovedReceiver::discarded>("discarded", "Undelivered events"),
    lacking_coordinators_field<RemovedReceiver>};
constinit const DocumentType RemovedReceiver::document =
    document_type<RemovedReceiver>(removed_receiver_fields);

constexpr std::array tested_receiver_fields{
    field<&TestedReceiver::name>("name"),
    field<&TestedReceiver::id>("id", "The id of the message"),
    field<&TestedReceiver::answer>("answer", "The receiver's answer, shortened"),
    field<&TestedReceiver::waiting>("waiting", "Events in its queue, which the test bypasses"),
    field<&TestedReceiver::dropped>("dropped", "Events that were given up"),
    field<&TestedReceiver::error>("error", "Why the last delivery from the queue failed"),
    field<&TestedReceiver::refusal>("refusal",
                                    "Why a substitute has replaced a message within the last day")};
constinit const DocumentType TestedReceiver::document = document_type<TestedReceiver>(tested_receiver_fields);

constexpr std::array ended_mutes_fields{field<&EndedMutes::removed>("removed"),
                                        field<&EndedMutes::remaining>("remaining"),
                                        lacking_coordinators_field<EndedMutes>};
constinit const DocumentType EndedMutes::document = document_type<EndedMutes>(ended_mutes_fields);

}  // namespace p2p

#include "jobs/schedules/schedule_status.hpp"

#include "model/documents/fields.hpp"

namespace p2p {
namespace {

constexpr std::array recent_run_fields{
    field<&RecentRun::due>("due").schema(R"({"type": "string", "format": "date-time"})"),
    field<&RecentRun::result>("result",
                              "A job's status, `starting`, `missed`, `skipped`, `not_started` or `unknown`"),
    field<&RecentRun::job>("job_id"), field<&RecentRun::reason>("reason"),
    field<&RecentRun::warning>("warning", "Such as the machines that were left out for an unknown fact")};

constexpr std::array schedule_status_fields{
    embedded<&ScheduleStatus::spec>(),
    computed<&ScheduleStatus::in_words>("when", "When it runs, in English").absent_in_older_releases(),
    computed<&ScheduleStatus::warnings>("warnings", "Likely mistakes in the expression")
        .absent_in_older_releases(),
    computed<&ScheduleStatus::is_paused>("paused"),
    field<&ScheduleStatus::paused_by>("paused_by").read_only(),
    field<&ScheduleStatus::problem>("problem").read_only(),
    field<&ScheduleStatus::next>("next", "The next three times; empty while it is paused").read_only(),
    field<&ScheduleStatus::recent>("recent", "Newest first").read_only(),
    embedded<&ScheduleStatus::copies>().read_only().when<&ScheduleStatus::is_changed>()};

}  // namespace

constinit const DocumentType RecentRun::document = document_type<RecentRun>(recent_run_fields);
constinit const DocumentType ScheduleStatus::document = document_type<ScheduleStatus>(
    schedule_status_fields, {.response_name = "Schedule", .request_name = "Schedule"});

}  // namespace p2p

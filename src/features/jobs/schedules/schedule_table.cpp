// ScheduleTable and its stored form.
#include <algorithm>

#include "jobs/schedules/schedule_state.hpp"
#include "model/documents/fields.hpp"

namespace p2p {

template <>
struct MemberCodec<ScheduleClaim> {
  static Result<ScheduleClaim> read(const Value& given) {
    if (given.size() != 2 || given[0].kind() != Value::Kind::integer ||
        given[1].kind() != Value::Kind::integer)
      return fail(Errc::parse_error, "claims: expected pairs of integers");
    return ScheduleClaim{given[0].as_int(), given[1].as_int()};
  }
  static Value write(const ScheduleClaim& claim) { return Value::array({claim.first, claim.last}); }
  static constexpr const char* schema = R"({"type": "array", "items": {"type": "integer"}})";
};

namespace {

constexpr std::array scheduled_run_fields{
    field<&ScheduledRun::due>("due").required(),       field<&ScheduledRun::decided>("decided").required(),
    field<&ScheduledRun::result>("result").required(), field<&ScheduledRun::reason>("reason").required(),
    field<&ScheduledRun::job>("job").required(),       field<&ScheduledRun::is_dismissed>("dismissed"),
    field<&ScheduledRun::warning>("warning"),          field<&ScheduledRun::is_reported>("reported")};

constexpr std::array schedule_state_fields{field<&ScheduleState::expression>("cron").required(),
                                           field<&ScheduleState::zone>("zone").required(),
                                           field<&ScheduleState::writer>("writer").required(),
                                           field<&ScheduleState::paused_by>("paused_by").required(),
                                           field<&ScheduleState::cursor>("cursor").required(),
                                           field<&ScheduleState::claims>("claims").required(),
                                           field<&ScheduleState::runs>("runs").required()};

constexpr std::array schedule_table_fields{field<&ScheduleTable::version>("version").required(),
                                           field<&ScheduleTable::schedules>("schedules").required(),
                                           field<&ScheduleTable::restores>("restores").required()};

}  // namespace

constinit const DocumentType ScheduledRun::document = document_type<ScheduledRun>(scheduled_run_fields);
constinit const DocumentType ScheduleState::document = document_type<ScheduleState>(schedule_state_fields);
constinit const DocumentType ScheduleTable::document = document_type<ScheduleTable>(schedule_table_fields);

Result<void> ScheduleState::validate() {
  const auto bounded = [](std::int64_t time) { return std::clamp<std::int64_t>(time, 0, INT64_C(1) << 36); };
  cursor = bounded(cursor);
  for (ScheduleClaim& each : claims) each = {bounded(each.first), bounded(each.last)};
  for (ScheduledRun& run : runs) {
    run.due = bounded(run.due);
    run.decided = bounded(run.decided);
  }
  return {};
}

const KeptValue* ScheduleTable::skipped(std::string_view name) const {
  const auto found = std::ranges::find(schedules.skipped, name, &KeptValue::key);
  return found == schedules.skipped.end() ? nullptr : &*found;
}

void ScheduleTable::pause(const std::string& name, std::string_view by) {
  const auto kept = std::ranges::find(schedules.skipped, name, &KeptValue::key);
  if (kept == schedules.skipped.end()) {
    if (std::string& paused_by = schedules[name].paused_by; paused_by.empty()) paused_by = by;
  } else if (kept->value["paused_by"] == Value("")) {
    kept->value.set("paused_by", by);
  }
}

std::vector<TableRows> ScheduleTable::rows() {
  const auto intent = [](const Value& row) -> std::string {
    return row["paused_by"] == Value("") ? "runs" : "paused";
  };
  return {{.member = "schedules", .noun = "schedule", .intent = intent}};
}

void ScheduleTable::reconcile(const ScheduleTable& copy) {
  for (auto& [name, state] : schedules)
    if (copy.schedules.contains(name)) state.add_runs_of(copy.schedules.at(name));
}

}  // namespace p2p

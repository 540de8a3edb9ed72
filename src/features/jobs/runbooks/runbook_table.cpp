#include "jobs/runbooks/runbook_table.hpp"

#include <algorithm>

#include "jobs/planning/job_request.hpp"
#include "model/definition_digest.hpp"
#include "model/documents/fields.hpp"

namespace p2p {
namespace {

constexpr std::array stored_runbook_fields{
    field<&StoredRunbook::definition>("definition").required(), field<&StoredRunbook::updated_by>("by"),
    field<&StoredRunbook::updated_at>("at"),
    field<&StoredRunbook::has_safe_defaults>("safe_defaults").omit_empty()};
constexpr std::array runbook_export_fields{field<&RunbookExport::runbooks>("runbooks")};
constexpr std::array runbook_table_fields{field<&RunbookTable::version>("version").required(),
                                          field<&RunbookTable::runbooks>("runbooks").required()};

StoredRunbook runbook_stand_in(const KeptValue& row) {
  Runbook runbook{.name = RunbookTable::rows().front().name_of(row.value),
                  .description = "this release cannot read it (" + row.reason +
                                 "); upgrade the coordinator, or set it again",
                  .job = Value::object(),
                  .is_skipped = true};
  if (const Value& times = row.value["definition"]["schedule"]; !times.is_null())
    runbook.schedule = ScheduleSpec{text_in(times["cron"]), text_in(times["zone"])};
  return {std::move(runbook), text_in(row.value["by"]), text_in(row.value["at"])};
}

}  // namespace

constinit const DocumentType StoredRunbook::document = document_type<StoredRunbook>(stored_runbook_fields);
constinit const DocumentType RunbookExport::document = document_type<RunbookExport>(runbook_export_fields);
constinit const DocumentType RunbookTable::document = document_type<RunbookTable>(runbook_table_fields);

std::vector<TableRows> RunbookTable::rows() {
  return {{"runbooks", "runbook", [](const Value& row) { return text_in(row["definition"]["name"]); }}};
}

Result<void> RunbookTable::validate() {
  stand_ins.clear();
  for (const KeptValue& row : runbooks.skipped) stand_ins.push_back(runbook_stand_in(row));
  return {};
}

std::vector<const StoredRunbook*> RunbookTable::all() const {
  std::vector<const StoredRunbook*> listed;
  listed.reserve(runbooks.size() + stand_ins.size());
  for (const StoredRunbook& row : runbooks) listed.push_back(&row);
  for (const StoredRunbook& row : stand_ins) listed.push_back(&row);
  std::ranges::sort(listed, {}, &StoredRunbook::name);
  return listed;
}

const StoredRunbook* RunbookTable::find(const std::string& name) const {
  if (const auto row = std::ranges::find(stand_ins, name, &StoredRunbook::name); row != stand_ins.end())
    return &*row;
  const auto row = std::ranges::find(runbooks, name, &StoredRunbook::name);
  return row == runbooks.end() ? nullptr : &*row;
}

RunbookExport RunbookTable::exported() const {
  RunbookExport whole;
  for (const StoredRunbook* row : all()) whole.runbooks.push_back(row->definition);
  return whole;
}

void RunbookTable::put(StoredRunbook row) {
  erase(row.name());
  const auto next =
      std::ranges::find_if(runbooks, [&](const StoredRunbook& other) { return other.name() > row.name(); });
  runbooks.insert(next, std::move(row));
}

void RunbookTable::erase(const std::string& name) {
  const auto is_named = [&](const StoredRunbook& row) { return row.name() == name; };
  std::erase_if(runbooks, is_named);
  if (std::erase_if(stand_ins, is_named) > 0) remove_skipped(*this, "runbook " + name);
}

std::string StoredRunbook::revision() const {
  return definition_digest(Value::array({updated_by, updated_at}));
}

}  // namespace p2p

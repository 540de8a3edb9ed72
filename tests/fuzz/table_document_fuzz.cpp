// A table that can be read is written in a form that reads the same, and each of its skipped rows can be removed by name.
#include <cstddef>
#include <cstdint>
#include <cstdlib>

#include "fleet/table_document.hpp"
#include "jobs/runbooks/runbook_table.hpp"
#include "jobs/schedules/schedule_state.hpp"
#include "notify/notify_documents.hpp"
#include "vars/var_request.hpp"

namespace {

using namespace p2p;

template <class Table>
void check_table(std::string_view text) {
  Result<Table> table = parse_table<Table>(text);
  if (!table) return;
  const std::string written = serialise_table(*table);
  const Result<Table> again = parse_table<Table>(written);
  if (!again || serialise_table(*again) != written) std::abort();
  const std::vector<TableRows> kinds = Table::rows();
  if (!parse_table<Table>(table_with_entries(written, kinds, entries_of_table(written, kinds)))) std::abort();
  for (const SkippedEntry& entry : skipped_entries(*again)) remove_skipped(*table, entry.title());
  if (!skipped_entries(*table).empty()) std::abort();
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  check_table<NotifyTable>(text);
  check_table<VarTable>(text);
  check_table<RunbookTable>(text);
  check_table<ScheduleTable>(text);
  const Value body = json::parse(text).value_or(Value());
  (void)from_request<NotifyReceiver>(body);
  (void)from_request<MuteRequest>(body);
  (void)from_request<VarRequest>(body);
  return 0;
}

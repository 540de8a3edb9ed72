// The body of POST /runbooks: an accepted one survives its table and an export, and its jobs can be saved and read back.
#include <cstddef>
#include <cstdint>
#include <cstdlib>

#include "base/json/json.hpp"
#include "jobs/planning/job_request.hpp"
#include "jobs/runbooks/runbook_change.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace p2p;
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  (void)parse_table<RunbookTable>(text);
  const Result<RunbookChange> change = from_request<RunbookChange>(json::parse(text).value_or(Value()));
  RunbookTable table;
  if (!change || !change->apply(table, "ann", {})) return 0;
  const Result<RunbookTable> stored = parse_table<RunbookTable>(serialise_table(table));
  const Value exported = to_response(table.exported());
  if (!stored || to_response(stored->exported()) != exported || !from_request<RunbookChange>(exported))
    std::abort();
  for (const StoredRunbook& row : table.runbooks) {
    const Runbook& runbook = row.definition;
    const Result<JobSpec> spec = runbook.expand({});
    if (spec ? !read_saved_request(saved_request(*spec)) : runbook.schedule.has_value()) std::abort();
  }
  return 0;
}

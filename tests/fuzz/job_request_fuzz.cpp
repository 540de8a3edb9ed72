// The body of POST /jobs: an accepted one is read back unchanged from its saved form, or the job would be lost in a restart.
// Also the package lines in the output of a patch job, a step in the file of a job, and the shell text of a runbook.
#include <cstddef>
#include <cstdint>
#include <cstdlib>

#include "base/json/json.hpp"
#include "jobs/kinds/pipefail.hpp"
#include "jobs/planning/job_intake.hpp"
#include "jobs/routes/patch_report.hpp"
#include "jobs/saved/job_text.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace p2p;
  const auto line = parse_package_line({reinterpret_cast<const char*>(data), size});
  if (line && (line->name.empty() || line->name.contains(' '))) std::abort();
  if (with_sigpipe_ignored({reinterpret_cast<const char*>(data), size}).size() < size) std::abort();
  const Result<Value> body = json::parse({reinterpret_cast<const char*>(data), size});
  (void)JobText::head_of({reinterpret_cast<const char*>(data), size});
  if (!body) return 0;
  Value saved{{"nodes", Value::array({Value{{"node_id", "web-1"}}})}};
  (void)JobText::apply(*body, saved);
  (void)JobRetryOptions::read(*body);
  const Result<JobSpec> spec = read_job_spec(*body);
  if (!spec || !spec->runbook.name.empty()) return 0;
  (void)plan_document(plan_job(*spec, {"web-1", "web-2"}, {}));
  const Result<JobSpec> again = read_job_spec(saved_request(*spec));
  if (!again || saved_request(*again) != saved_request(*spec)) std::abort();
  return 0;
}

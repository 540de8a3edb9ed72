#include "records/disk_watch.hpp"

#include <array>

#include "audit/node_audit.hpp"
#include "audit/reserve_use.hpp"
#include "base/threads/pool_job.hpp"
#include "state/spare_files.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds disk_look_interval{5};

struct SpareFolder {
  const char* name;
  std::uint64_t count, kibibytes;
};

constexpr std::array spare_folders = std::to_array<SpareFolder>({
    {"/run", 16, 128},         // the API's socket after a restart, and the keys of jobs
    {"/commands", 32, 8},      // the sockets of commands with --as or --stdin
    {"/run/shells", 24, 8},    // the owner and the socket of each shell
    {"/recordings", 12, 256},  // the output of each shell
    {"/jobs", 96, 64},         // the record and the output of each job
});

void refill_spare_files(const StateDir& state, const std::string& home) {
  for (const SpareFolder& each : spare_folders)
    if (const auto folder = state.directory(home + each.name))
      SpareFiles(*folder).refill(each.count, each.kibibytes << 10);
}

}  // namespace

void DiskWatch::tick() {
  const Instant now = node_.clock.now();
  if (now < look_at_) return;
  look_at_ = Instant::max();
  own_growth_.add(now, node_.audit.counters().bytes);
  copied_growth_.add(now, copies_.appended());
  run_on_pool(
      node_.loop, alive_,
      [&state = node_.state, home = node_.home, log = node_.audit.file()] {
        refill_spare_files(state, home);
        return Disks{DiskSpace::of(log), DiskSpace::of(state.path()), AuditCopies::bytes_in(state)};
      },
      [this](const Disks& disks) {
        disks_ = disks;
        look_at_ = node_.clock.now() + disk_look_interval;
      });
}

bool DiskWatch::fills_within_a_week() const {
  const std::uint64_t own = own_growth_.in_a_week(
      {.age = node_.config.audit_max_age, .bytes = node_.config.audit_max_size}, node_.audit.usage().bytes);
  const std::uint64_t logs = std::max<std::size_t>(1, node_.leadership.other_coordinators().size());
  const std::uint64_t copied =
      copied_growth_.in_a_week({.bytes = 2 * AuditCopies::max_bytes * logs}, disks_.copied_bytes);
  if (disks_.of_log.total == disks_.of_state.total) return own + copied > disks_.of_log.available;
  return own > disks_.of_log.available ||
         copied > disks_.of_state.available;  // audit.file is on another disk
}

void DiskWatch::add_problems(std::vector<FeatureProblem>& problems) const {
  if (!node_.audit.writable()) return;  // the node reports that itself
  const AuditSpace space = node_.audit.space();
  if (space == AuditSpace::full) {
    problems.push_back(make_problem(ProblemCode::audit_disk_full));
    return;
  }
  if (space == AuditSpace::low)
    problems.push_back(make_problem(
        ProblemCode::audit_disk_low,
        {withholds_summaries(node_.audit) ? "only counted in memory, and refused for admin methods"
                                          : "recorded as a summary once a minute"}));
  if (!fills_within_a_week()) return;
  problems.push_back(
      make_problem(ProblemCode::audit_grows_fast,
                   {node_.config.audit_summaries ? "" : ", or set audit.service_calls to summary"}));
}

}  // namespace p2p

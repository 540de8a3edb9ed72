// p2p_service_simulation [FIRST [LAST]]: an hour of planned work and faults for each seed; by default 1 to 1000. A single
// seed prints its history. The rules:
//
// 1. Planned work that reports plain success never takes the last ready copy, apart from an exclusive service's handover.
// 2. Exclusive copies overlap only if a node is frozen, and one broken path costs no lease. Every third seed changes
//    the failover time amid the faults.
// 3. When faults end, every deployment that can be satisfied is ready within three minutes, and nothing moves afterwards.
// 4. Any shortfall of over a minute is listed as a problem.
// 5. Programs, which every fourth seed has, get their time to stop, and a rollout stops one copy at a time.
#include <charconv>

#include "tests/simulation/services/planned_work.hpp"

namespace p2p::sim {
namespace {

constexpr Seconds faults_end = 50min, time_to_recover = 3min, run_length = 1h;

class Scenario {
 public:
  Scenario(unsigned seed, bool is_verbose) : cluster(seed, is_verbose) {}

  void run() {
    cluster.tick(1s);
    deploy_all();
    // In bursts, so that they overlap.
    for (Seconds burst = 1min; burst < faults_end - 1min; burst += cluster.draw(5min, 20min))
      for (std::size_t left = 2 + cluster.draw(4); left > 0; --left)
        events_.emplace(cluster.began + burst + cluster.draw(0s, 50s), [this] { draw_event(); });
    events_.emplace(cluster.began + faults_end, [this] { end_faults(); });
    while (cluster.now() - cluster.began < run_length && cluster.violation.empty()) step();
  }

  Cluster cluster;

 private:
  void deploy_all() {
    const Value select = cluster.draw(4) == 0 ? Value() : Value{{"role", "worker"}};
    const Value replacing = cluster.draw(3) == 0 ? Value(30'000) : Value();
    const std::array<std::size_t, 3> copies{2 + cluster.draw(2), 1, 1};
    for (std::size_t service = 0; service < copies.size(); ++service)
      cluster.deploy(
          service, '1',
          {{"copies", copies.at(service)}, {"select", select}, {"replace_unhealthy_ms", replacing}});
    cluster.deploy(3, '1', {{"select", Value{{"nodes", Value::array({"w01", "w02"})}}}});
  }

  [[nodiscard]] bool needs_quick_renewals() const {
    return cluster.changes_failover && std::ranges::any_of(cluster.machines, [](const Machine& machine) {
             return machine.cut_from != nullptr && !machine.copies.at(exclusive_service).installed.empty();
           });
  }

  void step() {
    constexpr Seconds long_step = CopyPlacer::leader_settles;
    const bool is_quiet = !work_.is_busy() && !needs_quick_renewals() &&
                          cluster.now() - cluster.changed_at > long_step &&
                          (events_.empty() || events_.begin()->first > cluster.now() + long_step);
    cluster.tick(is_quiet ? long_step : 1s);
    work_.tick();
    check_exclusive();
    for (std::size_t service = 0; service < service_count; ++service) {
      check_shortfall(service);
      if (cluster.now() - cluster.began > faults_end + time_to_recover) check_recovery(service);
    }
    while (!events_.empty() && events_.begin()->first <= cluster.now())
      events_.extract(events_.begin()).mapped()();
  }

  // ---------------------------------------------------------------- events

  /// The first machines get the first copies, so they are hit more often.
  Machine& draw_machine() {
    const std::size_t count = cluster.machines.size();
    return cluster.machines[cluster.draw(3) == 0
                                ? cluster.draw(count)
                                : Cluster::coordinator_count + cluster.draw(std::min<std::size_t>(
                                                                   count - Cluster::coordinator_count, 5))];
  }

  template <class T>
  void set_for(Seconds length, T& place, T value, T afterwards, const std::string& what) {
    place = value;
    cluster.log("for {} s: {}", length.count(), what);
    events_.emplace(std::min(cluster.now() + length, cluster.began + faults_end - 1s),
                    [this, &place, afterwards, what] {
                      place = afterwards;
                      cluster.log("over: {}", what);
                    });
  }

  /// Sometimes the holder then loses all coordinators, and keeps running until its lease expires.
  void change_failover() {
    const Seconds time = std::array{10s, 10s, 20s, 40s}.at(cluster.draw(4));
    cluster.disturbed_at = cluster.now();
    if (cluster.draw(5) == 0)
      cluster.restore(time);
    else
      cluster.deploy(exclusive_service, '1', {{"same_nodes", true}, {"failover_ms", time / 1ms}});
    if (cluster.writer != nullptr && cluster.draw(3) == 0) cluster.writer->stop(10s, true, false);
    for (Machine& machine : cluster.machines) {
      if (!machine.works(exclusive_service) || cluster.draw(2) == 0) continue;
      const Seconds length = cluster.draw(3s, 60s);
      cluster.frozen_until = std::max(cluster.frozen_until, cluster.now() + length);
      set_for(length, machine.is_isolated, true, false, machine.id + " is isolated");
      ++cluster.counts["isolated holders"];
    }
  }

  void draw_event() {
    if (cluster.changes_failover && cluster.draw(4) == 0) return change_failover();
    const std::size_t kind = cluster.draw(20);
    if (kind < 4) return work_.start_job();
    if (kind < 8) return work_.start_drain(draw_machine());
    cluster.disturbed_at = cluster.now();
    if (kind >= 10) return draw_fault(draw_machine());
    const char version = kind == 8 ? bad_version : static_cast<char>('2' + cluster.draw(8));
    cluster.deploy(cluster.draw(service_count), version, {{"same_nodes", true}});
  }

  void draw_fault(Machine& machine) {
    const std::size_t service = cluster.draw(service_count);
    const Defect defect = cluster.draw(2) == 0 ? Defect::fails_to_start : Defect::unhealthy;
    const std::string broken =
        service_names.at(service) + (defect == Defect::unhealthy ? " is unhealthy" : " fails");
    const Seconds brief = cluster.draw(3s, 90s), lasting = cluster.draw(1min, 30min);
    switch (cluster.draw(9)) {
      case 0:
        return machine.stop(!machine.is_coordinator && cluster.draw(6) == 0 ? 2 * run_length : brief, true,
                            false);
      case 1: return cluster.writer == nullptr ? void() : cluster.writer->stop(brief, true, false);
      case 2:
        cluster.frozen_until = std::max(cluster.frozen_until, cluster.now() + brief);
        return set_for(brief, machine.is_frozen, true, false, machine.id + " is frozen");
      case 3:
        if (machine.is_coordinator) return;
        return set_for<const Machine*>(lasting, machine.cut_from, cluster.writer, nullptr,
                                       machine.id + " is cut off from the writer");
      case 4:
        return set_for(lasting, machine.start_time, cluster.draw(20s, 80s), 2s,
                       machine.id + " starts services slowly");
      case 5:
        return set_for(lasting / 3, cluster.common_defects.at(service), defect, Defect::none,
                       broken + " everywhere");
      default:
        return set_for(lasting, machine.copies.at(service).defect, defect, Defect::none,
                       broken + " on " + machine.id);
    }
  }

  /// Some machines stay dead.
  void end_faults() {
    work_.end_all();
    for (Machine& machine : cluster.machines)
      if (machine.back_at < cluster.began + run_length) machine.back_at = cluster.now();
  }

  // ---------------------------------------------------------------- rules 2 to 4

  void check_exclusive() {
    const auto has_process = [](const Machine& machine) {
      const Copy& copy = machine.copies.at(exclusive_service);
      return (copy.runs || copy.starts_until || copy.stops_until) && !machine.is_frozen;
    };
    if (std::ranges::count_if(cluster.machines, has_process) > 1)
      cluster.violate(2, "two exclusive copies run");
  }

  void check_recovery(std::size_t service) {
    const Deployment& deployment = cluster.table->deployments[service];
    std::size_t& wanted = possible_copies_.at(service);
    if (wanted == 0)
      wanted = static_cast<std::size_t>(std::ranges::count_if(cluster.fleet, [&](const FleetNode& node) {
        return !node.is_off && deployment.candidates().matches(node.row);
      }));
    if (deployment.copies) wanted = std::min(wanted, deployment.copies->count);
    // A version that no live machine could try is accepted.
    if (deployment.package.starts_with(bad_version)) {
      has_bad_version_ = true;
    } else if (cluster.serving(service) != wanted) {
      cluster.violate(3, fmt::format("{} has {} of {} ready copies", deployment.service,
                                     cluster.serving(service), wanted));
    }
    if (service + 1 == service_count && cluster.moved_at == cluster.now() && !has_bad_version_)
      cluster.violate(3, "a copy has moved");
  }

  /// The problems of the machines themselves cover an unhealthy copy, and a deployment without a number of copies.
  void check_shortfall(std::size_t service) {
    const Deployment& deployment = cluster.table->deployments[service];
    Instant& since = complete_at_.at(service);
    if (!deployment.copies || cluster.writer == nullptr ||
        cluster.serving(service) >= deployment.copies->count)
      since = cluster.now();
    if (cluster.now() - since <= 1min) return;
    // If that node has stopped since its last report, `status` lists it as silent.
    const auto is_unhealthy = [&](const FleetNode& node) {
      const ServiceReport* const report = node.report(deployment.service);
      return node.responds() && report != nullptr && report->readiness() == Readiness::unhealthy;
    };
    if (!cluster.shortfall(service).empty() || std::ranges::any_of(cluster.fleet, is_unhealthy)) {
      ++cluster.counts["listed shortfalls"];
      since = cluster.now() - 40s;  // looks again in 20 seconds
    } else if (cluster.now() - since > 1min + 2 * CopyPlacer::max_report_age) {
      cluster.violate(4, "the shortfall of " + deployment.service + " is not listed");
    }
  }

  PlannedWork work_{cluster};
  std::multimap<Instant, std::function<void()>> events_;
  std::array<Instant, service_count> complete_at_{cluster.began, cluster.began, cluster.began, cluster.began};
  std::array<std::size_t, service_count> possible_copies_{};
  bool has_bad_version_ = false;
};

/// A simulation in which these never happen would prove nothing.
bool has_met_all(Counts& counts) {
  bool has_all = true;
  for (const std::string_view situation : {"elections",
                                           "jobs",
                                           "successful restarts",
                                           "failed restarts",
                                           "complete drains",
                                           "refused drains",
                                           "drains with a copy that cannot move",
                                           "seconds of waiting for another copy",
                                           "outages with a warning",
                                           "moves of an exclusive copy",
                                           "moves of other copies",
                                           "relayed lease requests",
                                           "restores",
                                           "isolated holders",
                                           "elections after a failover was shortened",
                                           "expired leases",
                                           "rollbacks",
                                           "listed shortfalls",
                                           "slow stops of programs",
                                           "programs stopped for an update",
                                           "programs that outlived their node"}) {
    fmt::print("{:8} {}\n", counts[situation], situation);
    has_all = has_all && counts[situation] > 0;
  }
  return has_all;
}

int run_seeds(unsigned first, unsigned last) {
  constexpr unsigned replay_interval = 100;
  Counts counts;
  unsigned failures = 0;
  for (unsigned seed = first; seed <= last; ++seed) {
    Scenario scenario(seed, first == last);
    scenario.run();
    if (seed % replay_interval == 0) {
      Scenario replay(seed, false);
      replay.run();
      if (replay.cluster.counts != scenario.cluster.counts ||
          to_stored(*replay.cluster.table) != to_stored(*scenario.cluster.table))
        scenario.cluster.violation = "its replay differs";
    }
    for (const auto& [situation, count] : scenario.cluster.counts) counts[situation] += count;
    if (scenario.cluster.violation.empty()) continue;
    ++failures;
    fmt::print("seed {}: {}\n", seed, scenario.cluster.violation);
  }
  const bool is_thorough = last - first < replay_interval || has_met_all(counts);
  fmt::print("{} seeds, {} failed{}\n", last - first + 1, failures,
             is_thorough ? "" : "; some situations never occurred");
  return failures == 0 && is_thorough ? 0 : 1;
}

/// 0 if it is none.
unsigned seed_in(std::string_view text) {
  int seed = 0;
  const auto [end, error] = std::from_chars(text.begin(), text.end(), seed);
  return end == text.end() && seed > 0 ? static_cast<unsigned>(seed) : 0;
}

}  // namespace
}  // namespace p2p::sim

int main(int count, char** arguments) {
  const unsigned first = count > 1 ? p2p::sim::seed_in(arguments[1]) : 1;
  const unsigned last = count > 1 ? p2p::sim::seed_in(arguments[count - 1]) : 1000;
  if (count <= 3 && first > 0 && last >= first) return p2p::sim::run_seeds(first, last);
  fmt::print(stderr, "usage: p2p_service_simulation [FIRST [LAST]], with seeds from 1 on\n");
  return 2;
}

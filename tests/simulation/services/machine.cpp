#include "tests/simulation/services/cluster.hpp"

namespace p2p::sim {
namespace {

std::size_t index_of(const std::string& service) {
  return static_cast<std::size_t>(std::ranges::find(service_names, service) - service_names.begin());
}

}  // namespace

Machine::Machine(Cluster& cluster, std::string name, bool coordinates)
    : id(std::move(name)), is_coordinator(coordinates), cluster_(cluster), table_(cluster.table) {
  start_node();
}

Defect Machine::defect(std::size_t service) const {
  const Defect common = cluster_.common_defects.at(service);
  return common != Defect::none ? common : copies.at(service).defect;
}

void Machine::tick() {
  if (!is_on && cluster_.now() >= back_at) start_node();
  if (is_on && is_isolated && !has_lease()) keep(exclusive_service);
  if (!responds()) return;
  keep_lease();
  for (std::size_t service = 0; service < service_count; ++service) {
    const Copy& copy = copies.at(service);
    if (copy.installed.empty() && copy.wanted.package.empty()) continue;
    keep(service);
    update_report(service);
  }
  continue_drain();
  if (programs_stopped_ && !has_processes()) std::exchange(programs_stopped_, {})();
  if (!saved_reboot.is_null()) reboot->step();
  while (!posted_.empty())
    for (const auto& job : std::exchange(posted_, {})) job();
  if (is_going_down_) stop(cluster_.draw(10s, 70s), true, true);
}

// ---------------------------------------------------------------- power

Reboot::Machine Machine::reboot_hooks() {
  return {.boot_id = std::to_string(boots_),
          .has_systemd = true,
          .reboot_reason = [] { return "a new kernel"; },
          .is_drained = [this] { return is_drained() || is_moving(); },
          .set_drained =
              [this](bool is_so) {
                if (!is_so) return resume();
                drain({});
                drain_->finish(cluster_.now());
              },
          .running_calls = [] { return 0U; },
          .run = [this](const auto&...) { is_going_down_ = true; },
          .stop_command = [] {},
          .save =
              [this](const Value& record, const auto& done) {
                saved_reboot = record;
                posted_.emplace_back([done] { done({}); });
              },
          .on_progress = [] {},
          .check_restart = [this](RestartOptions,
                                  const auto& done) { posted_.emplace_back([done] { done({}); }); },
          .drain_after_moves =
              [this](const auto& options) {
                drain(options);
                continue_drain();
              },
          .moves = [this] { return moves(); },
          .drain_status = [this] { return drain_status(); },
          .stop_programs =
              [this](const auto& done) {
                if (!cluster_.has_programs) return done();
                holds_programs_ = true;
                programs_stopped_ = done;
              },
          .resume_programs = [this] { holds_programs_ = false; }};
}

void Machine::start_node() {
  is_on = true;
  lease_ = LeaseHolder(cluster_.now().time_since_epoch());
  router_ = {};
  reboot = std::make_unique<Reboot>(cluster_.clock, reboot_hooks(), saved_reboot);
  reboot->resume();
  cluster_.log("{} starts", id);
}

void Machine::stop(Seconds length, bool is_reboot, bool is_planned) {
  cluster_.log("{} {} for {} s", id, is_planned ? "restarts" : "crashes", length.count());
  const bool keeps_programs = cluster_.has_programs && !is_reboot;
  if (is_planned && !is_drained()) note_last_copies(keeps_programs);
  if (is_planned && is_reboot && cluster_.has_programs && has_processes())
    cluster_.violate(5, "the reboot of " + id + " has killed a program");
  is_on = is_frozen = is_going_down_ = holds_programs_ = false;
  programs_stopped_ = {};
  back_at = cluster_.now() + length;
  if (is_reboot) ++boots_;
  drain_.reset();
  posted_.clear();
  for (Copy& copy : copies) {
    copy.runs = copy.runs && keeps_programs && &copy != &copies.at(exclusive_service);
    if (copy.runs) ++cluster_.counts["programs that outlived their node"];
    copy.has_failed = copy.is_being_updated = false;
    copy.stops_until.reset();
    copy.starts_until.reset();
    copy.retry_at = {};
  }
}

// ---------------------------------------------------------------- services

void Machine::receive(const TablePtr& table) {
  if (table_ == table) return;
  table_ = table;
  const NodeRow row{.id = id};
  for (const Deployment& deployment : table->deployments) {
    Copy& copy = copies.at(index_of(deployment.service));
    copy.wanted = wanted_on(deployment, row);
    if (copy.wanted.kind == Wanted::Kind::own_before) copy.wanted = {Wanted::Kind::nothing};
    copy.is_stopping =
        copy.wanted.kind == Wanted::Kind::nothing || deployment.move_of(id) == CopyMove::stopping;
  }
}

void Machine::keep(std::size_t service) {
  Copy& copy = copies.at(service);
  const Instant now = cluster_.now();
  if (!copy.runs || copy.was_unhealthy) copy.ready_since = now;
  copy.was_unhealthy = defect(service) == Defect::unhealthy;
  const bool is_exclusive = service == exclusive_service;
  const bool is_new = copy.wanted.kind != Wanted::Kind::as_it_is && copy.installed != copy.wanted.package;
  if (copy.stops_until && (now >= *copy.stops_until || (is_exclusive && !has_lease())))
    copy.stops_until.reset();
  if (cluster_.has_programs && (copy.is_stopping || holds_programs_)) stop_copy(copy);
  if (cluster_.has_programs && is_new && (is_exclusive || service == fixed_port_service))
    halt_for_update(service);
  if (copy.stops_until || holds_programs_) return;
  if (is_new) {
    copy.installed = copy.wanted.package;
    copy.has_failed = false;
    copy.retry_at = {};
  }
  if (copy.is_stopping || (is_exclusive && !has_lease())) {
    if (copy.runs && !copy.is_stopping) cluster_.lease_expired(*this);
    copy.runs = false;
    return copy.starts_until.reset();
  }
  if (copy.runs && (defect(service) == Defect::fails_to_start || (is_new && is_exclusive))) copy.runs = false;
  if (is_new || (!copy.runs && !copy.starts_until && now >= copy.retry_at))
    copy.starts_until = now + start_time;
  if (copy.starts_until && now >= *copy.starts_until) finish_start(service);
}

void Machine::stop_copy(Copy& copy) {
  copy.starts_until.reset();
  copy.is_being_updated = false;
  if (!std::exchange(copy.runs, false)) return;
  copy.stops_until = cluster_.now() + cluster_.stop_time;
  if (cluster_.stop_time > CopyWatch::longest_stop) ++cluster_.counts["slow stops of programs"];
}

void Machine::halt_for_update(std::size_t service) {
  Copy& copy = copies.at(service);
  if (!copy.runs) return;
  const auto is_halted = [&](const Machine& other) { return other.copies.at(service).is_being_updated; };
  // A machine that has missed its step catches up whenever it returns, and a replacement joins the current step.
  const RolloutNode* const part = table_->deployments[service].rollout.find(id);
  const bool is_planned = table_->deployments[service].is_rolling() && part != nullptr &&
                          !part->before.empty() && part->outcome != RolloutNode::Outcome::skipped;
  if (is_planned && cluster_.frozen_until == Instant() && std::ranges::any_of(cluster_.machines, is_halted))
    cluster_.violate(5, "a rollout has stopped two copies of " + service_names.at(service) + " at once");
  stop_copy(copy);
  copy.is_being_updated = is_planned;
  cluster_.disturbed_at = cluster_.now();  // a rollout reserves no machine
  ++cluster_.counts["programs stopped for an update"];
}

bool Machine::has_processes() const {
  return std::ranges::any_of(copies, [](const Copy& copy) { return copy.runs || copy.stops_until; });
}

/// A running version continues if its successor fails.
void Machine::finish_start(std::size_t service) {
  Copy& copy = copies.at(service);
  copy.starts_until.reset();
  copy.is_being_updated = false;
  copy.has_failed = defect(service) == Defect::fails_to_start || copy.installed.starts_with(bad_version);
  copy.runs = copy.runs || !copy.has_failed;
  copy.retry_at = cluster_.now() + (copy.has_failed ? 30s : 0s);
}

void Machine::update_report(std::size_t service) {
  Copy& copy = copies.at(service);
  const bool awaits_lease = service == exclusive_service && !copy.is_stopping && !has_lease();
  const bool is_unhealthy = defect(service) == Defect::unhealthy;
  const Readiness readiness = readiness_of({.runs = copy.runs,
                                            .awaits_lease = awaits_lease,
                                            .has_failed = copy.has_failed,
                                            .is_unhealthy = is_unhealthy});
  ServiceState state = copy.runs && !copy.starts_until ? ServiceState::running : ServiceState::starting;
  if (!copy.starts_until && !awaits_lease && (copy.has_failed || (copy.runs && is_unhealthy)))
    state = ServiceState::failed;
  if (copy.installed.empty()) state = ServiceState::absent;
  ServiceReport& report = copy.report;
  const bool is_stopping = copy.stops_until.has_value(), is_up = copy.runs || is_stopping;
  if (report.stated_readiness == readiness && report.state == state && report.is_up == is_up &&
      report.is_stopping == is_stopping && report.package == copy.installed &&
      report.wanted == copy.wanted.package)
    return;
  report = {.service = service_names.at(service),
            .package = copy.installed,
            .wanted = copy.wanted.package,
            .state = state,
            .is_up = is_up,
            .stated_readiness = readiness,
            .is_stopping = is_stopping};
  ++report_version;
  cluster_.log("{} on {}: {} {}", report.service, id, service_state_name(state), report.unready_reason());
}

bool Machine::has_lease() const { return cluster_.now().time_since_epoch() < lease_.deadline(); }

void Machine::keep_lease() {
  const Copy& copy = copies.at(exclusive_service);
  const LeaseTime now = cluster_.now().time_since_epoch();
  const bool is_needed =
      copy.runs || copy.stops_until || copy.starts_until || (!copy.installed.empty() && !copy.is_stopping);
  if (!is_needed && lease_.is_idle(now)) return;
  if (router_.is_in_flight() && cluster_.now() >= lease_times_out_) (void)router_.end(false);
  const std::optional<LeaseRequest> request = lease_.next(is_needed, now);
  if (!request) return;
  const auto attempt =
      router_.begin(cluster_.paths_from(*this), has_lease() ? lease_.deadline() : LeaseTime::max(), now);
  if (!attempt) return;
  lease_times_out_ = cluster_.now() + attempt->timeout;
  if (const auto grant =
          cluster_.request_lease(*this, attempt->to, id + ' ' + std::to_string(boots_), *request)) {
    lease_.on_response(*request, now, *grant, now);
    (void)router_.end(true);
  }
}

// ---------------------------------------------------------------- its drain

void Machine::drain(const NodeDrain::DrainOptions& options) {
  if (!drain_ || drain_->phase() == Drain::Phase::refused)
    drain_ = std::make_unique<Drain>(
        Drain::Node{id, [this](const std::string& service) { return copies.at(index_of(service)).report; },
                    [this](const std::string& service) {
                      const Copy& copy = copies.at(index_of(service));
                      return copy.wanted.kind == Wanted::Kind::nothing && copy.stops_until;
                    }},
        options);
}

void Machine::resume() {
  if (std::exchange(drain_, nullptr)) (void)cluster_.reserve(id, {});
  cluster_.log("{} accepts calls", id);
}

void Machine::continue_drain() {
  if (!drain_ || drain_->phase() >= Drain::Phase::drained) return;
  if (const auto request = drain_->advance(*table_, cluster_.now()))
    if (const auto clearances = cluster_.reserve(id, *request))
      drain_->take(clearances->at(id), cluster_.now());
  if (!is_drained()) return;
  cluster_.log("{} is drained", id);
  note_last_copies(false);
}

void Machine::note_last_copies(bool keeps_programs) {
  for (std::size_t service = 0; service < service_count; ++service)
    if ((!keeps_programs || service == exclusive_service) && works(service) &&
        cluster_.is_last_copy(*this, service))
      last_copy_taken = service_names.at(service);
}

std::vector<NodeDrain::Move> Machine::moves() const {
  return drain_ ? drain_->moves(*table_, cluster_.now()) : std::vector<NodeDrain::Move>();
}

bool Machine::is_moving() const {
  return drain_status().is_asking || std::ranges::any_of(moves(), &NodeDrain::Move::is_moving);
}

DrainStage Machine::stage() const { return drain_ ? drain_->stage(false, cluster_.now()) : DrainStage::none; }

}  // namespace p2p::sim

#include "deploy/machine/service_keeper.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "archive/package.hpp"
#include "base/files/transient_error.hpp"
#include "base/text/cut_text.hpp"
#include "base/time/backoff.hpp"

namespace p2p {
namespace {

using Kind = Wanted::Kind;
using LoadedState = ServiceKeeper::Loaded::State;

constexpr std::chrono::milliseconds between_program_checks{900};  // their rollouts call `keep` more often

std::string first_line(const std::string& text) {
  return cut_text(std::string_view(text).substr(0, text.find('\n')), 500);
}

}  // namespace

void ServiceKeeper::keep(const std::vector<Order>& orders) {
  if (orders.empty()) return;
  const std::vector<ServiceVersions::Installed> installed = versions_.installed();
  for (const Order& order : orders) {
    const auto [at, is_new] = services_.try_emplace(order.service);
    Service& service = at->second;
    const auto found = std::ranges::find(installed, order.service, &ServiceVersions::Installed::service);
    service.installed = found == installed.end() ? "" : found->package;
    service.previous = found == installed.end() ? std::vector<std::string>() : found->previous;
    service.edits = found == installed.end() ? "" : found->edits;
    service.program_digest = found == installed.end() ? "" : found->program_digest;
    if (is_new) service.loaded = service.installed;  // the node has loaded it at its start
    if (is_new && order.wanted == Wanted{Kind::package, service.installed})
      service.attempt_at_start = order.attempt;
    if (is_new || service.wanted != order.wanted ||
        (order.is_deploying && service.attempt != order.attempt)) {
      service.is_repeated =
          !is_new && order.is_deploying && order.wanted == Wanted{Kind::package, service.installed};
      service.wanted = order.wanted;
      service.healthy_since = {};  // the checks of an earlier rollout do not count
      service.wanted_since = service.next_try = loop_.clock().now();
      service.tries = 0;
      service.is_final = false;
      service.error.clear();
    }
    service.attempt = order.attempt;
    service.is_deploying = order.is_deploying;
    service.is_program = order.is_program;
    follow_epoch(order, service);
    if (service.work == Work::none && !order.is_unconfirmed) {
      follow_renewal(order, service);
      keep_one(order, service);
    }
    const bool may_recover = service.unhealthy_since != Instant{};
    if ((order.is_watched || may_recover) && service.work == Work::none) check_health(order.service, service);
  }
}

/// A new epoch reloads only a copy that has used its store or its epoch.
///
///  1. The copy on web-1 reads its store or its epoch, and remembers the result.
///  2. web-1 is cut off, and a copy on web-2 writes with a higher epoch.
///  3. web-1 is placed again, or a restore renews all epochs. What it remembers is stale, so it is reloaded.
///
/// All other copies keep their process. So does a program that has replaced such a service, since it has no store or epoch.
void ServiceKeeper::follow_epoch(const Order& order, Service& service) const {
  if (order.epoch == 0) return;
  const std::uint64_t before = std::exchange(service.epoch, order.epoch);
  if (before == 0 || before == order.epoch) return;
  if (epoch_users_.contains(order.service) && !hooks_.loaded(order.service).is_program)
    service.is_stale = true;
}

void ServiceKeeper::follow_renewal(const Order& order, Service& service) const {
  if (hooks_.follow_renewal && hooks_.follow_renewal(order.service, order.renewal, order.wanted.package)) {
    service.changes_account = true;
    service.next_try = {};  // a refusal of the other account must not delay the return
    service.error.clear();
  }
  if (order.wanted.kind == Kind::nothing) service.changes_account = false;
}

void ServiceKeeper::keep_one(const Order& order, Service& service) {
  const Instant now = loop_.clock().now();
  if (now < service.next_try || hooks_.loaded(order.service).is_held) return;
  const Wanted& wanted = order.wanted;
  if (wanted.kind == Kind::package && service.installed != wanted.package)
    return install(order, service, wanted.package);
  if (wanted.kind == Kind::package && service.loaded != wanted.package)
    return load(order.service, service, Load::installed);
  if (wanted.kind == Kind::package && service.is_stale) return load(order.service, service, Load::again);
  if (wanted.kind == Kind::package && service.is_repeated) return restore(order, service);
  const bool is_by_hand = wanted.kind == Kind::own_before && service.installed.empty();
  if (service.changes_account && (wanted.kind == Kind::package || is_by_hand))
    return load(order.service, service, Load::again);
  const bool is_removal = wanted.kind == Kind::nothing || wanted.kind == Kind::own_before;
  if (!is_removal || service.installed.empty() || now - service.wanted_since < before_removal) return;
  if (hooks_.loaded(order.service).is_stopping) return;
  if (wanted.kind == Kind::nothing) return remove(order.service, service, Removal::of_folder);
  if (service.installed != wanted.package) return;
  const auto before = std::ranges::find_if(
      service.previous, [&](const std::string& package) { return package != wanted.package; });
  if (before == service.previous.end()) return remove(order.service, service, Removal::of_deployment);
  install(order, service, std::string(*before));
}

void ServiceKeeper::install(const Order& order, Service& service, const std::string& package) {
  service.work = Work::installing;
  log_.info("Deploy", "{}: installing {}", order.service, short_hash(package));
  versions_.install(order.service, package, order.may_replace,
                    [this, alive = alive_, name = order.service, package](const Result<void>& done) {
                      if (!*alive) return;
                      end_work(name, fmt::format("install {}", short_hash(package)), done);
                      if (!done) return;
                      Service& installed = services_.at(name);
                      installed.installed = package;
                      installed.edits.clear();
                      installed.program_digest.clear();
                      load(name, installed, Load::installed);
                    });
}

/// A program runs in a snapshot of its folder, which keeps an edit that was undone in a file that the node does not watch.
bool ServiceKeeper::runs_other_files(const Service& service, const Loaded& loaded) {
  return service.work == Work::none && service.loaded == service.installed &&
         loaded.state == LoadedState::running && !service.program_digest.empty() &&
         !loaded.program_digest.empty() && service.program_digest != loaded.program_digest;
}

/// Deploying the same version again undoes edits, and gives a service that has failed another try.
void ServiceKeeper::restore(const Order& order, Service& service) {
  const std::string& name = order.service;
  const bool gets_account = service.changes_account && order.renewal == Renewal::begun;
  service.work = Work::installing;
  hooks_.expect_change(name);
  versions_.restore(
      name, service.installed, gets_account, [this, alive = alive_, name](const Result<bool>& restored) {
        if (!*alive) return;
        end_work(name, "deploy its files again", restored ? Result<void>() : fail(restored.error()));
        if (!restored) return;
        Service& repeated = services_.at(name);
        repeated.is_repeated = false;
        repeated.edits.clear();
        const Loaded loaded = hooks_.loaded(name);
        if (*restored || repeated.changes_account || runs_other_files(repeated, loaded) ||
            !loaded.error.empty() || repeated.unhealthy_since != Instant{})
          load(name, repeated, Load::installed);
      });
}

void ServiceKeeper::remove(const std::string& name, Service& service, Removal what) {
  service.work = Work::removing;
  log_.info("Deploy", "{}: removing this service, because no deployment selects this node for it any more",
            name);
  versions_.remove(name, what, [this, alive = alive_, name](const Result<void>& done) {
    if (!*alive) return;
    end_work(name, "remove", done);
    if (!done) return;
    constexpr std::chrono::seconds time_to_notice{5};
    Service& removed = services_.at(name);
    removed.installed = removed.loaded = "";
    removed.unloading_until = loop_.clock().now() + time_to_notice;
  });
}

void ServiceKeeper::load(const std::string& name, Service& service, Load what) {
  service.work = Work::loading;
  service.healthy_since = service.unhealthy_since = service.next_check = {};
  service.complaint.clear();
  service.has_passed = false;
  hooks_.load(name, service.changes_account ? Load::again : what,
              [this, alive = alive_, name, package = service.installed](const Result<void>& done) {
                if (!*alive) return;
                Service& loaded = services_.at(name);
                loaded.work = Work::none;
                loaded.loaded = package;
                loaded.is_stale = loaded.changes_account = false;
                loaded.loaded_at = loop_.clock().now();
                if (!done && hooks_.loaded(name).error.empty())
                  loaded.error = first_line(done.error().message());
              });
}

/// A transient failure is retried.
void ServiceKeeper::end_work(const std::string& name, const std::string& what, const Result<void>& done) {
  Service& service = services_.at(name);
  service.work = Work::none;
  if (done) {
    service.tries = 0;
    service.error.clear();
    return;
  }
  const Errc code = done.error().code();
  service.is_final = code == Errc::conflict || code == Errc::invalid_params;
  const auto pause = service.is_final
                         ? longest_pause
                         : Backoff{first_pause, longest_pause}.pause(static_cast<unsigned>(service.tries));
  // Another node of this machine may need minutes to unpack a large package.
  if (done.error().detail()["reason"] != Value("folder_locked")) ++service.tries;
  service.is_final =
      service.is_final || is_full_disk(done.error());  // reported at once, and retried as usual
  service.next_try = loop_.clock().now() + pause;
  service.error = first_line(done.error().message());
  log_.warn("Deploy", "{}: {}: {}; retrying in {} s", name, what, service.error, pause.count());
}

void ServiceKeeper::check_health(const std::string& name, Service& service) {
  if (service.is_checking || service.installed.empty() || hooks_.loaded(name).state != LoadedState::running)
    return;
  if (service.is_program && loop_.clock().now() < service.next_check) return;
  service.next_check = loop_.clock().now() + between_program_checks;
  service.is_checking = true;
  hooks_.check_health(name, [this, alive = alive_, name, package = service.loaded](const Result<void>& done) {
    if (!*alive) return;
    Service& checked = services_.at(name);
    checked.is_checking = false;
    if (checked.loaded != package || checked.work != Work::none) return;  // of the version before
    const Instant now = loop_.clock().now();
    Instant& since = done ? checked.healthy_since : checked.unhealthy_since;
    // The grace period follows the warm-up, which a periodic check may end before this object sees a success.
    if (since == Instant{} || (!done && hooks_.loaded(name).facts.is_warming_up)) since = now;
    // A program has been serving since before its previous version began to linger.
    if (const Instant serving = hooks_.loaded(name).healthy_since; done && serving != Instant{})
      since = std::max(serving, checked.wanted_since);
    (done ? checked.unhealthy_since : checked.healthy_since) = {};
    checked.has_passed = checked.has_passed || done;
    checked.complaint = done ? "" : "health_check: " + first_line(done.error().message());
  });
}

bool ServiceKeeper::is_removing(const std::string& name) const {
  const auto found = services_.find(name);
  return found != services_.end() && found->second.wanted.kind == Kind::nothing &&
         !found->second.installed.empty() && found->second.error.empty();
}

bool ServiceKeeper::has_requested_load(const std::string& name) const {
  const auto found = services_.find(name);
  return found != services_.end() &&
         (found->second.work == Work::loading || found->second.loaded_at != Instant{});
}

bool ServiceKeeper::has_outdated_files(const std::string& name) const {
  const auto found = services_.find(name);
  if (found == services_.end() || found->second.loaded.empty() || has_requested_load(name)) return false;
  const Service& service = found->second;
  if (service.work != Work::none) return true;
  switch (service.wanted.kind) {
    case Kind::package: return service.loaded != service.wanted.package;
    case Kind::own_before: return service.loaded == service.wanted.package;
    default: return service.wanted.kind == Kind::nothing;
  }
}

std::vector<std::string> ServiceKeeper::inherited(const DeploymentTable& table) const {
  std::vector<std::string> names;
  for (const ServiceVersions::Installed& each : versions_.installed())
    if (table.find(each.service) == nullptr && table.check_readable(each.service))
      names.push_back(each.service);
  return names;
}

/// A service may start before this object has learned of its installation.
bool ServiceKeeper::has_installed(const std::string& name) const {
  const auto found = services_.find(name);
  if (found != services_.end() && !found->second.installed.empty()) return true;
  return std::ranges::count(versions_.installed(), name, &ServiceVersions::Installed::service) > 0;
}

std::optional<std::string> ServiceKeeper::installed_package(const std::string& name) const {
  const auto found = services_.find(name);
  if (found == services_.end()) return "";
  const Service& service = found->second;
  if (service.work == Work::installing || service.work == Work::removing) return std::nullopt;
  return service.installed;
}

ServiceReport ServiceKeeper::report(const std::string& name) const {
  const Loaded loaded = hooks_.loaded(name);
  const auto found = services_.find(name);
  const bool is_ours =
      found != services_.end() && (!found->second.installed.empty() || found->second.work != Work::none);
  ServiceReport report{.service = name};
  report.is_node_stopping = loaded.is_node_stopping;
  report.is_in_process = loaded.is_in_process;
  report.impairment = loaded.impairment;
  report.has_data = loaded.has_data;
  report.is_by_hand = !is_ours && loaded.state != LoadedState::absent;
  report.inherits_account = loaded.inherits_account;
  report.inherits_types = loaded.inherits_types;
  report.inherited_versions = loaded.inherited_versions;
  if (found == services_.end()) return report;
  const Service& service = found->second;
  report.is_changing_account = loaded.is_renewing || service.changes_account;
  const Instant now = loop_.clock().now();
  if (loaded.is_program && (loaded.is_stopping || now < service.unloading_until)) report.is_by_hand = false;
  report.package = service.installed;
  if (service.wanted.kind == Kind::package) report.wanted = service.wanted.package;
  report.error = service.error;
  report.edits = service.edits;
  if (report.edits.empty() && loaded.error.empty() && runs_other_files(service, loaded))
    report.edits = "those that the program was started with";
  report.fetch_progress = static_cast<std::int64_t>(versions_.fetch_progress(report.wanted));
  report.is_up = !service.installed.empty() && (loaded.state == LoadedState::running || loaded.is_leaving ||
                                                loaded.is_stopping || loaded.waits_for_calls);
  report.waits_for_calls = loaded.waits_for_calls;
  report.is_program = loaded.is_program;
  report.is_stopping = loaded.is_stopping;
  report.ends_with_node = loaded.ends_with_node;
  report.proxy_failure = loaded.proxy_failure;
  report.is_recovering = loaded.is_recovering;
  report.attempt = service.attempt;
  report.release = service.release;
  const auto state = [&] {
    if (service.work == Work::installing) return ServiceState::fetching;
    if (service.work == Work::loading) return ServiceState::starting;
    const bool is_wanted = service.wanted.kind == Kind::package;
    if (is_wanted && service.installed != service.wanted.package)
      return service.is_final || service.tries >= tries_until_failed ? ServiceState::failed
                                                                     : ServiceState::waiting;
    if (service.installed.empty()) return ServiceState::absent;
    if (!service.error.empty()) return ServiceState::failed;
    if (service.is_repeated) return ServiceState::starting;
    if (!loaded.error.empty() && loaded.state != LoadedState::busy) {
      report.error = first_line(loaded.error);
      report.output = loaded.output;
      return ServiceState::failed;
    }
    // A process starts again so quickly that neither its checks nor the rollout may notice.
    if (service.is_deploying && loaded.crashed_at > service.wanted_since) {
      report.error = first_line(loaded.crash);
      report.output = lines_after_cause(loaded.crash);
      return ServiceState::failed;
    }
    // The node may return before anybody has missed it.
    if (service.is_deploying && loaded.has_node_crashed && loaded.is_in_process &&
        service.attempt_at_start == service.attempt && !has_requested_load(name)) {
      report.error = crash_of_node;
      return ServiceState::failed;
    }
    if (loaded.state == LoadedState::absent && now - service.loaded_at > until_noticed) {
      report.error =
          "the service's folder has no program; add a main.py, a main.cpp or a `command` in service.toml, "
          "and deploy again";
      return ServiceState::failed;
    }
    if (loaded.state != LoadedState::running) return ServiceState::starting;
    if (service.unhealthy_since == Instant{}) return ServiceState::running;
    report.error = service.complaint;
    if (loaded.facts.is_warming_up || now - service.unhealthy_since <= unhealthy_grace)
      return ServiceState::starting;
    if (!service.has_passed)
      report.error += "; if it needs longer to warm up, raise health.warm_up in service.toml";
    return ServiceState::failed;
  };
  report.state = state();
  // A node that is stopping cancels starts and refuses loads, which must not look like a fault of the version.
  if (report.state == ServiceState::failed && loaded.is_node_stopping) {
    report.state = ServiceState::starting;
    report.error = "its node is stopping";
    report.output.clear();
  }
  if ((report.state == ServiceState::starting || loaded.is_held) && report.error.empty())
    report.error = loaded.waits;
  if (report.state == ServiceState::running && service.healthy_since != Instant{})
    report.healthy_for = std::chrono::duration_cast<std::chrono::milliseconds>(now - service.healthy_since);
  report.name = loaded.name;
  report.why_shared = loaded.why_shared;
  if (loaded.late_traffic_at > service.wanted_since) report.late_traffic = loaded.late_traffic;
  if (hooks_.kill_since)
    report.killed = hooks_.kill_since(loaded.name.empty() ? name : loaded.name, service.wanted_since);
  add_readiness(service, loaded, report);
  return report;
}

void ServiceKeeper::add_readiness(const Service& service, const Loaded& loaded, ServiceReport& report) {
  CopyFacts facts = service.installed.empty() ? CopyFacts() : loaded.facts;
  facts.has_failed = facts.has_failed || report.state == ServiceState::failed;
  facts.is_cut_off_from_store = !service.store_problem.empty();
  report.stated_readiness = readiness_of(facts);
  if (report.stated_readiness == Readiness::lacks_store)
    report.readiness_detail = first_line(service.store_problem);
  else if (report.stated_readiness != Readiness::ready)
    report.readiness_detail = first_line(loaded.detail.empty() ? report.error : loaded.detail);
}

void ServiceKeeper::set_release(const std::string& name, std::optional<ReleaseRun> run) {
  if (const auto found = services_.find(name); found != services_.end())
    found->second.release = std::move(run);
}

void ServiceKeeper::set_store_problem(const std::string& name, const std::string& why) {
  if (const auto found = services_.find(name); found != services_.end()) found->second.store_problem = why;
}

}  // namespace p2p

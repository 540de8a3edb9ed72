// What differs for a program. Its requests come from proxies, so the node can neither hold them nor count them.
//
// The listed version is always the slot's `running` one, which has passed its check. A version that ends as planned is
// unlisted first, and lingers once the proxies know that (LiveService::unlist).
//
//   automatic port   start the new version, switch, retire the old one
//   otherwise        precheck the new version, halt the old one, start; if that fails, start the old one again
//
// A restart, a changed variable and a crash need no loading: `renew` makes a candidate from the files that ran last.
#include <algorithm>

#include "base/files/transient_error.hpp"
#include "framework/service_registry.hpp"

namespace p2p {
namespace {

constexpr std::chrono::milliseconds program_poll_interval{20}, quick_restart_pause{100};
constexpr std::chrono::seconds steady_run_time{
    10};  // a program that has run this long is not in a crash loop
constexpr std::chrono::seconds move_retry_pause{30};

bool reads_endpoints(const LiveService* live) {
  return live != nullptr && live->program() != nullptr && live->program()->endpoints_signal != 0;
}

/// On a full disk, neither the new version nor the stopped one could start.
std::optional<FailureReason> lack_of_room_to_start(const Result<std::string>& data_dir) {
  constexpr std::uint64_t needed = 16 * 1024 * 1024;
  const std::string trouble = data_dir ? disk_error(*data_dir, needed) : data_dir.error().message();
  if (trouble.empty()) return std::nullopt;
  return FailureReason{"load", "it was not stopped, because it might not start again: " + trouble, {}, 0, 0,
                       {}};
}

}  // namespace

// ---------------------------------------------------------------- listings

std::optional<ProgramListing> ServiceSlot::listing() const {
  if (running == nullptr) return detached;
  const ProgramSettings* const settings = running->program();
  if (settings == nullptr || !settings->has_port() || running->is_unlisted()) return std::nullopt;
  return ProgramListing{running->instance().program().port, settings->relay, !settings->check_path.empty(),
                        running->instance().outlives_node()};
}

std::map<std::string, ProgramListing> ServiceRegistry::listings() const {
  std::map<std::string, ProgramListing> all;
  for (const auto& [folder, slot] : slots_)
    if (const auto listing = slot->listing()) all.emplace(slot->service, *listing);
  return all;
}

void ServiceRegistry::unlist(LiveService& live) {
  if (live.program() == nullptr || live.is_unlisted()) return;
  if (live.instance().program().pid == 0) return;  // it was never ready
  Job confirmed = live.unlist();
  if (hooks_.any_changed) executor_.post([this] { hooks_.any_changed(); });
  if (!confirm_listings || !live.program()->has_port()) return confirmed();
  confirm_listings(std::move(confirmed));
}

std::string ServiceRegistry::proxy_problem(std::string_view service) const {
  const Slot* const at = find(service);
  return at == nullptr || !at->listing() ? "" : stale_proxies_text();
}

std::string ServiceRegistry::stale_proxies_text() const {
  const StaleProxies stale = stale_proxies();
  if (stale.empty()) return {};
  const auto& [node, cause] = *stale.begin();
  const std::string others = stale.size() == 1 ? "" : " and " + std::to_string(stale.size() - 1) + " more";
  return "proxies on " + node + others + " have outdated endpoints: " + cause;
}

bool ServiceRegistry::needs_endpoints() const {
  return std::ranges::any_of(live_versions(), reads_endpoints);
}

void ServiceRegistry::signal_endpoints_changed() {
  for (const auto& [folder, slot] : slots_)
    for (LiveService* live : {slot->running.get(), slot->candidate.get(), slot->halted.get()})
      if (reads_endpoints(live)) live->instance().signal_endpoints_changed();
}

// ---------------------------------------------------------------- updates

/// After a failed update, the folder has the running version again. Restarting that could mean a gap.
bool ServiceRegistry::discard_if_running(Slot& at, const ServiceOffer& offer) {
  if (offer.origin != Origin::folder) return false;
  const bool is_same = at.is_program && at.running != nullptr && at.running->settings() == offer.settings &&
                       at.running->instance().content_hash() == offer.instance->content_hash();
  if (!std::exchange(at.folder_differs, !is_same) || !is_same) return false;
  offer.instance->unload();
  at.update_reason.reset();
  at.step.clear();
  notify_changed(at);
  return true;
}

void ServiceRegistry::confirm_program(const std::string& folder) {
  Slot& at = slot(folder);
  at.folder_differs = false;
  at.update_reason.reset();
  at.step.clear();
  remember_program(at);
  notify_changed(at);
}

void ServiceRegistry::start_program(Slot& at) {
  LiveService& next = *at.candidate;
  if (prepare_endpoints && reads_endpoints(&next)) prepare_endpoints();
  const bool may_overlap = next.settings().reload == ReloadMode::overlap && !next.instance().starts_alone() &&
                           !next.settings().exclusive && (!at.running || !at.running->settings().exclusive);
  if (may_overlap) return start(at, Activity::starting);
  at.activity = Activity::pausing;
  at.step = "stop the previous version";
  const auto pausing = [this, folder = at.folder, number = next.number()] {
    return pausing_slot(folder, number);
  };
  const auto is_alone = [pausing] { return pausing() == nullptr || pausing()->ending_versions == 0; };
  const auto checked = [this, pausing](std::optional<FailureReason> failure) {
    if (Slot* const slot = pausing()) on_prechecked(*slot, std::move(failure));
  };
  wait_until(is_alone, [pausing, checked] {
    Slot* const slot = pausing();
    if (slot == nullptr || slot->running == nullptr || slot->origin != Origin::folder)
      return checked(std::nullopt);
    slot->candidate->precheck(slot->running->instance().program().port, checked);
  });
}

void ServiceRegistry::on_prechecked(Slot& at, std::optional<FailureReason> failure) {
  if (at.queued != nullptr) return start_queued_change(at);  // one gap instead of two
  const bool is_update = at.running != nullptr && (at.origin == Origin::folder || at.on_refusal);
  if (!failure && is_update) failure = lack_of_room_to_start(dependencies_.data_dir(at.service));
  if (failure) return on_initialized(at, std::move(failure));
  if (at.running == nullptr) return start(at, Activity::starting);
  halt_running(at);
}

/// `before` ends in the background, so that a crash or another update need not wait for it.
void ServiceRegistry::retire_program(Slot& at, std::unique_ptr<LiveService> before) {
  ++at.ending_versions;
  retire(std::move(before), true, [this, &at] {  // `on_stopped` keeps the slot until then
    --at.ending_versions;
    notify_changed(at);
  });
}

void ServiceRegistry::follow_address(const Endpoint& address) {
  const std::string host = address.address_text();
  for (const auto& [folder, slot] : slots_) {
    if (slot->running == nullptr || !slot->listing() || !slot->is_idle()) continue;
    const Result<Endpoint> own = Endpoint::parse(slot->running->instance().program().host, address.port);
    if (!own || own->is_unspecified() || own->address_text() == host) continue;
    if (executor_.clock().now() < slot->next_move) continue;
    slot->next_move = executor_.clock().now() + move_retry_pause;
    log_.warn("Registry", "{}: restarting it, because the node's address is now {}", slot->service, host);
    renew(*slot, {slot->running->instance().factory(), slot->running->settings()}, Origin::restart);
  }
}

void ServiceRegistry::renew(Slot& at, const Slot::Version& version, Origin origin) {
  if (!version.make) return request_reload(at.folder);
  make_candidate(at, {version.make(), version.settings, origin});
}

// ---------------------------------------------------------------- crashes

const ServiceSlot::Crash* ServiceSlot::crash_of_running_version() const {
  const bool is_same = last_crash != nullptr && running != nullptr &&
                       last_crash->content == running->instance().content_hash() &&
                       last_crash->config == running->settings().config;
  return is_same ? last_crash.get() : nullptr;
}

/// An exclusive program is loaded from its folder, since that asks for the lease.
void ServiceRegistry::remember_program(Slot& at) {
  at.running_since = executor_.clock().now();
  at.last_good = nullptr;
  if (at.running->settings().exclusive) return;
  if (ServiceInstance::Factory make = at.running->instance().factory())
    at.last_good = std::make_unique<Slot::Version>(std::move(make), at.running->settings());
}

std::optional<std::chrono::milliseconds> ServiceRegistry::quick_restart(const Slot& at) const {
  if (at.is_program &&
      (at.failures.size() == 1 || executor_.clock().now() - at.running_since >= steady_run_time))
    return quick_restart_pause;
  return std::nullopt;
}

// ---------------------------------------------------------------- the node stops, or the machine reboots

void ServiceRegistry::wait_until(std::function<bool()> condition, Job then) {
  if (condition()) return then();
  executor_.post_at(executor_.clock().now() + program_poll_interval,
                    [this, condition = std::move(condition), then = std::move(then)]() mutable {
                      wait_until(std::move(condition), std::move(then));
                    });
}

void ServiceRegistry::unlist_programs(Job done) {
  const auto have_lingered = [this] {
    for (const auto& [folder, slot] : slots_)  // also those that have started meanwhile
      if (slot->running != nullptr && !slot->running->instance().outlives_node()) unlist(*slot->running);
    return std::ranges::none_of(live_versions(), &LiveService::is_lingering);
  };
  wait_until(have_lingered, std::move(done));
}

/// The relay goes last, since the others need it to finish their work.
void ServiceRegistry::stop_programs(Job done) {
  are_programs_held_ = true;
  const auto have_ended = [this] {
    if (!are_programs_held_) return true;
    for (const auto& [folder, slot] : slots_) {
      const LiveService* const live = slot->running.get();
      const bool has_program = slot->is_program || (live != nullptr && live->program() != nullptr);
      if (has_program && slot->order == Order::run && !is_relay_in_use(live)) hold_program(folder);
    }
    return !has_programs();
  };
  wait_until(have_ended, std::move(done));
}

bool ServiceRegistry::is_relay_in_use(const LiveService* live) const {
  return reads_endpoints(live) && std::ranges::any_of(live_versions(), [](const LiveService* other) {
           return other->program() != nullptr && !reads_endpoints(other);
         });
}

bool ServiceRegistry::has_programs() const {
  return std::ranges::any_of(live_versions(),
                             [](const LiveService* live) { return live->program() != nullptr; });
}

void ServiceRegistry::hold_program(const std::string& folder) {
  held_programs_.insert(folder);
  disable(folder, "the machine is about to shut down");
}

void ServiceRegistry::resume_programs() {
  are_programs_held_ = false;
  for (const std::string& folder : std::exchange(held_programs_, {})) request_reload(folder);
}

}  // namespace p2p

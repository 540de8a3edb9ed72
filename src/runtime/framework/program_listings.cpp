#include "framework/program_listings.hpp"

#include <algorithm>
#include <utility>

namespace p2p {
namespace {

constexpr std::chrono::milliseconds longest_traffic_watch{10'000};

std::string outdated_proxies_text(const ProgramListings::StaleProxies& stale) {
  if (stale.empty()) return {};
  const auto& [node, cause] = *stale.begin();
  const std::string others = stale.size() == 1 ? "" : " and " + std::to_string(stale.size() - 1) + " more";
  return "proxies on " + node + others + " have outdated endpoints: " + cause;
}

}  // namespace

bool reads_endpoints(const LiveService* live) {
  return live != nullptr && live->program() != nullptr && live->program()->endpoints_signal != 0;
}

std::map<std::string, ProgramListing> ProgramListings::all() const {
  std::map<std::string, ProgramListing> all;
  for (const auto& [folder, slot] : slots_)
    if (const auto listing = slot->listing()) all.emplace(slot->service, *listing);
  return all;
}

/// A program must not stop while proxies still send it requests:
///   1. A version is about to end as planned, and is removed from the listings.
///   2. The proxies confirm that they have the new listings.
///   3. The version lingers. The first half of that time is for proxies that load their lists by themselves.
///   4. An old worker of nginx may still be receiving an upload, which it will send to this version. The version stays for
///      it, unless that would lengthen a gap in the service.
///   5. The version lingers for the second half, in which nothing new should arrive, and stops afterwards.
void ProgramListings::unlist(LiveService& live) {
  if (live.program() == nullptr || live.is_unlisted()) return;
  if (live.instance().program().pid == 0) return;  // it was never ready
  const ServiceSlot* const at = slots_.of_service(live.name());
  const Unlisted version{
      .live = &live,
      .end = live.unlist(),
      .folder = at != nullptr ? at->folder : live.name(),
      .is_successor_waiting = live.settings().exclusive || (at != nullptr && at->halted.get() == &live)};
  publisher_.notify_any_changed();
  if (!confirm || !live.program()->has_port()) return linger_to_the_end(version, live.program()->linger);
  confirm([this, version] { after_confirmation(version); });
}

void ProgramListings::after_confirmation(const Unlisted& version) {
  if (version.end.expired()) return;
  const std::chrono::milliseconds linger = version.live->program()->linger;
  const std::chrono::milliseconds last_part = std::min(linger / 2, longest_traffic_watch);
  executor_.post_at(executor_.clock().now() + linger - last_part, [this, version, last_part] {
    if (version.end.expired()) return;
    if (!await_old_workers || version.is_successor_waiting) return linger_to_the_end(version, last_part);
    await_old_workers(version.live->name(), version.live->settings().stop,
                      [this, version, last_part] { linger_to_the_end(version, last_part); });
  });
}

/// A fixed port is not watched, because clients may use it without any list.
void ProgramListings::linger_to_the_end(const Unlisted& version, std::chrono::milliseconds time) {
  const std::shared_ptr<Instant> end = version.end.lock();
  if (!end) return;
  *end = executor_.clock().now() + time;
  if (!version.live->program()->auto_port || time.count() == 0) return;
  version.live->instance().watch_traffic(time, [this, version](const std::string& traffic) {
    if (version.end.expired()) return;
    const std::string warning = "the old version still got " + traffic +
                                " at the end of program.linger; unless they come from a monitor, check that "
                                "the proxy there loads its list, or raise program.linger";
    log_.warn("Service." + version.live->name(), "{}", warning);
    late_traffic_[version.folder] = {executor_.clock().now(), warning};
  });
}

ProgramListings::LateTraffic ProgramListings::late_traffic(const std::string& folder) const {
  const auto found = late_traffic_.find(folder);
  return found == late_traffic_.end() ? LateTraffic() : found->second;
}

std::string ProgramListings::proxy_problem(std::string_view service) const {
  const ServiceSlot* const at = slots_.of_service(service);
  return at == nullptr || !at->listing() ? "" : stale_proxies_text();
}

std::string ProgramListings::stale_proxies_text() const { return outdated_proxies_text(stale_proxies()); }

std::string ProgramListings::proxy_failure(std::string_view service) const {
  const ServiceSlot* const at = slots_.of_service(service);
  if (at == nullptr || !at->listing() || reads_endpoints(at->running.get())) return {};
  return outdated_proxies_text(failed_proxies());
}

void ProgramListings::signal_endpoints_changed() {
  ++last_change_;
  for (const auto& [folder, slot] : slots_)
    for (LiveService* live : {slot->running.get(), slot->candidate.get(), slot->halted.get()})
      if (reads_endpoints(live)) live->instance().signal_endpoints_changed(last_change_);
}

bool ProgramListings::have_programs_loaded(std::int64_t change) const {
  for (const auto& [folder, slot] : slots_) {
    if (!reads_endpoints(slot->running.get())) continue;
    const EndpointsReload reload = slot->running->instance().endpoints_reload();
    if (reload.loaded < std::min(reload.wanted, change)) return false;
  }
  return true;
}

std::string ProgramListings::signal_problem() const {
  for (const auto& [folder, slot] : slots_) {
    if (!reads_endpoints(slot->running.get())) continue;
    const std::string problem = slot->running->instance().endpoints_reload().problem;
    if (!problem.empty()) return slot->service + ": " + problem;
  }
  return {};
}

}  // namespace p2p

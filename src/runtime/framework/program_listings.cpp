#include "framework/program_listings.hpp"

#include <utility>

namespace p2p {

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
///   3. The version lingers from then on (LiveService::unlist), and stops afterwards.
void ProgramListings::unlist(LiveService& live) {
  if (live.program() == nullptr || live.is_unlisted()) return;
  if (live.instance().program().pid == 0) return;  // it was never ready
  Job confirmed = live.unlist();
  publisher_.notify_any_changed();
  if (!confirm || !live.program()->has_port()) return confirmed();
  confirm(std::move(confirmed));
}

std::string ProgramListings::proxy_problem(std::string_view service) const {
  const ServiceSlot* const at = slots_.of_service(service);
  return at == nullptr || !at->listing() ? "" : stale_proxies_text();
}

std::string ProgramListings::stale_proxies_text() const {
  const StaleProxies stale = stale_proxies();
  if (stale.empty()) return {};
  const auto& [node, cause] = *stale.begin();
  const std::string others = stale.size() == 1 ? "" : " and " + std::to_string(stale.size() - 1) + " more";
  return "proxies on " + node + others + " have outdated endpoints: " + cause;
}

void ProgramListings::signal_endpoints_changed() {
  for (const auto& [folder, slot] : slots_)
    for (LiveService* live : {slot->running.get(), slot->candidate.get(), slot->halted.get()})
      if (reads_endpoints(live)) live->instance().signal_endpoints_changed();
}

}  // namespace p2p

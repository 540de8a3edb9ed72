#include "framework/live_versions.hpp"

#include <algorithm>

#include "base/time/units.hpp"
#include "framework/program_times.hpp"

namespace p2p {

LiveVersions::LiveVersions(const SlotTable& slots, ProgramListings& listings,
                           ServiceDependencies& dependencies, ServiceTimeouts times,
                           LiveService::Quiesce quiesce, std::function<void()> on_retired)
    : slots_(slots),
      listings_(listings),
      dependencies_(dependencies),
      executor_(dependencies.runner.executor()),
      times_(times),
      quiesce_(std::move(quiesce)),
      on_retired_(std::move(on_retired)) {}

std::unique_ptr<LiveService> LiveVersions::create(ServiceOffer offer) {
  auto live = std::make_unique<LiveService>(dependencies_, std::move(offer.instance), next_number_++,
                                            std::move(offer.settings), quiesce_, times_);
  live->on_killed = [this, service = live->name(), limit = live->settings().stop,
                     is_stateful = live->settings().stateful, is_stateless = live->settings().is_stateless] {
    const ServiceSlot* const at = slots_.of_service(service);
    kills_[service] = {
        executor_.clock().now(),
        "it did not stop within " + duration_text(limit) +
            " and was killed, so its last writes may be lost; raise timeouts.stop in service.toml",
        is_stateful || (!is_stateless && at != nullptr && at->has_data)};
  };
  return live;
}

void LiveVersions::note_loss(const std::string& service, const std::string& warning) {
  dependencies_.log.error("Service." + service, "{}", warning);
  kills_[service] = {executor_.clock().now(), warning, true};
}

std::map<std::string, std::string> LiveVersions::kills_since(Instant since) const {
  std::map<std::string, std::string> warnings;
  for (const auto& [service, kill] : kills_)
    if (kill.is_stateful && kill.at >= since) warnings.emplace(service, kill.warning);
  return warnings;
}

std::string LiveVersions::kill_since(const std::string& service, Instant since) const {
  const auto found = kills_.find(service);
  return found != kills_.end() && found->second.is_stateful ? any_kill_since(service, since) : "";
}

std::string LiveVersions::any_kill_since(const std::string& service, Instant since) const {
  const auto found = kills_.find(service);
  return found != kills_.end() && found->second.at >= since ? found->second.warning : "";
}

void LiveVersions::retire(std::unique_ptr<LiveService> live, bool cleanup, Job then) {
  LiveService* leaving = live.get();
  retiring_.push_back(std::move(live));
  if (cleanup) listings_.unlist(*leaving);
  leaving->retire(cleanup,
                  [this, leaving, after = std::make_shared<Job>(std::move(then))](LiveService::End end) {
                    if (end != LiveService::End::unloaded) ++leaked_;
                    // Posted, not called directly: this runs inside a function of the object that is destroyed.
                    executor_.post([this, leaving, end, after] {
                      release(leaving, end);
                      if (*after) (*after)();
                      on_retired_();
                    });
                  });
}

std::unique_ptr<LiveService> LiveVersions::take_back(std::uint64_t number) {
  const auto place = std::ranges::find(retiring_, number, &LiveService::number);
  if (place == retiring_.end() || !(*place)->resume()) return nullptr;
  std::unique_ptr<LiveService> live = std::move(*place);
  retiring_.erase(place);
  return live;
}

/// Destroys a version that has retired, unless its code may still run.
void LiveVersions::release(const LiveService* retired, LiveService::End end) {
  const auto place = std::find_if(retiring_.begin(), retiring_.end(),
                                  [&](const auto& held) { return held.get() == retired; });
  if (place == retiring_.end()) return;
  if (end == LiveService::End::leaked) kept_.push_back(std::move(*place));
  retiring_.erase(place);
}

void LiveVersions::leak(std::unique_ptr<LiveService> live) {
  ++leaked_;
  kept_.push_back(std::move(live));
}

void LiveVersions::keep_for_threads(std::unique_ptr<LiveService> live) { kept_.push_back(std::move(live)); }

std::vector<LiveService*> LiveVersions::all() const {
  std::vector<LiveService*> versions;
  for (const auto& [folder, slot] : slots_)
    for (LiveService* live : {slot->running.get(), slot->candidate.get(), slot->halted.get()})
      if (live != nullptr) versions.push_back(live);
  for (const auto& live : retiring_) versions.push_back(live.get());
  return versions;
}

/// Services can block the loop one after the other, so the timeouts that they have raised add up.
std::chrono::milliseconds LiveVersions::longest_stop_timeout() const {
  std::chrono::milliseconds longest{0}, raised{0};
  for (const LiveService* live : all()) {
    const ServiceSettings& settings = live->settings();
    longest = std::max({longest, settings.stop, longest_program_change(settings)});
    if (settings.stop > times_.stop) raised += settings.stop;
  }
  return std::max(longest, raised);
}

bool LiveVersions::has_programs() const {
  return std::ranges::any_of(all(), [](const LiveService* live) { return live->program() != nullptr; });
}

bool LiveVersions::needs_endpoints() const { return std::ranges::any_of(all(), reads_endpoints); }

bool LiveVersions::is_relay_in_use(const LiveService* live) const {
  return reads_endpoints(live) && std::ranges::any_of(all(), [](const LiveService* other) {
           return other->program() != nullptr && !reads_endpoints(other);
         });
}

}  // namespace p2p

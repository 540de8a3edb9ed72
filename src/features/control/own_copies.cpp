#include "control/own_copies.hpp"

#include <cmath>

#include "framework/service_registry.hpp"
#include "model/unexpected_error.hpp"

namespace p2p {
namespace {

Value own_copy(const Value& described, const ServiceSlot& slot, const CallStats::Method& counters) {
  Value copy{{"version", described["info"]["version"]},
             {"calls", counters.ended.get()},
             {"errors", failed_calls(counters)},
             {"restarts", slot.restarts}};
  for (const char* key : {"status", "program", "health", "reason", "update", "problem", "confinement",
                          "process", "kind", "package"})
    if (const Value& value = described[key]; !value.is_null()) copy.set(key, value);
  if (described["waits_long"] == Value(true)) copy.set("problem", described["step"]);
  if (slot.running != nullptr && slot.running->instance().memory_bytes() > 0)
    copy.set("memory_bytes", slot.running->instance().memory_bytes());
  if (counters.timed > 0)
    copy.set("p50_ms", std::round(counters.quantile_ns(0.5)) / 1e6)
        .set("p95_ms", std::round(counters.quantile_ns(0.95)) / 1e6);
  return copy;
}

}  // namespace

OwnCopies::OwnCopies(NodeContext& node)
    : node_(node),
      calls_(node.services.home_runner().stats().table()),
      history_(calls_, node.clock.now(), node.clock.wall()) {}

Value OwnCopies::copies(const std::string& service, Role reader) const {
  auto counters = calls_by_service(calls_);
  Value all = Value::object();
  for (const std::string& name : service.empty() ? node_.services.names() : std::vector{service})
    if (const ServiceSlot* slot = node_.services.find(name))
      all.set(name, own_copy(node_.view.local_service(name), *slot, counters[slot->service]));
  return without_exceptions(std::move(all), reader);
}

Value OwnCopies::activity(const std::string& service, std::int64_t steps, std::int64_t width) const {
  if (!service.empty() && node_.services.find(service) == nullptr &&
      !calls_by_service(calls_).contains(service))
    return Value::array();
  return history_.read(service, static_cast<std::size_t>(steps), static_cast<std::size_t>(width));
}

}  // namespace p2p

#include "framework/service_metrics.hpp"

namespace p2p {

ServiceMetrics::MetricList::~MetricList() {
  for (Metric* at = first_.load(); at != nullptr;) {
    const std::unique_ptr<Metric> last(at);
    at = last->next.load();
  }
}

ServiceMetrics::Metric* ServiceMetrics::MetricList::find(std::string_view name) const noexcept {
  Metric* at = first_.load(std::memory_order_acquire);
  while (at != nullptr && at->name != name) at = at->next.load(std::memory_order_acquire);
  return at;
}

detail::Cell& ServiceMetrics::MetricList::cell(std::string_view name, bool gauge) {
  name = name.substr(0, 64);
  if (Metric* found = find(name)) return found->cell;
  const std::lock_guard lock(add_mutex_);
  return add(name, gauge).cell;
}

/// Appends to the list, unless another thread has added the name meanwhile. Call with the lock held.
ServiceMetrics::Metric& ServiceMetrics::MetricList::add(std::string_view name, bool gauge) {
  std::atomic<Metric*>* place = &first_;
  std::size_t count = 0;
  for (; Metric* at = place->load(std::memory_order_relaxed); place = &at->next, ++count)
    if (at->name == name) return *at;
  if (count >= max_per_service && name != "other") return add("other", gauge);
  auto metric = std::make_unique<Metric>();
  metric->name = name;
  metric->gauge = gauge;
  place->store(metric.get(), std::memory_order_release);
  return *metric.release();
}

}  // namespace p2p

// ServiceMetrics: the counters and gauges of services, by service and name. They outlive reloads, so that
// counters never fall.
//
// Threads: any may look up and update a metric, without a lock if it exists already. Only the main loop adds
//          services and lists them all.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>

#include <p2p/detail/runtime.hpp>

namespace p2p {

class ServiceMetrics {
 public:
  static constexpr std::size_t max_per_service =
      100;  ///< per service; further names share the metric "other"

  struct Metric {
    std::string name;
    bool gauge = false;
    detail::Cell cell{};
    std::atomic<Metric*> next{nullptr};  ///< the metric created after this one
  };
  /// The metrics of one service: a list that only grows.
  class MetricList {
   public:
    MetricList() = default;
    MetricList(const MetricList&) = delete;
    MetricList& operator=(const MetricList&) = delete;
    ~MetricList();

    [[nodiscard]] detail::Cell& cell(std::string_view name, bool gauge);
    /// Calls `visit(named)` for each.
    template <class Visit>
    void each(Visit&& visit) const {
      for (const Metric* at = first_.load(std::memory_order_acquire); at != nullptr;
           at = at->next.load(std::memory_order_acquire))
        visit(*at);
    }

   private:
    [[nodiscard]] Metric* find(std::string_view name) const noexcept;
    [[nodiscard]] Metric& add(std::string_view name, bool gauge);

    std::atomic<Metric*> first_{nullptr};
    std::mutex add_mutex_;
  };

  /// Call on the main loop. The result is valid as long as this object.
  [[nodiscard]] MetricList& metrics_of(std::string_view service) { return services_[std::string(service)]; }
  [[nodiscard]] const std::map<std::string, MetricList, std::less<>>& all() const noexcept {
    return services_;
  }

 private:
  std::map<std::string, MetricList, std::less<>> services_;
};

}  // namespace p2p

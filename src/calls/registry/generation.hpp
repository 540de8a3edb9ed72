// Generation: one loaded version of a service: its object, its methods and the number of calls that use it. A
// reload makes a new generation. The old one finishes its calls and may be unloaded when none is left and
// every loop has passed a quiet point: it has returned to its top level once.
//
// Lifetime: the memory here is shared by registry snapshots. The object and the MethodInfo belong to the
//           service's library and may only be accessed while a call pins the generation.
// Threads:  immutable except for the pins, of which each loop has its own, and atomic flags.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <p2p/method.hpp>

#include <boost/unordered/unordered_flat_map.hpp>

#include "base/time/clock.hpp"
#include "model/failure_rule.hpp"
#include "registry/concurrency_limiter.hpp"
#include "registry/method_override.hpp"
#include "registry/name_hash.hpp"
#include "registry/result_cache.hpp"
#include "telemetry/call_stats.hpp"

namespace p2p {

class Generation;

/// A method as the node knows it: how to call it, and a copy of its declared policy. The members that every
/// call reads come first, so that they share cache lines.
struct MethodEntry {
  Generation* generation = nullptr;
  const MethodInfo* info = nullptr;  ///< in the service's library
  MethodCode code;                   ///< functions in the service's library
  std::int64_t timeout_ns = 0;
  CallStats::MethodId stats = nullptr;
  Role role = Role::operator_;
  bool stream = false;
  bool threadsafe = false;  ///< may run on the loop where the call arrives; others run on the home loop only
  bool can_report_failure = false;              ///< has `failed_if`
  std::shared_ptr<ConcurrencyLimiter> limiter;  ///< null without max_concurrency; shared by generations
  std::unique_ptr<MethodCache> cache;           ///< null: each call runs the method

  bool is_public = false, idempotent = false, broadcastable = false;
  std::int64_t cache_ttl_ns = 0, max_body = 0, max_concurrency = 0;
  std::string name, path, log_name;  ///< "ping", "system/ping", "Method.system.ping"
  std::string description, cache_scope, cache_tags;
  std::string failed_if;  ///< which results mean failure (failure_rule.hpp); empty: none
  std::vector<std::string> parameters;
  std::vector<std::string> secrets;             ///< parameters shown as *** in logs and the audit log
  std::vector<std::string> overridden_options;  ///< options that service.toml overrides
  Value params_schema, result_schema;

  [[nodiscard]] bool reports_failure(const Value& result) const noexcept {
    return can_report_failure && means_failure(failed_if, result);
  }
  /// Whether another copy of the service may answer in place of this one.
  [[nodiscard]] bool is_interchangeable() const noexcept;
  /// Whether results are cached for each user separately.
  [[nodiscard]] bool is_cached_per_caller() const noexcept { return cache_scope == "caller"; }
  /// Whether one run serves all callers.
  [[nodiscard]] bool shares_results() const noexcept { return cache != nullptr && !is_cached_per_caller(); }
  /// Converts an array of parameters in declared order to an object by name; returns objects and null
  /// unchanged. Throws invalid_params.
  [[nodiscard]] Value params_by_name(Value params) const;
};

/// Number of calls that use a generation, counted separately on each loop.
class Pins {
 public:
  static constexpr unsigned max_loops = 64, home = 0;  ///< the home loop has the first counter
  void add(unsigned slot) noexcept {
    auto& n = counts_[slot].n;
    n.store(n.load(std::memory_order_relaxed) + 1, std::memory_order_relaxed);
  }
  void drop(unsigned slot) noexcept {
    auto& n = counts_[slot].n;
    n.store(n.load(std::memory_order_relaxed) - 1, std::memory_order_release);
  }
  /// Zero means that no call is in flight, provided that no new one can come; otherwise only a hint.
  [[nodiscard]] std::int64_t sum() const noexcept { return sum_from(0); }
  /// The same without the home loop's counter.
  [[nodiscard]] std::int64_t sum_outside_home() const noexcept { return sum_from(1); }

 private:
  [[nodiscard]] std::int64_t sum_from(std::size_t first) const noexcept;
  struct alignas(64) Slot {
    std::atomic<std::int64_t> n{0};
  };
  std::array<Slot, max_loops> counts_;
};

class Generation {
 public:
  /// `methods` are those the object declares. Names that are not valid in a path, and the functions that the node
  /// itself calls (initialize and cleanup without arguments), are skipped and added to `rejected`.
  Generation(std::string service, std::uint64_t number, BaseService* object,
             const std::vector<MethodInfo>& methods, CallStats& stats,
             std::vector<std::string>* rejected = nullptr, const MethodOverrides& overrides = {});

  [[nodiscard]] const std::string& service() const noexcept { return service_; }
  [[nodiscard]] std::uint64_t number() const noexcept { return number_; }
  [[nodiscard]] BaseService& object() const noexcept { return *object_; }
  [[nodiscard]] const MethodEntry* find(std::string_view method) const noexcept {
    const auto found = methods_.find(method);
    return found == methods_.end() ? nullptr : found->second.get();
  }
  /// In the order of their declaration.
  [[nodiscard]] const std::vector<const MethodEntry*>& methods() const noexcept { return ordered_; }
  /// What the overrides in service.toml make less strict than the code, for warnings.
  [[nodiscard]] const std::vector<std::string>& loosened() const noexcept { return loosened_; }
  /// Takes over the limiters of `before`, and gives them its own limits, which then apply to both together.
  void share_limiters(const Generation& before);
  /// Makes methods with a cache_ttl use `results`. Call before the generation serves. Streams and admin
  /// methods are never cached.
  void use_result_cache(ResultCache& results, std::string_view content);
  [[nodiscard]] Pins& pins() noexcept { return pins_; }

  /// While set, new calls go to the home loop, even those of threadsafe methods. Calls on other loops have
  /// ended once every loop has passed a quiet point and `pins().sum_outside_home()` is 0.
  void set_home_only(bool home_only) noexcept { home_only_.store(home_only, std::memory_order_relaxed); }
  [[nodiscard]] bool is_home_only() const noexcept { return home_only_.load(std::memory_order_relaxed); }

  /// The node cancels the remaining calls, whose errors then say why.
  void cut_off() noexcept { cut_off_.store(true, std::memory_order_relaxed); }
  [[nodiscard]] bool is_cut_off() const noexcept { return cut_off_.load(std::memory_order_relaxed); }

  /// `interchangeable` of service.toml.
  void set_interchangeable(bool is_so) noexcept { interchangeable_.store(is_so, std::memory_order_relaxed); }
  [[nodiscard]] bool is_interchangeable() const noexcept {
    return interchangeable_.load(std::memory_order_relaxed);
  }
  /// A call or a health check has failed. For the next minute, local calls of an interchangeable service go through
  /// the balancer, which may prefer another copy.
  void note_failure(Instant now) noexcept;
  void forget_failures() noexcept { balanced_until_.store({}, std::memory_order_relaxed); }
  [[nodiscard]] bool has_failed_recently(Instant now) const noexcept {
    return now < balanced_until_.load(std::memory_order_relaxed);
  }
  /// False for almost all services, and needs no clock.
  [[nodiscard]] bool has_ever_failed() const noexcept {
    return balanced_until_.load(std::memory_order_relaxed) != Instant{};
  }

 private:
  std::string service_;
  std::uint64_t number_;
  BaseService* object_;
  std::atomic<Instant> balanced_until_{};
  boost::unordered_flat_map<std::string, std::unique_ptr<MethodEntry>, NameHash, NameEqual> methods_;
  std::vector<const MethodEntry*> ordered_;
  std::vector<std::string> loosened_;
  Pins pins_;
  std::atomic<bool> home_only_{false}, interchangeable_{false}, cut_off_{false};
};

using GenerationPtr = std::shared_ptr<Generation>;

}  // namespace p2p

// ResultCache, MethodCache: the cache of method results, as the registry uses it: a method with a `cache_ttl`
// runs once for all identical calls within that time. Implemented by the folder cache.
//
// Threads:  as stated on each function.
// Lifetime: a MethodCache belongs to one generation, so results of an older version are never returned; the
//           ResultCache outlives them all.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <p2p/context.hpp>
#include <p2p/value.hpp>

#include "base/result.hpp"
#include "model/call.hpp"

namespace p2p {

class OutstandingCall;
class CallRunner;
struct CallRecord;
struct Invalidation;
struct MethodEntry;
struct RegistrySnapshot;

struct CachedResult {
  Value value;
  std::int64_t age_ns = 0;
};

class MethodCache {
 public:
  MethodCache() = default;
  MethodCache(const MethodCache&) = delete;
  MethodCache& operator=(const MethodCache&) = delete;
  virtual ~MethodCache() = default;

  /// The result for these parameters (an object or null) in the memory of this node, if it is not too old;
  /// `get_or_run` looks further. `caller` is ignored when results do not depend on it
  /// (MethodEntry::is_cached_per_caller). Any loop.
  [[nodiscard]] virtual std::optional<CachedResult> find(const Value& params, const Caller* caller) = 0;
  /// The call for `record`, completed by an identical call that is running, by another cache level, or by
  /// running the method. With `request.bypass_cache` it always runs the method. Home loop.
  [[nodiscard]] virtual std::shared_ptr<OutstandingCall> get_or_run(CallRunner& home, CallRecord& record,
                                                                    CallRequest request) = 0;
  /// Removes the cached results for all spellings of these parameters, or all results of the method when null. Home loop.
  virtual void invalidate(const Value* params) = 0;
  /// The service is about to get another `config`. Its results end, and new ones stay on this node. Home loop.
  virtual void begin_change() {}
  /// A change of its settings has succeeded or failed; `content` is as for `make_method_cache`. Its results end, also
  /// those of running calls, unless nothing has changed. Home loop.
  virtual void end_change(std::string_view /*content*/) {}
};

class ResultCache {
 public:
  /// The cache of one method; `content` identifies the code and settings that produce its results.
  [[nodiscard]] virtual std::unique_ptr<MethodCache> make_method_cache(const MethodEntry& method,
                                                                       std::string_view content) = 0;
  /// Results were invalidated, possibly of services that are loaded later. Home loop.
  virtual void on_invalidation(const Invalidation& /*invalidation*/) {}

 protected:
  ~ResultCache() = default;
};

/// Which cached results to remove: those of one method (for given parameters or all), of a service, of all
/// methods with a tag, or everything.
struct Invalidation {
  bool all = false;
  std::string service, method, tag;
  std::optional<Value> params;

  /// Parses `{"method":"prices/get","params":{...}}`, `{"service":"prices"}`, `{"tag":"stock"}` or
  /// `{"all":true}`; null members count as absent. invalid_params for anything else.
  [[nodiscard]] static Result<Invalidation> parse(const Value& request);
  [[nodiscard]] bool matches(const MethodEntry& method) const;
};

/// Invalidates the caches of this node's methods and notifies `results`; returns the paths of the affected
/// methods. Returns the method's own error when the parameters are not valid for it. Home loop.
Result<std::vector<std::string>> invalidate_results(const RegistrySnapshot& methods, ResultCache* results,
                                                    const Invalidation& invalidation);

}  // namespace p2p

// CachedMethod: a method with cached results. A call gets the result from memory, from Redis, or from a run
// of the method that all identical calls of that time share; each caller has its own deadline.
//
// Threads:  `find`: any; the rest: the home loop.
// Lifetime: that of its generation, which stays loaded until the runs have ended.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "cache/method_results.hpp"
#include "registry/call_runner.hpp"

namespace p2p {

class CachedMethod final : public MethodCache {
 public:
  /// `invalidate_old`: drop what Redis holds for this method, because this node had another version of it
  /// before, or its results were invalidated before the service was loaded.
  CachedMethod(CacheLevels& levels, const MethodEntry& entry, std::string_view content, bool invalidate_old);
  ~CachedMethod() override;

  [[nodiscard]] std::optional<CachedResult> find(const Value& params, const Caller* by) override;
  [[nodiscard]] std::shared_ptr<OutstandingCall> get_or_run(CallRunner& home, CallRecord& record,
                                                            CallRequest request) override;
  void invalidate(const Value* params) override;
  void begin_change() override;
  void end_change(std::string_view content) override;

 private:
  class SharedLookup;
  class Waiter;

  CacheLevels& levels_;
  const MethodEntry& entry_;
  MethodResults results_;
  /// The caller that the method runs as; null: the first caller. A result that is shared must not depend on
  /// one caller's rights: the method runs as its own service, with the role that it requires, and
  /// cannot read its caller (Context::is_shared).
  const CallerPtr runs_as_;
  std::map<std::string, std::shared_ptr<SharedLookup>, std::less<>>
      lookups_;  // by key; those that calls may join
};

}  // namespace p2p

// CallAudit: how the registry reports calls to the audit log. The node implements it with state's AuditLog;
// the registry decides which calls are recorded.
//
// Threads: the loop's own.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "model/call.hpp"
#include "registry/generation.hpp"

namespace p2p {

struct AuditedCall {
  CallerPtr caller;
  std::string peer;  ///< "127.0.0.1:51422"; empty for a call between services
  std::string path;
  Value params;               ///< secrets as "***"
  bool shows_params = false;  ///< the record shows the parameters, not only their digest
  std::string outcome;        ///< "ok" or the error's name
  double milliseconds = 0;
  TraceId trace{};
  std::uint64_t id = 0;         ///< set by `record_start`; 0: the start has no record
  std::string params_sha256{};  ///< likewise, so that it is computed once
};

class CallAudit {
 public:
  /// False while the log cannot be written: then no call that must be recorded may run.
  [[nodiscard]] virtual bool writable() const = 0;
  /// Why it cannot be written.
  [[nodiscard]] virtual std::string problem() const { return {}; }
  /// Records a call that is about to run. True: the call must wait for `done`, which says later whether the record is on
  /// disk. Without `done` nothing waits, and the result is false.
  [[nodiscard]] virtual bool record_start(AuditedCall& call, std::move_only_function<void(bool)> done) = 0;
  /// Records a call that ran. With `done` the record is written durably first: `done(true)` once it is on
  /// disk, `done(false)` if that failed. Without `done` it is written soon.
  virtual void record_call(AuditedCall call, std::move_only_function<void(bool)> done) = 0;
  /// Records a refused call; identical refusals are combined.
  virtual void record_denial(const AuditedCall& call, std::string_view reason) = 0;

 protected:
  ~CallAudit() = default;
};

/// The error of an admin method while the log cannot be written.
[[nodiscard]] Error audit_unavailable(const CallAudit& audit);
/// The error of a call that has run, but whose record could not be written.
[[nodiscard]] Error not_recorded(const CallAudit& audit);

/// `params` with the values of secret parameters replaced, for the log.
[[nodiscard]] Value mask_secrets(const Value& params, const MethodEntry& method);

}  // namespace p2p

#include "host/call_cap.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include <fmt/format.h>

#include "model/admin_methods.hpp"

namespace p2p {
namespace {

// Every method of `system` is in one of these lists or requires the admin role, which
// tests/api/isolated_calls_test.py checks.
constexpr auto open_system_methods = std::to_array<std::string_view>(
    {"ping", "health_check", "get_service_info", "get_system_info", "get_system_metrics", "get_activity",
     "read_activity", "read_usage", "read_calls", "invalidate_results"});

constexpr auto closed_system_methods = std::to_array<std::string_view>(
    {// The output and exceptions of other services. Only the secrets that the node knows are masked.
     "read_log", "read_crashes", "read_services", "get_problems",
     // Command lines, which units show too.
     "list_processes", "get_process_info", "list_services",
     // Starts a process under the node's account.
     "execute_simple_test"});

/// "key,service:shop". Only the last service of a chain is named, which bounds the length.
std::string amr_with_service(const std::string& amr, const std::string& service) {
  std::string login = amr.substr(0, amr.find("service:"));
  if (!login.empty() && !login.ends_with(',')) login += ',';
  return login + "service:" + service;
}

}  // namespace

Caller capped_identity(const Caller& caller, const std::string& service, Role role) {
  Caller capped = caller;
  capped.role = std::min(caller.role, role);
  capped.amr = amr_with_service(caller.amr, service);
  capped.user_id = 0;
  capped.job.clear();
  capped.runbook.clear();
  capped.rules.clear();
  return capped;
}

CallCap::CallCap(std::string service, const std::string& node, Role role, CallAudit* audit)
    : service_(std::move(service)), own_(service_caller(service_, node, role)), audit_(audit) {}

CallerPtr CallCap::identity_for(const CallerPtr& caller) {
  if (caller == last_caller_) return last_identity_;
  auto capped = std::make_shared<Caller>(capped_identity(*caller, service_, own_->role));
  if (capped->role != caller->role)
    capped->role_hint = fmt::format("the service {} is isolated, so its calls have at most its own role, {}",
                                    service_, role_name(own_->role));
  if (caller->subject == own_->subject) capped->amr = caller->amr;
  last_caller_ = caller;
  last_identity_ = std::move(capped);
  return last_identity_;
}

Result<void> CallCap::admit(const MethodPath& path, const CallerPtr& caller, TraceId trace) const {
  // Broadcasts and other nodes parse the joined path again, and must not find another method in it.
  if (path.service != "_node" && !is_service_name(path.service))
    return fail(Errc::service_not_found, fmt::format("'{:.64}' is not the name of a service", path.service));
  if (path.service != "system") return {};
  if (std::ranges::find(open_system_methods, path.method) != open_system_methods.end()) return {};
  const bool needs_admin = is_admin_method_of_system(path.method);
  if (!needs_admin && std::ranges::find(closed_system_methods, path.method) == closed_system_methods.end())
    return fail(Errc::method_not_found,
                fmt::format("system has no method '{:.64}' that an isolated service may call", path.method));
  if (audit_ != nullptr) {
    AuditedCall denied;
    denied.caller = caller;
    denied.path = path.text();
    denied.trace = trace;
    audit_->record_denial(denied, "role");
  }
  const std::string_view advice =
      needs_admin ? runbook_advice : "call it directly, or from a service with isolation = \"process\"";
  return fail(Errc::forbidden,
              fmt::format("{}: the isolated service {} may not call it, whoever its caller is; {}",
                          path.text(), service_, advice));
}

}  // namespace p2p

#include "registry/built_in_methods.hpp"

#include "base/memory/memory_budget.hpp"
#include "base/secrets/known_secrets.hpp"
#include "model/service_health.hpp"
#include "registry/call_runner.hpp"

namespace p2p {
namespace {

const CallRecord& record_of_promise(const detail::PromiseBase& promise) {
  return *static_cast<const CallRecord*>(promise.context->owner);
}

/// The node's own health check judges the real result, and masks the reason itself.
void mask_outcome(const CallRecord& record, Value* result, MethodCode::Failure& failure) noexcept {
  if (!has_known_secrets() || record.is_check) return;
  try {
    const SecretScope secrets(std::string_view(record.method->path).substr(0, record.method->path.find('/')));
    if (result != nullptr) *result = masked_value(std::move(*result));
    if (failure && !record.is_node_error)
      failure = Error(failure->code(), masked_text(failure->message()), masked_value(failure->detail()));
  } catch (const std::bad_alloc&) {
    failure = out_of_memory();
  }
}

void finish_masked(detail::PromiseBase& promise, Value* result, MethodCode::Failure& failure) noexcept {
  const CallRecord& record = record_of_promise(promise);
  record.method->info->code.finish(promise, result, failure);
  mask_outcome(record, result, failure);
}

void take_masked(detail::PromiseBase& promise, Value& item, MethodCode::Failure& failure) noexcept {
  const CallRecord& record = record_of_promise(promise);
  record.method->info->code.take(promise, item, failure);
  mask_outcome(record, &item, failure);
}

}  // namespace

bool is_built_in_method(std::string_view name) noexcept {
  return name == health_check_method || name == "get_service_info";
}

void mask_results(MethodEntry& method) {
  method.code.fingerprint = 0;  // no call passes the result as a C++ object
  method.code.finish = &finish_masked;
  if (method.code.take != nullptr) method.code.take = &take_masked;
}

}  // namespace p2p

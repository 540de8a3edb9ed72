#include "registry/promotion.hpp"

#include <utility>

namespace p2p {

void Promotion::note_local_call(const Context::Identity& identity, const MethodEntry& called) const {
  if (covers(caller->role, called.role)) return;
  record(identity, called.path);
  on_needed();
}

void Promotion::note_call_into_cpp_process(const Context::Identity& identity,
                                           const MethodEntry& called) const {
  const bool is_recorded = !covers(caller->role, called.role);
  if (!is_recorded && !covers(caller->role, identity.role)) record(identity, called.path);
}

/// This node cannot see which further calls the method makes on the other one. So the call is recorded whenever it takes
/// more rights there than the caller has, but counts as needing them only if the method itself does.
void Promotion::note_remote_call(const Context::Identity& identity, const MethodPath& path,
                                 std::string_view node, std::optional<Role> needed) const {
  if (needed && !covers(identity.role, *needed)) return;  // the other node refuses it
  if (covers(caller->role, identity.role) && caller->scopes.empty()) return;
  record(identity, path.text());
  if (!covers(caller->role, needed.value_or(Role::viewer)) || !caller->may_call(path, node)) on_needed();
}

void Promotion::record(const Context::Identity& identity, std::string path) const {
  if (audit == nullptr) return;
  AuditedCall call;
  call.caller = caller;
  call.path = std::move(path);
  call.params = Value{{"after", method}, {"as", identity.user}};
  call.shows_params = true;
  call.outcome = "promoted";
  call.trace = trace;
  audit->record_call(std::move(call), nullptr);
}

}  // namespace p2p

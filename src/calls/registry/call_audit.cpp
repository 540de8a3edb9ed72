#include "registry/call_audit.hpp"

#include <algorithm>

#include "base/text/lower_case.hpp"

namespace p2p {

Value mask_secrets(const Value& params, const MethodEntry& method) {
  Value shown = Value::object();
  const auto show = [&](std::string_view name, const Value& value) {
    // In any case of letters: a call with `Password` is refused, but recorded.
    const bool secret = std::ranges::any_of(
        method.secrets, [&](const auto& one) { return lower_case(one) == lower_case(name); });
    shown.set(name, secret ? Value("***") : value);
  };
  if (params.is_object())
    for (const Member& member : params.as_object()) show(member.first, member.second);
  if (params.is_array())
    for (std::size_t i = 0; i < std::min(params.size(), method.parameters.size()); ++i)
      show(method.parameters[i], params[i]);
  return shown;
}

namespace {

/// " (No space left on device)"
std::string reason_of(const CallAudit& audit) {
  const std::string problem = audit.problem();
  return problem.empty() ? problem : " (" + problem + ')';
}

}  // namespace

Error audit_unavailable(const CallAudit& audit) {
  return Error(Errc::audit_unavailable, "the audit log cannot be written" + reason_of(audit) +
                                            "; admin methods are refused until it is writable again");
}

Error not_recorded(const CallAudit& audit) {
  return Error(Errc::audit_unavailable,
               "the call ran, but the audit log could not be written" + reason_of(audit),
               Value{{"sent", true}});
}

}  // namespace p2p

#include "service_layer/commands/forwarded_command.hpp"

#include <algorithm>
#include <array>

#include "auth/jwt_parts.hpp"
#include "service_layer/access_view.hpp"

namespace p2p {
namespace {

constexpr std::array<std::string_view, 4> service_command_names{"reload", "restart", "enable",
                                                                "disable"};  // in the order of the enum

}  // namespace

std::string_view service_command_name(ServiceCommand act) noexcept {
  return service_command_names[static_cast<std::size_t>(act)];
}

std::optional<ServiceCommand> parse_service_command(std::string_view name) noexcept {
  const auto found = std::ranges::find(service_command_names, name);
  if (found == service_command_names.end()) return std::nullopt;
  return static_cast<ServiceCommand>(found - service_command_names.begin());
}

Result<CallerPtr> read_actor(const Value& actor) {
  const Value &subject = actor["subject"], &role = actor["role"];
  if (!subject.is_string() || !role.is_string() || !is_subject(subject.as_string()))
    return fail(Errc::invalid_request, "actor: expected an object with subject and role");
  auto by = std::make_shared<Caller>();
  by->subject = subject.as_string();
  by->role = role_of(role.as_string());
  by->amr = "node";
  if (!covers(by->role, Role::operator_))
    return fail(Errc::forbidden, "this needs role operator", Value{{"reason", "role"}});
  return by;
}

Result<void> check_may_forward(const ApiContext& api) {
  const AccessView* const access = api.node.access();
  if (access == nullptr || api.settings.self.role == "coordinator") return {};
  return fail(access->only_coordinator());
}

AuditEvent forwarded_audit_event(const Request& request, const char* action, std::string object,
                                 CallerPtr by) {
  AuditEvent event = make_audit_event(request, action, std::move(object));
  event.caller = std::move(by);
  event.peer = "via " + request.caller->subject + ' ' + event.peer;
  return event;
}

}  // namespace p2p

#include "framework/event_handlers.hpp"

#include <algorithm>

namespace p2p {
namespace {

bool takes_name_and_data(const Value& schema) {
  const Value &properties = schema["properties"], &required = schema["required"],
              &type = properties["name"]["type"];
  const auto is_other = [](const Value& name) { return name != Value("name") && name != Value("data"); };
  if (required.is_array() && std::ranges::any_of(required.as_array(), is_other)) return false;
  if (type.is_string() && type != Value("string")) return false;
  return schema["additionalProperties"] != Value(false) ||
         (properties.find("name") != nullptr && properties.find("data") != nullptr);
}

std::string_view handler_problem(const MethodInfo& method, bool is_public, const MethodOverride& set) {
  if (!set.enabled.value_or(true)) return "is disabled";
  if (!set.is_public.value_or(is_public)) return "must be public";
  if (set.role.value_or(method.options.role) == Role::admin) return "must not require the admin role";
  if (set.cache_ttl_ns.value_or(method.options.cache_ttl_ns) > 0) return "must not have a cache_ttl";
  if (method.options.stream) return "must not return a stream";
  return takes_name_and_data(method.params_schema)
             ? ""
             : "must take the parameters name (a string) and data, and require no others";
}

}  // namespace

std::optional<FailureReason> check_event_handlers(const ServiceSettings& settings,
                                                  const std::vector<MethodInfo>& methods,
                                                  const std::vector<bool>& is_public) {
  for (const auto& [event, name] : settings.events) {
    const MethodOverride set = settings.methods.contains(name) ? settings.methods.at(name) : MethodOverride();
    std::string_view problem = "does not exist";
    for (std::size_t i = 0; i < methods.size(); ++i)  // the last declaration of a name counts
      if (methods[i].name == name) problem = handler_problem(methods[i], is_public[i], set);
    if (problem.empty()) continue;
    const std::string message = "events.\"" + event + "\": the method " + name + ' ' + std::string(problem);
    return FailureReason{"settings", message, settings.file, 0, 0, {}};
  }
  return std::nullopt;
}

Value subscriptions_of(const ServiceSlot* slot) {
  Value events = Value::object();
  if (slot == nullptr) return events;
  if (const auto& live = slot->running ? slot->running : slot->candidate ? slot->candidate : slot->halted)
    for (const auto& [event, method] : live->settings().events) events.set(event, method);
  return events;
}

}  // namespace p2p

#include "hosting/settings/account_obstacle.hpp"

namespace p2p {

std::optional<AccountObstacle> obstacle_to_own_account(const ServiceSettings& settings) {
  for (const std::string& name : settings.process.env)
    if (is_credential_of_node(name))
      return AccountObstacle{
          "env",
          "env: " + name + " may hold a credential of the node; give the service its own value in [vars]"};
  if (settings.role == Role::admin)
    return AccountObstacle{
        "role",
        "role: \"admin\" would let the service run commands as the node; remove `role`, or set "
        "`isolation = \"process\"`"};
  if (settings.process.manual)
    return AccountObstacle{
        "start",
        "start: a process that you start manually cannot have its own account; remove `start`, "
        "or set `isolation = \"process\"`"};
  return std::nullopt;
}

bool is_credential_of_node(std::string_view variable) {
  return variable == "REDIS_URL" || variable == "JWT_SECRET_KEY" || variable.starts_with("P2P_") ||
         (variable.starts_with("OTEL_") && variable.ends_with("_HEADERS"));
}

}  // namespace p2p

#include "cli/commands/node/join_options.hpp"

#include <string>
#include <utility>

#include "cli/connection/secret_file.hpp"
#include "cli/settings/credentials.hpp"

namespace p2p {

Result<Secret> read_join_token(const Invocation& args, const Environment& environment) {
  // The first coordinator may share its environment with workers.
  if (args.command->name != "worker" && !args.has("coord")) {
    if (!args.has("join-token") && !args.has("join-token-file")) return Secret();
    return fail(Errc::invalid_params, "a coordinator that joins a cluster needs --coord HOST:PORT");
  }
  if (args.has("join-token")) return without_white_space(args.text("join-token"));
  if (args.has("join-token-file")) return read_token_file(args.text("join-token-file"));
  if (const auto text = environment.get("P2P_JOIN_TOKEN"); !text.empty()) return without_white_space(text);
  if (const std::string path(environment.get("P2P_JOIN_TOKEN_FILE")); !path.empty())
    return read_token_file(path);
  if (const std::string path = find_credential(environment, "join_token"); !path.empty())
    return read_token_file(path);
  return Secret();
}

std::vector<Option> dial_out_options() {
  return {
      {.names = "--hub",
       .value = "HOST:PORT",
       .purpose = "instead of --coord: dial out to this hub, and accept no connections; further addresses "
                  "are fallbacks",
       .repeatable = true,
       .list = true},
      {"--proxy", "URL", "with --hub: reach the hubs through this HTTP proxy, or `none`", "env HTTPS_PROXY"},
      {.names = "--roaming",
       .purpose =
           "with --hub: this machine is often away, so its absence is no problem and fails no rollout"},
      {"--site", "NAME", "with --hub: machines of the same site connect to each other directly"}};
}

std::vector<FlagSetting> dial_out_settings(const Invocation& args) {
  std::vector<FlagSetting> settings;
  if (args.command->name != "worker") return settings;
  for (const auto& [flag, key] :
       {std::pair{"hub", "join.hubs"}, {"proxy", "join.proxy"}, {"site", "join.site"}})
    if (args.has(flag)) settings.push_back({key, std::string("--") + flag, args.all(flag)});
  if (args.has("roaming")) settings.push_back({"join.roaming", "--roaming", {"true"}});
  return settings;
}

}  // namespace p2p

// What a node needs before it starts in network mode: it joins if it got a join token, and gets the settings that
// neither flags nor files have set.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/result.hpp"
#include "cli/cli_context.hpp"
#include "cli/command_line/invocation.hpp"
#include "cli/settings/config_sources.hpp"
#include "cli/settings/environment.hpp"
#include "config/config.hpp"

namespace p2p {

/// The join token of --join-token, --join-token-file, P2P_JOIN_TOKEN, P2P_JOIN_TOKEN_FILE or systemd's credential
/// join_token; empty when there is none.
[[nodiscard]] Result<Secret> read_join_token(const Invocation& args, const Environment& environment);

/// Joins the cluster with this token, if it is not empty. Without one, a worker whose state directory was copied from
/// another machine is refused; errors that a restart cannot fix have the detail "refused".
[[nodiscard]] Result<void> join_if_ordered(Secret token, Config& config, CliContext& cli);
/// Whether that would use the token. It completes `config` likewise, but writes nothing and does not send the token.
[[nodiscard]] Result<bool> preview_join(Secret token, Config& config, const CliContext& cli);

/// The first part of a machine's host name as a node id; empty when it cannot be one.
[[nodiscard]] std::string node_id_for_host(std::string name);

/// In network mode, fills settings that are not configured: those of the last start, else a worker listens on all
/// addresses and has the name of the machine as its id.
[[nodiscard]] Result<void> add_network_defaults(Config& config);

/// What the functions above decide at the start. It completes the settings when a running node reads them again.
struct NetworkSettings {
  explicit NetworkSettings(const Config& config);
  void complete(Config& config) const;

  std::string address;
  std::optional<std::uint16_t> port;
  std::string node_id, advertise;
  std::vector<std::string> coordinators;
  DialOutConfig dial_out;
};

/// invalid_params for options that contradict the worker's way of joining. Call it after `add_network_defaults`.
[[nodiscard]] Result<void> check_dial_out_options(const Config& config, const Secret& token);

/// --hub, --proxy, --roaming and --site, and the settings that they give.
[[nodiscard]] std::vector<Option> dial_out_options();
[[nodiscard]] std::vector<FlagSetting> dial_out_settings(const Invocation& args);

}  // namespace p2p

// What a node needs before it starts in network mode: it joins if it got a join token, and gets the settings that
// neither flags nor files have set.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/result.hpp"
#include "base/secrets/secret.hpp"
#include "base/time/clock.hpp"
#include "config/config.hpp"
#include "node/start/print_message.hpp"

namespace p2p {

/// Joins the cluster with this token, if it is not empty. Without one, a worker whose state directory was copied from
/// another machine is refused; errors that a restart cannot fix have the detail "refused".
[[nodiscard]] Result<void> join_if_ordered(Secret token, Config& config, const Clock& clock,
                                           const PrintMessage& print);
/// Whether that would use the token. It completes `config` likewise, but writes nothing and does not send the token.
[[nodiscard]] Result<bool> preview_join(Secret token, Config& config, const Clock& clock);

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

}  // namespace p2p

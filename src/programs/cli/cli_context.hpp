// CliContext: what every command handler gets besides its arguments: terminal, environment variables, clock
// and output format.
#pragma once

#include <string>

#include "base/time/clock.hpp"
#include "cli/output/formats.hpp"
#include "cli/output/terminal.hpp"

namespace p2p {

/// The environment variables of commands that connect to a node, read once at the start. Those that configure a node are
/// in settings/environment.hpp.
struct ClientEnvironment {
  std::string coord{};       ///< P2P_COORD
  std::string context{};     ///< P2P_CONTEXT
  std::string token{};       ///< P2P_API_TOKEN
  std::string claim{};       ///< P2P_CLAIM
  std::string claim_file{};  ///< P2P_CLAIM_FILE
  std::string output{};      ///< P2P_OUTPUT
  std::string timeout{};     ///< P2P_TIMEOUT
  std::string user{};        ///< USER
  std::string login{};       ///< who has become root to run this: by the kernel, else SUDO_USER
  std::string home{};        ///< HOME
  std::string config_dir{};  ///< $XDG_CONFIG_HOME/p2p_admin; empty when HOME is not set
  std::string state_dir{};   ///< of the nodes on this machine: P2P_NODE_STATE_DIR, else its default
  std::string cache_dir{};   ///< $XDG_CACHE_HOME/p2p_admin; empty when HOME is not set
  bool no_color = false;     ///< NO_COLOR is set and not empty
  bool force_color = false;  ///< CLICOLOR_FORCE is set and not 0
  std::size_t columns = 0;   ///< COLUMNS
};

[[nodiscard]] ClientEnvironment read_client_environment();

struct CliContext {
  Terminal& terminal;
  const ClientEnvironment& environment;
  const Clock& clock;
  OutputFormat output = OutputFormat::table;  ///< from -o, P2P_OUTPUT or the default
};

}  // namespace p2p

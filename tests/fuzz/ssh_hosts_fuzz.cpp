// A file of hosts gives an error, or a bounded list of destinations that ssh cannot take for options.
#include <cstddef>
#include <cstdint>
#include <cstdlib>

#include "cli/command_line/node_files.hpp"
#include "cli/commands/setup/ssh_hosts.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  constexpr std::size_t max_bytes = 80;  // a few ranges already make thousands of hosts
  if (size > max_bytes) return -1;
  const auto terms = p2p::parse_node_file({reinterpret_cast<const char*>(data), size});
  if (!terms) return 0;
  const auto found = p2p::parse_ssh_hosts(*terms);
  if (!found) return 0;
  if (found->hosts.empty() || found->hosts.size() > p2p::max_ssh_hosts) std::abort();
  for (const p2p::SshHost& host : found->hosts)
    if (host.name.empty() || host.destination.starts_with('-') ||
        host.destination.find_first_of(" \t\r\n") != std::string::npos)
      std::abort();
  return 0;
}

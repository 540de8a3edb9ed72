#include "launcher/unit_command.hpp"

#include <array>

namespace p2p::launcher {
namespace {

struct FixedProperty {
  const char* text;
  int since = 0;  ///< earlier versions of systemd refuse it
};

// The sandbox of packaging/p2p-admin@.service, and more. DynamicUser would add nothing to it for an account that exists,
// and systemd 257 mounts the folders of such a unit noexec.
constexpr std::array fixed_properties = std::to_array<FixedProperty>({
    {"Type=exec", 240},
    {"CollectMode=inactive-or-failed"},
    // At shutdown the order is reversed, so the node can finish its calls.
    {"Before=p2p-admin@coordinator.service p2p-admin@worker.service"},
    {"Slice=system.slice"},  // or each service would leave a slice behind
    {"KillMode=mixed"},
    {"OOMPolicy=continue", 243},
    {"CPUAccounting=yes"},
    {"MemoryAccounting=yes"},
    {"LimitNOFILE=65536"},
    // journald's rate limit, out of reach. An interval of 0 would mean its default.
    {"LogRateLimitIntervalSec=1s", 240},
    {"LogRateLimitBurst=1000000", 240},
    {"StateDirectoryMode=0700"},
    {"CacheDirectoryMode=0700"},
    {"UMask=0077"},
    {"InaccessiblePaths=-/etc/p2p_admin -/var/lib/p2p_admin -/var/cache/p2p_admin"},
    {"NoNewPrivileges=yes"},
    {"CapabilityBoundingSet="},
    {"ProtectSystem=strict"},
    {"ProtectHome=yes"},
    {"PrivateTmp=yes"},
    {"DevicePolicy=closed"},
    {"ProtectProc=invisible", 247},
    {"ProtectClock=yes", 245},
    {"ProtectControlGroups=yes"},
    {"ProtectKernelLogs=yes", 244},
    {"ProtectKernelModules=yes"},
    {"ProtectKernelTunables=yes"},
    {"RestrictNamespaces=yes"},
    {"RestrictRealtime=yes"},
    {"RestrictSUIDSGID=yes", 242},
    {"LockPersonality=yes"},
    {"RemoveIPC=yes"},
    {"RestrictAddressFamilies=AF_UNIX AF_INET AF_INET6 AF_NETLINK"},
    {"SystemCallArchitectures=native"},
    {"SystemCallFilter=@system-service"},
    {"SystemCallErrorNumber=EPERM"},
});

/// systemd takes these relative to /var/lib or /var/cache.
std::string relative_folder(const std::string& path) { return path.substr(path.find("p2p_admin")); }

}  // namespace

std::vector<std::string> unit_command(const Request& request, const Machine& machine) {
  const Names names = names_of(request);
  std::vector<std::string> command{
      "systemd-run", "--quiet", "--unit=" + names.unit,
      "--description=p2p_admin service " + request.service + (request.is_task ? " (task)" : "")};
  const auto set = [&](const std::string& property) { command.push_back("--property=" + property); };
  for (const FixedProperty& property : fixed_properties)
    if (machine.systemd_version >= property.since) set(property.text);
  set("User=" + names.account);
  // Only root can enter these two folders. The unit gets empty ones, with its own folders mounted inside.
  for (const std::string root : {state_root, cache_root}) set("TemporaryFileSystem=" + root + ":ro");
  set("StateDirectory=" + relative_folder(names.state_folder));
  // A unit fails if one of its folders cannot be created. The runner of a task can do without the private one.
  const bool has_private_folder = !request.is_task || !machine.is_cache_full;
  set("CacheDirectory=" + relative_folder(names.cache_folder) +
      (has_private_folder ? ' ' + relative_folder(names.private_folder) : ""));
  if (request.memory_mib != 0) {
    set("MemoryMax=" + std::to_string(request.memory_mib) + 'M');
    set("MemorySwapMax=0");
  }
  if (request.cpu_percent != 0) set("CPUQuota=" + std::to_string(request.cpu_percent) + '%');
  if (request.tasks != 0) set("TasksMax=" + std::to_string(request.tasks));
  if (request.verb == Verb::keep) {
    set("TimeoutStopSec=" + std::to_string(request.stop_seconds));
    set("After=network.target network-online.target");  // so it stops before the network does
  }
  command.insert(command.end(), {"--", machine.runner, names.runner_socket, std::to_string(machine.node_uid),
                                 names.state_folder, names.cache_folder, names.private_folder});
  return command;
}

}  // namespace p2p::launcher

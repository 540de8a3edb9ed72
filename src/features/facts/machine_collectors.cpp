// The collectors that read the kernel and a few small files: the machine, a pending reboot, and listening ports.
#include <algorithm>
#include <array>
#include <fstream>
#include <memory>
#include <set>

#include <arpa/inet.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netinet/in.h>
#include <sys/stat.h>
#include <sys/utsname.h>
#include <system/text_scan.hpp>
#include <unistd.h>

#include "base/files/file_io.hpp"
#include "base/files/read_text.hpp"
#include "base/text/trimmed.hpp"
#include "base/time/clock.hpp"
#include "facts/collector.hpp"
#include "facts/system_texts.hpp"

namespace p2p {
namespace {

/// Enough for the first processor in /proc/cpuinfo; each further one costs time.
constexpr std::size_t max_small_file = 8 * 1024UL;

std::string small_file(const std::filesystem::path& path) {
  return std::string(trimmed(read_text(path, max_small_file), " \n"));
}

bool path_exists(const std::filesystem::path& path) { return ::access(path.c_str(), F_OK) == 0; }

std::string container_manager(const std::filesystem::path& root) {
  if (std::string name = small_file(root / "run/systemd/container"); !name.empty()) return name;
  if (path_exists(root / "run/.containerenv")) return "podman";
  return path_exists(root / ".dockerenv") ? "docker" : "";
}

/// Since 1970; zero if it is unknown.
std::chrono::seconds kernel_start(const std::filesystem::path& root) {
  const std::string stat = read_text(root / "proc/stat");
  const std::size_t at = stat.find("\nbtime ");
  return std::chrono::seconds(at == stat.npos ? 0 : system_service::number(stat.substr(at + 7)));
}

/// What hardly changes until the next boot.
FactMap read_boot_facts(const std::filesystem::path& root) {
  const std::string cpu = small_file(root / "proc/cpuinfo");
  FactMap facts;
  if (const std::string_view model = labelled_value(cpu, "model name"); !model.empty())
    facts["cpu.model"] = model;
  if (const std::chrono::seconds booted = kernel_start(root); booted.count() != 0)
    facts["boot_time"] = rfc3339(WallTime(booted)).substr(0, 19) + 'Z';
  facts["virtualization"] = virtualization_of(
      {.container = container_manager(root),
       .firmware = small_file(root / "sys/class/dmi/id/sys_vendor") + ' ' +
                   small_file(root / "sys/class/dmi/id/product_name") + ' ' +
                   small_file(root / "sys/hypervisor/type"),
       .clocks = small_file(root / "sys/devices/system/clocksource/clocksource0/available_clocksource"),
       .cpu_flags = std::string(labelled_value(cpu, "flags"))});
  return facts;
}

/// Empty for what says nothing about the machine: loopback, link-local IPv6, and interfaces that are down.
std::string address_of_interface(const ifaddrs& entry) {
  if (entry.ifa_addr == nullptr || (entry.ifa_flags & IFF_UP) == 0 || (entry.ifa_flags & IFF_LOOPBACK) != 0)
    return {};
  std::array<char, INET6_ADDRSTRLEN> text{};
  if (entry.ifa_addr->sa_family == AF_INET)
    ::inet_ntop(AF_INET, &reinterpret_cast<const sockaddr_in*>(entry.ifa_addr)->sin_addr, text.data(),
                text.size());
  if (entry.ifa_addr->sa_family == AF_INET6)
    ::inet_ntop(AF_INET6, &reinterpret_cast<const sockaddr_in6*>(entry.ifa_addr)->sin6_addr, text.data(),
                text.size());
  return std::string_view(text.data()).starts_with("fe80:") ? "" : text.data();
}

/// A list that is too long for a fact fails alone, and not with the rest of its collector.
void add_list(Collected& found, const std::string& key, Array items, std::size_t most) {
  if (items.size() <= most)
    found.facts[key] = std::move(items);
  else
    found.stale[key] = fmt::format(
        "the machine has {} entries for this fact, but its list can hold at most {}; the other facts are not "
        "affected",
        items.size(), most);
}

void add_addresses(Collected& found) {
  constexpr std::size_t max_addresses = FactSet::max_value / (INET6_ADDRSTRLEN + 3);
  ifaddrs* first = nullptr;
  if (::getifaddrs(&first) != 0) {
    found.stale["addresses"] = system_failure("network interfaces", "getifaddrs").error().message();
    return;
  }
  const std::unique_ptr<ifaddrs, void (*)(ifaddrs*)> owner(first, &::freeifaddrs);
  std::set<std::string> addresses;
  for (const ifaddrs* entry = first; entry != nullptr; entry = entry->ifa_next)
    addresses.insert(address_of_interface(*entry));
  addresses.erase("");
  add_list(found, "addresses", Array(addresses.begin(), addresses.end()), max_addresses);
}

Result<Collected> collect_machine(const std::filesystem::path& root, FactMap& boot_facts) {
  const std::string memory = small_file(root / "proc/meminfo");
  utsname names{};
  if (memory.empty() || ::uname(&names) != 0) return system_failure("/proc/meminfo", "read");
  if (boot_facts.empty()) boot_facts = read_boot_facts(root);
  Collected found{.facts = boot_facts};
  const auto bytes = [&](std::string_view name) {
    return system_service::product(system_service::number(labelled_value(memory, name)), 1024);
  };
  found.facts.insert({{"hostname", names.nodename},
                      {"kernel", names.release},
                      {"arch", names.machine},
                      {"cpu.count", ::sysconf(_SC_NPROCESSORS_ONLN)},
                      {"memory.total", bytes("MemTotal")},
                      {"swap.total", bytes("SwapTotal")}});
  const std::string release = small_file(root / "etc/os-release");
  add_os_release(release.empty() ? small_file(root / "usr/lib/os-release") : release, found.facts);
  if (const auto version = found.facts.find("os.version"); version != found.facts.end())
    if (const std::string point = small_file(root / "etc/debian_version");
        point.starts_with(version->second.as_string() + '.'))
      found.facts["os.point_release"] = fact_key_part(point);
  add_addresses(found);
  return found;
}

/// When process 1 started, in seconds since 1970. If `hidepid` hides it, when the kernel started.
std::int64_t system_start(const std::filesystem::path& root) {
  const std::string stat = small_file(root / "proc/1/stat");
  std::string_view fields = std::string_view(stat).substr(stat.rfind(')') + 1);
  for (int field = 3; field < 22; ++field) system_service::next_word(fields);
  return kernel_start(root).count() + system_service::next_number(fields) / ::sysconf(_SC_CLK_TCK);
}

/// The newest kernel that is newer than the running one, of those installed since the last boot, or of those before it.
std::string waiting_kernel(const std::filesystem::path& root, bool is_since_boot) {
  if (!container_manager(root).empty()) return {};  // the kernel is the host's
  const std::string running = small_file(root / "proc/sys/kernel/osrelease");
  std::vector<std::string> releases;
  std::error_code error;
  for (std::filesystem::directory_iterator at(root / "boot", error), end; !error && at != end;
       at.increment(error)) {
    const std::string name = at->path().filename(), kind = name.substr(0, name.find('-')),
                      release = name.substr(name.find('-') + 1);
    if (kind != "vmlinuz" && kind != "vmlinux" && kind != "Image" && kind != "image" && kind != "zImage")
      continue;
    // The modification time is that of the build. SUSE's link leads to /usr/lib/modules, which the sandbox hides.
    if (struct stat file{}; !newer_kernel(running, {&release, 1}).empty() &&
                            ::lstat(at->path().c_str(), &file) == 0 &&
                            (file.st_ctim.tv_sec >= system_start(root)) == is_since_boot)
      releases.push_back(release);
  }
  return newer_kernel(running, releases);
}

bool hides_kernels(const std::filesystem::path& root) {
  return ::access((root / "boot").c_str(), R_OK | X_OK) != 0 && errno != ENOENT;
}

Result<Collected> collect_ports(const std::filesystem::path& root) {
  constexpr std::size_t max_ports = FactSet::max_value / 6 - 1;
  Collected found;
  for (const std::string protocol : {"tcp", "udp"}) {
    std::set<int> ports;
    const std::filesystem::path path = root / "proc/net" / protocol;
    std::ifstream v4(path);
    if (!v4) return system_failure(path.native(), "open");
    std::ifstream v6(path.native() + '6');  // missing without IPv6
    for (std::ifstream* table : {&v4, &v6})
      (protocol == "tcp" ? add_tcp_ports : add_udp_ports)(*table, ports);
    add_list(found, "ports." + protocol, Array(ports.begin(), ports.end()), max_ports);
  }
  return found;
}

}  // namespace

std::string reboot_reason(const std::filesystem::path& root) {
  if (path_exists(root / "run/reboot-required") || path_exists(root / "run/reboot-needed")) {
    const std::string text = small_file(root / "run/reboot-required.pkgs");
    std::set<std::string_view> packages;
    for (std::string_view rest = text; !rest.empty();) packages.insert(system_service::next_line(rest));
    return packages.empty() ? "required by an update"
                            : fmt::format("required by {}", fmt::join(packages, ", "));
  }
  const std::string newer = waiting_kernel(root, true);
  return newer.empty() ? "" : "kernel " + newer + " is installed";
}

std::string kernel_warning(const std::filesystem::path& root) {
  if (hides_kernels(root)) return "the node cannot read /boot, so it would not notice a new kernel";
  const std::string kernel = waiting_kernel(root, false);
  return kernel.empty() ? "" : "the last boot did not activate kernel " + kernel + "; check the boot loader";
}

Collector machine_collector(const CollectorSettings& settings) {
  return {{"addresses", "arch", "boot_time", "cpu", "hostname", "kernel", "memory", "os", "swap",
           "virtualization"},
          [root = settings.root, boot_facts = FactMap(), round = 0U](const CollectOrder& order) mutable {
            // The boot time changes when the clock is corrected, which often happens after the node has started.
            constexpr unsigned rounds_per_read = 30;
            if (++round % rounds_per_read == 2 || order.is_forced) boot_facts.clear();
            return collect_machine(root, boot_facts);
          }};
}

Collector reboot_collector(const CollectorSettings& settings) {
  return {{"reboot"}, [root = settings.root](const CollectOrder&) -> Result<Collected> {
            const std::string reason = reboot_reason(root);
            Collected found{.facts = {{"reboot.pending", !reason.empty()}}};
            if (!reason.empty()) found.facts["reboot.reason"] = reason;
            if (reason.empty() && hides_kernels(root)) found.stale["reboot"] = kernel_warning(root);
            if (const std::string kernel = waiting_kernel(root, false); !kernel.empty())
              found.facts["reboot.inactive_kernel"] = kernel;
            return found;
          }};
}

/// The kernel walks its whole table of connections for each read, which takes milliseconds even when it is empty.
Collector ports_collector(const CollectorSettings& settings) {
  static constexpr unsigned rounds_per_read = 5;
  return {{"ports"},
          [root = settings.root, round = 0U](const CollectOrder& order) mutable -> Result<Collected> {
            // The second round sees the servers that started after this node during the boot.
            if (++round % rounds_per_read != 2 && !order.is_forced) return Collected{.is_unchanged = true};
            return collect_ports(root);
          }};
}

}  // namespace p2p

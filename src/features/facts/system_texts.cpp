#include "facts/system_texts.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdint>
#include <iterator>
#include <utility>

#include <system/host_facts.hpp>
#include <system/text_scan.hpp>

#include "base/text/trimmed.hpp"
#include "facts/versions.hpp"

namespace p2p {
namespace {

using system_service::next_line, system_service::next_word;
using WordPair = std::pair<std::string_view, std::string_view>;

/// Several versions of one name, such as kernels or builds for two architectures, become a list.
void add_package(std::string_view name, std::string_view version, FactMap& facts) {
  if (name.empty() || version.empty()) return;
  const auto [at, is_new] = facts.try_emplace("packages." + fact_key_part(name), version);
  if (is_new || at->second == Value(version)) return;
  if (!at->second.is_array()) at->second = Value::array({at->second});
  Array& versions = at->second.make_array();
  if (std::ranges::find(versions, Value(version)) == versions.end()) versions.emplace_back(version);
}

/// Adds the local port of a line of /proc/net/tcp if its socket has this state; returns whether it has.
bool add_port_in_state(std::string_view line, std::string_view state, std::set<int>& ports) {
  next_word(line);
  const std::string_view local = next_word(line), digits = local.substr(local.rfind(':') + 1);
  next_word(line);
  if (next_word(line) != state) return false;
  std::uint16_t port = 0;
  std::from_chars(digits.data(), digits.data() + digits.size(), port, 16);
  if (port != 0) ports.insert(port);
  return true;
}

/// What stays the same across the updates of a kernel: "cloud-amd64" for 6.1.0-18-cloud-amd64 and 6.12.38+deb13-cloud-amd64,
/// "rpi-v8" for 6.1.0-rpi7-rpi-v8, "default" for 5.14.21-150500.55.65-default, "elxrt" for 5.14.0-427.el9_4.x86_64+rt.
std::string kernel_flavour(std::string_view release) {
  const std::string_view rest = release.substr(release.find('-') + 1), build = rest.substr(0, rest.find('-'));
  const std::string_view prefix = build.substr(0, build.find_first_of("0123456789"));
  const bool is_build = prefix != build && build != "686" &&
                        (prefix.empty() || prefix == "rpi" || prefix == "rc" || build.contains('.'));
  if (!is_build) return std::string(rest);
  if (build != rest) return std::string(rest.substr(build.size() + 1));
  std::string letters;
  std::ranges::copy_if(rest, std::back_inserter(letters), [](char c) { return c >= 'a' && c <= 'z'; });
  return letters;
}

}  // namespace

void add_os_release(std::string_view text, FactMap& facts) {
  constexpr std::array<WordPair, 4> keys{{{"ID", "os.id"},
                                          {"VERSION_ID", "os.version"},
                                          {"VERSION_CODENAME", "os.codename"},
                                          {"PRETTY_NAME", "os.name"}}};
  for (const auto& [name, key] : keys)
    if (std::string value = system_service::os_release_value(text, name); !value.empty())
      facts[std::string(key)] = std::move(value);
}

std::string_view labelled_value(std::string_view text, std::string_view name) {
  while (!text.empty()) {
    const std::string_view line = next_line(text);
    if (const std::size_t colon = line.find(':');
        colon != line.npos && trimmed(line.substr(0, colon)) == name)
      return trimmed(line.substr(colon + 1));
  }
  return {};
}

void apply_dpkg_status(std::istream& status, DpkgPackages& packages) {
  std::string line, architecture;
  DpkgPackage package;
  const auto end_paragraph = [&] {
    const std::string key = package.name + ':' + std::exchange(architecture, {});
    if (package.state.empty() || package.state == "not-installed" || package.state == "config-files")
      packages.erase(key);
    else
      packages[key] = package;
    package = {};
  };
  while (std::getline(status, line)) {
    if (line.empty()) end_paragraph();
    if (line.starts_with("Package:")) package.name = labelled_value(line, "Package");
    if (line.starts_with("Version:")) package.version = labelled_value(line, "Version");
    if (line.starts_with("Architecture:")) architecture = labelled_value(line, "Architecture");
    if (line.starts_with("Status:")) package.state = line.substr(line.rfind(' ') + 1);
  }
  end_paragraph();
}

void add_dpkg_packages(const DpkgPackages& packages, FactMap& facts) {
  std::set<std::string> unconfigured;
  for (const auto& [key, package] : packages) {
    add_package(package.name, package.version, facts);
    if (package.state != "installed") unconfigured.insert(package.name);
  }
  facts["unconfigured_packages"] = name_list(unconfigured);
}

void add_left_out_updates(std::string_view text, FactMap& facts) {
  std::set<std::string> names;
  while (!text.empty()) {
    std::string_view line = next_line(text);
    const std::string_view name = next_word(line), version = next_word(line);
    const auto found = facts.find("packages." + fact_key_part(name));
    if (found == facts.end() || version.empty()) continue;
    const bool is_rpm = facts["package_manager"] == Value("rpm");
    const std::string wanted = (version.contains(':') ? "" : "0:") + std::string(version);
    const auto is_older = [&](const Value& installed) {
      return compare_package_version(installed.as_string(), wanted,
                                     is_rpm ? VersionRules::rpm : VersionRules::dpkg) < 0;
    };
    // rpm keeps old kernels beside the new one.
    const Value& installed = found->second;
    if (installed.is_array() ? std::ranges::all_of(installed.as_array(), is_older) : is_older(installed))
      names.emplace(name);
  }
  if (!names.empty()) facts["left_out_updates"] = name_list(names);
}

Array name_list(const std::set<std::string>& names) {
  Array list;
  std::size_t bytes = 64;  // for the last item
  for (const std::string& name : names)
    if ((bytes += name.size() + 3) <= FactSet::max_value) list.emplace_back(fact_key_part(name));
  if (list.size() < names.size())
    list.emplace_back("and " + std::to_string(names.size() - list.size()) + " more");
  return list;
}

/// apt lists the versions of a package from the newest to the oldest, and marks the installed one with stars.
WaitingUpdates updates_in_apt_policy(std::string_view text, const std::set<std::string>& security_lists) {
  WaitingUpdates updates;
  std::string_view name, candidate;
  bool is_between = false, is_security = false;
  while (!text.empty()) {
    const std::string_view line = next_line(text);
    std::string_view rest = line;
    const std::string_view word = next_word(rest);
    if (!line.starts_with(' ') && line.ends_with(':')) {
      name = line.substr(0, line.find(':'));
      is_between = is_security = false;
    } else if (word == "Candidate:") {
      candidate = next_word(rest);
    } else if (word == "***" && is_between && next_word(rest) != candidate) {
      updates.all.emplace(name);
      if (is_security) updates.security.emplace(name);
    } else if (line.starts_with("      ")) {
      is_security = is_security || (is_between && security_lists.contains(std::string(trimmed(rest))));
    } else if (word == candidate) {
      is_between = true;
    }
  }
  return updates;
}

void add_rpm_packages(std::string_view text, FactMap& facts) {
  while (!text.empty()) {
    const std::string_view line = next_line(text);
    if (const std::size_t tab = line.find('\t'); tab != line.npos)
      add_package(line.substr(0, tab), line.substr(tab + 1), facts);
  }
}

Array failed_units_in(std::string_view text) {
  Array units;
  while (!text.empty()) {
    std::string_view line = next_line(text);
    const std::string_view name = next_word(line);
    next_word(line);  // whether it is loaded
    if (next_word(line) == "failed") units.emplace_back(name);
  }
  return units;
}

void add_tcp_ports(std::istream& table, std::set<int>& ports) {
  std::string line;
  std::getline(table, line);  // the heading
  while (std::getline(table, line))
    if (!add_port_in_state(line, "0A", ports)) return;
}

void add_udp_ports(std::istream& table, std::set<int>& ports) {
  for (std::string line; std::getline(table, line);) add_port_in_state(line, "07", ports);
}

std::string virtualization_of(const VirtualizationSigns& signs) {
  if (!signs.container.empty()) return signs.container == "other" ? "container-other" : signs.container;
  // Cloud vendors have the same firmware on their physical machines.
  if (!signs.cpu_flags.empty() && !signs.cpu_flags.contains("hypervisor")) return "none";
  constexpr std::array<WordPair, 11> firmwares{{{"Amazon EC2", "amazon"},
                                                {"Google Compute Engine", "google"},
                                                {"VMware", "vmware"},
                                                {"VirtualBox", "oracle"},
                                                {"Virtual Machine", "microsoft"},
                                                {"Parallels", "parallels"},
                                                {"BHYVE", "bhyve"},
                                                {"Xen", "xen"},
                                                {"xen", "xen"},
                                                {"KVM", "kvm"},
                                                {"OpenStack", "kvm"}}};
  for (const auto& [sign, name] : firmwares)
    if (signs.firmware.contains(sign)) return std::string(name);
  if (signs.clocks.contains("kvm-clock")) return "kvm";
  if (signs.firmware.contains("QEMU")) return "qemu";
  return signs.cpu_flags.empty() ? "none" : "vm-other";
}

std::string newer_kernel(std::string_view running, std::span<const std::string> installed) {
  std::string_view newest = running;
  for (const std::string& release : installed)
    if (kernel_flavour(release) == kernel_flavour(running) &&
        compare_version_text(release, newest, VersionRules::rpm) > 0)
      newest = release;
  return std::string(newest == running ? "" : newest);
}

}  // namespace p2p

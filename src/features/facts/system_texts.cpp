#include "facts/system_texts.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdint>
#include <iterator>
#include <utility>

#include <system/host_facts.hpp>
#include <system/text_scan.hpp>

#include "base/trimmed.hpp"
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

/// "6.1.0-18-cloud-amd64" gives "cloudamd".
std::string kernel_flavour(std::string_view release) {
  std::string letters;
  std::ranges::copy_if(release, std::back_inserter(letters), [](char c) { return c >= 'a' && c <= 'z'; });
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

void add_dpkg_packages(std::istream& status, FactMap& facts) {
  std::string line, name, version;
  bool has_files = false;
  const auto end_paragraph = [&] {
    if (std::exchange(has_files, false)) add_package(name, version, facts);
    name.clear();
    version.clear();
  };
  while (std::getline(status, line)) {
    if (line.empty()) end_paragraph();
    if (line.starts_with("Package:")) name = labelled_value(line, "Package");
    if (line.starts_with("Version:")) version = labelled_value(line, "Version");
    if (line.starts_with("Status:"))
      has_files = !line.ends_with(" not-installed") && !line.ends_with(" config-files");
  }
  end_paragraph();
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

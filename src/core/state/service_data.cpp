#include "state/service_data.hpp"

#include <charconv>
#include <filesystem>

#include "base/text/trimmed.hpp"
#include "state/node_id.hpp"

namespace p2p {
namespace {

namespace fs = std::filesystem;

bool has_files(const fs::path& folder) {
  std::error_code ignored;
  return fs::is_directory(folder, ignored) && !fs::is_empty(folder, ignored);
}

/// 0 when the name is not that of a node's folder, "nodes/8001".
std::uint16_t port_of(std::string_view folder) {
  std::uint16_t port = 0;
  const std::string_view digits = folder.substr(folder.find('/') + 1);
  const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), port);
  return error == std::errc() && end == digits.data() + digits.size() ? port : 0;
}

/// Without --node-id the port is part of the id: coordinator-8001, restarted as coordinator-9001.
bool differ_by_port(std::string_view id, std::uint16_t port, std::string_view other_id, std::uint16_t other) {
  const std::string end = '-' + std::to_string(port);
  if (!id.ends_with(end)) return false;
  return other_id == std::string(id.substr(0, id.size() - end.size())) + '-' + std::to_string(other);
}

}  // namespace

std::optional<DataAtOtherPort> find_data_at_other_port(const StateDir& state, std::string_view node_id,
                                                       std::uint16_t port) {
  const auto folders = state.names_in("nodes");
  if (!folders) return std::nullopt;
  for (const std::string& folder : *folders) {
    const std::uint16_t other = port_of(folder);
    if (other == 0 || other == port) continue;
    const Result<Secret> id = state.read(folder + "/node_id");
    if (!id) continue;
    const std::string_view before = trimmed(id->reveal(), " \t\r\n");
    if (before != node_id && !differ_by_port(node_id, port, before, other)) continue;
    const auto services = state.names_in(folder + "/data");
    if (!services) continue;
    for (const std::string& service : *services) {
      const fs::path expected = state.path() / service;
      // Outdated, if the service has moved its data to its own account.
      if (state.read(folder + "/accounts/" + expected.filename().string())) continue;
      const fs::path used = state.path() / node_folder(port) / "data" / expected.filename();
      if (has_files(expected) && !has_files(used))
        return DataAtOtherPort{other, expected, used, before == node_id};
    }
  }
  return std::nullopt;
}

}  // namespace p2p

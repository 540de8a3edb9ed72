#include "state/node_id.hpp"

#include <algorithm>
#include <array>

#include "base/text/text_encoding.hpp"
#include "base/text/trimmed.hpp"

namespace p2p {
namespace {

constexpr std::array roles = std::to_array<std::string_view>({"coordinator", "worker"});

constexpr std::array reserved =
    std::to_array<std::string_view>({"auto", "local", "all", "coordinator", "worker", "client"});

bool is_reserved(std::string_view id) { return std::ranges::find(reserved, id) != reserved.end(); }

std::string default_id(std::string_view role, std::uint16_t port) {
  return std::string(role) + "-" + std::to_string(port);
}

bool is_default(std::string_view id, std::uint16_t port) {
  return std::ranges::any_of(roles, [&](std::string_view role) { return id == default_id(role, port); });
}

/// The id stored in the file, empty when there is none yet.
Result<std::string> saved_node_id(const StateDir& state, const std::string& name) {
  const auto text = state.read(name);
  if (!text && text.error().code() == Errc::not_found) return std::string();
  if (!text) return fail(text.error());
  const std::string_view id = trimmed(without_byte_order_mark(text->reveal()), " \t\r\n");  // people edit it
  if (is_node_id(id)) return std::string(id);
  const std::string path = (state.path() / name).native();
  return fail(Errc::unavailable, path +
                                     ": contains no valid node id; write the node's id into it, or remove it "
                                     "to use the default");
}

std::string file_of(std::uint16_t port) { return node_folder(port) + "/node_id"; }

}  // namespace

bool is_node_id(std::string_view text) noexcept {
  const auto plain = [](char c) { return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9'); };
  return !text.empty() && text.size() <= 63 && plain(text.front()) && !is_reserved(text) &&
         std::ranges::all_of(text, [&](char c) { return plain(c) || c == '.' || c == '_' || c == '-'; });
}

std::string node_folder(std::uint16_t port) { return "nodes/" + std::to_string(port); }
std::string api_socket(std::uint16_t port) { return node_folder(port) + "/run/api.sock"; }

Result<ResolvedNodeId> resolve_node_id(const StateDir& state, std::uint16_t port, std::string_view configured,
                                       std::string_view role) {
  if (is_reserved(configured)) {
    return fail(Errc::invalid_params, "node id '" + std::string(configured) +
                                          "' is reserved for selecting nodes in calls; choose another");
  }
  if (!configured.empty() && !is_node_id(configured)) {
    return fail(
        Errc::invalid_params,
        "node id '" + std::string(configured) +
            "' must be 1 to 63 characters (a-z, 0-9, '.', '_', '-') and begin with a letter or digit");
  }
  const std::string name = file_of(port);
  auto known = saved_node_id(state, name);
  if (!known && configured.empty()) return fail(std::move(known.error()));
  std::string id(configured);
  if (id.empty()) id = known->empty() || is_default(*known, port) ? default_id(role, port) : *known;
  if (known && *known == id) return ResolvedNodeId{id, id};
  if (auto written = state.write(name, id + "\n"); !written) return fail(std::move(written.error()));
  return ResolvedNodeId{std::move(id), known ? *std::move(known) : std::string()};
}

Result<void> restore_node_id(const StateDir& state, std::uint16_t port, const ResolvedNodeId& resolved,
                             std::string_view role) {
  if (resolved.previous == resolved.id) return {};
  return state.write(file_of(port),
                     (resolved.previous.empty() ? default_id(role, port) : resolved.previous) + "\n");
}

}  // namespace p2p

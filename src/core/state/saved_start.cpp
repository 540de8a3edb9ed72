#include "state/saved_start.hpp"

#include <algorithm>
#include <utility>

#include "base/json/json.hpp"

namespace p2p {
namespace {

constexpr std::string_view starts_file = "network.json";
constexpr std::int64_t starts_format = 1;
constexpr std::size_t max_text_bytes = 255;  // of a host's name, the longest of them
constexpr std::size_t max_coordinators = 64;
constexpr json::Limits small_file{.depth = 4, .values = 1000, .string = max_text_bytes, .number = 32};

std::unexpected<Error> unusable_starts(const StateDir& state, const std::string& reason) {
  return fail(Errc::unavailable, (state.path() / starts_file).native() + ": " + reason +
                                     "; delete it and pass the node's addresses, port, id and coordinator as "
                                     "options at the next start (the file holds nothing else)");
}

Result<Value> parse_starts(const StateDir& state, std::string_view text) {
  auto document = json::parse(text, small_file);
  if (!document) return unusable_starts(state, "is damaged (" + document.error().message() + ")");
  const Value& version = (*document)["format"];
  if (version.kind() != Value::Kind::integer)
    return unusable_starts(state, "is damaged (it has no format number)");
  if (version != Value(starts_format)) return unusable_starts(state, "was written by a newer p2p_admin");
  return document;
}

Value list_value(const std::vector<std::string>& addresses) {
  return Array(addresses.begin(), addresses.end());
}

Value value_of(const SavedStart& start) {
  Value value{{"address", start.address},
              {"port", start.port},
              {"node_id", start.node_id},
              {"coordinators", list_value(start.coordinators)},
              {"advertise", start.advertise}};
  if (!start.hubs.empty())
    value.set("hubs", list_value(start.hubs)).set("roaming", start.is_roaming).set("site", start.site);
  return value;
}

bool read_addresses(const Value& list, std::vector<std::string>& addresses) {
  if (!list.is_array() || list.size() > max_coordinators) return false;
  for (const Value& at : list.as_array()) {
    if (!at.is_string()) return false;
    addresses.push_back(at.as_string());
  }
  return true;
}

std::optional<SavedStart> start_of(const Value& value) {
  const Value& port = value["port"];
  SavedStart start;
  for (const auto& [name, text] : {std::pair("address", &start.address), std::pair("node_id", &start.node_id),
                                   std::pair("advertise", &start.advertise)}) {
    if (!value[name].is_string()) return std::nullopt;
    *text = value[name].as_string();
  }
  if (port.kind() != Value::Kind::integer || !std::in_range<std::uint16_t>(port.as_int()))
    return std::nullopt;
  start.port = static_cast<std::uint16_t>(port.as_int());
  if (!read_addresses(value["coordinators"], start.coordinators)) return std::nullopt;
  if (!value["hubs"].is_null() && !read_addresses(value["hubs"], start.hubs)) return std::nullopt;
  start.is_roaming = value["roaming"] == Value(true);
  if (value["site"].is_string()) start.site = value["site"].as_string();
  return start;
}

}  // namespace

Result<std::optional<SavedStart>> read_saved_start(const StateDir& state, std::string_view role) {
  const auto text = state.read(starts_file);
  if (!text && text.error().code() == Errc::not_found) return std::optional<SavedStart>();
  if (!text) return fail(text.error());
  const auto document = parse_starts(state, text->reveal());
  if (!document) return fail(document.error());
  const Value* saved = document->find(role);
  if (saved == nullptr) return std::optional<SavedStart>();
  auto start = start_of(*saved);
  if (!start) return unusable_starts(state, "is damaged (" + std::string(role) + ")");
  return start;
}

Result<void> write_saved_start(const StateDir& state, std::string_view role, const SavedStart& start) {
  const auto fits = [](const std::string& text) { return text.size() <= max_text_bytes; };
  if (!fits(start.address)) return fail(Errc::invalid_params, "--listen is longer than 255 bytes");
  if (!fits(start.node_id)) return fail(Errc::invalid_params, "the node id is longer than 255 bytes");
  if (!fits(start.advertise)) return fail(Errc::invalid_params, "--advertise is longer than 255 bytes");
  if (!std::ranges::all_of(start.coordinators, fits))
    return fail(Errc::invalid_params, "an address in --coord is longer than 255 bytes");
  if (start.coordinators.size() > max_coordinators)
    return fail(Errc::invalid_params, "--coord has more than 64 addresses");
  if (start.hubs.size() > max_coordinators || !std::ranges::all_of(start.hubs, fits))
    return fail(Errc::invalid_params,
                "--hub has more than 64 addresses, or one that is longer than 255 bytes");
  return state.update(starts_file, [&](std::string_view text) -> Result<Secret> {
    Result<Value> document = Value{{"format", starts_format}};
    if (!text.empty()) document = parse_starts(state, text);
    if (!document) return fail(std::move(document.error()));
    document->set(role, value_of(start));
    return Secret(json::dump(*document) + "\n");
  });
}

}  // namespace p2p

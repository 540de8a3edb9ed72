#include "deploy/service_report.hpp"

#include <algorithm>
#include <array>

#include <p2p/convert.hpp>

#include "deploy/package.hpp"

namespace p2p {
namespace {

constexpr std::array<std::string_view, 6> state_names{"absent",   "waiting", "fetching",
                                                      "starting", "running", "failed"};

/// The hash of a package, or nothing. It comes from another node, and is kept in the table of deployments.
std::string package_in(const Value& value) {
  const auto hash = value.get<std::string>();
  if (!hash.empty() && !is_package_hash(hash))
    throw Error(Errc::invalid_params, "package: expected 64 hexadecimal digits");
  return hash;
}

}  // namespace

std::string_view service_state_name(ServiceState state) noexcept {
  return state_names[static_cast<std::size_t>(state)];
}

Value ServiceReport::to_value() const {
  Value value{{"service", service}, {"package", package}, {"state", service_state_name(state)}};
  if (!wanted.empty()) value.set("wanted", wanted);
  if (!error.empty()) value.set("error", error);
  if (healthy_for.count() > 0) value.set("healthy_for_ms", healthy_for.count());
  if (is_by_hand) value.set("by_hand", true);
  if (!edits.empty()) value.set("edits", edits);
  if (!attempt.empty()) value.set("attempt", attempt);
  if (is_up) value.set("up", true);
  return value;
}

Result<ServiceReport> ServiceReport::parse(const Value& value) {
  try {
    const auto state = std::ranges::find(state_names, std::string_view(value["state"].as_string()));
    if (state == state_names.end()) return fail(Errc::invalid_params, "state: not a known service state");
    return ServiceReport{
        .service = value["service"].as_string(),
        .package = package_in(value["package"]),
        .wanted = package_in(value["wanted"]),
        .state = static_cast<ServiceState>(state - state_names.begin()),
        .error = value["error"].get<std::string>().substr(0, 500),
        .healthy_for = std::chrono::milliseconds(value["healthy_for_ms"].get<std::int64_t>()),
        .is_by_hand = value["by_hand"].get<bool>(),
        .edits = value["edits"].get<std::string>().substr(0, 500),
        .attempt = value["attempt"].get<std::string>().substr(0, 64),
        .is_up = value["up"].get<bool>()};
  } catch (const Error& error) {  // of Value, for a member of another type
    return fail(error);
  }
}

}  // namespace p2p

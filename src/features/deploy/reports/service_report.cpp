#include "deploy/reports/service_report.hpp"

#include <algorithm>
#include <array>

#include <p2p/convert.hpp>

#include "archive/package.hpp"
#include "model/unready_reasons.hpp"

namespace p2p {
namespace {

constexpr std::array<std::string_view, 6> state_names{"absent",   "waiting", "fetching",
                                                      "starting", "running", "failed"};

struct ReadinessWords {
  std::string_view name, reason;
};
constexpr auto readiness_words =
    std::to_array<ReadinessWords>({{"ready", ""},
                                   {"starting", "it is starting"},
                                   {"warming_up", "it is warming up"},
                                   {"blocked", "it is not running"},
                                   {"lacks_lease", "it has no lease"},
                                   {"lacks_variable", unready_without_variable},
                                   {"lacks_store", "it is cut off from its store"},
                                   {"unhealthy", "it is unhealthy"},
                                   {"failed", "it has failed"},
                                   {"disabled", unready_as_disabled},
                                   {"on_hold", "it is on hold"}});

/// A later release may know further causes.
std::optional<Readiness> readiness_in(const Value& name) {
  if (name.is_null()) return std::nullopt;
  const auto* const found =
      std::ranges::find(readiness_words, std::string_view(name.as_string()), &ReadinessWords::name);
  return found == readiness_words.end() ? Readiness::blocked
                                        : static_cast<Readiness>(found - readiness_words.begin());
}

std::optional<ReleaseRun> release_run_in(const Value& value) {
  if (value.is_null()) return std::nullopt;
  Result<ReleaseRun> run = from_stored<ReleaseRun>(value);
  return run ? std::optional(*std::move(run)) : std::nullopt;
}

/// The hash of a package, or nothing. It comes from another node, and is kept in the table of deployments.
std::set<std::string> versions_in(const Value& list) {
  constexpr std::size_t max_versions = 64, hash_digits = 64;
  std::set<std::string> versions;
  for (std::size_t i = 0; i < std::min(list.size(), max_versions); ++i)
    versions.insert(list[i].get<std::string>().substr(0, hash_digits));
  return versions;
}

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

/// The texts of those releases no longer change.
Readiness ServiceReport::readiness() const {
  if (stated_readiness) return *stated_readiness;
  return readiness_of({.runs = is_up || state == ServiceState::running,
                       .is_disabled = error.starts_with("it is disabled on this node"),
                       .has_failed = state == ServiceState::failed,
                       .is_unhealthy = error.starts_with("health_check: ")});
}

std::string ServiceReport::unready_reason() const {
  const std::string reason(readiness_words.at(static_cast<std::size_t>(readiness())).reason);
  const std::string& detail = stated_readiness ? readiness_detail : error;
  return reason.empty() || detail.empty() ? reason : reason + ": " + detail;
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
  if (stated_readiness)
    value.set("readiness", readiness_words.at(static_cast<std::size_t>(*stated_readiness)).name);
  if (!name.empty()) value.set("name", name);
  if (!why_shared.empty()) value.set("why_shared", why_shared);
  if (!output.empty()) value.set("output", output);
  if (is_stopping) value.set("stopping", true);
  if (ends_with_node) value.set("ends_with_node", true);
  if (!late_traffic.empty()) value.set("late_traffic", late_traffic);
  if (!proxy_failure.empty()) value.set("proxy_failure", proxy_failure);
  if (release) value.set("release", to_stored(*release));
  if (!killed.empty()) value.set("killed", killed);
  if (is_program) value.set("program", true);
  if (is_recovering) value.set("recovering", true);
  if (!readiness_detail.empty()) value.set("readiness_detail", readiness_detail);
  if (fetch_progress > 0) value.set("fetch_progress", fetch_progress);
  if (waits_for_calls) value.set("waits_for_calls", true);
  if (is_node_stopping) value.set("node_stopping", true);
  if (inherits_account) value.set("inherits_account", true);
  if (inherits_types) value.set("inherits_types", true);
  if (is_changing_account) value.set("changing_account", true);
  if (!inherited_versions.empty())
    value.set("inherited_versions", Array(inherited_versions.begin(), inherited_versions.end()));
  if (is_in_process) value.set("in_process", true);
  if (!impairment.empty()) value.set("impairment", impairment);
  if (has_data) value.set("has_data", *has_data);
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
        .is_up = value["up"].get<bool>(),
        .stated_readiness = readiness_in(value["readiness"]),
        .readiness_detail = value["readiness_detail"].get<std::string>().substr(0, 500),
        .name = value["name"].get<std::string>().substr(0, 128),
        .why_shared = value["why_shared"].get<std::string>().substr(0, 500),
        .fetch_progress = value["fetch_progress"].get<std::int64_t>(),
        .waits_for_calls = value["waits_for_calls"].get<bool>(),
        .has_data = value["has_data"].is_null() ? std::nullopt : std::optional(value["has_data"].get<bool>()),
        .is_node_stopping = value["node_stopping"].get<bool>(),
        .inherits_account = value["inherits_account"].get<bool>(),
        .inherits_types = value["inherits_types"].get<bool>(),
        .is_changing_account = value["changing_account"].get<bool>(),
        .inherited_versions = versions_in(value["inherited_versions"]),
        .is_in_process = value["in_process"].get<bool>(),
        .impairment = value["impairment"].get<std::string>().substr(0, 500),
        .output = value["output"].get<std::string>().substr(0, 4096),
        .is_stopping = value["stopping"].get<bool>(),
        .ends_with_node = value["ends_with_node"].get<bool>(),
        .is_program = value["program"].get<bool>(),
        .is_recovering = value["recovering"].get<bool>(),
        .late_traffic = value["late_traffic"].get<std::string>().substr(0, 500),
        .proxy_failure = value["proxy_failure"].get<std::string>().substr(0, 500),
        .release = release_run_in(value["release"]),
        .killed = value["killed"].get<std::string>().substr(0, 500)};
  } catch (const Error& error) {  // of Value, for a member of another type
    return fail(error);
  }
}

}  // namespace p2p

// OtlpSettings: where and how traces are exported, read from the environment variables that all programs with
// OpenTelemetry have in common (OTEL_EXPORTER_OTLP_ENDPOINT, ...).
#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/secrets/secret.hpp"
#include "net/addresses/host_port.hpp"
#include "telemetry/trace_sampler.hpp"

namespace p2p {

struct OtlpSettings {
  std::string url;  ///< for the log, without the query
  bool is_secured = false;
  HostPort server;
  std::string target;   ///< "/v1/traces"
  Secret headers;       ///< header lines, each ending with \r\n
  std::string ca_file;  ///< PEM; empty: the system's
  std::chrono::milliseconds timeout{10'000}, interval{5'000};
  std::size_t queue = 2048, batch = 512;  ///< spans
  TraceSampler sampler;
  std::vector<std::pair<std::string, std::string>> resource;  ///< attributes that the variables give

  using Variables = std::map<std::string, std::string, std::less<>>;
  /// None when there is no endpoint, or export is turned off. Each value without an effect adds a warning.
  [[nodiscard]] static std::optional<OtlpSettings> read(const Variables& variables,
                                                        std::vector<std::string>& warnings);
};

}  // namespace p2p

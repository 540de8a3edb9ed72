// OtlpDocument: finished calls as a request to an OpenTelemetry collector: ExportTraceServiceRequest of OTLP 1, as
// JSON. Spans follow the semantic conventions for RPC servers.
#pragma once

#include <span>
#include <string>
#include <utility>
#include <vector>

#include "telemetry/traced_call.hpp"

namespace p2p {

class OtlpDocument {
 public:
  /// `resource`: attributes that describe this node.
  OtlpDocument(const std::vector<std::pair<std::string, std::string>>& resource, const std::string& version);
  [[nodiscard]] std::string text(std::span<const TracedCall> calls) const;

 private:
  std::string begin_;  // everything before the first span
};

}  // namespace p2p

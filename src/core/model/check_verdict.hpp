// What the result of a service's health_check says (docs/guide/service-health.md). The node and the C++ test kit use it.
// The test kits of Python and Node.js have the same rules, and check_verdict_test.json tests all three.
//
// Pure. Threads: any.
#pragma once

#include <cstdint>

#include <p2p/value.hpp>

namespace p2p {

enum class CheckVerdict : std::uint8_t { healthy, warning, unhealthy };

[[nodiscard]] CheckVerdict verdict_of_check(const Value& result);
/// Whether release 1.5.0 counted it as a failure too: false, {"healthy": false}, or the status "unhealthy".
[[nodiscard]] bool is_plain_check_failure(const Value& result);

}  // namespace p2p

// The checks of `doctor` on other programs and servers: compiler, linker and Redis. Each check has a time
// limit; what a node can do without is only a warning.
#pragma once

#include <chrono>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "cli/commands/doctor/report.hpp"
#include "net/loop/loop.hpp"

namespace p2p {

/// Runs `program --version`, and the same for the linker lld.
void check_compiler(Loop& loop, const std::string& program, DoctorReport& report);

/// Reports only a libcurl that is missing or unusable.
void check_libcurl(DoctorReport& report);
/// The same for libcjose, on a coordinator with single sign-on.
void check_libcjose(DoctorReport& report);

/// Runs a program and returns its output; not_found when it is not installed.
[[nodiscard]] Result<std::string> output_of(Loop& loop, std::vector<std::string> command,
                                            std::chrono::milliseconds time_limit = std::chrono::seconds(10));

/// What a node says about its Redis. Its settings may differ from those of this shell, as with systemd. `cache`: that of
/// its GET /cluster/status.
void report_redis_of_node(const Value& cache, DoctorReport& report);
/// Without such a node: whether one could use this Redis, by the settings of this shell; `ca_file` as cache.redis_ca.
void check_redis(const std::string& url, const std::string& ca_file, DoctorReport& report);

}  // namespace p2p

#include "cli/commands/doctor/programs.hpp"

#include <optional>

#include <fmt/format.h>

#include "access/sso/id_token_signature.hpp"
#include "base/time/clock.hpp"
#include "cache/redis_check.hpp"
#include "cli/output/cells.hpp"
#include "net/http_client/outside_http.hpp"
#include "net/processes/child_process.hpp"

namespace p2p {
namespace {

void check_linker(Loop& loop, DoctorReport& report) {
  if (const auto linker = output_of(loop, {"ld.lld-19", "--version"}))
    return report.ok("linker", first_line(*linker));
  report.warn("linker", "ld.lld-19 is not installed: C++ services cannot be linked", "apt install lld-19");
}

/// `note` ends the line.
void report_redis(const std::string& address, const std::vector<RedisTrouble>& troubles,
                  const std::string& note, DoctorReport& report) {
  constexpr std::string_view name = "redis";
  if (troubles.empty()) return report.ok(name, address + " responds" + note);
  const RedisTrouble& first = troubles.front();
  if (first.error != "unreachable") {
    std::string text = address + " responds, but ";
    for (const RedisTrouble& trouble : troubles) text += (&trouble == &first ? "" : "; ") + trouble.what;
    return report.warn(name, text + note, first.remedy.empty() ? "correct REDIS_URL" : first.remedy);
  }
  const std::string text =
      address + " does not respond: " + first.what + "; results are cached in memory only" + note;
  if (address == RedisAddress().text())
    return report.ok(name, text);  // the default address: Redis was not configured
  report.warn(name, text, "start Redis, or set REDIS_URL to an empty value to run without Redis");
}

}  // namespace

Result<std::string> output_of(Loop& loop, std::vector<std::string> command,
                              std::chrono::milliseconds time_limit) {
  ChildSpec spec;
  spec.argv = std::move(command);
  spec.environment = {"PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "LANG=C",
                      "LC_ALL=C"};
  spec.time_limit = time_limit;
  std::optional<Result<std::string>> output;
  std::unique_ptr<ChildProcess> child;
  loop.post([&] {
    auto started = ChildProcess::start(loop, spec, [&](ChildResult end) {
      if (end.ok())
        output.emplace(std::move(end.output));
      else
        output.emplace(fail(Errc::unavailable, spec.argv.front() + " failed: " + first_line(end.output)));
      loop.stop();
    });
    if (started) {
      child = *std::move(started);
    } else {
      output.emplace(fail(started.error()));
      loop.stop();
    }
  });
  loop.run();
  return *std::move(output);
}

void check_compiler(Loop& loop, const std::string& program, DoctorReport& report) {
  constexpr std::string_view name = "compiler";
  const auto version = output_of(loop, {program, "--version"});
  if (!version && version.error().code() == Errc::not_found)
    return report.warn(
        name, program + " is not installed: C++ services cannot be compiled; compiled .so files still work",
        "apt install clang-19 lld-19");
  if (!version)
    return report.warn(name, version.error().message(), "set services.compiler to a C++ compiler");
  report.ok(name, first_line(*version));
  check_linker(loop, report);
}

void check_libcurl(DoctorReport& report) {
  if (const Result<void> loaded = OutsideHttp::check_libcurl(); !loaded)
    report.fail("libcurl", loaded.error().message() + ": webhooks, traces and single sign-on do not work",
                "apt install libcurl4");
}

void check_libcjose(DoctorReport& report) {
  if (const Result<void> loaded = load_cjose(); !loaded)
    report.warn("libcjose",
                loaded.error().message() + ": single sign-on fails while this coordinator is the writer",
                "apt install libcjose0");
}

void report_redis_of_node(const Value& cache, DoctorReport& report) {
  const Value& redis = cache["redis"];
  if (!redis.is_object()) return report.ok("redis", "switched off");
  std::vector<RedisTrouble> troubles;
  const Value& list = redis["troubles"];
  if (list.is_array())
    for (const Value& trouble : list.as_array())
      troubles.push_back({string_or_empty(trouble["error"]), string_or_empty(trouble["text"]),
                          string_or_empty(trouble["remedy"])});
  const bool is_up = redis["up"] == Value(true);
  const std::string trouble = string_or_empty(redis["trouble"]);  // all that an older node tells
  if (troubles.empty() && (!is_up || !trouble.empty()))
    troubles.push_back({is_up ? "ERR" : "unreachable", trouble.empty() ? "not connected yet" : trouble});
  report_redis(string_or_empty(redis["at"]), troubles, "", report);
}

void check_redis(const std::string& url, const std::string& ca_file, DoctorReport& report) {
  const std::string note = " (with the settings of this shell, because no node reported its own)";
  if (url.empty()) return report.ok("redis", "switched off" + note);
  Result<RedisAddress> address = RedisAddress::parse(url);
  if (!address)
    return report.fail("redis", address.error().message() + note,
                       address.error().detail()["hint"].as_string());
  if (!ca_file.empty()) address->ca_file = ca_file;
  std::vector<RedisTrouble> troubles;
  for (const auto& [use, trouble] : check_redis_server(*address)) troubles.push_back(trouble);
  report_redis(address->text(), troubles, note, report);
}

}  // namespace p2p

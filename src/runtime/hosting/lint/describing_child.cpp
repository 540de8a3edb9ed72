#include "hosting/lint/describing_child.hpp"

#include <algorithm>
#include <optional>

#include <fmt/format.h>
#include <string.h>  // NOLINT: sigabbrev_np is the system's

#include "base/files/read_text.hpp"
#include "base/json/json.hpp"
#include "base/processes/signal_text.hpp"
#include "framework/service_runtime.hpp"
#include "hosting/lint/service_description.hpp"
#include "hosting/processes/host_launch.hpp"
#include "telemetry/call_stats.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_quoted_output = 2000;  // bytes of a service's output in an error message
constexpr std::size_t max_description_size = 4 * 1024 * 1024;  // bytes

/// "; it printed: ...", the end of its output.
std::string last_output(const std::string& output) {
  std::string text =
      output.size() > max_quoted_output ? output.substr(output.size() - max_quoted_output) : output;
  while (!text.empty() && (text.back() == '\n' || text.back() == ' ')) text.pop_back();
  return text.empty() ? "" : "; it printed: " + text;
}

/// Keeps the last lines that a process prints.
class CapturedOutput final : public Log {
 public:
  explicit CapturedOutput(const std::string& work)
      : Log(LogLevel::info, Format::text, work + "/printed", nullptr, LogRing::batch) {}
  [[nodiscard]] std::string text() {
    std::string text;
    for (const LogRing::Line& line : ring().read_after(0)) text += line->message + '\n';
    return text;
  }
};

HostingResult<Value> described(const std::string& service, Result<DeclaredService> declared) {
  if (!declared) return failed_step("load", declared.error().message());
  if (declared->name.empty()) declared->name = service;
  Value description = describe(*declared);
  if (const Value* error = description.find("error")) return failed_step("load", error->as_string());
  return description;
}

}  // namespace

HostingResult<ChildResult> DescribingChild::run(ChildSpec spec) {
  spec.time_limit = limit_;
  std::optional<ChildResult> end;
  const auto child = ChildProcess::start(loop_, spec, [&](ChildResult result) {
    end = std::move(result);
    loop_.stop();
  });
  if (!child)
    return failed_step("load", "cannot start a process to load the service: " + child.error().message());
  loop_.run();
  if (!end) return failed_step("load", "interrupted");
  return *std::move(end);
}

HostingResult<Value> DescribingChild::parse_result(const ChildResult& end, const std::string& output,
                                                   const std::string& printed) const {
  const std::string when = " during a trial load, which creates and destroys the service's object",
                    last_lines = last_output(printed);
  if (end.timed_out)
    return failed_step(
        "load",
        fmt::format(
            "the service took longer than {} s{}; move slow work from the constructor to initialize(){}",
            limit_.count() / 1000, when, last_lines));
  if (end.signal != 0)
    return failed_step("load",
                       fmt::format("the service crashed with {}{}; it would crash a node in the same way{}",
                                   signal_text(end.signal), when, last_lines));
  Result<Value> description = json::parse(output);
  if (end.exit_code != 0 || !description || !description->is_object())
    return failed_step("load",
                       fmt::format("the service exited with status {}{}; look for a call to exit() in its "
                                   "constructor, its destructor or the initialisers of global variables{}",
                                   end.exit_code, when, last_lines));
  const Value* error = description->find("error");
  if (error == nullptr) return *std::move(description);
  FailureReason reason{"load", error->as_string(), {}, 0, 0, {}};
  reason.set_location(*description);
  if (!reason.file.empty()) reason.file = service_ + '/' + reason.file;
  return failed_step(std::move(reason));
}

HostingResult<Value> DescribingChild::of_library(std::vector<std::string> describer,
                                                 const std::string& library, const std::string& shown) {
  const std::string output_file = work_ + "/description";
  ChildSpec spec;
  spec.argv = std::move(describer);
  spec.argv.insert(spec.argv.end(), {library, service_, shown, output_file});
  spec.environment = {"PATH=/usr/local/bin:/usr/bin:/bin", "LANG=C", "LC_ALL=C"};
  spec.directory = work_;
  const auto end = run(std::move(spec));
  return end ? parse_result(*end, read_text(output_file), end->output) : failed_step(end.error());
}

HostingResult<Value> DescribingChild::output_of(const HostLaunch& launch,
                                                const std::vector<std::string>& arguments) {
  CapturedOutput printed(work_);
  LinePipe errors(loop_,
                  [&](std::string_view line) { printed.write_unfiltered(LogLevel::info, service_, line); });
  const UniqueFd error_output = errors.take_write_end();
  ChildSpec spec;
  spec.argv = launch.argv;
  spec.argv.insert(spec.argv.end(), arguments.begin(), arguments.end());
  spec.environment = launch.environment;
  // Write no .pyc files into the author's folder; unbuffered, so that output before a crash is not lost.
  spec.environment.insert(spec.environment.end(), {"PYTHONDONTWRITEBYTECODE=1", "PYTHONUNBUFFERED=1"});
  spec.directory = launch.directory;
  spec.errors = error_output.get();
  spec.capture_limit = max_description_size;
  const auto end = run(std::move(spec));
  if (!end) return failed_step(end.error());
  errors.finish();
  document_ = json::parse(end->output).value_or(Value());
  return parse_result(*end, end->output, printed.text());
}

HostingResult<Value> DescribingChild::of_python(const HostLaunch& launch) {
  auto description = output_of(launch, {"--describe", launch.directory});
  if (!description) return description;
  auto complete = described(service_, parse_declared_service(*description));
  if (complete)
    for (const char* member : {"warnings", "source_warnings"}) complete->set(member, (*description)[member]);
  return complete;
}

HostingResult<Value> DescribingChild::of_host(HostLaunch launch, ServiceSource::Kind kind) {
  launch.start_timeout = limit_;
  CapturedOutput printed(work_);
  CallStatsTable calls;
  MethodRegistry methods;  // stays empty: calls are only allowed after the response to hello
  CallRunner home(methods, loop_, calls.loop(0), nullptr, {});
  std::optional<Result<DeclaredService>> result;
  ServiceHost host(loop_, printed, home, std::move(launch));
  host.start([&](Result<DeclaredService> declared) {
    result = std::move(declared);
    loop_.stop();
  });
  loop_.run();
  if (!result) return failed_step("load", "interrupted");
  if (*result) return described(service_, *std::move(result));
  // Replace the quoted last line by more of the output: any of the lines may name the cause.
  FailureReason reason = start_failure_reason(result->error());
  reason.message.resize(std::min(reason.message.size(), reason.message.find("; its last output: ")));
  reason.message += start_hint(kind, result->error());
  reason.message += last_output(printed.text());
  return failed_step(std::move(reason));
}

}  // namespace p2p
